/* SPDX-License-Identifier: Apache-2.0 */
/* Admin commands that need work in the CLI: init pins the new core, cluster create generates the
 * cluster secret, member join and remove pass a flag, and keyring create generates the keyring's
 * id, because the initial password is sealed for that id. */
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/random.h"
#include "cli/ask.h"
#include "cli/operations.h"
#include "cli/policy/text.h"
#include "cli/member/unseal_service.h"
#include "cli/policy/warning.h"
#include "proto/role.h"
#include "proto/state.h"
#include "proto/status.h"
#include "proto/version.h"

void operation_add_policies(struct cli *s,
                            enum policy_scope scope,
                            const struct policy_changes *changes,
                            uint8_t encoded[LIMIT_POLICY_CHANGES],
                            struct cli_ask *ask)
{
    if (changes->count > 0) {
        policy_warning_initial(s, scope, changes);
        const struct bytes data = bytes_of(encoded, policy_change_encode(changes, encoded));
        ask_data(ask, "policies", data);
    }
}

/* Adds the initial policies that the command line gives. */
static enum err add_template(struct cli *s,
                             enum policy_scope scope,
                             uint8_t out[LIMIT_POLICY_CHANGES],
                             struct cli_ask *ask)
{
    struct policy_changes changes;
    TRY(policy_text_given(s, scope, &changes));
    if (scope == POLICY_OF_KEYRING && changes.count > 0) {
        TRY(policy_commands_check_initial(s, &changes));
    }
    operation_add_policies(s, scope, &changes, out, ask);
    return ERR_OK;
}

/* -- init ------------------------------------------------------------------------------- */

enum err operation_init(struct cli *s, struct cli_ask ask, struct cli_reply *r)
{
    CHALLENGE_SCOPED before = { 0 };
    CHALLENGE_SCOPED after = { 0 };
    ask.new_core = true;
    TRY(challenge_get(s, &before));
    TRY(admin_command_ask(s, &ask, r));
    TRY(challenge_get(s, &after));
    if (memcmp(before.core.ak_pub, after.core.ak_pub, 32) != 0) {
        return cli_error(
            s, ERR_IDENTITY,
            "init: the core's key changed during initialization; do not trust this member");
    }
    TRY(known_cores_replace(s, &after.core));
    unseal_service_pin(s, &after.core);
    return ERR_OK;
}

enum err cli_init(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct cli_ask ask = ask_command(s, s->command->name);
    uint8_t policies[LIMIT_POLICY_CHANGES];
    TRY(add_template(s, POLICY_OF_HSM, policies, &ask));
    TRY(operation_init(s, ask, &r));
    return output_reply(s, &r);
}

/* -- cluster create ------------------------------------------------------------------------ */

void operation_show_domain(struct cli *s, const struct cli_password *domain)
{
    (void)fprintf(s->err,
                  "Cluster secret (shown only once; every new member needs it):\n\n    %.*s\n\n",
                  (int)domain->size, (const char *)domain->data);
}

static enum err write_domain(struct cli *s, const struct cli_password *domain)
{
    BUF_SCOPED line = { 0 };
    TRY(buf_append(&line, bytes_of(domain->data, domain->size), LIMIT_PASSWORD + 1));
    TRY(buf_append(&line, bytes_of_text("\n"), LIMIT_PASSWORD + 1));
    return cli_file_write(s, s->options.domain_out, buf_bytes(&line), 0600, false);
}

/* Keeps or discards the generated cluster secret when no success was reported. There is no other
 * copy, so it is kept if the cluster may exist despite a lost reply, or if REST will create it from
 * a sealed request. */
static void keep_domain(struct cli *s, const struct cli_password *domain, bool unsure)
{
    const char *file = s->options.domain_out;
    const bool needed = unsure || s->sealed;
    if (needed && file == NULL) {
        operation_show_domain(s, domain);
    } else if (!needed && file != NULL) {
        (void)remove(file);
    }
    if (unsure) {
        cli_remark(
            s,
            "the cluster may have been created; check with 'ringkeep status'. If it exists, keep "
            "its cluster secret%s%s. Otherwise discard the secret and create the cluster again",
            file != NULL ? " in " : "", file != NULL ? file : "");
    }
}

static enum err get_domain(struct cli *s, struct cli_password *out, bool *made)
{
    bool given = false;
    TRY(password_is_given(s, "domain", &given));
    *made = !given;
    if (*made) {
        return password_generate(s, "cluster secret", out);
    }
    if (s->options.domain_out != NULL) {
        return cli_error(
            s, ERR_USAGE,
            "--domain-out saves a generated cluster secret, but one was supplied; omit "
            "--domain-out");
    }
    TRY(password_get(s, "domain", "cluster secret", false, out));
    if (envelope_domain_secret_check(bytes_of(out->data, out->size)) != ERR_OK) {
        return cli_error(s, ERR_PIN_LENGTH, "the cluster secret must have at least %u bytes",
                         ENVELOPE_DOMAIN_SECRET_MIN);
    }
    return ERR_OK;
}

enum err operation_create_cluster(struct cli *s, struct cli_ask ask, struct cli_reply *r)
{
    PASSWORD_SCOPED domain = { .size = 0 };
    bool made = false;
    TRY(get_domain(s, &domain, &made));
    if (made && s->options.domain_out != NULL) {
        TRY(write_domain(s, &domain)); /* first, so that a full disk cannot lose the secret */
    }
    ask.domain = &domain;
    const enum err e = admin_command_ask(s, &ask, r);
    if (e != ERR_OK) {
        if (made) {
            keep_domain(s, &domain, cli_reply_unsure(r, e));
        }
        return e;
    }
    if (made && s->options.domain_out == NULL) {
        operation_show_domain(s, &domain);
    }
    return ERR_OK;
}

enum err cli_cluster_create(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(operation_create_cluster(s, ask_command(s, s->command->name), &r));
    return output_reply(s, &r);
}

/* -- member join, member remove ----------------------------------------------------------- */

enum err operation_join(struct cli *s, struct cli_ask ask, bool non_voting, struct cli_reply *r)
{
    ask_flag(&ask, "reader", non_voting);
    TRY(admin_command_ask(s, &ask, r));
    /* Print the warning now, because setup prints no reply and join_follow_transfer may replace
     * this one. */
    const Ringkeep__AdminField *warning = admin_socket_field(r, "warning");
    if (warning != NULL && warning->text != NULL) {
        output_clean(warning->text);
        cli_remark(s, "%s", warning->text);
    }
    return join_follow_transfer(s, r);
}

enum err cli_member_join(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TRY(operation_join(s, ask_command(s, s->command->name), s->options.non_voting, &r));
    return output_reply(s, &r);
}

enum err cli_member_remove(struct cli *s)
{
    struct cli_ask ask = ask_command(s, s->command->name);
    ask_flag(&ask, "for_cause", s->options.for_cause);
    return ask_and_print(s, &ask);
}

enum err cli_rotation(struct cli *s)
{
    struct cli_ask ask = ask_command(s, s->command->name);
    ask_flag(&ask, "for_cause", s->options.for_cause);
    ask_flag(&ask, "force", s->options.force);
    ask_text(&ask, "without", s->options.without);
    return ask_and_print(s, &ask);
}

/* -- keyring create -------------------------------------------------------------------------- */

void operation_add_keyring_id(uint8_t id[ID_SIZE], struct cli_ask *ask)
{
    random_fill(random_system(), id, ID_SIZE);
    ask->keyring_id = id;
    ask_data(ask, "keyring_id", bytes_of(id, ID_SIZE));
}

static void add_limits(const struct cli *s, struct cli_ask *ask)
{
    ask_text(ask, "size", s->options.size);
    ask_text(ask, "rate", s->options.rate);
    ask_text(ask, "partition_version", s->options.partition_version);
}

enum err cli_partition_resize(struct cli *s)
{
    struct cli_ask ask = ask_command(s, s->command->name);
    add_limits(s, &ask);
    return ask_and_print(s, &ask);
}

enum err cli_keyring_create(struct cli *s)
{
    uint8_t id[ID_SIZE], policies[LIMIT_POLICY_CHANGES];
    struct cli_ask ask = ask_command(s, s->command->name);
    if (s->options.count != NULL) {
        return cli_keyring_many(s);
    }
    operation_add_keyring_id(id, &ask);
    if (option_is_own(s->command, "size") && s->options.size == NULL) {
        return cli_error(s, ERR_USAGE, "a partition requires a size, such as --size 512K");
    }
    add_limits(s, &ask);
    TRY(add_template(s, POLICY_OF_KEYRING, policies, &ask));
    if (s->options.identity != NULL) {
        ask_text(&ask, "identity", s->options.identity);
        /* In dual identity, the initial password belongs to the KRSO, who creates the KRCO
         * later. */
        ask.set_role = strcmp(s->options.identity, "dual") == 0 ? ROLE_KRSO : 0;
    }
    return ask_and_print(s, &ask);
}

/* -- cluster finalize -- */

static bool is_sealed_below_floor(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    struct admin_link link = cli_link(s);
    return !s->seals && admin_query(&link, "status", NULL, &r) == ERR_OK &&
           state_member_of(status_text(r.reply, "state")) == STATE_MEMBER_SEALED &&
           version_is_below_floor(admin_socket_number(&r, "cluster_version"));
}

/* Sends no password to a member that cannot check it, and admits root instead. */
enum err cli_cluster_finalize(struct cli *s)
{
    struct cli_ask ask = ask_command(s, s->command->name);
    struct cli_command by_root = *ask.command;
    by_root.logins = ANSWER_LOGINS(PIN_NONE);
    if (is_sealed_below_floor(s)) {
        ask.command = &by_root;
    }
    return ask_and_print(s, &ask);
}

/* -- cluster clock --------------------------------------------------------------------------- */

/* Authenticates as the PO, or as the CO if only the CO's password is given. */
enum err cli_cluster_clock(struct cli *s)
{
    struct cli_ask ask = ask_command(s, s->command->name);
    struct cli_command by_co = *ask.command;
    by_co.logins = ANSWER_LOGINS(PIN_LOGIN(co, CO));
    if (options_source(&s->options, "co") != NULL && options_source(&s->options, "po") == NULL) {
        ask.command = &by_co;
    }
    return ask_and_print(s, &ask);
}
