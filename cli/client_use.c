/* SPDX-License-Identifier: Apache-2.0 */
/* The CLI's use of libringkeep: opens the client, finds keyrings by name, and logs in. */
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "client/base/text.h"
#include "cli/internal.h"
#include "cli/attempts.h"
#include "cli/environment.h"
#include "client/login.h"
#include "client/route.h"
#include "proto/client_files.h"
#include "proto/role.h"
#include "proto/short_id.h"

enum err client_use_open(struct cli *s, struct ringkeep_client **out)
{
    const char *text = "";
    const int e = ringkeep_open(s->options.config, out, &text);
    if (e == ERR_OK) {
        return ERR_OK;
    }
    return cli_error(s, e == ERR_NOTFOUND ? ERR_CONFIG : (enum err)e, "%s", text);
}

void client_use_close(struct ringkeep_client **c)
{
    ringkeep_close(*c);
}

/* The library names roles, but does not know the option that selects one. Where it states the cause
 * of ERR_ROLE, it asks for the KRCO. */
static const char *role_advice(enum err e)
{
    if (e != ERR_ROLE) {
        return "";
    }
    if (client_text_states_cause(e)) {
        return " (--role krco, with that role's password)";
    }
    return "; to log in as another role, give its password and --role, such as --role krco to "
           "manage keys";
}

enum err client_use_fail(struct cli *s, enum err e, const char *what)
{
    const char *more = ringkeep_last_text();
    if (client_text_states_cause(e)) {
        return cli_error(s, e, "%s: %s%s", what, more, role_advice(e));
    }
    const bool redundant = more[0] == '\0' || strcmp(more, err_text(e)) == 0;
    return cli_error(s, e, "%s: %s%s%s%s", what, err_text(e), redundant ? "" : "; ",
                     redundant ? "" : more, role_advice(e));
}

static enum err all_slots(struct cli *s,
                          struct ringkeep_client *c,
                          struct ringkeep_slot **out,
                          size_t *count)
{
    struct ringkeep_slot *slots = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*slots));
    if (slots == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = (enum err)ringkeep_slots(c, slots, LIMIT_ASSIGNMENTS_PER_CLIENT, count);
    if (e != ERR_OK) {
        free(slots);
        return client_use_fail(s, e, "slots");
    }
    if (*count >= LIMIT_ASSIGNMENTS_PER_CLIENT) {
        *count = LIMIT_ASSIGNMENTS_PER_CLIENT;
    }
    *out = slots;
    return ERR_OK;
}

enum err client_use_labels(const char *config,
                           void (*found)(void *arg, const char *label),
                           void *arg)
{
    CLIENT_SCOPED *c = NULL;
    const char *why = "";
    size_t count = 0;
    TRY((enum err)ringkeep_open(config, &c, &why));
    struct ringkeep_slot *slots = calloc(LIMIT_ASSIGNMENTS_PER_CLIENT, sizeof(*slots));
    REQUIRE(slots != NULL, ERR_NOMEM);
    const enum err e = (enum err)ringkeep_slots(c, slots, LIMIT_ASSIGNMENTS_PER_CLIENT, &count);
    for (size_t i = 0; e == ERR_OK && i < count && i < LIMIT_ASSIGNMENTS_PER_CLIENT; i++) {
        found(arg, slots[i].label);
    }
    free(slots);
    return e;
}

enum err client_use_keyring(struct cli *s,
                            struct ringkeep_client *c,
                            const char *name,
                            uint8_t id[ID_SIZE])
{
    struct ringkeep_slot *slots = NULL;
    size_t count = 0;
    bool found = false;
    if (strlen(name) == (size_t)2 * ID_SIZE && hex_to(name, id, ID_SIZE) == ERR_OK) {
        return ERR_OK;
    }
    TRY(all_slots(s, c, &slots, &count));
    for (size_t i = 0; slots != NULL && i < count && !found; i++) {
        if (strcmp(slots[i].label, name) == 0) {
            memcpy(id, slots[i].keyring_id, ID_SIZE);
            found = true;
        }
    }
    size_t shortened = 0;
    for (size_t i = 0; slots != NULL && i < count && !found; i++) {
        if (short_id_matches(name, bytes_of(slots[i].keyring_id, ID_SIZE))) {
            memcpy(id, slots[i].keyring_id, ID_SIZE);
            shortened++;
        }
    }
    free(slots);
    if (shortened > 1) {
        return cli_error(
            s, ERR_USAGE,
            "several of this client's keyrings have an id that begins with %s; give more digits",
            name);
    }
    REQUIRE(
        found || shortened == 1,
        cli_error(s, ERR_NOTFOUND, "no keyring '%s' for this client; see 'ringkeep slots'", name));
    return ERR_OK;
}

enum err client_use_role(struct cli *s, unsigned otherwise, unsigned *role)
{
    const char *name = s->options.role;
    if (name == NULL) {
        *role = otherwise;
    } else {
        *role = role_find(name);
    }
    REQUIRE(*role >= ROLE_KRSO && *role <= ROLE_CU,
            cli_error(s, ERR_USAGE, "'%s': a keyring has krso, krco, lco, cu", name));
    return ERR_OK;
}

enum err client_use_ticket(struct ringkeep_client *c, const uint8_t id[ID_SIZE], unsigned role)
{
    BUF_SCOPED login = { 0 };
    TRY(buf_read(&login, STDIN_FILENO, ENVELOPE_TS + CLIENT_TICKET));
    return client_login_adopt(c, id, role, buf_bytes(&login));
}

enum err client_use_password(struct cli *s,
                             struct ringkeep_client *c,
                             const uint8_t id[ID_SIZE],
                             unsigned role,
                             const struct cli_password *p)
{
    const enum err e = (enum err)ringkeep_login(c, id, role, p->data, p->size);
    if (e != ERR_OK) {
        return attempts_fail(s, c, id, role, e, "login");
    }
    return ERR_OK;
}

enum err client_use_login(struct cli *s, struct ringkeep_client *c, const uint8_t id[ID_SIZE])
{
    PASSWORD_SCOPED p = { .size = 0 };
    unsigned role = 0;
    TRY(client_use_role(s, client_user_role(c), &role));
    if (cli_stdin_is(CLIENT_STDIN_TICKET)) {
        return client_use_ticket(c, id, role);
    }
    const char *file = environment_pin_file(s, role, client_user_role(c));
    struct cli login = *s; /* the file is for this login alone */
    char prompt[LIMIT_NAME + 32] = "keyring password";
    if (file != NULL) {
        options_set_source(&login.options, "", file, NULL);
    } else if (s->keyring_implied) {
        (void)snprintf(prompt, sizeof prompt, "password of keyring %s", s->argument[0]);
    }
    TRY(password_get(&login, "", prompt, false, &p));
    return client_use_password(s, c, id, role, &p);
}
