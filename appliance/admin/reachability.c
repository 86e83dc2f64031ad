/* SPDX-License-Identifier: Apache-2.0 */
/* Finds certificate and clock problems that lock clients out, for `status`. */
#include "appliance/admin/reachability.h"

#include <stdio.h>
#include <string.h>

#include "appliance/task/core_port.h"
#include "base/crypt/x509.h"
#include "proto/envelope.h"

#define TEXT 768u

/* NULL: it is valid now, or there is no such certificate. */
static const char *date_problem(const struct appliance *a, const char *path)
{
    BUF_SCOPED der = { 0 };
    int64_t left_s = 0;
    const uint64_t now_s = clock_wall_s(a->clock);
    if (x509_cert_read(path, &der) != ERR_OK || x509_cert_is_current(buf_bytes(&der), now_s) ||
        x509_cert_remaining_s(buf_bytes(&der), now_s, &left_s) != ERR_OK) {
        return NULL;
    }
    return left_s <= 0 ? "has expired" : "is not valid yet";
}

static bool tls_problem(const struct appliance *a, char out[TEXT])
{
    static const struct {
        const char *file, *what;
    } files[] = { { "ca.crt", "the CA certificate" }, { "server.crt", "the server certificate" } };
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        char path[SETTINGS_PATH + 64];
        settings_tls_path(a->settings, files[i].file, path, sizeof path);
        const char *problem = date_problem(a, path);
        if (problem != NULL) {
            (void)snprintf(out, TEXT,
                           "%s %s: check this member's clock; once unsealed, the member "
                           "replaces certificates that were issued with a wrong date",
                           files[i].what, problem);
            return true;
        }
    }
    return false;
}

static bool login_problem(const struct appliance *a, char out[TEXT])
{
    const struct core_status *s = core_port_status(a->port);
    if (!core_port_answering(a->port) || s->clock_ahead_s == 0) {
        return false;
    }
    (void)snprintf(
        out, TEXT,
        "the core refuses logins, because its time is %llu seconds ahead of this "
        "member's clock: correct the clock or, if it is correct, run: ringkeep hsm clock",
        (unsigned long long)s->clock_ahead_s);
    return true;
}

void admin_access_put(struct admin_request *r)
{
    char text[TEXT];
    admin_text(r, "client_tls", tls_problem(r->a, text) ? text : "ok");
    admin_text(r, "client_logins", login_problem(r->a, text) ? text : "ok");
}

/* The version of a login key is the time at which it was generated. */
static void put_next_login_key(struct admin_request *r)
{
    const struct core_status *s = core_port_status(r->a->port);
    if (s->clock_ahead_s == 0 && s->lk_version > s->wall_s + ENVELOPE_LOGIN_KEY_AHEAD_S) {
        admin_text(r, "next",
                   "the login key was generated while a clock was ahead: clients that are refused "
                   "at login must be registered again (ringkeep client register)");
    }
}

/* The member announces a new name by itself, unless it is taken (cluster/health/address.c). */
static void put_next_name(struct admin_request *r)
{
    struct cluster_member members[LIMIT_MEMBERS];
    char text[TEXT];
    const char *name = r->a->settings->name, *known = name;
    bool taken = false;
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    for (unsigned i = 0; i < count; i++) {
        known = members[i].self ? members[i].name : known;
        taken = taken || (!members[i].self && strcmp(members[i].name, name) == 0);
    }
    if (strcmp(known, name) != 0) {
        (void)snprintf(text, sizeof text,
                       "[member] name is %s, but the cluster knows this member as %s: %s", name,
                       known,
                       taken ? "another member has the new name; choose another and restart"
                             : "it will be renamed as soon as a quorum is available");
        admin_text(r, "next", text);
    }
}

void admin_access_put_next(struct admin_request *r)
{
    char text[TEXT];
    const char *own = r->a->settings->rest_certificate;
    const char *problem = own[0] == '\0' ? NULL : date_problem(r->a, own);
    if (tls_problem(r->a, text)) {
        admin_text(r, "next", text);
    }
    if (login_problem(r->a, text)) {
        admin_text(r, "next", text);
    }
    put_next_login_key(r);
    if (problem != NULL) {
        (void)snprintf(text, sizeof text,
                       "[rest] certificate %s %s: replace it, then run: systemctl reload ringkeep",
                       own, problem);
        admin_text(r, "next", text);
    }
    put_next_name(r);
}
