/* SPDX-License-Identifier: Apache-2.0 */
/* Blobs that applications keep: extraction, insertion, and the keyring's masking key. */
#include <string.h>

#include "client/base/text.h"
#include "client/transfer.h"

_Static_assert(RINGKEEP_BLOB_MAX == LIMIT_BLOB && RINGKEEP_BLOB_PASSWORDS == LIMIT_SHARES &&
                   RINGKEEP_BLOB_OBJECTS == LIMIT_CONTAINER_OBJECTS,
               "ringkeep_blobs.h");
#define EDIT_ATTEMPTS 4u

static enum err parse(struct bytes blob, struct container_header *out)
{
    const enum err e = container_parse(blob, out);
    if (e == ERR_BLOB_SIZE) {
        client_text_set("this is not a blob: it exceeds 64 KiB; check how it was stored");
    } else if (e != ERR_OK) {
        client_text_set("the blob is truncated, altered or not a blob at all; use an intact copy, "
                        "stored as binary data");
    }
    return e;
}

int ringkeep_blob_info(const void *blob, size_t size, struct ringkeep_blob_info *out)
{
    struct container_header h;
    TRY(parse(bytes_of(blob, size), &h));
    *out = (struct ringkeep_blob_info){ .objects = h.count,
                                        .passwords = h.shares,
                                        .needed = h.needed };
    memcpy(out->masking_key_id, h.key_id, ID_SIZE);
    return ERR_OK;
}

/* -- the masking key -- */

/* Runs a step that changes the masking key. Retries after ERR_REFUSED, which means that a
 * concurrent change of the keyring's record won. */
static enum err change_masking_key(struct ringkeep_client *c,
                                   const uint8_t *keyring_id,
                                   enum container_step step)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    enum err e = ERR_REFUSED;
    for (unsigned i = 0; i < EDIT_ATTEMPTS && e == ERR_REFUSED; i++) {
        TRY(client_transfer_begin(&t, c, keyring_id, step, bytes_of(NULL, 0)));
        client_transfer_writes(&t);
        e = client_transfer_run(&t);
    }
    return e;
}

int ringkeep_masking_rollover(struct ringkeep_client *c, const uint8_t keyring_id[16], bool start)
{
    if (start) {
        TRY(change_masking_key(c, keyring_id, CONTAINER_KEY_CREATE));
    }
    const enum err e = change_masking_key(
        c, keyring_id, start ? CONTAINER_ROLLOVER_START : CONTAINER_ROLLOVER_END);
    if (e == ERR_MASKING_STATE) {
        client_text_set("%s", start ? "a rollover is already in progress: insert and extract every "
                                      "blob again, then end it"
                                    : "no rollover is in progress: start one first");
    }
    return (int)e;
}

int ringkeep_masking_create(struct ringkeep_client *c, const uint8_t keyring_id[16])
{
    return (int)change_masking_key(c, keyring_id, CONTAINER_KEY_CREATE);
}

int ringkeep_masking_status(struct ringkeep_client *c,
                            const uint8_t keyring_id[16],
                            struct ringkeep_masking_status *out)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    TRY(client_transfer_begin(&t, c, keyring_id, CONTAINER_KEY_STATUS, bytes_of(NULL, 0)));
    TRY(client_transfer_run(&t));
    const struct bytes ids = client_transfer_result(&t);
    if (ids.size > sizeof out->id || ids.size % ID_SIZE != 0) {
        return ERR_PROTOCOL;
    }
    *out = (struct ringkeep_masking_status){ .keys = (unsigned)(ids.size / ID_SIZE) };
    bytes_copy(out->id, ids);
    return ERR_OK;
}

/* -- passwords -- */

static enum err take_passwords(const struct ringkeep_password *given,
                               size_t count,
                               struct container_passwords *out)
{
    if (count > LIMIT_SHARES || (count > 0 && given == NULL)) {
        client_text_set("a blob takes at most %u passwords", LIMIT_SHARES);
        return ERR_USAGE;
    }
    for (size_t i = 0; i < count; i++) {
        if (given[i].data == NULL || given[i].size < LIMIT_PASSWORD_MIN ||
            given[i].size > LIMIT_PASSWORD) {
            client_text_set("blob password %zu must have %u to %u bytes", i + 1, LIMIT_PASSWORD_MIN,
                            LIMIT_PASSWORD);
            return ERR_PIN_LENGTH;
        }
        out->password[out->count++] = bytes_of(given[i].data, given[i].size);
    }
    return ERR_OK;
}

static enum err run_with_passwords(struct client_transfer *t,
                                   const struct container_passwords *p,
                                   unsigned purpose,
                                   const uint8_t id[ID_SIZE])
{
    SECRET_SCOPED encoded = { 0 };
    uint8_t list[ENVELOPE_KEY_PURPOSE];
    if (p->count > 0) {
        TRY(secret_alloc(&encoded, CONTAINER_PASSWORDS));
        envelope_key_purpose(purpose, id, list);
        t->purpose = bytes_of(list, sizeof list);
        t->passwords = bytes_of(encoded.data, container_passwords_encode(p, encoded.data));
    }
    const enum err e = client_transfer_run(t);
    t->purpose = t->passwords = bytes_of(NULL, 0);
    return e;
}

/* -- extract and insert -- */

static enum err take_new_passwords(const struct ringkeep_extraction *with,
                                   struct container_passwords *p)
{
    *p = (struct container_passwords){ .needed = with->needed };
    TRY(take_passwords(with->passwords, with->password_count, p));
    if (container_passwords_check(p) != ERR_OK) {
        client_text_set("a blob's passwords must all differ, and the number needed must be from 1 "
                        "to their count");
        return ERR_USAGE;
    }
    return ERR_OK;
}

/* `fitting` of the objects fit into one request. */
static enum err check_count(const struct ringkeep_extraction *with, size_t fitting)
{
    if (with->count > 0 && with->count <= fitting) {
        return ERR_OK;
    }
    client_text_set("a blob holds 1 to %u objects in at most 64 KiB; select %s",
                    LIMIT_CONTAINER_OBJECTS, with->count == 0 ? "at least one" : "fewer");
    return with->count == 0 ? ERR_USAGE : ERR_BLOB_SIZE;
}

enum err client_extraction_check(const struct ringkeep_extraction *with)
{
    struct container_passwords p;
    TRY(take_new_passwords(with, &p));
    return check_count(with, LIMIT_CONTAINER_OBJECTS);
}

static enum err extract(struct ringkeep_client *c,
                        const uint8_t *keyring_id,
                        const struct ringkeep_extraction *with,
                        void *out,
                        size_t *out_size)
{
    static const uint8_t no_id[ID_SIZE];
    CLIENT_TRANSFER_SCOPED t = { 0 };
    struct container_passwords p;
    struct container_header h;
    TRY(take_new_passwords(with, &p));
    TRY(client_transfer_begin(&t, c, keyring_id, CONTAINER_EXTRACT, bytes_of(NULL, 0)));
    TRY(client_transfer_objects(&t, with->objects, with->count));
    TRY(check_count(with, t.objects));
    TRY(run_with_passwords(&t, &p, CONTAINER_PASSWORDS_SET, no_id));
    if (container_parse(client_transfer_result(&t), &h) != ERR_OK || h.count != with->count ||
        h.needed != p.needed || h.shares != p.count) {
        client_text_set("a member returned a blob that does not match the request");
        return ERR_PROTOCOL;
    }
    return client_ops_copy_data(t.request.reply, out, out_size);
}

int ringkeep_extract(struct ringkeep_client *c,
                     const uint8_t keyring_id[16],
                     const struct ringkeep_extraction *with,
                     void *out,
                     size_t *out_size)
{
    const enum err e = extract(c, keyring_id, with, out, out_size);
    if (e != ERR_MASKING_STATE) {
        return (int)e;
    }
    TRY(change_masking_key(c, keyring_id, CONTAINER_KEY_CREATE));
    return (int)extract(c, keyring_id, with, out, out_size);
}

enum err client_insert(struct ringkeep_client *c,
                       const uint8_t keyring_id[ID_SIZE],
                       const struct ringkeep_insertion *with,
                       const struct client_unpacking *how)
{
    CLIENT_TRANSFER_SCOPED t = { 0 };
    const struct bytes blob = bytes_of(with->blob, with->blob_size);
    const bool key_only = (with->flags & RINGKEEP_SESSION_KEY) != 0;
    struct container_passwords p = { 0 };
    struct container_header h;
    TRY(parse(blob, &h));
    TRY(take_passwords(with->passwords, with->password_count, &p));
    /* Also refuse passwords for an unprotected blob, or the caller would believe that they had been
     * checked. */
    if (p.count < h.needed || (p.count > 0 && h.needed == 0)) {
        client_text_set("the blob needs %u of its %u passwords, not %u; supply that many",
                        (unsigned)h.needed, (unsigned)h.shares, p.count);
        return ERR_BLOB_PASSWORDS;
    }
    enum container_step step = CONTAINER_INSERT;
    if (how->preview) {
        step = CONTAINER_INSERT_PREVIEW;
    }
    const unsigned first_step = key_only ? CONTAINER_UNLOCK : step;
    TRY(client_transfer_begin(&t, c, keyring_id, first_step, blob));
    client_transfer_choose(&t, how->choices);
    t.planned = how->planned;
    if (!how->preview && (with->flags & (RINGKEEP_SESSION_KEY | RINGKEEP_READ_ONLY)) == 0) {
        client_transfer_writes(&t);
    }
    const enum err e = run_with_passwords(&t, &p, CONTAINER_PASSWORDS_OPEN, h.nonce);
    if (e == ERR_THROTTLED) {
        client_text_set("too many wrong blob passwords in this login: try again in ten seconds");
    }
    TRY(e);
    ringkeep_object_cb cb = how->cb;
    return client_transfer_deliver(&t, key_only ? 1 : h.count, &cb, how->arg);
}

int ringkeep_insert(struct ringkeep_client *c,
                    const uint8_t keyring_id[16],
                    const struct ringkeep_insertion *with,
                    ringkeep_object_cb cb,
                    void *arg)
{
    return (int)client_insert(c, keyring_id, with,
                              &(struct client_unpacking){ .cb = cb, .arg = arg });
}
