/* SPDX-License-Identifier: Apache-2.0 */
/* Inspects and reseals the objects of a backup for their live keyring, or for a copy of it. */
#include <string.h>
#include <time.h>

#include "base/codec.h"
#include "base/crypt/digest.h"
#include "hsm-sim/core/worker/internal.h"
#include "hsm-sim/core/worker/reseal.h"
#include "proto/backup/conflict.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/key/way.h"
#include "proto/stored/inventory.h"

/* Uses the time in microseconds, because an object can leave and return within a second. */
uint64_t worker_later_generation(const struct worker *w, const struct session_keys *keys)
{
    struct timespec t = { 0 };
    const uint64_t core_s = worker_now_s(w, keys);
    (void)clock_gettime(CLOCK_REALTIME, &t);
    uint64_t now_s = core_s;
    if (core_s <= (uint64_t)t.tv_sec) {
        now_s = (uint64_t)t.tv_sec;
    }
    return now_s * 1000000u + (uint64_t)t.tv_nsec / 1000u;
}

/* Keys leave their keyring only for the copy that the same login made (KEYRING_COPY), which has the
 * same policies and password. */
static enum err find_copy(const struct key_use *use, uint64_t handle, struct session_keys **out)
{
    TRY(worker_keys_get(use->worker, handle, out));
    TRY(worker_may_make(*out));
    const bool same_login = id_equal((*out)->session_info.family, use->keys->session_info.family);
    REQUIRE(same_login, ERR_REFUSED);
    return ERR_OK;
}

static enum err open_stored(struct worker *w, const struct core_request *r, struct key_use *use)
{
    const struct blob_header *h = &use->opened.header;
    TRY(key_use_open(use, w, r->handle, r->section[CORE_IN(RESTORE_OBJECT, blob)],
                     SEAL_A | SEAL_K));
    TRY(worker_may_make(use->keys));
    const struct keymgr_keys *session = &use->keys->session_info;
    /* Requires a login at the admin socket: an application's session does not show consent. */
    const bool consents =
        bytes_all_zero(bytes_of(session->client_spki, sizeof session->client_spki));
    REQUIRE(consents && (h->kind == BLOB_TOKEN || h->kind == BLOB_PUBLIC), ERR_REFUSED);
    return ERR_OK;
}

static enum stored_kind kind_of(const struct key_use *use)
{
    return stored_kind_of(use->opened.header.object_id, use->opened.a, NULL);
}

enum err key_use_reseal(const struct key_use *use,
                        const struct session_keys *target,
                        struct answer *a)
{
    struct seal_opened next = use->opened;
    size_t size = 0;
    const uint64_t now = worker_later_generation(use->worker, use->keys);
    uint64_t later = now;
    if (next.header.generation > now) {
        later = next.header.generation;
    }
    next.header.generation = stored_is_record(kind_of(use)) ? 0 : later;
    const enum err e = seal_again(&target->ring, &next, a->at, a->left, &size);
    bytes_wipe(&next, sizeof next);
    TRY(e);
    answer_add(a, size);
    return ERR_OK;
}

enum err worker_restore_object(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    TRY(open_stored(w, r, &use));
    struct session_keys *target = use.keys;
    if (r->number == 0 && stored_row(kind_of(&use))->action[STORED_RESTORE] == STORED_DO_REPORT) {
        return ERR_PROHIBITED; /* a revoked credential must not return to a live keyring */
    }
    if (r->number != 0) {
        TRY(find_copy(&use, r->number, &target));
    }
    WAY_ASSERT_INHERITS_ALL(RESTORE);
    return key_use_reseal(&use, target, a);
}

/* Fingerprints the value. A secret's tag is keyed, so that it cannot be guessed offline. */
static enum err value_tag(const struct key_use *use, uint8_t out[SEAL_TAG])
{
    static const char domain[] = "ringkeep/1/restore-tag";
    const struct seal_ring *ring = &use->keys->ring;
    uint8_t hash[DIGEST_SIZE];
    if (!use->opened.has_info) {
        stored_fingerprint(use->opened.a, out);
        return ERR_OK;
    }
    for (const struct seal_key *key = ring->key; key < ring->key + ring->count; key++) {
        if (key->role == SEAL_BLOB_KEY && key->retired == 0) {
            const struct bytes parts[] = { bytes_of(domain, sizeof domain), use->info->material };
            digest_sha256(parts, 2, hash);
            const enum err e = seal_tag(key, CKA_VALUE, bytes_of(hash, sizeof hash), out);
            bytes_wipe(hash, sizeof hash);
            return e;
        }
    }
    return ERR_WRONG_KEY;
}

enum err worker_restore_inspect(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    struct bytes value = bytes_of("", 0);
    uint8_t tag[SEAL_TAG];
    TRY(open_stored(w, r, &use));
    TRY(value_tag(&use, tag));
    if (stored_row(kind_of(&use))->action[STORED_RESTORE] == STORED_DO_MERGE) {
        TRY(worker_blob_error(
            stored_record_value(use.opened.header.object_id, use.opened.info.material, &value)));
    }
    TRY(answer_copy(a, use.opened.a));
    TRY(answer_copy(a, value));
    return answer_copy(a, bytes_of(tag, sizeof tag));
}

static bool is_same_key(const struct key_state *a, const struct key_state *b)
{
    const unsigned variable = KEY_DELETING | KEY_LACKS_HMAC | KEY_IMPORTING | KEY_RETURNING;
    return id_equal(a->instance, b->instance) && id_equal(a->adopted, b->adopted) &&
           id_equal(a->adopted_public, b->adopted_public) &&
           (a->flags | variable) == (b->flags | variable) && a->key_type == b->key_type &&
           a->key_size == b->key_size && a->period_s == b->period_s &&
           (a->context_since == 0 || a->context_since == b->context_since) &&
           strcmp(a->type, b->type) == 0;
}

enum err worker_name_record(struct seal_opened *o,
                            enum stored_kind kind,
                            const char *name,
                            struct buf *attributes)
{
    char hex[2 * ID_SIZE + 1];
    stored_record_id(bytes_of_text(stored_row(kind)->space), bytes_of_text(name),
                     o->header.object_id);
    TRY(buf_append(attributes, o->a, LIMIT_BLOB));
    TRY(template_put(attributes, CKA_APPLICATION, bytes_of_text(name)));
    TRY(template_put(attributes, CKA_UNIQUE_ID,
                     bytes_of_text(hex_from(bytes_of(o->header.object_id, ID_SIZE), hex))));
    o->a = buf_bytes(attributes);
    return ERR_OK;
}

/* Turns an opened record and its state into those of the conflict copy. */
static enum err rename_record(struct bytes conflict,
                              struct seal_opened *o,
                              struct key_state *state,
                              struct buf *attributes)
{
    struct key_conflict copy;
    TRY(restore_conflict_derive(conflict, *state, &copy));
    *state = copy.state;
    return worker_name_record(o, STORED_KEY_STATE, copy.name, attributes);
}

/* A KMIP state is one TTLV structure. It may only gain attributes, so it keeps any revocation. */
static enum err extend_kmip_state(struct key_use *use, struct bytes extended, struct answer *a)
{
    BUF_SCOPED stored = { 0 };
    struct seal_opened *o = &use->opened;
    struct bytes value;
    TRY(worker_blob_error(stored_record_value(o->header.object_id, o->info.material, &value)));
    struct byte_reader before = reader_of(value), after = reader_of(extended);
    REQUIRE(read_be32(&before) == read_be32(&after), ERR_REFUSED); /* tag and type */
    const struct bytes kept = read_be_string(&before), all = read_be_string(&after);
    REQUIRE(reader_done(&before) && reader_done(&after), ERR_REFUSED);
    REQUIRE(all.size >= kept.size && bytes_equal(kept, bytes_of(all.data, kept.size)), ERR_REFUSED);
    TRY(buf_append(&stored, bytes_of(o->header.object_id, ID_SIZE), LIMIT_BLOB));
    TRY(buf_append(&stored, extended, LIMIT_BLOB));
    o->info.material = buf_bytes(&stored);
    return key_use_reseal(use, use->keys, a);
}

enum err worker_restore_settings(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED stored = { 0 };
    const struct bytes conflict = r->section[CORE_IN(RESTORE_SETTINGS, conflict)];
    struct key_state before, after;
    struct bytes value;
    TRY(open_stored(w, r, &use));
    if (kind_of(&use) == STORED_KMIP_STATE && conflict.size == 0) {
        return extend_kmip_state(&use, r->section[CORE_IN(RESTORE_SETTINGS, value)], a);
    }
    REQUIRE(kind_of(&use) == STORED_KEY_STATE, ERR_REFUSED);
    TRY(worker_blob_error(
        stored_record_value(use.opened.header.object_id, use.opened.info.material, &value)));
    TRY(worker_blob_error(key_state_decode(value, &before)));
    TRY(worker_blob_error(key_state_decode(r->section[CORE_IN(RESTORE_SETTINGS, value)], &after)));
    if (conflict.size > 0) {
        TRY(rename_record(conflict, &use.opened, &before, &attributes));
    }
    REQUIRE(is_same_key(&before, &after), ERR_REFUSED);
    TRY(buf_append(&stored, bytes_of(use.opened.header.object_id, ID_SIZE), LIMIT_BLOB));
    TRY(key_state_encode(&after, &stored));
    use.opened.info.material = buf_bytes(&stored);
    return key_use_reseal(&use, use.keys, a);
}

/* Reseals a KMIP state, unchanged, for the object of a conflict copy. */
static enum err reseal_kmip_state(struct key_use *use,
                                  const uint8_t subject[ID_SIZE],
                                  struct answer *a)
{
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED stored = { 0 };
    struct seal_opened *o = &use->opened;
    struct bytes value;
    char name[2 * ID_SIZE + 1];
    TRY(worker_blob_error(stored_record_value(o->header.object_id, o->info.material, &value)));
    TRY(worker_name_record(o, STORED_KMIP_STATE, hex_from(bytes_of(subject, ID_SIZE), name),
                           &attributes));
    TRY(buf_append(&stored, bytes_of(o->header.object_id, ID_SIZE), LIMIT_BLOB));
    TRY(buf_append(&stored, value, LIMIT_BLOB));
    o->info.material = buf_bytes(&stored);
    return key_use_reseal(use, use->keys, a);
}

enum err worker_restore_conflict(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED attributes = { 0 };
    struct key_conflict copy;
    struct key_rename identity;
    TRY(open_stored(w, r, &use));
    TRY(restore_conflict_derive(r->section[CORE_IN(RESTORE_CONFLICT, conflict)],
                                (struct key_state){ 0 }, &copy));
    key_conflict_rename(&copy, (uint32_t)(r->number / KEY_PARTS),
                        (enum key_part)(r->number % KEY_PARTS), &identity);
    if (kind_of(&use) == STORED_KMIP_STATE) {
        return reseal_kmip_state(&use, identity.object_id, a);
    }
    TRY(buf_append(&attributes, use.opened.a, LIMIT_BLOB));
    TRY(key_rename_apply(&identity, &attributes));
    use.opened.a = buf_bytes(&attributes);
    memcpy(use.opened.header.object_id, identity.object_id, ID_SIZE);
    return key_use_reseal(&use, use.keys, a);
}
