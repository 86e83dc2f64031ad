/* SPDX-License-Identifier: Apache-2.0 */
/* Tests accounts on the admin socket: every combination of role and command, that an account's
 * current permissions apply, and the commands that create and end accounts. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

#include "appliance/command/access.h"
#include "appliance/command/handlers.h"
#include "appliance/limits.h"
#include "appliance/periodic/client_expiry.h"
#include "appliance/state/accounts.h"
#include "base/crypt/digest.h"

#define KEY "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIAECAwQFBgcICQoLDA0ODxAREhMUFRYXGBkaGxwdHh8g"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_pair(k, k->a.admins->root)

static char *text(const char *t)
{
    return (char *)(uintptr_t)t;
}

/* Runs a command with a dummy PO envelope. `words` alternates names and values, up to a NULL. */
static const Ringkeep__AdminReply *ask(struct appliance_fixture *k,
                                       const char *command,
                                       const char *const *words)
{
    static uint8_t filler[ENVELOPE_PIN];
    Ringkeep__AdminRequest m = RINGKEEP__ADMIN_REQUEST__INIT;
    Ringkeep__AdminArgument argument[4], *arguments[4];
    Ringkeep__AdminEnvelope envelope = RINGKEEP__ADMIN_ENVELOPE__INIT,
                            *envelopes[1] = { &envelope };
    m.command = text(command);
    for (; words[2 * m.n_arguments] != NULL; m.n_arguments++) {
        ringkeep__admin_argument__init(&argument[m.n_arguments]);
        argument[m.n_arguments].name = text(words[2 * m.n_arguments]);
        argument[m.n_arguments].text = text(words[2 * m.n_arguments + 1]);
        arguments[m.n_arguments] = &argument[m.n_arguments];
    }
    m.arguments = arguments;
    envelope.purpose = text("po");
    envelope.challenge = fixture_data(filler, ID_SIZE);
    envelope.envelope = fixture_data(filler, ENVELOPE_PIN);
    m.n_envelopes = 1;
    m.envelopes = envelopes;
    fixture_send(k, FRAME_ADMIN, &m);
    return fixture_receive(k, &ringkeep__admin_reply__descriptor, 60);
}
#define ASK(command, ...) ask(k, command, (const char *const[]){ __VA_ARGS__, NULL })
#define EXPECT(e, command, ...)                                                                    \
    do {                                                                                           \
        const Ringkeep__AdminReply *reply_ = ASK(command, __VA_ARGS__);                            \
        cr_assert_not_null(reply_);                                                                \
        cr_expect_eq(reply_->error, (unsigned)(e), "%s: %s, %s", command,                          \
                     err_name(err_from_wire(reply_->error)),                                       \
                     reply_->text == NULL ? "" : reply_->text);                                    \
    } while (0)

/* Reconnects as `account`, in the way that the HTTPS thread does. */
static void become(struct appliance_fixture *k, const char *account)
{
    struct admin_who who = { .origin = "https 192.0.2.7", .kind = ADMIN_HTTPS };
    fixture_disconnect(k);
    (void)snprintf(who.account, sizeof who.account, "%s", account);
    cr_assert_eq(admin_listener_connect(k->a.admins, &who, &k->fd), ERR_OK);
    (void)fcntl(k->fd, F_SETFL, O_NONBLOCK);
    fixture_spin(k);
}

static const char *field(const Ringkeep__AdminReply *reply, const char *name)
{
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (strcmp(reply->fields[i]->name, name) == 0) {
            return reply->fields[i]->text;
        }
    }
    return "";
}

/* -- permissions by role -- */

/* These lists are independent of admin.def, so that a wrong permission there fails the test. */
static const char *const read_only[] = {
    "status",      "member list", "tamper show",  "account keys",   "keyring clients",
    "whoami",      "domain list", "invite list",  "audit status",   "client keyrings",
    "objects",     "module list", "audit heads",  "affinity list",  "backup progress",
    "challenge",   "module show", "backup list",  "keyring roles",  "account holdings",
    "hsm roles",   "client list", "keyring show", "account roles",  "ca rotate status",
    "client show", "cert expiry", "keyring list", "partition list", "status production",
    "member show", "policy list", "account list", "partition show", "smk rollover status"
};
static const char *const audits[] = { "auditor init",    "auditor password", "auditor status",
                                      "audit classes",   "audit rotate",     "audit read",
                                      "audit encryption" };
/* Commands denied to operators, because they expose, replace or delete keys, backups or modules. */
static const char *const governs[] = {
    "backup key",         "backup delete",    "backup schedule",
    "backup put",         "backup open",      "backup try",
    "smk backup",         "domain add",       "module load",
    "module unload",      "domain remove",    "smk restore",
    "ca rotate start",    "ca rotate end",    "smk rollover start",
    "smk rollover abort", "smk rollover end", "smk rollover schedule",
    "keyring export",     "keyring import"
};
/* Every account may vote: the signature is the credential. */
static const char *const approves[] = { "approval rules", "approval list", "approval show",
                                        "approval approve", "approval reject" };
static const char *const sets_rules[] = { "po allow-reset", "po reset", "cluster suite",
                                          "approval rule", "approval remove-rule" };

static bool is_in(const char *command, const char *const *list, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (strcmp(list[i], command) == 0) {
            return true;
        }
    }
    return false;
}
#define IN(command, list) is_in(command, list, sizeof(list) / sizeof(list[0]))

static bool may(enum account_role role, const char *command)
{
    static const char *const holds[] = { "ped holders", "ped list", "ped show", "ped present" };
    static const char *const enrolls[] = { "ped enroll", "ped remove" };
    static const char *const browses[] = { "console",          "console sessions",
                                           "console end",      "console sign-in",
                                           "console sign-out", "console passwords",
                                           "cluster load" };
    static const char *const lists_apps[] = { "app list", "app show", "app passwords" };
    if (IN(command, browses) || IN(command, lists_apps)) {
        return true;
    }
    if (IN(command, holds) || IN(command, enrolls)) {
        return role == ACCOUNT_ADMIN || IN(command, holds);
    }
    if (strcmp(command, "ped cancel") == 0) {
        return role != ACCOUNT_MONITOR;
    }
    if (IN(command, approves) || IN(command, sets_rules)) {
        return role == ACCOUNT_ADMIN || IN(command, approves);
    }
    switch (role) {
        case ACCOUNT_ADMIN: return true;
        case ACCOUNT_OPERATOR:
            return (strncmp(command, "account ", 8) != 0 && !IN(command, governs)) ||
                   IN(command, read_only);
        case ACCOUNT_MONITOR: return IN(command, read_only);
        case ACCOUNT_AUDIT: return IN(command, read_only) || IN(command, audits);
        case ACCOUNT_ROLES:
        default: return false;
    }
}

Test(accounts, each_built_in_role_may_run_exactly_its_commands, .timeout = 120)
{
    FIXTURE;
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    for (unsigned role = 0; role < ACCOUNT_ROLES; role++) {
        const char *name = account_role_name((enum account_role)role);
        become(k, "root"); /* over HTTPS, "root" is just an unknown account */
        EXPECT(ERR_IDENTITY, "status", NULL);
        fixture_disconnect(k);
        fixture_pair(k, k->a.admins->root);
        EXPECT(ERR_OK, "account create", "account", name, "role", name);
        become(k, name);
        for (size_t i = 0; i < count; i++) {
            const Ringkeep__AdminReply *reply = ASK(rows[i].command, NULL);
            cr_assert_not_null(reply, "%s", rows[i].command);
            k->now_ms += 1000;
            cr_expect_eq(reply->error != ERR_ROLE, may((enum account_role)role, rows[i].command),
                         "%s, %s: %s", name, rows[i].command,
                         err_name(err_from_wire(reply->error)));
        }
    }
}

Test(accounts, a_custom_role_allows_only_its_commands_and_their_steps, .timeout = 60)
{
    FIXTURE;
    EXPECT(ERR_USAGE, "account define-role", "role", "maker", "verbs", "keyring list,fly");
    EXPECT(ERR_USAGE, "account define-role", "role", "maker", "verbs", " , ");
    EXPECT(ERR_EXISTS, "account define-role", "role", "monitor", "verbs", "keyring list");
    EXPECT(ERR_OK, "account define-role", "role", "maker", "verbs", "keyring create, affinity");
    EXPECT(ERR_NOTFOUND, "account create", "account", "ci", "role", "makers");
    EXPECT(ERR_OK, "account create", "account", "ci", "role", "maker");
    EXPECT(ERR_REFUSED, "account delete-role", "role", "maker");
    become(k, "ci");
    EXPECT(ERR_USAGE, "keyring create", NULL); /* allowed, but it lacks its arguments */
    EXPECT(ERR_USAGE, "keyring batch", NULL);
    EXPECT(ERR_OK, "challenge", NULL);
    EXPECT(ERR_OK, "affinity list", NULL);
    EXPECT(ERR_ROLE, "keyring list", NULL);
    EXPECT(ERR_ROLE, "status", NULL);
    const Ringkeep__AdminReply *reply = ASK("whoami", NULL);
    cr_expect_str_eq(field(reply, "role"), "maker");
    cr_expect_str_eq(field(reply, "origin"), "https 192.0.2.7");
    cr_expect_eq(reply->n_rows, 8, "whoami, keyring create and six of affinity, not %zu",
                 reply->n_rows);
}

Test(accounts, a_role_definition_accepts_both_names_of_a_renamed_command, .timeout = 60)
{
    FIXTURE;
    EXPECT(ERR_OK, "account define-role", "role", "maker", "verbs", "po delegate,co lend");
    EXPECT(ERR_OK, "account create", "account", "ci", "role", "maker");
    become(k, "ci");
    EXPECT(ERR_USAGE, "po lend", NULL); /* allowed, but it lacks its arguments */
    EXPECT(ERR_USAGE, "co lend", NULL);
    EXPECT(ERR_ROLE, "cluster inherit", NULL);
}

/* Backup and migration commands use these internal steps, which a role's definition cannot name. */
Test(accounts, a_custom_role_can_finish_the_backups_and_migrations_it_starts, .timeout = 60)
{
    static const char *const asked[] = { "backup progress", "backup read", "backup put",
                                         "backup open" };
    static const struct {
        const char *role, *commands;
        bool may[4];
    } rows[] = {
        { "saver", "backup create", { true, true, false, false } },
        { "sender", "keyring export", { true, true, false, false } },
        { "taker", "keyring import", { true, false, true, false } },
        { "keeper",
          "status,keyring",
          { false, false, false, false } }, /* the example in docs/operations/accounts.md */
        { "mover", "keyring,keyring export,keyring import", { true, true, true, false } },
        { "restorer", "backup restore", { true, false, true, true } },
        { "looker", "backup list", { false, false, false, false } },
    };
    FIXTURE;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        EXPECT(ERR_OK, "account define-role", "role", rows[i].role, "verbs", rows[i].commands);
        EXPECT(ERR_OK, "account create", "account", rows[i].role, "role", rows[i].role);
    }
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        become(k, rows[i].role);
        for (size_t j = 0; j < 4; j++) {
            const Ringkeep__AdminReply *reply = ASK(asked[j], NULL);
            cr_expect_eq(reply->error != ERR_ROLE, rows[i].may[j], "%s, %s: %s", rows[i].role,
                         asked[j], err_name(err_from_wire(reply->error)));
        }
        EXPECT(ERR_ROLE, "status accept", NULL);
        EXPECT(ERR_ROLE, "status withdraw", NULL);
        EXPECT(ERR_ROLE, "backup delete", NULL); /* must be granted explicitly */
    }
}

/* Keyring exports and cluster backups share a directory, but exporters may read only exports. */
Test(accounts, a_role_that_exports_keyrings_cannot_read_cluster_backups, .timeout = 60)
{
    static const struct {
        const char *role, *commands;
        bool reads_backups;
    } rows[] = {
        { "sender", "keyring export", false },
        { "keeper", "status,keyring,keyring export", false },
        { "saver", "backup create", true },
        { "both", "keyring export,backup create", true },
    };
    FIXTURE;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        EXPECT(ERR_OK, "account define-role", "role", rows[i].role, "verbs", rows[i].commands);
        EXPECT(ERR_OK, "account create", "account", rows[i].role, "role", rows[i].role);
    }
    EXPECT(ERR_OK, "account create", "account", "olga", "role", "operator");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        become(k, rows[i].role); /* with no backup directory, an allowed read is UNSUPPORTED */
        EXPECT(rows[i].reads_backups ? ERR_UNSUPPORTED : ERR_ROLE, "backup read", "backup",
               "20260101-000000-00000000.rkbackup");
        EXPECT(ERR_UNSUPPORTED, "backup read", "backup", "20260101-000000-00000000.rkkeyring");
    }
    become(k, "olga");
    EXPECT(ERR_UNSUPPORTED, "backup read", "backup", "20260101-000000-00000000.rkbackup");
}

static bool allowed(struct appliance_fixture *k, const char *command)
{
    return ASK(command, NULL)->error != ERR_ROLE;
}

Test(accounts, a_custom_role_grants_the_commands_that_define_role_reports, .timeout = 60)
{
    static const struct {
        const char *role, *words, *command, *shown;
        bool may;
    } rows[] = {
        { "r0", "audit,auditor", "audit read", "audit search", true },
        { "r1", "audit verify", "audit heads", "audit verify", true },
        { "r2", "audit status", "audit read", "audit search", false },
        { "r3", "backup", "backup open", "backup restore", true },
        { "r4", "backup create", "backup open", "backup restore", false },
        { "r5", "keyring", "keyring export", "keyring export", false },
        { "r6", "keyring", "keyring import", "keyring import", false },
        { "r7", "keyring, keyring export", "keyring export", "keyring export", true },
    };
    FIXTURE;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const Ringkeep__AdminReply *reply =
            ASK("account define-role", "role", rows[i].role, "verbs", rows[i].words);
        cr_assert_eq(reply->error, ERR_OK, "%s", rows[i].words);
        cr_expect_eq(strstr(field(reply, "may"), rows[i].shown) != NULL, rows[i].may, "%s: %s",
                     rows[i].words, field(reply, "may"));
        EXPECT(ERR_OK, "account create", "account", rows[i].role, "role", rows[i].role);
    }
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        become(k, rows[i].role);
        cr_expect_eq(allowed(k, rows[i].command), rows[i].may, "%s: %s", rows[i].words,
                     rows[i].command);
    }
}

/* Stores a role as release 4db5461 did, and creates an account with it. Commas separate
 * `commands`. */
static void store_old_role(struct appliance_fixture *k, const char *name, const char *commands)
{
    char copy[512], *list[16], *rest = copy;
    uint32_t version = 0;
    Ringkeep__AccountRolePut m = RINGKEEP__ACCOUNT_ROLE_PUT__INIT;
    (void)snprintf(copy, sizeof copy, "%s", commands);
    while (rest != NULL) {
        list[m.n_commands++] = strsep(&rest, ",");
    }
    m.name = text(name);
    m.commands = list;
    sample_no_request(&k->f.sample);
    buf_clear(&k->f.command);
    cr_assert_eq(command_build(&k->f.command, &k->f.sample.origin,
                               RINGKEEP__COMMAND__OP_ACCOUNT_ROLE_PUT, &m),
                 ERR_OK);
    cr_assert_eq(command_stamp(&k->f.command, k->f.sample.stamp_s, &version), ERR_OK);
    fixture_apply_command(k);
    EXPECT(ERR_OK, "account create", "account", name, "role", name);
}

static bool status_contains(struct appliance_fixture *k, const char *words)
{
    const Ringkeep__AdminReply *reply = ASK("status", NULL);
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (reply->fields[i]->text != NULL && strstr(reply->fields[i]->text, words) != NULL) {
            return true;
        }
    }
    return false;
}

Test(accounts, stored_roles_keep_their_rights_and_status_names_those_to_review, .timeout = 60)
{
    FIXTURE;
    store_old_role(k, "reader", "audit status,audit classes,audit rotate,audit note,audit heads");
    store_old_role(k, "saver", "backup key,backup create,backup list,backup delete");
    store_old_role(k, "keeper",
                   "keyring create,keyring delete,keyring undelete,keyring request,keyring export,"
                   "keyring import,keyring list,keyring assign,keyring unassign,keyring roles,"
                   "keyring clients");
    store_old_role(k, "desk", "status,keyring export");
    const int root = k->fd;
    cr_expect(status_contains(k, "review the role reader"));
    cr_expect(status_contains(k, "review the role saver"));
    cr_expect(status_contains(k, "review the role keeper"));
    cr_expect_not(status_contains(k, "review the role desk"));
    k->fd = -1;
    become(k, "reader");
    cr_expect(allowed(k, "audit heads") && !allowed(k, "audit read"));
    become(k, "saver");
    cr_expect(allowed(k, "backup read") && !allowed(k, "backup open"));
    become(k, "keeper");
    cr_expect(allowed(k, "keyring export") && allowed(k, "backup put"));
    fixture_disconnect(k);
    k->fd = root;
    EXPECT(ERR_OK, "account define-role", "role", "keeper", "verbs",
           "keyring,keyring export,keyring import");
    cr_expect_not(status_contains(k, "review the role keeper"), "the same rights, now confirmed");
}

/* -- open connections -- */

Test(accounts, a_role_change_or_account_deletion_applies_to_open_connections, .timeout = 60)
{
    FIXTURE;
    EXPECT(ERR_OK, "account create", "account", "alice", "role", "monitor");
    EXPECT(ERR_EXISTS, "account create", "account", "alice", "role", "admin");
    EXPECT(ERR_OK, "account create", "account", "boss", "role", "admin");
    become(k, "alice");
    const Ringkeep__AdminReply *reply = ASK("account delete", "account", "boss");
    cr_expect_eq(reply->error, ERR_ROLE);
    cr_expect_not_null(
        strstr(reply->text, "your role is monitor, and this command requires the role admin"), "%s",
        reply->text);
    const int alice = k->fd;
    k->fd = -1;
    become(k, "boss");
    EXPECT(ERR_OK, "account role", "account", "alice", "role", "admin");
    const int boss = k->fd;
    k->fd = alice;
    EXPECT(ERR_OK, "account delete", "account", "boss");
    k->fd = boss;
    EXPECT(ERR_IDENTITY, "status", NULL);
    (void)close(alice);
}

static void allow_two_days(void *message)
{
    Ringkeep__KeyringPut *m = message;
    m->has_max_stale = 1;
    m->max_stale = 48;
}

Test(accounts,
     a_stale_member_serves_https_only_without_a_current_peer_and_within_max_stale,
     .timeout = 60)
{
    FIXTURE;
    EXPECT(ERR_OK, "account create", "account", "alice", "role", "monitor");
    k->stale_s = 49 * 3600;
    EXPECT(ERR_OK, "whoami", NULL); /* as root */
    become(k, "alice");
    k->stale_s = 24 * 3600;
    k->peers = true;
    EXPECT(ERR_BEHIND, "status", NULL);
    k->peers = false;
    EXPECT(ERR_OK, "status", NULL);
    k->stale_s++;
    EXPECT(ERR_STALE, "status", NULL);
    sample_no_request(&k->f.sample);
    k->f.sample.edit = allow_two_days;
    sample_keyring_put(&k->f.command, &k->f.sample, 2, "two", 1, 1);
    fixture_apply_command(k);
    EXPECT(ERR_OK, "status", NULL);
    k->stale_s = 48 * 3600 + 1;
    EXPECT(ERR_STALE, "status", NULL);
}

Test(accounts, an_account_has_a_connection_limit_that_does_not_block_root, .timeout = 60)
{
    FIXTURE;
    int fds[LIMIT_ADMIN_SHARE];
    const struct admin_who who = { .account = "alice",
                                   .origin = "https 192.0.2.7",
                                   .kind = ADMIN_HTTPS };
    const int root = k->fd;
    char byte = 0;
    EXPECT(ERR_OK, "account create", "account", "alice", "role", "monitor");
    for (unsigned i = 0; i < LIMIT_ADMIN_SHARE; i++) {
        cr_assert_eq(admin_listener_connect(k->a.admins, &who, &fds[i]), ERR_OK);
        fixture_spin(k);
    }
    int more = -1;
    cr_assert_eq(admin_listener_connect(k->a.admins, &who, &more), ERR_OK);
    fixture_spin(k);
    cr_expect_eq(recv(more, &byte, 1, MSG_DONTWAIT), 0, "a connection over the limit is closed");
    k->fd = fds[LIMIT_ADMIN_SHARE - 1];
    (void)fcntl(k->fd, F_SETFL, O_NONBLOCK);
    EXPECT(ERR_OK, "status", NULL);
    k->fd = root;
    EXPECT(ERR_OK, "status", NULL);
    (void)close(more);
    for (unsigned i = 0; i < LIMIT_ADMIN_SHARE; i++) {
        (void)close(fds[i]);
    }
}

static int connect_as(struct appliance_fixture *k, const struct admin_who *who)
{
    int fd = -1;
    cr_assert_eq(admin_listener_connect(k->a.admins, who, &fd), ERR_OK);
    (void)fcntl(fd, F_SETFL, O_NONBLOCK);
    fixture_spin(k);
    return fd;
}

static bool is_closed(int fd)
{
    char byte = 0;
    return recv(fd, &byte, 1, MSG_DONTWAIT) == 0;
}

/* Creates a monitor account with its own SSH key, and returns its identity as account number n. */
static struct admin_who ssh_account(struct appliance_fixture *k, const char *name, unsigned n)
{
    struct admin_who who = { .origin = "ssh", .kind = ADMIN_SSH, .number = n };
    char key[] = KEY;
    key[sizeof key - 2] = (char)('a' + n);
    (void)snprintf(who.account, sizeof who.account, "%s", name);
    EXPECT(ERR_OK, "account create", "account", name, "role", "monitor");
    EXPECT(ERR_OK, "account add-key", "account", name, "key", key);
    return who;
}

static enum err ask_at(struct appliance_fixture *k, int fd)
{
    const int before = k->fd;
    k->fd = fd;
    const enum err e = err_from_wire(ASK("whoami", NULL)->error);
    k->fd = before;
    return e;
}

Test(accounts, a_new_connection_evicts_an_idle_one_when_slots_are_full, .timeout = 60)
{
    FIXTURE;
    static const char *const names[] = { "a", "b", "c", "d", "e" };
    struct admin_who who[5];
    int fds[LIMIT_ADMIN_CONNECTIONS + 3];
    int *more = fds + LIMIT_ADMIN_CONNECTIONS;
    for (unsigned i = 0; i < 5; i++) {
        who[i] = ssh_account(k, names[i], i);
    }
    for (unsigned i = 0; i < LIMIT_ADMIN_CONNECTIONS; i++) {
        fds[i] = connect_as(k, &who[i / LIMIT_ADMIN_SHARE]);
    }
    more[0] = connect_as(k, &(struct admin_who){ .account = "a", .kind = ADMIN_HTTPS });
    cr_expect_eq(ask_at(k, more[0]), ERR_OK);
    cr_expect_eq(ask_at(k, fds[0]), ERR_OK, "HTTPS has slots of its own");
    more[1] = connect_as(k, &who[4]);
    cr_expect_eq(ask_at(k, more[1]), ERR_OK);
    cr_expect(is_closed(fds[1]) && !is_closed(fds[0]), "the least recently used gives way");
    EXPECT(ERR_OK, "account delete", "account", "d");
    more[2] = connect_as(k, &who[4]);
    cr_expect_eq(ask_at(k, more[2]), ERR_OK);
    cr_expect(is_closed(fds[(size_t)3 * LIMIT_ADMIN_SHARE]), "a deleted account's goes first");
    for (unsigned i = 0; i < LIMIT_ADMIN_CONNECTIONS + 3; i++) {
        (void)close(fds[i]);
    }
}

Test(accounts, an_open_connection_does_not_pass_to_a_new_account_of_its_name, .timeout = 60)
{
    FIXTURE;
    const struct admin_who first = ssh_account(k, "alice", 0);
    const int fd = connect_as(k, &first);
    cr_expect_eq(ask_at(k, fd), ERR_OK);
    EXPECT(ERR_OK, "account delete", "account", "alice");
    (void)ssh_account(k, "alice", 1);
    cr_expect_eq(ask_at(k, fd), ERR_IDENTITY);
    (void)close(fd);
}

/* account credentials */

static enum err prove(struct appliance_fixture *k,
                      enum account_proof kind,
                      const uint8_t id[32],
                      uint64_t now_s)
{
    char account[LIMIT_ACCOUNT + 1];
    STORE_VIEW_SCOPED *view = fixture_view(&k->f);
    const enum err e = accounts_by_key(view, kind, id, now_s, account);
    cr_expect(e != ERR_OK || strcmp(account, "ci") == 0);
    return e;
}

Test(accounts, a_credential_identifies_one_account_until_expiry_or_removal, .timeout = 60)
{
    FIXTURE;
    static const char with_note[] = KEY " ci@build", with_options[] = "command=\"x\" " KEY;
    uint8_t id[32] = { 0 }, token[32];
    char hex[65];
    memset(id, 0xab, sizeof id);
    (void)hex_from(bytes_of(id, 32), hex);
    EXPECT(ERR_NOTFOUND, "account add-key", "account", "ci", "key", KEY);
    EXPECT(ERR_OK, "account create", "account", "ci", "role", "operator");
    EXPECT(ERR_OK, "account create", "account", "other", "role", "operator");
    EXPECT(ERR_OK, "account add-key", "account", "ci", "key", with_note);
    EXPECT(ERR_EXISTS, "account add-key", "account", "other", "key", KEY);
    EXPECT(ERR_USAGE, "account add-key", "account", "ci", "key", with_options);
    EXPECT(ERR_OK, "account add-key", "account", "ci", "key", hex);
    cr_expect_eq(prove(k, ACCOUNT_CERTIFICATE, id, 0), ERR_OK);
    cr_expect_eq(prove(k, ACCOUNT_TOKEN, id, 0), ERR_NOTFOUND, "not of another kind");
    EXPECT(ERR_USAGE, "account add-token", "account", "ci", "days", "0");
    const Ringkeep__AdminReply *reply = ASK("account add-token", "account", "ci", "days", "2");
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    const struct bytes token_text = bytes_of_text(field(reply, "token"));
    digest_sha256(&token_text, 1, token);
    const uint64_t now = k->f.sample.stamp_s;
    cr_expect_eq(prove(k, ACCOUNT_TOKEN, token, now + 2 * 86400 - 1), ERR_OK);
    cr_expect_eq(prove(k, ACCOUNT_TOKEN, token, now + 2 * 86400), ERR_NOTFOUND, "expired");
    reply = ASK("account keys", "account", "ci");
    cr_expect_eq(reply->n_rows, 3);
    cr_expect_str_eq(reply->rows[0]->fields[2]->text, "ci@build");
    EXPECT(ERR_NOTFOUND, "account remove-key", "account", "ci", "id", "x");
    EXPECT(ERR_OK, "account remove-key", "account", "ci", "id", "abab");
    cr_expect_eq(prove(k, ACCOUNT_CERTIFICATE, id, 0), ERR_NOTFOUND);
}

Test(accounts, the_uid_of_a_deleted_account_is_not_reused, .timeout = 60)
{
    FIXTURE;
    char account[LIMIT_ACCOUNT + 1];
    EXPECT(ERR_OK, "account create", "account", "a", "role", "audit");
    EXPECT(ERR_OK, "account delete", "account", "a");
    EXPECT(ERR_OK, "account create", "account", "b", "role", "audit");
    STORE_VIEW_SCOPED *view = fixture_view(&k->f);
    cr_expect_eq(accounts_by_uid(view, ACCOUNT_UID_FIRST, account), ERR_NOTFOUND);
    cr_expect_eq(accounts_by_uid(view, ACCOUNT_UID_FIRST + 1, account), ERR_OK);
    cr_expect_str_eq(account, "b");
    cr_expect_eq(accounts_by_uid(view, 0, account), ERR_NOTFOUND);
    cr_expect_eq(accounts_by_uid(view, 1000, account), ERR_NOTFOUND);
}

/* error messages */

#define NOBODY "account", "nobody"
#define ALICE "account", "alice"

/* tests/unit/cli/cli_errors.def names these rows. */
static const struct refusal {
    enum err error;
    const char *words, *command, *argument[5];
} refusals[] = {
#include "tests/unit/appliance/appliance_accounts_refusals.def"
};

Test(accounts, each_refusal_explains_how_to_fix_the_command, .timeout = 60)
{
    FIXTURE;
    EXPECT(ERR_OK, "account create", ALICE, "role", "admin");
    for (size_t i = 0; i < sizeof refusals / sizeof refusals[0]; i++) {
        const struct refusal *x = &refusals[i];
        const Ringkeep__AdminReply *reply = ask(k, x->command, x->argument);
        cr_assert_not_null(reply, "%s", x->command);
        cr_expect_eq(reply->error, (unsigned)x->error, "%s: %s", x->command,
                     err_name(err_from_wire(reply->error)));
        cr_expect(reply->text != NULL && strstr(reply->text, x->words) != NULL,
                  "%s: '%s' is not in '%s'", x->command, x->words,
                  reply->text == NULL ? "" : reply->text);
    }
}

/* -- many clients
 * ---------------------------------------------------------------------------------------- */

static uint64_t number(const Ringkeep__AdminReply *reply, const char *name)
{
    for (size_t i = 0; i < reply->n_fields; i++) {
        if (strcmp(reply->fields[i]->name, name) == 0) {
            return reply->fields[i]->number;
        }
    }
    return UINT64_MAX;
}

Test(accounts, one_login_assigns_a_keyring_to_many_clients, .timeout = 60)
{
    FIXTURE;
    static char names[4096];
    for (unsigned i = 2; i < 102; i++) {
        char name[16];
        (void)snprintf(name, sizeof name, "c%u", i);
        sample_no_request(&k->f.sample);
        sample_client_put(&k->f.command, &k->f.sample, i, name);
        fixture_apply_command(k);
        (void)snprintf(names + strlen(names), sizeof names - strlen(names), "%s\n", name);
    }
    (void)snprintf(names + strlen(names), sizeof names - strlen(names), "web\nnobody");
    k->calls[CORE_LOGIN_CORE] = 0;
    const Ringkeep__AdminReply *reply = ASK("keyring assign", "keyring", "one", "clients", names);
    cr_assert_eq(reply->error, ERR_OK, "%s", reply->text);
    cr_expect_eq(k->calls[CORE_LOGIN_CORE], 1);
    cr_expect_eq(number(reply, "assigned"), 100);
    cr_expect_eq(number(reply, "there_already"), 1);
    cr_expect_eq(number(reply, "not_assigned"), 1);
    cr_assert_eq(reply->n_rows, 1);
    cr_expect_str_eq(reply->rows[0]->fields[0]->text, "nobody");
    reply = ASK("keyring clients", "keyring", "one");
    cr_expect_eq(reply->n_rows, 101);
    reply = ASK("client keyrings", "client", "c7");
    cr_assert_eq(reply->n_rows, 1);
    cr_expect_str_eq(reply->rows[0]->fields[0]->text, "one");
}

/* A soft-deleted keyring keeps its assignments for an undelete, so the listing must skip them. */
Test(accounts, client_keyrings_skips_a_deleted_keyring_and_lists_the_rest, .timeout = 60)
{
    FIXTURE;
    sample_no_request(&k->f.sample);
    sample_keyring_put(&k->f.command, &k->f.sample, 2, "two", 1, 1);
    fixture_apply_command(k);
    sample_assign(&k->f.command, &k->f.sample, 2, 1);
    fixture_apply_command(k);
    cr_expect_eq(ASK("client keyrings", "client", "web")->n_rows, 2);
    sample_keyring_soft_delete(&k->f.command, &k->f.sample, 1);
    fixture_apply_command(k);
    const Ringkeep__AdminReply *reply = ASK("client keyrings", "client", "web");
    cr_assert_eq(reply->n_rows, 1);
    cr_expect_str_eq(reply->rows[0]->fields[0]->text, "two");
}

Test(accounts, a_shortened_id_must_be_unique_also_among_deleted_keyrings, .timeout = 60)
{
    FIXTURE;
    char id[21];
    const Ringkeep__AdminReply *reply = ASK("client keyrings", "client", "web");
    (void)snprintf(id, sizeof id, "%.20s", reply->rows[0]->fields[1]->text);
    cr_expect_eq(ASK("keyring show", "keyring", id)->error, ERR_OK);
    sample_no_request(&k->f.sample);
    sample_keyring_put(&k->f.command, &k->f.sample, 2, "two", 1, 1);
    fixture_apply_command(k);
    cr_expect_eq(ASK("keyring show", "keyring", id)->error, ERR_USAGE);
    sample_keyring_soft_delete(&k->f.command, &k->f.sample, 1);
    fixture_apply_command(k);
    reply = ASK("keyring delete", "keyring", id, "word", "destroy");
    cr_assert_eq(reply->error, ERR_USAGE);
    cr_expect_not_null(strstr(reply->text, "the ids of several keyrings begin like this"));
}

/* expiring certificates */

static struct bytes real_certificate;
static void with_certificate(void *message)
{
    Ringkeep__ClientPut *m = message;
    m->cert = fixture_data(real_certificate.data, real_certificate.size);
}

Test(accounts, client_certificates_are_reported_before_they_expire, .timeout = 60)
{
    FIXTURE;
    char key[128], path[128];
    struct expiry e = { .found = { .clients = 0 } };
    BUF_SCOPED der = { 0 };
    int64_t left_s = 0;
    fixture_tls_path(k, "web.key", key);
    fixture_tls_path(k, "web.crt", path);
    cr_assert_eq(x509_make_identity(key, path, "soon"), ERR_OK);
    cr_assert_eq(x509_cert_read(path, &der), ERR_OK);
    real_certificate = buf_bytes(&der);
    sample_no_request(&k->f.sample);
    k->f.sample.edit = with_certificate;
    sample_client_put(&k->f.command, &k->f.sample, 5, "soon");
    fixture_apply_command(k);
    cr_assert_eq(x509_cert_remaining_s(real_certificate, k->f.sample.stamp_s, &left_s), ERR_OK);
    k->f.sample.stamp_s += (uint64_t)left_s - 10u * 86400u;
    expiry_check(&e, &k->a);
    cr_expect_eq(e.last.clients, 1);
    cr_expect_str_eq(e.last.first, "soon");
    cr_expect_eq(e.last.first_s, 10 * 86400);
    cr_expect_eq(ASK("client list", "ending", "9")->n_rows, 1,
                 "a client with an unparsable certificate is always listed");
    cr_expect_eq(ASK("client list", "ending", "11")->n_rows, 2);
    cr_expect_eq(ASK("client list", NULL)->n_rows, 2);
}
