/* SPDX-License-Identifier: Apache-2.0 */
/* Tests each key against itself and each certificate against its key and its issuer. */
#include "appliance/state/tls_files.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/crypt/x509_chain.h"
#include "base/file.h"
#include "base/log.h"
#include "base/repair.h"
#include "base/syserr.h"

static const struct {
    const char *name;
    enum repair_kind kind;
} files[TLS_FILES] = {
    [TLS_MEMBER_KEY] = { "member.key", REPAIR_IDENTITY },
    [TLS_MEMBER_SPARE] = { "member-spare.key", REPAIR_IDENTITY },
    [TLS_MEMBER_CERT] = { "member.crt", REPAIR_CERTIFICATE },
    [TLS_SERVER_KEY] = { "server.key", REPAIR_LISTENER_KEY },
    [TLS_SERVER_SELF] = { "server-self.crt", REPAIR_CERTIFICATE },
    [TLS_SERVER_CERT] = { "server.crt", REPAIR_CERTIFICATE },
    [TLS_SERVER_PREVIOUS] = { "server-previous.crt", REPAIR_CERTIFICATE },
    [TLS_CA] = { "ca.crt", REPAIR_CERTIFICATE },
    [TLS_CA_CLIENTS] = { "ca-clients.crt", REPAIR_CERTIFICATE },
};

struct path {
    char text[SETTINGS_PATH + 64];
};

const char *tls_file_name(enum tls_file file)
{
    return files[file].name;
}

static const char *path_of(const struct settings *s, enum tls_file file, struct path *p)
{
    settings_tls_path(s, files[file].name, p->text, sizeof p->text);
    return p->text;
}

/* -- examining -- */

static enum tls_file_state state_of(enum err e)
{
    if (e == ERR_OK) {
        return TLS_FILE_SOUND;
    }
    if (e == ERR_NOTFOUND) {
        return TLS_FILE_ABSENT;
    }
    if (e == ERR_NOMEM || (e == ERR_IO && errno != EIO)) {
        return TLS_FILE_UNREADABLE;
    }
    return TLS_FILE_DAMAGED;
}

static void require_present(enum tls_file_state *state, bool needed)
{
    if (needed && *state == TLS_FILE_ABSENT) {
        *state = TLS_FILE_MISSING;
    }
}

static bool is_pinned(const struct tls_owner *owner, const uint8_t hash[X509_SPKI_HASH])
{
    return owner->pinned == NULL || memcmp(hash, owner->pinned, X509_SPKI_HASH) == 0;
}

/* Reads a certificate, which must be for the key with this hash unless that is NULL. */
static enum err read_cert(const struct settings *s,
                          enum tls_file file,
                          const uint8_t *key_hash,
                          struct buf *der)
{
    struct path p;
    uint8_t hash[X509_SPKI_HASH];
    TRY(x509_cert_read(path_of(s, file, &p), der));
    if (key_hash != NULL) {
        TRY(x509_cert_spki_hash(buf_bytes(der), hash));
        REQUIRE(memcmp(hash, key_hash, sizeof hash) == 0, ERR_CORRUPT);
    }
    return ERR_OK;
}

static enum err check_self_signed(const struct settings *s,
                                  enum tls_file file,
                                  const uint8_t *key_hash)
{
    BUF_SCOPED der = { 0 };
    TRY(read_cert(s, file, key_hash, &der));
    REQUIRE(x509_cert_signed_by(buf_bytes(&der), buf_bytes(&der)), ERR_CORRUPT);
    return ERR_OK;
}

/* Finds out whether the spare can stand in for a member.key that is not the pinned one. */
static void examine_spare(const struct settings *s,
                          const struct tls_owner *owner,
                          uint8_t hash[X509_SPKI_HASH],
                          struct tls_files *out)
{
    enum tls_file_state *key = &out->state[TLS_MEMBER_KEY], *spare = &out->state[TLS_MEMBER_SPARE];
    uint8_t spare_hash[X509_SPKI_HASH];
    struct path p;
    *spare = state_of(x509_key_check(path_of(s, TLS_MEMBER_SPARE, &p), spare_hash));
    out->key_is_lost = *spare != TLS_FILE_SOUND || !is_pinned(owner, spare_hash);
    if (*key == TLS_FILE_SOUND && !(out->key_is_lost && owner->alone)) {
        *key = TLS_FILE_DAMAGED;
    }
    require_present(key, true);
    if (*key != TLS_FILE_SOUND) {
        memcpy(hash, owner->pinned, X509_SPKI_HASH);
    }
}

static void examine_member(const struct settings *s,
                           const struct tls_owner *owner,
                           struct tls_files *out)
{
    uint8_t hash[X509_SPKI_HASH];
    struct path key, spare;
    const enum tls_file_state state =
        state_of(x509_key_check(path_of(s, TLS_MEMBER_KEY, &key), hash));
    out->state[TLS_MEMBER_KEY] = state;
    out->state[TLS_MEMBER_SPARE] = out->state[TLS_MEMBER_CERT] = TLS_FILE_ABSENT;
    if (state == TLS_FILE_UNREADABLE || (state != TLS_FILE_SOUND && owner->pinned == NULL)) {
        return;
    }
    if (state != TLS_FILE_SOUND || !is_pinned(owner, hash)) {
        examine_spare(s, owner, hash, out);
    } else if (owner->pinned != NULL) {
        out->state[TLS_MEMBER_SPARE] =
            state_of(x509_key_compare(key.text, path_of(s, TLS_MEMBER_SPARE, &spare)));
    }
    out->state[TLS_MEMBER_CERT] = state_of(check_self_signed(s, TLS_MEMBER_CERT, hash));
    require_present(&out->state[TLS_MEMBER_CERT], owner->pinned != NULL);
}

/* Once the CA has been rotated, or while it may be changing, only the store knows the issuer.
 * ca_files.h then tests the signature. */
static enum err check_server_cert(const struct settings *s,
                                  const struct tls_owner *owner,
                                  const uint8_t *key_hash,
                                  const struct tls_files *f)
{
    BUF_SCOPED der = { 0 }, ca = { 0 };
    TRY(read_cert(s, TLS_SERVER_CERT, key_hash, &der));
    if (owner->running || owner->pinned == NULL || f->state[TLS_CA] != TLS_FILE_SOUND ||
        f->state[TLS_CA_CLIENTS] != TLS_FILE_ABSENT) {
        return ERR_OK;
    }
    TRY(read_cert(s, TLS_CA, NULL, &ca));
    REQUIRE(x509_cert_signed_by(buf_bytes(&der), buf_bytes(&ca)), ERR_CORRUPT);
    return ERR_OK;
}

/* A file that was set aside stays missing until the core is unsealed, and counts only once. */
static bool was_set_aside(const struct settings *s, enum tls_file file)
{
    char aside[sizeof(struct path) + 16];
    struct path p;
    (void)snprintf(aside, sizeof aside, "%s.damaged", path_of(s, file, &p));
    return access(aside, F_OK) == 0;
}

static void examine_server(const struct settings *s,
                           const struct tls_owner *owner,
                           struct tls_files *out)
{
    enum tls_file_state *state = out->state;
    uint8_t hash[X509_SPKI_HASH];
    BUF_SCOPED previous = { 0 };
    struct path p;
    state[TLS_CA] = state_of(check_self_signed(s, TLS_CA, NULL));
    state[TLS_CA_CLIENTS] = state_of(check_self_signed(s, TLS_CA_CLIENTS, NULL));
    state[TLS_SERVER_KEY] = state_of(x509_key_check(path_of(s, TLS_SERVER_KEY, &p), hash));
    const uint8_t *key_hash = NULL;
    if (state[TLS_SERVER_KEY] == TLS_FILE_SOUND) {
        key_hash = hash;
    }
    state[TLS_SERVER_SELF] = state_of(check_self_signed(s, TLS_SERVER_SELF, key_hash));
    state[TLS_SERVER_CERT] = state_of(check_server_cert(s, owner, key_hash, out));
    state[TLS_SERVER_PREVIOUS] = state_of(read_cert(s, TLS_SERVER_PREVIOUS, key_hash, &previous));
    const bool issued = state[TLS_SERVER_CERT] != TLS_FILE_ABSENT;
    const bool settled = owner->pinned != NULL && !owner->running;
    require_present(&state[TLS_SERVER_KEY], issued);
    require_present(&state[TLS_SERVER_SELF], issued && key_hash != NULL);
    require_present(&state[TLS_CA], settled && issued && !was_set_aside(s, TLS_CA));
    require_present(&state[TLS_SERVER_CERT],
                    settled && key_hash != NULL && !was_set_aside(s, TLS_SERVER_CERT));
}

void tls_files_examine(const struct settings *s,
                       const struct tls_owner *owner,
                       struct tls_files *out)
{
    *out = (struct tls_files){ 0 };
    examine_member(s, owner, out);
    examine_server(s, owner, out);
}

/* -- repairing -- */

static bool is_bad(enum tls_file_state state)
{
    return state == TLS_FILE_MISSING || state == TLS_FILE_DAMAGED;
}

/* A certificate is useless without its key. */
static bool depends_on_bad_key(const struct tls_files *f, enum tls_file file)
{
    if (file == TLS_MEMBER_CERT) {
        return f->key_is_lost && is_bad(f->state[TLS_MEMBER_KEY]);
    }
    return file >= TLS_SERVER_SELF && file <= TLS_SERVER_PREVIOUS &&
           is_bad(f->state[TLS_SERVER_KEY]);
}

static enum err set_aside_all(const struct settings *s, const struct tls_files *f)
{
    for (unsigned i = 0; i < TLS_FILES; i++) {
        struct path p;
        if (!is_bad(f->state[i]) && !depends_on_bad_key(f, i)) {
            continue;
        }
        TRY(file_set_aside(path_of(s, i, &p)));
        if (is_bad(f->state[i])) {
            repair_note(files[i].kind, "%s is %s", p.text,
                        f->state[i] == TLS_FILE_MISSING ? "missing" : "damaged");
        }
    }
    return ERR_OK;
}

static enum err rewrite_member(const struct settings *s,
                               const struct tls_owner *owner,
                               const struct tls_files *f)
{
    struct path key, spare, cert;
    (void)path_of(s, TLS_MEMBER_KEY, &key);
    (void)path_of(s, TLS_MEMBER_SPARE, &spare);
    const bool key_is_sound = f->state[TLS_MEMBER_KEY] == TLS_FILE_SOUND;
    if (is_bad(f->state[TLS_MEMBER_KEY]) && owner->pinned != NULL && !f->key_is_lost) {
        TRY(x509_key_copy(spare.text, key.text));
    }
    if (!key_is_sound || f->state[TLS_MEMBER_CERT] != TLS_FILE_SOUND) {
        TRY(x509_make_identity(key.text, path_of(s, TLS_MEMBER_CERT, &cert), s->name));
    }
    if (f->state[TLS_MEMBER_SPARE] != TLS_FILE_SOUND && !f->key_is_lost) {
        const enum err e = x509_key_copy(key.text, spare.text);
        if (e != ERR_OK) {
            log_warn("member.key has no second copy: %s", syserr_text(e));
        }
    }
    return ERR_OK;
}

enum err tls_files_repair(const struct settings *s, const struct tls_owner *owner)
{
    struct tls_files f;
    struct path key, self;
    tls_files_examine(s, owner, &f);
    REQUIRE(!f.key_is_lost || owner->alone, ERR_CORRUPT);
    if (f.key_is_lost) {
        log_error("tls/member.key is not the key that the cluster knows: this member serves, but "
                  "no other can join until the key is put back or a backup is restored");
    }
    TRY(set_aside_all(s, &f));
    if (f.state[TLS_SERVER_KEY] == TLS_FILE_SOUND && is_bad(f.state[TLS_SERVER_SELF])) {
        TRY(x509_make_identity(path_of(s, TLS_SERVER_KEY, &key), path_of(s, TLS_SERVER_SELF, &self),
                               s->name));
    }
    return rewrite_member(s, owner, &f);
}
