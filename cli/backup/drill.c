/* SPDX-License-Identifier: Apache-2.0 */
/* `backup drill` rehearses a restore. It restores the backup into a temporary member, as after a
 * real loss. That member's core opens everything that needs no password and, given a password, one
 * keyring's keys. With --secrets, it also tries the recovery kit. */
#include <string.h>

#include <admin.pb-c.h>

#include "base/shell_word.h"
#include "cli/backup/drill.h"
#include "cli/backup/share_input.h"
#include "cli/ped/ped.h"
#include "cli/secrets_file.h"
#include "proto/role.h"
#include "proto/state.h"

/* The inputs and results of a drill. */
struct result {
    const struct backup_input *input;
    const uint8_t *cluster_id;
    uint64_t recovery_version;
    const struct cli_password *shares, *password;
    uint64_t opened, objects;
    uint64_t secrets_version; /* of the backup */
    struct drill_kit kit;
    struct share_report report;
    bool recorded;      /* by the real member */
    bool needs_holders; /* the keyring is skipped because it needs its key holders */
};

/* Generates a password for the temporary member. It is never shown. */
static enum err random_password(struct cli_password *out)
{
    char words[ENVELOPE_DOMAIN_TEXT];
    TRY(envelope_domain_secret(words));
    out->size = strlen(words);
    memcpy(out->data, words, out->size);
    bytes_wipe(words, sizeof(words));
    return ERR_OK;
}

static enum err initialise(struct cli *s, struct cli_password *so)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    TRY(cli_request_begin(s, &l, "init"));
    TRY(random_password(so));
    l.new_core = true;
    cli_request_text(&l, "label", "drill");
    TRY(cli_request_seal(s, &l, "so", 1, true, so));
    return admin_socket_ask(s, &l.m, &r);
}

/* -- testing the restored objects -- */

enum err backup_find_keyring(struct admin_link *link, const char *keyring, uint8_t id[ID_SIZE])
{
    REPLY_SCOPED r = { 0 };
    TRY(admin_query(link, "keyring roles", keyring, &r));
    return hex_to(admin_socket_text(&r, "keyring"), id, ID_SIZE);
}

/* Logs in through the keyring's key holders if --ped krco is given, and otherwise notes whether
 * they are needed. A restore ends activations, so a password cannot open such a keyring. */
static enum err ask_holders(struct cli *s, struct result *x)
{
    REPLY_SCOPED holders = { 0 };
    REPLY_SCOPED status = { 0 };
    struct cli_request l;
    TRY(cli_request_begin(s, &l, "ped holders"));
    cli_request_text(&l, "role", "krco");
    cli_request_text(&l, "keyring", s->options.keyring);
    TRY(admin_socket_ask(s, &l.m, &holders));
    if (!ped_replaces(s, "krco")) {
        x->needs_holders = admin_socket_data(&holders, "quorum").size > 0;
        return ERR_OK;
    }
    TRY(cli_request_begin(s, &l, "status"));
    TRY(admin_socket_ask(s, &l.m, &status));
    (void)fprintf(
        s->err,
        "The key holders answer as root on this machine, and add:\n  --socket %s --core %s\n",
        SHELL_WORD(s->options.socket, "SOCKET"),
        SHELL_WORD(admin_socket_text(&status, "fingerprint"), "FINGERPRINT"));
    s->options.ped_credential = NULL; /* always wait: the member ends with this command */
    return ped_drill_login(s, x->password);
}

static enum err ask_to_open(struct cli *s, int fd, struct result *x)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    uint8_t id[ID_SIZE];
    TRY(cli_request_begin(s, &l, "backup try"));
    if (s->options.keyring != NULL && !x->needs_holders) {
        struct admin_link link = cli_link(s);
        TRY(cli_report(s, backup_find_keyring(&link, s->options.keyring, id), &link.failure));
        l.new_core = true;
        l.keyring_id = id;
        cli_request_text(&l, "keyring", s->options.keyring);
        TRY(cli_request_seal(s, &l, "password", ROLE_KRCO, false, x->password));
    }
    TRY(admin_socket_ask_at(s, fd, &l.m, &r));
    x->secrets_version = admin_socket_number(&r, "secrets_version");
    const enum err e = backup_follow(s, fd, &r);
    x->opened = admin_socket_number(&r, "done");
    x->objects = admin_socket_number(&r, "total");
    return e;
}

static enum err open_all(struct cli *s, struct result *x)
{
    struct admin_relay listener;
    TRY(admin_socket_hold(s, &listener));
    const enum err e = ask_to_open(s, listener.fd, x);
    admin_relay_close(&listener);
    return e;
}

/* -- the drill ---------------------------------------------------------------------------- */

static enum err run(struct cli *s, struct drill *d, struct result *x)
{
    PASSWORD_SCOPED so = { .size = 0 };
    char message[256];
    const struct backup_opening o = { .input = x->input,
                                      .kind = "cluster",
                                      .so = &so,
                                      .shares = x->shares,
                                      .new_core = true,
                                      .drill = true };
    TRY(drill_start(s, d));
    s->options.socket = d->socket;
    s->options.via = NULL;
    TRY(initialise(s, &so));
    TRY(backup_open(s, &o, message, sizeof(message)));
    if (s->options.keyring != NULL) {
        TRY(ask_holders(s, x));
    }
    TRY(open_all(s, x));
    if (s->options.secrets == NULL) {
        return ERR_OK;
    }
    return drill_try_kit(s, &so, &x->kit);
}

static bool is_incomplete(const struct drill_kit *kit)
{
    return kit->missing.count > 0 || kit->keyrings.count > 0;
}

/* Records the drill's result on the real member. */
static enum err record_drill(struct cli *s, struct result *x, bool ok)
{
    REPLY_SCOPED r = { 0 };
    struct cli_request l;
    char opened[24], objects[24], version[24], key[24];
    (void)snprintf(key, sizeof(key), "%llu", (unsigned long long)x->recovery_version);
    (void)snprintf(version, sizeof(version), "%llu", (unsigned long long)x->secrets_version);
    (void)snprintf(opened, sizeof(opened), "%llu", (unsigned long long)x->opened);
    (void)snprintf(objects, sizeof(objects), "%llu", (unsigned long long)x->objects);
    TRY(cli_request_begin(s, &l, "backup drilled"));
    cli_request_text(&l, "well", ok ? "yes" : "no");
    cli_request_text(&l, "opened", opened);
    cli_request_text(&l, "objects", objects);
    cli_request_data(&l, "cluster_id", bytes_of(x->cluster_id, ID_SIZE));
    struct admin_link link = cli_link(s);
    if (x->kit.tried) {
        cli_request_text(&l, "secrets_version", version);
        cli_request_text(&l, "kit", is_incomplete(&x->kit) ? NULL : "yes");
    }
    cli_request_text(&l, "recovery_version", key);
    const enum err e = admin_link_ask(&link, &l.m, &r);
    x->recorded = e == ERR_OK;
    if (e != ERR_OK) {
        char why[256];
        (void)snprintf(why, sizeof(why), "%s",
                       r.reply != NULL && r.reply->text != NULL ? r.reply->text : err_text(e));
        output_clean(why);
        cli_remark(s, "the member has not recorded this drill: %s", why);
    }
    /* the drill itself is still valid */
    if (e == ERR_POLICY || e == ERR_NO_QUORUM) {
        return ERR_OK;
    }
    return e;
}

static enum err run_and_record(struct cli *s, struct drill *d, struct result *x)
{
    const char *socket = s->options.socket, *via = s->options.via;
    const enum err e = run(s, d, x);
    if (e != ERR_OK) {
        drill_keep_log(s, d);
    }
    drill_end(d);
    s->options.socket = socket;
    s->options.via = via;
    const enum err recorded = record_drill(s, x, e == ERR_OK);
    TRY(e);
    return recorded;
}

static enum err ask_secrets(struct cli *s,
                            const struct backup_file_info *b,
                            struct cli_password *shares,
                            struct share_report *report,
                            struct cli_password *password)
{
    char what[LIMIT_LABEL + 32];
    PASSWORD_SCOPED any = { .size = 0 };
    TRY(secrets_file_get(s, "co", &any)); /* an unreadable file is no failed drill */
    TRY(backup_shares_judge(s, b, SHARES_ENOUGH_AND_ALL, shares, report));
    if (s->options.keyring == NULL) {
        return ERR_OK;
    }
    if (ped_replaces(s, "krco")) {
        return random_password(password);
    }
    (void)snprintf(what, sizeof(what), "KRCO password of keyring %.32s", s->options.keyring);
    return password_get(s, "", what, false, password);
}

static void show_kit(struct cli_fields *a, const struct drill_kit *kit)
{
    backup_names_show(a, "secrets_proved", &kit->proved);
    backup_names_show(a, "secrets_skipped", &kit->skipped);
    backup_names_show(a, "secrets_missing", &kit->missing);
    backup_names_show(a, "keyrings_not_in_kit", &kit->keyrings);
    if (is_incomplete(kit)) {
        cli_fields_text(a, "warning",
                        "the recovery kit is incomplete, so it is not proved: add the missing "
                        "secrets to the secrets file, and each keyring officer's password as "
                        "keyrings/KEYRING.krco.pin beside it");
    }
}

static void list_untried(const struct result *x, struct backup_names *out)
{
    if (x->report.not_given.count > 0) {
        backup_names_add(out, "the shares that were not given");
    }
    if (!x->kit.tried) {
        backup_names_add(out, "the passwords and the cluster secret (give --secrets)");
    }
    if (x->opened < x->objects) {
        backup_names_add(out, "the private objects that were not opened");
    }
    backup_names_add(out, "other copies of the backup");
    backup_names_add(out, "joining further members");
    backup_names_add(out, "clients and gateways");
}

/* A backup can restore well although the cluster's passwords or recovery key are newer. */
static const char *still_due(struct cli *s, const struct result *x, struct cli_reply *status)
{
    struct admin_link link = cli_link(s);
    if (!x->recorded || admin_query(&link, "status", NULL, status) != ERR_OK) {
        return "";
    }
    return admin_socket_text(status, "drill_due");
}

static enum err show(struct cli *s, const struct backup_file_info *b, const struct result *x)
{
    REPLY_SCOPED status = { 0 };
    struct backup_names untried = { .size = 0 };
    struct cli_fields a;
    const char *due = still_due(s, x, &status);
    list_untried(x, &untried);
    cli_fields_begin(&a);
    cli_fields_text(&a, "cluster", b->head.label);
    cli_fields_number(&a, "time", b->head.time);
    cli_fields_number(&a, "objects", b->end.objects);
    cli_fields_number(&a, "opened", x->opened);
    backup_shares_show(&a, &x->report);
    show_kit(&a, &x->kit);
    cli_fields_text(
        &a, "result",
        "restored, compared and removed: this backup and these shares can restore the cluster");
    backup_names_show(&a, "not_tried", &untried);
    if (backup_is_unconfirmed(&b->head)) {
        cli_fields_text(&a, "unconfirmed", state_backup_text(STATE_BACKUP_UNCONFIRMED));
    }
    if (due[0] != '\0') {
        cli_fields_text(&a, "drill_due", due);
    }
    if (x->needs_holders) {
        cli_fields_text(
            &a, "next",
            "the keyring's private objects were NOT tested, because a restore ends its activation: "
            "to test them with its key holders, give --ped krco instead of the password");
    } else if (x->opened < x->objects) {
        cli_fields_text(&a, "next",
                        "the other objects require their keyrings' passwords: test one keyring "
                        "with --keyring NAME");
    }
    return cli_fields_show(s, &a);
}

enum err cli_backup_drill(struct cli *s)
{
    PASSWORD_SCOPED shares = { .size = 0 };
    PASSWORD_SCOPED password = { .size = 0 };
    BACKUP_INPUT_SCOPED in = { .fd = -1 };
    struct backup_file_info b;
    struct result x = { .input = &in, .shares = &shares, .password = &password };
    struct drill d;
    if (s->options.keyring == NULL && options_source(&s->options, "") != NULL) {
        return cli_error(s, ERR_USAGE,
                         "--pin-file gives a keyring password: select the keyring with --keyring");
    }
    TRY(backup_input_open(s, s->argument[0], &in));
    TRY(backup_inspect(s, &in, &b));
    x.cluster_id = b.head.cluster_id;
    x.recovery_version = b.head.recovery_version;
    TRY(drill_begin(s, &d));
    enum err e = ask_secrets(s, &b, &shares, &x.report, &password);
    if (e != ERR_OK) {
        drill_end(&d);
        if (x.report.damaged) { /* a wrong path or a slip at the prompt is no failed drill */
            (void)!record_drill(s, &x, false);
        }
        return e;
    }
    e = run_and_record(s, &d, &x);
    (void)password_name_refused(s, e);
    TRY(e);
    return show(s, &b, &x);
}
