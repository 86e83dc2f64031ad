/* SPDX-License-Identifier: Apache-2.0 */
/* Extends an object's protection to its KMIP records (gateway/kmip/object.h). The records have no
 * sealed state of their own, so they follow the object wherever it is copied, and whichever release
 * has protected it. */
#include <string.h>

#include "hsm-sim/core/worker/internal.h"
#include "proto/stored/kind.h"
#include "proto/stored/kmip_state.h"

struct kmip_record {
    enum stored_kind kind;
    uint8_t id[ID_SIZE];
    char name[STORED_NAME_MAX + 1];
    struct buf value;
};
static void kmip_record_drop(struct kmip_record *k)
{
    buf_drop(&k->value);
}
#define KMIP_RECORD_SCOPED __attribute__((cleanup(kmip_record_drop))) struct kmip_record

static enum err read_name(struct worker *w, struct bytes blob, struct kmip_record *out)
{
    KEY_USE_SCOPED use = { 0 };
    struct stored_name n = { 0 };
    const enum err e = key_use_open(&use, w, w->request->handle, blob, SEAL_A);
    REQUIRE(e != ERR_REFUSED, ERR_NOTFOUND); /* DESTROY_CHECK decides about a damaged object */
    TRY(e);
    memcpy(out->id, use.opened.header.object_id, ID_SIZE);
    out->kind = stored_kind_of(out->id, use.opened.a, &n);
    const bool is_kmip = out->kind == STORED_KMIP_STATE || out->kind == STORED_KMIP_NAME ||
                         out->kind == STORED_KMIP_PUBLIC_NAME;
    REQUIRE(is_kmip && use.opened.header.kind == BLOB_TOKEN && n.name.size <= STORED_NAME_MAX,
            ERR_NOTFOUND);
    bytes_copy(out->name, n.name);
    return ERR_OK;
}

/* ERR_NOTFOUND if the blob is empty, or is not an intact KMIP record. Opens no key's value. */
static enum err read_record(struct worker *w, struct bytes blob, struct kmip_record *out)
{
    KEY_USE_SCOPED use = { 0 };
    struct bytes value;
    REQUIRE(blob.size > 0, ERR_NOTFOUND);
    TRY(read_name(w, blob, out));
    const enum err e = key_use_open(&use, w, w->request->handle, blob, SEAL_A | SEAL_K);
    REQUIRE(e != ERR_REFUSED, ERR_NOTFOUND);
    TRY(e);
    REQUIRE(stored_record_value(out->id, use.info->material, &value) == ERR_OK, ERR_NOTFOUND);
    return buf_append(&out->value, value, LIMIT_BLOB);
}

/* Answers with the id of the record's object. ERR_NOTFOUND if it names none. */
static enum err answer_object(const struct kmip_record *k, struct answer *a)
{
    uint8_t id[ID_SIZE];
    if (k->kind != STORED_KMIP_STATE) {
        const struct bytes holder = kmip_claim_holder(buf_bytes(&k->value));
        REQUIRE(holder.size == ID_SIZE, ERR_NOTFOUND);
        return answer_copy(a, holder);
    }
    REQUIRE(hex_to(k->name, id, ID_SIZE) == ERR_OK, ERR_NOTFOUND);
    return answer_copy(a, bytes_of(id, ID_SIZE));
}

static enum err read_successor(struct worker *w,
                               const struct kmip_record *before,
                               struct kmip_record *out)
{
    const enum err e =
        read_record(w, w->request->section[CORE_IN(KMIP_RECORD_CHECK, successor)], out);
    REQUIRE(e != ERR_NOTFOUND, ERR_KEY_PROTECTED);
    TRY(e);
    REQUIRE(id_equal(out->id, before->id), ERR_KEY_PROTECTED);
    return ERR_OK;
}

static enum err check_state(struct worker *w, const struct kmip_record *before)
{
    KMIP_RECORD_SCOPED after = { 0 };
    TRY(read_successor(w, before, &after));
    REQUIRE(kmip_state_may_follow(buf_bytes(&before->value), buf_bytes(&after.value)),
            ERR_KEY_PROTECTED);
    return ERR_OK;
}

/* A name that the object's state no longer has is free. ReKey moves one that it still has. */
static enum err check_name(struct worker *w, const struct kmip_record *before, struct answer *a)
{
    KMIP_RECORD_SCOPED state = { 0 };
    KMIP_RECORD_SCOPED after = { 0 };
    TRY(read_record(w, w->request->section[CORE_IN(KMIP_RECORD_CHECK, state)], &state));
    if (!kmip_state_claims(kmip_state_attributes(buf_bytes(&state.value)), before->name)) {
        return ERR_OK;
    }
    TRY(read_successor(w, before, &after));
    REQUIRE(kmip_claim_holder(buf_bytes(&after.value)).size == ID_SIZE, ERR_KEY_PROTECTED);
    return answer_object(&after, a);
}

static enum err check(struct worker *w, const struct core_request *r, struct answer *a)
{
    KMIP_RECORD_SCOPED record = { 0 };
    TRY(read_record(w, r->section[CORE_IN(KMIP_RECORD_CHECK, blob)], &record));
    if (r->number == 0) {
        return answer_object(&record, a);
    }
    if (record.kind == STORED_KMIP_STATE) {
        return check_state(w, &record);
    }
    return check_name(w, &record, a);
}

enum err worker_kmip_record_check(struct worker *w, const struct core_request *r, struct answer *a)
{
    const enum err e = check(w, r, a);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}
