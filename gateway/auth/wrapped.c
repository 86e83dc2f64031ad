/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts, stores and spends wrapped responses. */
#include "gateway/auth/wrapped.h"

#include "base/clock.h"
#include "base/crypt/base64.h"
#include "base/crypt/crypt.h"
#include "client/history.h"
#include "client/history.h"
#include "client/probe.h"

#define SEALED_MAX (LIMIT_WRAPPED_RESPONSE + CRYPT_TAG)
#define EPOCH_TEXT (2 * ID_SIZE + 1)

static const uint8_t zero_iv[12]; /* each key encrypts once */

void wrapped_drop(struct wrapped *w)
{
    json_decref(w->record);
}

static const char *name_of(const char *accessor, char out[RECORD_NAME])
{
    (void)snprintf(out, RECORD_NAME, WRAPPED_PREFIX "%s", accessor);
    return out;
}

static enum err read_epoch(struct gateway_mount *m, char out[EPOCH_TEXT])
{
    const struct ringkeep_keyring store = client_first_keyring(m->client, m->keyring_id);
    const struct client_history h = { .client = store.client, .keyring_id = store.id };
    struct client_position position;
    TRY(client_history_position(&h, &position));
    (void)hex_from(bytes_of(position.recovery_epoch, ID_SIZE), out);
    return ERR_OK;
}

static enum err derive_key(const char *token, struct secret *key)
{
    TRY(secret_alloc(key, CRYPT_KEY));
    return crypt_hk(bytes_of_text(token), bytes_of_text(""), "gateway/wrapped", bytes_of_text(""),
                    key->data, key->size);
}

static enum err add_response(json_t *record, const char *token, struct bytes response)
{
    SECRET_SCOPED key = { 0 };
    uint8_t sealed[SEALED_MAX];
    char text[BASE64_SIZE(SEALED_MAX)];
    REQUIRE(response.size <= LIMIT_WRAPPED_RESPONSE, ERR_TOO_LARGE);
    TRY(derive_key(token, &key));
    TRY(gcm_seal(key.data, zero_iv, bytes_of_text(text_of(record, "path")), response, sealed,
                 sealed + response.size));
    return set_value(record, "response",
                     json_string(base64_from(bytes_of(sealed, response.size + CRYPT_TAG), text)));
}

enum err wrapped_decrypt(const struct wrapped *w, const char *token, struct buf *out)
{
    SECRET_SCOPED key = { 0 };
    BUF_SCOPED sealed = { 0 };
    const char *text = text_of(w->record, "response");
    uint8_t *plain = NULL;
    TRY(base64_to(text, strlen(text), &sealed, BASE64_SIZE(SEALED_MAX)));
    REQUIRE(sealed.size > CRYPT_TAG, ERR_CORRUPT);
    const size_t size = sealed.size - CRYPT_TAG;
    TRY(derive_key(token, &key));
    TRY(buf_reserve(out, size, SEALED_MAX, &plain));
    TRY(gcm_unseal(key.data, zero_iv, bytes_of_text(text_of(w->record, "path")),
                   bytes_of(sealed.data, size), sealed.data + size, plain));
    out->size += size;
    return ERR_OK;
}

enum err wrapped_issue(struct gateway_mount *m,
                       json_t *record,
                       struct bytes response,
                       struct credential *out)
{
    char name[RECORD_NAME], epoch[EPOCH_TEXT];
    const uint64_t now = clock_wall_s(clock_system());
    TRY(credential_generate(record, out));
    TRY(add_response(record, out->text, response));
    TRY(read_epoch(m, epoch));
    TRY(set_value(record, "epoch", json_string(epoch)));
    TRY(set_number(record, "created", now));
    TRY(set_number(record, "expires", now + number_of(record, "ttl")));
    return credential_put(m, SPACE_SECRET_ID, name_of(out->accessor, name), record);
}

enum err wrapped_find(struct gateway_mount *m, const char *accessor, struct wrapped *out)
{
    char epoch[EPOCH_TEXT];
    struct ringkeep_record r = { SPACE_SECRET_ID, name_of(accessor, out->name), 0 };
    TRY(store_read(m, &r, RINGKEEP_LINEARIZABLE, &out->record));
    TRY(read_epoch(m, epoch));
    out->revision = r.revision;
    REQUIRE(!credential_has_expired(out->record) &&
                strcmp(epoch, text_of(out->record, "epoch")) == 0,
            ERR_NOTFOUND);
    return ERR_OK;
}

enum err wrapped_spend(struct gateway_mount *m, const struct wrapped *w)
{
    const struct ringkeep_record r = { SPACE_SECRET_ID, w->name, w->revision };
    const enum err e = (enum err)ringkeep_record_delete(m->client, m->keyring_id, &r);
    REQUIRE(e != ERR_CONFLICT, ERR_NOTFOUND);
    TRY(e);
    credential_release(w->record);
    return ERR_OK;
}

enum err wrapped_revoke(struct gateway_mount *m, const char *accessor)
{
    char name[RECORD_NAME];
    return store_delete(m, SPACE_SECRET_ID, name_of(accessor, name));
}
