/* SPDX-License-Identifier: Apache-2.0 */
/* `ped enroll`, `holders`, `remove` and `login`, and `role activate`. */
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/parse.h"
#include "cli/ask.h"
#include "cli/ped/ped.h"
#include "proto/role.h"

struct target {
    const char *name[2]; /* the role, and its keyring or NULL */
    uint8_t keyring_id[ID_SIZE];
    bool enrolled;
    struct cli_change change;
};
WIPE_FUNCTION(target_wipe, struct target)
#define TARGET_SCOPED __attribute__((cleanup(target_wipe))) struct target

static struct cli_ask ask_of(const char *command, const struct target *t)
{
    return (struct cli_ask){ .command = command_admin(command),
                             .argument = t->name,
                             .argument_count = t->name[1] != NULL ? 2 : 1,
                             .keyring_id = t->keyring_id,
                             .change = &t->change };
}

/* Asks the member whether the role is enrolled, and for its keyring's id. Offline, under `seal`,
 * the keyring must be given by id, and a password option means that the role still has one. */
static enum err look_up(struct cli *s, struct target *t)
{
    REPLY_SCOPED r = { 0 };
    const char *keyring = t->name[1];
    t->change.role = ped_role_find(t->name[0]);
    if (t->change.role == ROLE_COUNT) {
        return cli_error(
            s, ERR_USAGE,
            "there is no role '%s': use so, auditor, po, co, krso, krco, lco, cu or domain",
            t->name[0]);
    }
    t->enrolled = t->change.role == PED_DOMAIN || options_source(&s->options, "") == NULL;
    if (t->change.role != PED_DOMAIN && s->options.challenges == NULL) {
        const struct cli_ask ask = ask_of("ped holders", t);
        TRY(ped_query(s, &ask, &r));
        const Ringkeep__AdminField *id = admin_socket_field(&r, "keyring");
        keyring = id != NULL ? id->text : NULL;
        t->enrolled = admin_socket_data(&r, "quorum").size > 0;
    }
    if (t->change.role >= ROLE_KRSO &&
        (keyring == NULL || hex_to(keyring, t->keyring_id, ID_SIZE) != ERR_OK)) {
        return cli_error(s, ERR_USAGE, "give the keyring by its id: see ringkeep keyring list");
    }
    return ERR_OK;
}

/* -- ped enroll -- */

/* Reads a holder's public key file. A plain name means an enrolled holder, whom the core knows. */
static enum err read_holder(struct cli *s, const char *argument, struct ped_holder *out)
{
    BUF_SCOPED content = { 0 };
    (void)snprintf(out->name, sizeof out->name, "%s", argument);
    if (strlen(argument) < PED_NAME && ped_name_is_valid(out->name) &&
        strstr(argument, ".pub") == NULL && strstr(argument, ".ped") == NULL) {
        return ERR_OK;
    }
    TRY(ped_read_file(s, argument, PED_KIND_PUBLIC, &content));
    if (content.size != PED_PUBLIC || !ped_name_is_valid((const char *)content.data)) {
        return cli_error(s, ERR_MALFORMED, "%s is damaged or incomplete: copy it again", argument);
    }
    memcpy(out, content.data, PED_PUBLIC);
    return ERR_OK;
}

static enum err read_plan(struct cli *s, struct ped_quorum *plan)
{
    const size_t count = s->argument_count - 1;
    const unsigned long need =
        decimal_lenient_or(s->options.need != NULL ? s->options.need : "", count, 0);
    if (count == 0 || count > LIMIT_PED_HOLDERS || need == 0) {
        return cli_error(s, ERR_USAGE,
                         "give 1 to %u holders, and with --need how many of them must answer",
                         LIMIT_PED_HOLDERS);
    }
    plan->format = PED_FORMAT;
    plan->need = (uint8_t)need;
    plan->count = (uint8_t)count;
    for (size_t i = 0; i < count; i++) {
        TRY(read_holder(s, s->argument[i + 1], &plan->holder[i]));
    }
    if (need == count) {
        cli_note(
            s, "every holder is needed, so one lost key locks the role for good: make duplicates");
    }
    return ERR_OK;
}

/* Checks that the quorum file can be written, before the holders are asked for their shares. */
static enum err check_output_file(struct cli *s, unsigned role)
{
    if (s->options.out != NULL) {
        TRY(cli_file_write(s, s->options.out, bytes_of_text("\n"), 0600, false));
        (void)unlink(s->options.out);
    } else if (!s->seals && (role == PED_DOMAIN || role == ROLE_CO)) {
        return cli_error(s, ERR_USAGE, "add --out FILE for the quorum file: %s",
                         role == ROLE_CO ? "an SMK backup cannot be restored without it"
                                         : "a domain is stored nowhere else");
    }
    return ERR_OK;
}

static enum err get_current_password(struct cli *s, struct target *t)
{
    static const char *const purposes[] = { "", "so", "auditor", "po", "co" };
    const struct answer_login login = { .purpose = "password", .role = t->change.role };
    const bool named = login.role <= ROLE_CO && options_source(&s->options, "") == NULL;
    if (t->enrolled) {
        return ped_credential_for(s, NULL, &t->change.present);
    }
    return password_get(s, named ? purposes[login.role] : "", password_name(&login), false,
                        &t->change.present);
}

enum err cli_ped_enroll(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    TARGET_SCOPED t = { .name = { s->argument[0], s->options.keyring } };
    struct ped_quorum plan = { 0 };
    uint8_t ts[ENVELOPE_TS], tag[DIGEST_SIZE];
    TRY(read_plan(s, &plan));
    TRY(look_up(s, &t));
    plan.role = (uint8_t)t.change.role;
    TRY(check_output_file(s, plan.role));
    if (t.enrolled && plan.role >= ROLE_KRSO) {
        cli_note(s, "changing the holders ends the keyring's sessions and this role's activation");
    }
    TRY(get_current_password(s, &t));
    TRY(ped_credential_for(s, &plan, &t.change.next));
    struct cli_ask ask = ask_of("ped enroll", &t);
    ask_data(&ask, "plan", ped_quorum_bytes(&plan));
    ask.ts = ts;
    TRY(admin_command_ask(s, &ask, &r));
    const struct bytes quorum = admin_socket_data(&r, "quorum");
    TRY(crypt_hmac_sha256(bytes_of(ts, sizeof ts), quorum, tag));
    if (!secret_equal(bytes_of(tag, sizeof tag), admin_socket_data(&r, "tag"))) {
        return cli_error(
            s, ERR_BAD_TAG,
            "the reply did not come from the core: treat this member's daemon as compromised");
    }
    if (s->options.out != NULL &&
        ped_write_file(s, s->options.out, PED_KIND_QUORUM, quorum) != ERR_OK) {
        return cli_error(s, ERR_IO, "the quorum file was not saved: %s",
                         plan.role == PED_DOMAIN
                             ? "enroll the domain again"
                             : "the role is enrolled, so run ringkeep ped holders with --out");
    }
    return ped_output(s, &r);
}

enum err cli_ped_holders(struct cli *s)
{
    REPLY_SCOPED r = { 0 };
    const struct cli_ask ask = ask_command(s, "ped holders");
    TRY(admin_command_ask(s, &ask, &r));
    const struct bytes quorum = admin_socket_data(&r, "quorum");
    if (s->options.out != NULL) {
        REQUIRE(quorum.size > 0, ERR_PED_NOT_ENROLLED);
        TRY(ped_write_file(s, s->options.out, PED_KIND_QUORUM, quorum));
    }
    return ped_output(s, &r);
}

/* -- a quorum sets a password -- */

static enum err set_password(struct cli *s, const char *role, const char *keyring, const char *what)
{
    REPLY_SCOPED r = { 0 };
    TARGET_SCOPED t = { .name = { role, keyring } };
    struct cli_password *next = &t.change.next;
    TRY(look_up(s, &t));
    if (!t.enrolled) {
        return cli_error(s, ERR_PED_NOT_ENROLLED,
                         "role %s has a password and no key holders: see ringkeep help ped enroll",
                         role);
    }
    TRY(ped_credential_for(s, NULL, &t.change.present));
    if (s->options.out == NULL) {
        TRY(password_get(s, "new", what, true, next));
    } else {
        TRY(password_generate(s, what, next));
        TRY(cli_file_write(s, s->options.out, bytes_of(next->data, next->size), 0600, false));
    }
    struct cli_ask ask = ask_of(s->command->name, &t);
    ask.argument = s->argument;
    const enum err e = admin_command_ask(s, &ask, &r);
    if (e != ERR_OK && s->options.out != NULL && !s->sealed && !cli_reply_unsure(&r, e)) {
        (void)unlink(s->options.out);
    }
    TRY(e);
    return output_reply(s, &r);
}

enum err ped_drill_login(struct cli *s, const struct cli_password *password)
{
    REPLY_SCOPED r = { 0 };
    TARGET_SCOPED t = { .name = { "krco", s->options.keyring } };
    const char *arguments[] = { t.name[1], t.name[0] };
    TRY(look_up(s, &t));
    TRY(ped_credential_for(s, NULL, &t.change.present));
    t.change.next = *password;
    struct cli_ask ask = ask_of("ped login", &t);
    ask.argument = arguments;
    ask.new_core = true;
    return admin_command_ask(s, &ask, &r);
}

enum err cli_ped_remove(struct cli *s)
{
    if (s->options.dry_run) {
        const struct cli_ask ask = ask_command(s, "ped remove");
        return ask_and_print(s, &ask);
    }
    return set_password(s, s->argument[0], s->argument_count > 1 ? s->argument[1] : NULL,
                        "password");
}

enum err cli_ped_login(struct cli *s)
{
    return set_password(s, s->argument[1], s->argument[0], "temporary password");
}

enum err cli_role_activate(struct cli *s)
{
    return set_password(s, s->argument[1], s->argument[0], "challenge secret");
}
