/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the use of a guarded key, and asks the key manager whether it is approved. */
#include "hsm-sim/approval/key.h"

#include <inttypes.h>

#include "hsm-sim/approval/text.h"
#include "proto/envelope.h"
#include "proto/key/container.h"
#include "proto/key/mechanism.h"

#define OBJECTS_SHOWN 64u

#define ANY ""
#define EMPTY NULL
static const struct key_use_row {
    unsigned command;
    const char *text; /* NULL: free */
    const char *section[CORE_SECTIONS];
} uses[] = {
#define USE(command, text, ...) { CORE_##command, text, { ANY, __VA_ARGS__ } },
#define FREE(command, reason) { CORE_##command, NULL, { ANY } },
#define REFUSED(command, reason)
#define NO_USE(command, reason)
#include "hsm-sim/approval/key_uses.def"
#undef REFUSED
#undef NO_USE
#undef USE
#undef FREE
};

static const struct key_use_row *find_use(unsigned command)
{
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++) {
        if (uses[i].command == command) {
            return &uses[i];
        }
    }
    return NULL;
}

/* Every member stores the request, so it shows only hashes of the data. False: this request cannot
 * be approved. */
static bool describe(const struct key_use_row *row,
                     const struct core_request *r,
                     struct approval_text *t)
{
    const struct mechanism_row *mechanism = mechanism_find(r->mechanism);
    approval_text_line(t, "Operation: %s", row->text);
    if (r->command == CORE_KEY_AUTH) {
        return true; /* the data is secret, and the numbers are no mechanism or kind */
    }
    if (r->mechanism != 0) {
        approval_text_line(t, "Mechanism: %s (0x%" PRIx64 ")",
                           mechanism != NULL ? mechanism->name : "unknown", r->mechanism);
    }
    if (r->number != 0) {
        approval_text_line(t, "Object kind: %" PRIu64, r->number);
    }
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        struct blob_header h;
        if (r->section[i].size == 0) {
            continue;
        }
        if (row->section[i] == EMPTY) {
            return false;
        }
        if (r->command == CORE_WRAP && i == CORE_IN(WRAP, key) &&
            blob_parse(r->section[i], &h) == ERR_OK) {
            approval_text_hex(t, row->section[i], bytes_of(h.object_id, ID_SIZE));
        }
        if (row->section[i][0] != '\0') {
            approval_text_digest(t, row->section[i], r->section[i]);
        }
    }
    return !t->overflowed;
}

/* Without details, the key manager refuses whatever a rule covers. */
static enum err ask(struct worker *w,
                    uint64_t handle,
                    unsigned operation,
                    const uint8_t object_id[ID_SIZE],
                    struct bytes details)
{
    struct core_reply reply;
    const struct core_request q = { .command = CORE_APPROVAL_CHECK,
                                    .handle = handle,
                                    .number = operation,
                                    .section = { bytes_of(object_id, ID_SIZE), details } };
    const enum err e = worker_ask(w, &q, &reply);
    if (e == ERR_APPROVAL) {
        w->denial = reply.number;
    }
    if (e != ERR_OK || reply.number == 0) {
        return e;
    }
    if (w->approval != 0) {
        return ERR_KEY_GUARDED; /* one approval, one use */
    }
    w->approval = reply.number;
    worker_multibuf_end(w); /* a batch's results leave without passing worker_approval_spend */
    return ERR_OK;
}

/* Presenting authorization data is free. Setting it is not: that can lock the key for good. */
static bool is_free(const struct key_use_row *row, const struct core_request *r, bool is_private)
{
    return row->text == NULL || (r->command == CORE_VERIFY && is_private) ||
           (r->command == CORE_KEY_AUTH && r->number == ENVELOPE_KEY_USE);
}

enum err worker_approval_key(const struct key_use *u, struct bytes blob)
{
    const struct core_request *r = u->worker->request;
    const struct key_use_row *row = r != NULL ? find_use(r->command) : NULL;
    const bool is_private = u->info->class == SEAL_CLASS_PRIVATE;
    struct approval_text details = { 0 };
    if (!is_private && u->info->class != SEAL_CLASS_SECRET) {
        return ERR_OK;
    }
    if (row != NULL && is_free(row, r, is_private)) {
        return ERR_OK;
    }
    if (row == NULL || blob.data != r->section[CORE_IN(SIGN, blob)].data ||
        blob.size != r->section[CORE_IN(SIGN, blob)].size || !describe(row, r, &details)) {
        details.size = 0;
    }
    return ask(u->worker, u->keys->handle, APPROVAL_KEY, u->opened.header.object_id,
               approval_text_bytes(&details));
}

/* The headers are authenticated when the blobs are opened. */
static enum err describe_objects(struct bytes blobs, struct approval_text *t)
{
    BUF_SCOPED ids = { 0 };
    struct bytes blob;
    while (container_list_next(&blobs, &blob)) {
        struct blob_header h;
        TRY(worker_blob_error(blob_parse(blob, &h)));
        TRY(buf_append(&ids, bytes_of(h.object_id, ID_SIZE), LIMIT_BLOB));
        if (ids.size / ID_SIZE <= OBJECTS_SHOWN) {
            approval_text_hex(t, "Object", bytes_of(h.object_id, ID_SIZE));
        }
    }
    approval_text_line(t, "Objects in all: %zu", ids.size / ID_SIZE);
    approval_text_digest(t, "Object ids", buf_bytes(&ids));
    return t->overflowed ? ERR_TOO_LARGE : ERR_OK;
}

enum err worker_approval_transfer(struct worker *w,
                                  const struct core_request *r,
                                  struct bytes blobs)
{
    static const uint8_t all[ID_SIZE];
    const bool clones = r->command == CORE_DOMAIN_SEND;
    struct session_keys *keys = NULL;
    TRY(worker_keys_get(w, r->handle, &keys));
    if ((keys->session_info.annex & APPROVAL_GUARDS_TRANSFERS) == 0) {
        return ERR_OK;
    }
    struct approval_text details = { 0 };
    approval_text_line(&details, "Operation: %s",
                       clones ? "clone objects to another keyring" : "extract objects into a blob");
    TRY(clones ? approval_text_offer(&details, r->section[CORE_IN(DOMAIN_SEND, offer)]) : ERR_OK);
    TRY(describe_objects(blobs, &details));
    return ask(w, r->handle, clones ? APPROVAL_CLONE : APPROVAL_EXTRACT, all,
               approval_text_bytes(&details));
}

enum err worker_approval_spend(struct worker *w, uint8_t *out, const struct answer *a)
{
    struct core_reply reply;
    const struct core_request q = { .command = CORE_APPROVAL_SPEND,
                                    .handle = w->request->handle,
                                    .number = w->approval };
    const enum err e = worker_ask(w, &q, &reply);
    if (e != ERR_OK) {
        bytes_wipe(out, (size_t)(a->at - out));
    }
    return e;
}
