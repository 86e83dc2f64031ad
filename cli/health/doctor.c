/* SPDX-License-Identifier: Apache-2.0 */
/* `client doctor` diagnoses a client and prints one finding per line, with remedies. The exit code
 * is that of the first failure. It changes nothing, and needs a password only to compare the
 * keyrings of an HA group. */
#include "cli/health/doctor.h"
#include "cli/screen.h"

#include <errno.h>
#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <jansson.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "base/crypt/x509.h"
#include "base/file.h"
#include "base/os/command.h"
#include "base/os/os.h"
#include "base/os/shared.h"
#include "base/syserr.h"
#include "client/base/limits.h"
#include "client/link/agent.h"
#include "client/link/pins.h"
#include "client/link/internal.h"
#include "client/login.h"
#include "client/ha/file.h"
#include "client/route.h"
#include "proto/answer_json.h"
#include "proto/role.h"

#define SOON_S (30 * DAY_S)

#define REGISTER_AGAIN_ADVICE                                                                      \
    "register this client again, on a member: ringkeep client revoke NAME; ringkeep "              \
    "client register NAME --out DIR; ringkeep keyring assign KEYRING NAME; then use the "          \
    "files in DIR"

static const char *const grades[] = {
    [FINDING_OK] = "ok", [FINDING_WARNING] = "warn", [FINDING_CRITICAL] = "FAIL"
};

void doctor_add_finding(struct doctor *d, enum err e, struct finding f, const char *format, ...)
{
    va_list arguments;
    if (f.severity == FINDING_CRITICAL && d->verdict == ERR_OK) {
        d->verdict = e;
    }
    if (d->count == DOCTOR_FINDINGS) {
        return;
    }
    va_start(arguments, format);
    Ringkeep__Finding *added = finding_addv(&d->report, f, format, arguments);
    va_end(arguments);
    if (added == NULL) {
        d->verdict = ERR_NOMEM;
        return;
    }
    d->about[d->count].cluster = d->cluster;
    d->about[d->count++].error = e;
    output_clean(added->subject);
    output_clean(added->sentence);
}

/* -- files ---------------------------------------------------------------------------- */

static void report_configuration(struct doctor *d, const char *text)
{
    doctor_add_finding(d, ERR_CONFIG,
                       DOCTOR_FAIL("configuration", "configuration",
                                   "correct the file, or have an administrator run this on a "
                                   "member: ringkeep client register NAME --out DIR",
                                   RINGKEEP("client", "register", "NAME", "--out", "DIR")),
                       "%s", text);
}

/* Reads the configuration of d->cluster. Returns ERR_NOTFOUND, without a finding, if the file has
 * no such cluster. */
static enum err check_configuration(struct doctor *d, const char *path)
{
    char text[1536];
    const enum err e = client_config_read(path, d->cluster, &d->config, text, sizeof(text));
    if (e == ERR_OK) {
        doctor_add_finding(d, ERR_OK, DOCTOR_OK("configuration", "configuration"), "%s [%s]", path,
                           d->config.section);
    } else if (e != ERR_NOTFOUND) {
        report_configuration(d, text);
    } else if (access(path, F_OK) != 0) {
        doctor_add_finding(d, ERR_CONFIG,
                           DOCTOR_FAIL("configuration", "configuration",
                                       "correct RINGKEEP_CONF or --config", NULL),
                           "%s", text);
        return ERR_CONFIG;
    }
    return e;
}

static bool check_readable(struct doctor *d, const char *what, const char *path)
{
    FILE *f = fopen(path, "re");
    if (f == NULL) {
        doctor_add_finding(
            d, ERR_CONFIG,
            DOCTOR_FAIL(
                "file-unreadable", what,
                errno == EACCES
                    ? os_wording.give_directory
                    : "correct the path in the configuration, or register this client again",
                NULL),
            "%s cannot be read: %s", path, strerror(errno));
        return false;
    }
    (void)fclose(f);
    return true;
}

static void check_file_modes(struct doctor *d)
{
    char advice[DOCTOR_ADVICE], who[64], path[HA_PATH];
    FD_SCOPED key = open(d->config.key, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (key >= 0 && !os_file_is_private(key)) {
        os_file_access_text(key, who, sizeof who);
        (void)snprintf(advice, sizeof advice, "%s; anyone who can read it can act as this client",
                       os_wording.restrict_file);
        doctor_add_finding(d, ERR_OK, DOCTOR_WARN("file-exposed", "key", advice, NULL),
                           "%s is accessible to other users (%s)", d->config.key, who);
    }
    if (ha_file_is_exposed(d->config.path, path)) {
        (void)snprintf(advice, sizeof advice, "%s; its secrets authenticate deletions",
                       os_wording.restrict_file);
        doctor_add_finding(d, ERR_OK, DOCTOR_WARN("file-exposed", "HA groups", advice, NULL),
                           "every user can access the group file %s", path);
    }
}

/* Advice for a certificate that expires soon, has expired or is not yet valid. */
struct remedy {
    const char *what, *soon, *over, *early;
    const char *renewal[5]; /* the command that `soon` names */
};
static const struct remedy own = {
    "certificate",
    "run: ringkeep client renew",
    "register this client again; if it was registered recently, check this machine's clock",
    "check this machine's clock; if it is right, run: ringkeep client renew",
    { "ringkeep", "client", "renew" }
};
static const struct remedy authority = {
    "CA",
    "ask the PO to replace the CA before that day: ringkeep ca rotate start",
    "check this machine's clock; if it is right, ask the PO to replace the CA (ringkeep ca rotate "
    "start), and register this client again",
    "check this machine's clock; if it is right, replace the file with a member's tls/ca.crt",
    { "ringkeep", "ca", "rotate", "start" }
};

static void check_dates(struct doctor *d,
                        const struct remedy *r,
                        const char *path,
                        struct bytes der)
{
    const char *what = r->what;
    int64_t since = 0, left = 0;
    const uint64_t now = clock_wall_s(clock_system());
    if (x509_cert_since_s(der, now, &since) != ERR_OK ||
        x509_cert_remaining_s(der, now, &left) != ERR_OK) {
        doctor_add_finding(
            d, ERR_CONFIG,
            DOCTOR_FAIL("certificate-invalid", what, "register this client again", NULL),
            "the dates in %s cannot be read", path);
    } else if (since < 0 && now >= LIMIT_CLOCK_EARLIEST_S) {
        doctor_add_finding(
            d, ERR_OK, DOCTOR_WARN("certificate-early", what, r->early, NULL),
            "%s is dated %lld minutes ahead; Ringkeep accepts that, other applications do not",
            path, (long long)(1 - since / 60));
    } else if (since < 0) {
        doctor_add_finding(
            d, ERR_CONFIG,
            DOCTOR_FAIL("certificate-early", what,
                        "set this machine's clock; if it is right, register this client again",
                        NULL),
            "%s is not valid for another %lld minutes", path, (long long)(1 - since / 60));
    } else if (left <= 0) {
        doctor_add_finding(d, ERR_CONFIG, DOCTOR_FAIL("certificate-expired", what, r->over, NULL),
                           "%s expired %lld days ago", path, (long long)(-left / DAY_S));
    } else if (left < SOON_S) {
        doctor_add_finding(d, ERR_OK, DOCTOR_WARN("certificate-expires", what, r->soon, r->renewal),
                           "%s expires in %lld days", path, (long long)(left / DAY_S));
    } else {
        doctor_add_finding(d, ERR_OK, DOCTOR_OK("certificate-expires", what),
                           "%s is valid for another %lld days", path, (long long)(left / DAY_S));
    }
}

static bool check_certificate(struct doctor *d, const struct remedy *r, const char *path)
{
    BUF_SCOPED der = { 0 };
    if (x509_cert_read(path, &der) != ERR_OK) {
        doctor_add_finding(d, ERR_CONFIG,
                           DOCTOR_FAIL("certificate-invalid", r->what,
                                       "save it as PEM in UTF-8, or register this client again",
                                       NULL),
                           "%s is not a certificate", path);
        return false;
    }
    check_dates(d, r, path, buf_bytes(&der));
    return true;
}

static bool is_private_key(const char *path)
{
    BUF_SCOPED spki = { 0 };
    uint8_t hash[X509_SPKI_HASH];
    return x509_key_spki(path, &spki, hash) == ERR_OK;
}

static bool check_pair(struct doctor *d)
{
    const struct tls_options options = { .trust = TLS_TRUST_CA,
                                         .cert_path = d->config.certificate,
                                         .key_path = d->config.key,
                                         .ca_path = d->config.ca };
    if (tls_context_open(&options, &d->tls) == ERR_OK) {
        return true;
    }
    if (!is_private_key(d->config.key)) {
        doctor_add_finding(
            d, ERR_CONFIG,
            DOCTOR_FAIL("key-invalid", "key",
                        "save it as PEM in UTF-8 without a password, or register this client again",
                        NULL),
            "%s cannot be parsed as a private key", d->config.key);
        return false;
    }
    doctor_add_finding(
        d, ERR_CONFIG,
        DOCTOR_FAIL("key-mismatch", "key",
                    "restore the key that matches the certificate, or register this client again",
                    NULL),
        "%s and %s do not match", d->config.key, d->config.certificate);
    return false;
}

static void check_pins(struct doctor *d)
{
    struct envelope_pinned pins;
    const enum err e = client_pins_load(d->config.state, &pins);
    if (e == ERR_NOTFOUND) {
        doctor_add_finding(
            d, ERR_OK,
            DOCTOR_WARN("login-key", "login key", "copy login.state from the registration", NULL),
            "%s does not exist", d->config.state);
    } else if (e == ERR_IO && errno == EACCES) {
        doctor_add_finding(d, e,
                           DOCTOR_FAIL("login-key", "login key", os_wording.give_directory, NULL),
                           "%s", syserr_text(e));
    } else if (e != ERR_OK) {
        doctor_add_finding(
            d, e,
            DOCTOR_FAIL(
                "login-key", "login key",
                "copy login.state from the registration; only its owner may have write access",
                NULL),
            "%s: %s", d->config.state, syserr_text(e));
    }
}

static bool check_files(struct doctor *d)
{
    const struct client_config *c = &d->config;
    bool good = check_readable(d, "certificate", c->certificate);
    good = check_readable(d, "key", c->key) && good;
    good = check_readable(d, "CA", c->ca) && good;
    if (!good) {
        return false;
    }
    check_file_modes(d);
    good = check_certificate(d, &own, c->certificate);
    good = check_certificate(d, &authority, c->ca) && good;
    check_pins(d);
    doctor_storage(d);
    return good && check_pair(d);
}

/* -- keyrings --------------------------------------------------------------------------- */

static void check_role(struct doctor *d,
                       const struct ringkeep_slot *slot,
                       const struct ringkeep_role *r)
{
    const char *name = role_name(r->role), *keyring = finding_word(slot->label, "KEYRING");
    if (r->locked) {
        doctor_add_finding(
            d, ERR_PIN_LOCKED,
            DOCTOR_FAIL("role-locked", slot->label,
                        r->resettable
                            ? "reset it: ringkeep role set"
                            : "it cannot be reset: the policy did not allow resets when the "
                              "keyring was created",
                        r->resettable ? RINGKEEP("role", "set", keyring, name) : NULL),
            "the password of %s is locked", name);
    } else if (r->wait_s > 0) {
        doctor_add_finding(d, ERR_OK,
                           DOCTOR_WARN("role-blocked", slot->label,
                                       "wait, then log in with the correct password", NULL),
                           "%s is blocked for %llu s after failed logins", name,
                           (unsigned long long)r->wait_s);
    } else if (r->must_change) {
        doctor_add_finding(d, ERR_OK,
                           DOCTOR_WARN("first-password", slot->label,
                                       "change it: ringkeep keyring password",
                                       RINGKEEP("keyring", "password", keyring, "--role", name)),
                           "the password of %s must be changed before its first use", name);
    } else if (r->tried) {
        doctor_add_finding(d, ERR_OK,
                           DOCTOR_WARN("failed-login", slot->label,
                                       "log in with the correct password to clear the count", NULL),
                           "%s: a login failed, %u attempts left", name, r->tries_left);
    }
}

static void check_slot(struct doctor *d,
                       struct ringkeep_client *c,
                       const struct ringkeep_slot *slot)
{
    struct ringkeep_role roles[8];
    size_t count = 0;
    const unsigned before = d->count;
    const enum err e = (enum err)ringkeep_roles(c, slot->keyring_id, roles, 8, &count);
    if (e != ERR_OK) {
        doctor_add_finding(d, e, DOCTOR_WARN("roles", slot->label, "see the members above", NULL),
                           "cannot read its roles: %s", err_text(e));
        return;
    }
    for (size_t i = 0; i < count && i < 8; i++) {
        check_role(d, slot, &roles[i]);
    }
    if (d->count == before) {
        doctor_add_finding(d, ERR_OK, DOCTOR_OK("roles", slot->label),
                           "keyring in slot %llu, no role is locked",
                           (unsigned long long)slot->slot);
    }
}

/* Probes a login without a password. Members may list keyrings although no login works, for example
 * after a restore. */
static void check_login(struct doctor *d,
                        struct ringkeep_client *c,
                        const struct ringkeep_slot *slot)
{
    bool hybrid = false;
    const enum err e = client_login_probe(c, slot->keyring_id, &hybrid);
    const char *why = ringkeep_last_text();
    if (e == ERR_OK) {
        doctor_add_finding(d, ERR_OK, DOCTOR_OK("login", "login"),
                           "the cluster's login key is trusted; suite %s",
                           hybrid               ? "2 (X25519 with ML-KEM-768)"
                           : hybrid_available() ? "1 (X25519)"
                                                : "1 (X25519; this OpenSSL lacks ML-KEM)");
        return;
    }
    const char *advice = REGISTER_AGAIN_ADVICE;
    if (e == ERR_CONFIG && access(client_route(c, slot->keyring_id)->config.state, R_OK) != 0 &&
        errno == EACCES) {
        advice = os_wording.give_directory;
    } else if (e != ERR_IDENTITY && e != ERR_CONFIG) {
        advice = e == ERR_SUITE ? "upgrade this host to OpenSSL 3.5" : "see the members above";
    }
    doctor_add_finding(d, e, DOCTOR_FAIL("login", "login", advice, NULL),
                       "applications cannot log in: %s", why[0] != '\0' ? why : err_text(e));
}

/* Checks the keyrings of d->cluster. `truncated` means that the client has more slots than are
 * listed. */
static void check_slots_of_one(struct doctor *d,
                               struct ringkeep_client *c,
                               const struct ringkeep_slot *slots,
                               size_t count,
                               bool truncated)
{
    bool any = false;
    for (size_t i = 0; i < count; i++) {
        if (slots[i].slot / LIMIT_CLUSTER_SLOTS == d->cluster) {
            if (!any) {
                check_login(d, c, &slots[i]); /* one login key serves all keyrings of a cluster */
            }
            check_slot(d, c, &slots[i]);
            any = true;
        }
    }
    if (!any && !truncated && d->served[d->cluster]) {
        doctor_add_finding(
            d, ERR_NOTFOUND,
            DOCTOR_FAIL("keyrings", "keyrings",
                        "assign one, on a member: ringkeep keyring assign KEYRING CLIENT",
                        RINGKEEP("keyring", "assign", "KEYRING", "CLIENT")),
            "none is assigned to this client");
    }
}

static void check_slots(struct doctor *d, struct ringkeep_client *c)
{
    struct ringkeep_slot slots[DOCTOR_KEYRINGS];
    size_t count = 0;
    const enum err e = (enum err)ringkeep_slots(c, slots, DOCTOR_KEYRINGS, &count);
    if (e != ERR_OK) {
        doctor_add_finding(d, e, DOCTOR_FAIL("keyrings", "keyrings", "see the members above", NULL),
                           "cannot be listed: %s%s%s", err_text(e),
                           ringkeep_last_text()[0] != '\0' ? "; " : "", ringkeep_last_text());
        return;
    }
    const size_t shown = count < DOCTOR_KEYRINGS ? count : DOCTOR_KEYRINGS;
    for (d->cluster = 0; d->cluster < LIMIT_CLUSTERS; d->cluster++) {
        check_slots_of_one(d, c, slots, shown, count > shown);
    }
}

static void check_keyrings(struct doctor *d, const char *path)
{
    CLIENT_SCOPED *c = NULL;
    const char *text = "";
    const enum err e = (enum err)ringkeep_open(path, &c, &text);
    if (e != ERR_OK) {
        doctor_add_finding(d, e, DOCTOR_FAIL("library", "library", "see above", NULL), "%s", text);
        return;
    }
    for (struct ringkeep_client *at = c; at != NULL; at = at->more) {
        at->read_only = true;
    }
    ringkeep_set_call_ms(c, LIMIT_REQUEST_MS);
    check_slots(d, c);
    d->cluster = 0;
    if (d->s->argument_count == 0) {
        doctor_groups(d, c);
    }
}

/* -- the report -- */

static json_t *result_of(const struct doctor *d)
{
    json_t *rows = json_array();
    for (unsigned i = 0; i < d->count; i++) {
        const Ringkeep__Finding *f = d->report->findings[i];
        (void)json_array_append_new(rows, json_pack("{s:i,s:s,s:s,s:s,s:s,s:s}", "cluster",
                                                    (int)d->about[i].cluster, "grade",
                                                    grades[f->severity], "subject", f->subject,
                                                    "text", f->sentence, "advice", f->detail,
                                                    "error", err_name(d->about[i].error)));
    }
    json_t *result =
        d->verdict == ERR_OK ? json_object() : answer_json_failure(d->verdict, cli_last_error());
    (void)json_object_set_new(result, "rows", rows);
    (void)json_object_set_new(result, "findings", answer_json_findings(d->report));
    return result;
}

static void show_text(struct cli *s, const void *arg)
{
    const struct doctor *d = arg;
    for (unsigned i = 0; i < d->count; i++) {
        const Ringkeep__Finding *f = d->report->findings[i];
        (void)fprintf(s->out, "%-4s  ", grades[f->severity]);
        screen_put_padded(s->out, f->subject, 14);
        (void)fprintf(s->out, "  %s\n", f->sentence);
        if (f->detail[0] != '\0') {
            (void)fprintf(s->out, "      %-14s  -> %s\n", "", f->detail);
        }
    }
}

static void check_agent(struct doctor *d)
{
    char path[CLIENT_PATH];
    if (!d->config.agent || client_agent_socket(&d->config, path) != ERR_OK) {
        return;
    }
    int socket = os_shared_connect(path);
    if (socket < 0) {
        doctor_add_finding(d, ERR_OK,
                           DOCTOR_WARN("agent", "agent", "start it: ringkeep agent", NULL),
                           "none listens at %s, so each process calls the members itself", path);
        return;
    }
    os_socket_close(&socket);
    doctor_add_finding(d, ERR_OK, DOCTOR_OK("agent", "agent"), "listens at %s", path);
}

/* Checks one cluster's files and members. Returns false if the configuration is invalid, which ends
 * the checks. */
static bool check_cluster(struct doctor *d, const char *path)
{
    const enum err e = check_configuration(d, path);
    if (e == ERR_OK && check_files(d)) {
        if (d->cluster == 0) {
            check_agent(d);
        }
        d->served[d->cluster] = doctor_members(d);
    }
    tls_context_close(d->tls);
    d->tls = NULL;
    return e == ERR_OK || e == ERR_NOTFOUND;
}

static void check_clusters(struct doctor *d, const char *path)
{
    bool any = false;
    for (d->cluster = 0; d->cluster < LIMIT_CLUSTERS && check_cluster(d, path); d->cluster++) {
        any = any || d->served[d->cluster];
    }
    d->cluster = 0;
    if (any) {
        check_keyrings(d, path);
    }
}

static void check_all(struct doctor *d)
{
    char text[1536], path[CLIENT_PATH];
    if (client_config_find(d->s->options.config, path, text, sizeof(text)) != ERR_OK) {
        report_configuration(d, text);
        return;
    }
    doctor_as_owner(d, path, check_clusters);
}

enum err cli_client_doctor(struct cli *s)
{
    struct doctor d = { .s = s };
    check_all(&d);
    enum err e = ERR_OK;
    if (s->argument_count > 0 && d.verdict == ERR_OK) {
        e = doctor_compare_group(&d, s->argument[0]);
    }
    if (e == ERR_OK) {
        output_section(s, show_text, &d);
        if (d.verdict != ERR_OK) { /* returning it would print a second JSON object */
            d.verdict = cli_error(s, d.verdict, "%s", syserr_text(d.verdict));
            s->code = cli_exit_code(d.verdict);
        }
        e = output_layout(s, result_of(&d), NULL);
    }
    report_free(&d.report);
    return e;
}
