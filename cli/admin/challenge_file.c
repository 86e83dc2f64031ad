/* SPDX-License-Identifier: Apache-2.0 */
/* Reads challenges that the user has fetched over REST, for a request that is sealed offline. */
#include <jansson.h>
#include <string.h>

#include "cli/admin/admin.h"

#define CHALLENGES 1048576u /* maximum size of the file */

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

enum err admin_challenge_read(struct admin_link *link, struct cli_challenge *out)
{
    BUF_SCOPED text = { 0 };
    TRY(input_read_text(&link->failure, link->challenges, CHALLENGES, &text));
    json_t *object = read_one((const char *)text.data, text.size, (*link->challenges_used)++);
    enum err e = ERR_NOTFOUND;
    if (object != NULL) {
        e = take_challenge(object, out);
    }
    json_decref(object);
    if (e == ERR_OK) {
        return e;
    }
    return failure_set(&link->failure, ERR_USAGE,
                       "%s: password %u lacks its challenge: put the answers of GET "
                       "/api/v1/challenge there, one for each",
                       link->challenges, *link->challenges_used);
}
