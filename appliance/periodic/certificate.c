/* SPDX-License-Identifier: Apache-2.0 */
/* Maintains the CA file and renews the server certificate. The files are small, so the loop thread
 * does the I/O. */
#include "appliance/periodic/certificate.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "appliance/periodic/ca_files.h"
#include "appliance/client_listener/listener.h"
#include "appliance/state/tls_files.h"
#include "base/clock.h"
#include "base/crypt/x509_chain.h"
#include "base/log.h"
#include "base/crypt/x509.h"
#include "base/syserr.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define TLS_PATH (SETTINGS_PATH + 64)
#define EXAMINE_MS 30000u /* the least time between two tests of the files */

static void tls_path(const struct certificate *c, const char *name, char out[TLS_PATH])
{
    settings_tls_path(c->a->settings, name, out, TLS_PATH);
}

static void finish(struct certificate *c, enum err e)
{
    certificate_cb cb = c->cb;
    c->asking = false;
    c->cb = NULL;
    if (e != ERR_OK && e != ERR_SEALED && e != ERR_IO && e != ERR_LAGGING &&
        e != ERR_BUSY) { /* the excluded errors are transient or logged elsewhere */
        log_warn("server certificate: %s", syserr_text(e));
    }
    if (cb != NULL) {
        cb(c->arg, e);
    }
}

/* Detects a CA certificate issued under a wrong clock: not yet valid, or expired too early. */
static bool is_misdated(struct bytes ca, uint64_t now_s)
{
    int64_t left_s = 0;
    return !x509_cert_is_current(ca, now_s) &&
           x509_cert_remaining_s(ca, now_s, &left_s) == ERR_OK &&
           (left_s > 0 || (int64_t)now_s + left_s < (int64_t)LIMIT_CERT_CA_MISDATED_S);
}

/* Writes the stored CA certificate to tls/ca.crt, unless that file holds a re-dated copy that is
 * still needed. Sets *stale if the certificate is misdated, so that the core must re-sign it. */
static enum err write_ca(const struct certificate *c, const Ringkeep__ClusterRow *row, bool *stale)
{
    char path[TLS_PATH];
    BUF_SCOPED have = { 0 };
    const struct bytes stored = wire_bytes(row->ca_cert);
    tls_path(c, "ca.crt", path);
    *stale = false;
    if (certificate_ca(c->a, stored, &have) == ERR_OK && !bytes_equal(buf_bytes(&have), stored)) {
        return ERR_OK;
    }
    *stale = is_misdated(stored, clock_wall_s(c->a->clock));
    buf_clear(&have);
    if (x509_cert_read(path, &have) == ERR_OK && bytes_equal(buf_bytes(&have), stored)) {
        return ERR_OK;
    }
    TRY(x509_cert_write(path, stored));
    const bool open = c->a->clients != NULL && client_listener_listening(c->a->clients);
    if (!open) {
        return ERR_OK;
    }
    return client_listener_reload(c->a->clients);
}

enum err certificate_ca(const struct appliance *a, struct bytes stored, struct buf *out)
{
    char path[TLS_PATH];
    const uint64_t now_s = clock_wall_s(a->clock);
    settings_tls_path(a->settings, "ca.crt", path, sizeof path);
    if (!x509_cert_is_current(stored, now_s) && x509_cert_read(path, out) == ERR_OK &&
        x509_cert_is_current(buf_bytes(out), now_s) && x509_cert_same_key(buf_bytes(out), stored)) {
        return ERR_OK;
    }
    buf_clear(out);
    return buf_append(out, stored, LIMIT_BLOB);
}

static bool has_names(struct bytes der, const struct settings_names *names)
{
    bool all = x509_cert_name_count(der) == names->count;
    for (unsigned i = 0; i < names->count && all; i++) {
        all = x509_cert_names(der, names->host[i]);
    }
    return all;
}

/* Whether the server certificate needs renewal: missing, half expired, future-dated or misnamed. */
static bool is_needed(const struct certificate *c, const struct settings_names *names)
{
    char path[TLS_PATH];
    BUF_SCOPED have = { 0 };
    int64_t left = 0;
    const int64_t half = LIMIT_CERT_SERVER_DAYS * DAY_S / 2;
    const uint64_t now_s = clock_wall_s(c->a->clock);
    tls_path(c, "server.crt", path);
    return x509_cert_read(path, &have) != ERR_OK ||
           x509_cert_remaining_s(buf_bytes(&have), now_s, &left) != ERR_OK || left < half ||
           !x509_cert_is_current(buf_bytes(&have), now_s) || !has_names(buf_bytes(&have), names);
}

static void proceed(struct certificate *c, bool with_ca);

static void on_ca_signed(void *arg, enum err e, const struct core_reply *reply)
{
    struct certificate *c = arg;
    char path[TLS_PATH];
    if (c->closed != NULL) {
        c->asking = false;
        c->closed(c->owner);
        return;
    }
    tls_path(c, "ca.crt", path);
    if (e == ERR_OK && reply != NULL) {
        e = x509_cert_write(path, reply->section[CORE_OUT(ISSUE, certificate)]);
    }
    if (e == ERR_OK && c->a->clients != NULL && client_listener_listening(c->a->clients)) {
        e = client_listener_reload(c->a->clients);
    }
    if (e != ERR_OK) {
        finish(c, e);
        return;
    }
    log_security("certificate", c->a->settings->name, "CA certificate signed with new dates", "OK");
    proceed(c, false);
}

static enum err sign_ca(struct certificate *c, const Ringkeep__ClusterRow *row)
{
    const struct core_request q = {
        .command = CORE_ISSUE,
        .number = KEYMGR_SYS_CA,
        .section = { wire_bytes(row->ca_blob),
                     wire_bytes(row->ca_cert), [5] = wire_bytes(row->ca_cert) }
    };
    return core_call(c->a->core, &q, LIMIT_CALL_MS, on_ca_signed, c);
}

static void on_issued(void *arg, enum err e, const struct core_reply *reply)
{
    struct certificate *c = arg;
    if (c->closed != NULL) {
        c->asking = false;
        c->closed(c->owner);
        return;
    }
    if (e == ERR_OK && reply != NULL) {
        e = ca_files_write_server(c->a, reply->section[CORE_OUT(ISSUE, certificate)]);
    }
    if (e == ERR_OK && c->a->clients != NULL) {
        e = client_listener_reload(c->a->clients);
    }
    if (e == ERR_OK) {
        log_security("certificate", c->a->settings->name, "server certificate renewed", "OK");
    }
    finish(c, e);
}

/* The member's name, in the characters that the core allows in a subject. */
static void subject_of(const char *name, char out[LIMIT_NAME + 1])
{
    (void)snprintf(out, LIMIT_NAME + 1, "%s", name);
    for (char *at = out; *at != '\0'; at++) {
        if (isalnum((unsigned char)*at) == 0 && strchr(" .,-_@:/+()", *at) == NULL) {
            *at = '_';
        }
    }
}

static enum err issue(struct certificate *c, const Ringkeep__ClusterRow *row, const char *names)
{
    char key[TLS_PATH], self[TLS_PATH], subject[LIMIT_NAME + 1];
    uint8_t hash[X509_SPKI_HASH];
    BUF_SCOPED spki = { 0 };
    tls_path(c, "server.key", key);
    tls_path(c, "server-self.crt", self);
    subject_of(c->a->settings->name, subject);
    TRY(x509_make_identity(key, self, c->a->settings->name));
    TRY(x509_key_spki(key, &spki, hash));
    const struct core_request q = { .command = CORE_ISSUE,
                                    .number = KEYMGR_SYS_SERVER,
                                    .section = { wire_bytes(row->ca_blob), wire_bytes(row->ca_cert),
                                                 buf_bytes(&spki), bytes_of_text(subject),
                                                 bytes_of_text(names) } };
    return core_call(c->a->core, &q, LIMIT_CALL_MS, on_issued, c);
}

static enum err begin(struct certificate *c, bool with_ca, bool *waits)
{
    ROW_SCOPED Ringkeep__ClusterRow *row = NULL;
    struct settings_names names;
    bool stale_ca = false, rotated = false;
    TRY(query_cluster_now(c->a->store, &row));
    TRY(settings_names(c->a->settings, &names, NULL, 0));
    TRY(ca_files_write(c->a, row, &rotated));
    if (with_ca && row->ca == NULL) {
        TRY(write_ca(c, row, &stale_ca));
    }
    if (!stale_ca && !rotated && !is_needed(c, &names)) {
        c->a->ca_stage = ca_stage(row);
        return ERR_OK;
    }
    TRY(appliance_state_check(c->a, CORE_AUTHORIZED));
    if (stale_ca) {
        TRY(sign_ca(c, row));
    } else {
        TRY(issue(c, row, names.list));
    }
    *waits = true;
    return ERR_OK;
}

static void proceed(struct certificate *c, bool with_ca)
{
    bool waits = false;
    enum err e = begin(c, with_ca, &waits);
    if (waits) {
        return;
    }
    if (e == ERR_OK && c->a->clients != NULL && !client_listener_listening(c->a->clients)) {
        e = client_listener_reload(c->a->clients);
    }
    finish(c, e);
}

/* The daemon has tested the files at its start, and has been using member.key since. */
static void repair_files(struct certificate *c)
{
    Ringkeep__MemberRow self = RINGKEEP__MEMBER_ROW__INIT;
    const uint8_t no_id[ID_SIZE] = { 0 };
    const uint64_t now_ms = clock_mono_ms(c->a->clock);
    const bool first = c->examine_ms == 0;
    if (now_ms < c->examine_ms) {
        return;
    }
    c->examine_ms = now_ms + EXAMINE_MS;
    if (first) {
        return;
    }
    cluster_self_row(c->a->cluster, no_id, &self);
    const struct tls_owner owner = { .pinned = self.spki_hash.data, .running = true };
    const enum err e = tls_files_repair(c->a->settings, &owner);
    if (e == ERR_CORRUPT) {
        log_error("tls/member.key and its spare are lost: put it back before the next start");
    } else if (e != ERR_OK) {
        log_error("cannot repair the TLS files: %s", syserr_text(e));
    }
}

void certificate_renew(struct certificate *c, certificate_cb cb, void *arg)
{
    if (c->asking) {
        if (cb != NULL) {
            cb(arg, ERR_BUSY);
        }
        return;
    }
    c->asking = true;
    c->cb = cb;
    c->arg = arg;
    repair_files(c);
    proceed(c, true);
}
