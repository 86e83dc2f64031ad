/* SPDX-License-Identifier: Apache-2.0 */
/* `seal` builds the request for any member command, and prints it for REST instead of sending it.
 * REST users thus supply passwords by the same rules, and they leave this process sealed to the
 * core. */
#include <jansson.h>
#include <string.h>

#include "admin.pb-c.h"
#include "client/cli/internal.h"
#include "proto/answer_json.h"

#define CHALLENGES 1048576u /* maximum size of the --challenges file */

enum err seal_print(struct cli *s, const struct Ringkeep__AdminRequest *request)
{
    json_t *object = answer_json_request(request);
    s->sealed = object != NULL;
    output_json(s, object);
    return s->sealed ? ERR_CANCELLED : ERR_NOMEM; /* the command stops here */
}

enum err cli_seal(struct cli *s)
{
    struct cli inner = *s;
    size_t used = 0;
    inner.command = command_find(s->argument, s->argument_count, &used);
    if (inner.command == NULL) {
        return options_unknown(s, s->argument, s->argument_count);
    }
    if (command_admin(inner.command->name) == NULL) {
        return cli_error(s, ERR_USAGE, "'%s' runs locally and has no REST route",
                         inner.command->name);
    }
    inner.argument_count = s->argument_count - used;
    memmove(inner.argument, s->argument + used, inner.argument_count * sizeof(s->argument[0]));
    TRY(arguments_resolve(&inner));
    inner.seals = true;
    TRY(options_check(&inner));
    const enum err e =
        inner.command->run == NULL ? admin_command_run(&inner) : inner.command->run(&inner);
    return inner.sealed ? ERR_OK : e;
}

/* -- challenges from a file --------------------------------------------------------------- */

/* Returns object number `index` of a sequence of concatenated JSON objects, or NULL. */
static json_t *read_one(const char *text, size_t size, unsigned index)
{
    json_error_t error;
    json_t *object = NULL;
    size_t at = 0;
    for (unsigned i = 0; i <= index; i++) {
        json_decref(object);
        object = json_loadb(text + at, size - at, JSON_DISABLE_EOF_CHECK, &error);
        if (object == NULL) {
            return NULL;
        }
        at += (size_t)error.position;
    }
    return object;
}

static bool take_bytes(const json_t *object, const char *name, uint8_t *out, size_t size)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text != NULL && strlen(text) == 2 * size && hex_to(text, out, size) == ERR_OK;
}

static enum err take_blob(const json_t *object, const char *name, size_t limit, struct buf *out)
{
    const char *text = json_string_value(json_object_get(object, name));
    const size_t size = text == NULL ? 0 : strlen(text) / 2;
    uint8_t *at = NULL;
    buf_clear(out);
    if (size == 0) {
        return ERR_OK; /* optional: absent until the member has a cluster */
    }
    TRY(buf_reserve(out, size, limit, &at));
    TRY(hex_to(text, at, size));
    out->size = size;
    return ERR_OK;
}

static enum err take_challenge(const json_t *object, struct cli_challenge *out)
{
    if (!take_bytes(object, "challenge", out->challenge, ID_SIZE) ||
        !take_bytes(object, "ak", out->core.ak_pub, 32) ||
        !take_bytes(object, "id", out->core.id_pub, 32) ||
        !take_bytes(object, "core", out->core.core_id, ID_SIZE) ||
        !take_bytes(object, "cluster", out->cluster_id, ID_SIZE)) {
        return ERR_MALFORMED;
    }
    TRY(take_blob(object, "login_key", ENVELOPE_LOGIN_KEY, &out->login_key));
    TRY(take_blob(object, "suite_offer", LIMIT_KEM_OFFER, &out->suite_offer));
    return take_blob(object, "identities", ENVELOPE_IDENTITIES_MAX, &out->identities);
}

enum err seal_challenge(struct cli *s, struct cli_challenge *out)
{
    BUF_SCOPED text = { 0 };
    TRY(cli_file_text(s, s->options.challenges, CHALLENGES, &text));
    json_t *object = read_one((const char *)text.data, text.size, s->challenges++);
    const enum err e = object == NULL ? ERR_NOTFOUND : take_challenge(object, out);
    json_decref(object);
    return e == ERR_OK ? e
                       : cli_error(s, ERR_USAGE,
                                   "%s: password %u lacks its challenge: put the answers of GET "
                                   "/api/v1/challenge there, one for each",
                                   s->options.challenges, s->challenges);
}
