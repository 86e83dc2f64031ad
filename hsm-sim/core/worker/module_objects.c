/* SPDX-License-Identifier: Apache-2.0 */
/* Stores the code and state of modules as data objects with reserved ids, so that replication,
 * backups and SMK rollovers treat them like keys. Code is public and pinned by its hash. State is
 * private and has SEAL_MODULE, which no client can give to a data object. */
#include <p11-kit/pkcs11.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/worker/module_internal.h"
#include "proto/key/search.h"
#include "proto/key/template.h"

#define STATE_INDEX MODULE_CHUNKS /* a state's index in the cache, which no chunk of code has */

_Static_assert(LIMIT_MODULE_STATE_BLOB <= LIMIT_MODULE_CHUNK, "a sealed state fits the cache");

/* Adds two sections: the blob and its tags. */
static enum err seal_data(const struct session_keys *keys,
                          struct seal_draft *draft,
                          struct buf *attributes,
                          struct answer *a)
{
    uint8_t tags[SEARCH_TAGS];
    size_t size = 0;
    TRY(template_put_u64(attributes, CKA_CLASS, CKO_DATA));
    draft->a = buf_bytes(attributes);
    draft->generation = 1;
    TRY(seal_make(&keys->ring, draft, a->at, a->left, &size));
    TRY(worker_tags_of(keys, bytes_of(a->at, size), draft->a, tags));
    answer_add(a, size);
    return answer_copy(a, bytes_of(tags, sizeof tags));
}

static enum err open_data(struct worker *w,
                          const struct session_keys *keys,
                          struct bytes blob,
                          struct key_use *u)
{
    static const struct seal_source store;
    TRY(worker_blob_error(seal_open(blob, &keys->ring, &store, SEAL_A | SEAL_K, w->plain.data,
                                    w->plain.size, &u->opened)));
    u->worker = w;
    u->size = blob.size - BLOB_OVERHEAD;
    return ERR_OK;
}

/* Stores a chunk in the key manager's cache, or fetches it if `chunk` is empty. */
static enum err ask_cache(struct worker *w,
                          const uint8_t hash[DIGEST_SIZE],
                          unsigned index,
                          struct bytes chunk,
                          struct core_reply *reply)
{
    const struct core_request q = { .command = CORE_MODULE_CACHE,
                                    .number = index,
                                    .section = { bytes_of(hash, DIGEST_SIZE), chunk } };
    return worker_ask(w, &q, reply);
}

/* -- state -- */

/* Computes the state's id. The key's header is authenticated later, when the module uses it. */
static enum err state_id(const struct module_call *c, uint8_t out[ID_SIZE])
{
    const struct bytes key = c->request.section[CORE_IN(MODULE_CALL, key)];
    struct blob_header h = { 0 };
    if (key.size > 0) {
        TRY(worker_blob_error(blob_parse(key, &h)));
    }
    module_state_id(module_name(&c->tenant.manifest),
                    bytes_of(h.object_id, key.size > 0 ? ID_SIZE : 0), out);
    return ERR_OK;
}

enum err module_state_open(struct worker *w, const struct session_keys *keys, struct module_call *c)
{
    const struct bytes blob = c->request.section[CORE_IN(MODULE_CALL, state)];
    if (blob.size == 0) {
        return ERR_OK;
    }
    KEY_USE_SCOPED u = { 0 };
    const struct key_info *info = &u.opened.info;
    uint8_t id[ID_SIZE];
    TRY(state_id(c, id));
    TRY(open_data(w, keys, blob, &u));
    if (!id_equal(id, u.opened.header.object_id) || info->class != SEAL_CLASS_DATA ||
        (info->flags & SEAL_MODULE) == 0) {
        return ERR_REFUSED;
    }
    return buf_append(&c->state, info->material, LIMIT_MODULE_STATE);
}

/* Moves a sealed state that has outgrown its ring slot to the cache, and leaves its hash. Running
 * the call again in a large slot would spend approvals and authorizations twice. */
static enum err cache_state(struct worker *w, struct answer *a)
{
    struct bytes *state = &a->reply->section[CORE_OUT(MODULE_CALL, state)];
    uint8_t *hash = w->modules->state_hash;
    struct core_reply reply;
    digest_sha256(state, 1, hash);
    TRY(ask_cache(w, hash, STATE_INDEX, *state, &reply));
    *state = bytes_of(hash, DIGEST_SIZE);
    a->reply->number |= MODULE_CACHED_STATE;
    return ERR_OK;
}

enum err worker_module_collect(struct worker *w, const struct core_request *r, struct answer *a)
{
    const struct bytes hash = r->section[CORE_IN(MODULE_COLLECT, hash)];
    struct core_reply reply;
    REQUIRE(hash.size == DIGEST_SIZE, ERR_MALFORMED);
    TRY(ask_cache(w, hash.data, STATE_INDEX, bytes_of(NULL, 0), &reply));
    REQUIRE(reply.section[CORE_RESULT].size > 0, ERR_MODULE_RETRY);
    return answer_copy(a, reply.section[CORE_RESULT]);
}

enum err module_state_seal(struct worker *w,
                           const struct session_keys *keys,
                           const struct module_call *c,
                           struct answer *a)
{
    BUF_SCOPED attributes = { 0 };
    const struct key_info info = { .class = SEAL_CLASS_DATA,
                                   .type = SEAL_KEY_NONE,
                                   .flags = SEAL_MODULE,
                                   .material = c->result.extra };
    struct seal_draft draft = { .kind = BLOB_TOKEN, .info = &info };
    TRY(state_id(c, draft.object_id));
    TRY(seal_data(keys, &draft, &attributes, a));
    if (a->reply->section[CORE_OUT(MODULE_CALL, state)].size <= LIMIT_MODULE_SMALL_BLOB ||
        module_reply_is_large(c->request.number, c->request.section[CORE_IN(MODULE_CALL, state)])) {
        return ERR_OK;
    }
    return cache_state(w, a);
}

/* -- code -- */

enum err worker_module_seal(struct worker *w, const struct core_request *r, struct answer *a)
{
    BUF_SCOPED why = { 0 };
    const struct core_request enabled = { .command = CORE_MODULE_ENABLED };
    struct session_keys *keys = NULL;
    struct module_file file;
    struct core_reply reply;
    TRY(worker_ask(w, &enabled, &reply));
    if (module_file_verify(r->section[CORE_IN(MODULE_SEAL, file)], &file) != NULL) {
        return ERR_MODULE_INVALID;
    }
    REQUIRE(w->modules != NULL, ERR_MODULE_PROCESS);
    TRY(module_pool_validate(w->modules, &file, &why));
    if (why.size > 0) {
        return answer_copy(a, buf_bytes(&why));
    }
    TRY(worker_keys_get(w, r->handle, &keys));
    a->reply->number = module_chunk_count(file.code.size);
    for (unsigned i = 0; i < a->reply->number; i++) {
        BUF_SCOPED attributes = { 0 };
        struct seal_draft draft = { .kind = BLOB_PUBLIC };
        module_code_id(module_name(&file.entry.manifest), module_code_tag(&file.entry.manifest), i,
                       draft.object_id);
        TRY(template_put(&attributes, CKA_VALUE, module_chunk(file.code, i)));
        TRY(seal_data(keys, &draft, &attributes, a));
    }
    return ERR_OK;
}

static bool matches(const struct module_manifest *m, struct bytes code)
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&code, 1, hash);
    return memory_equal(hash, m->hash, sizeof hash);
}

enum err worker_module_supply(struct worker *w, const struct core_request *r, struct answer *a)
{
    BUF_SCOPED code = { 0 };
    struct bytes rest = r->section[CORE_IN(MODULE_SUPPLY, blobs)], blob, chunk;
    struct session_keys *keys = NULL;
    struct module_manifest m;
    struct core_reply reply;
    (void)a;
    TRY(module_lookup(w, r->handle, r->section[CORE_IN(MODULE_SUPPLY, name)], &m));
    TRY(worker_keys_get(w, r->handle, &keys));
    while (rest.size > 0) {
        KEY_USE_SCOPED u = { 0 };
        TRY(blob_take(&rest, 0, &blob));
        TRY(open_data(w, keys, blob, &u));
        TRY(template_get(u.opened.a, CKA_VALUE, &chunk));
        TRY(buf_append(&code, chunk, LIMIT_MODULE_CODE));
    }
    if (!matches(&m, buf_bytes(&code))) { /* another version may have been loaded just now */
        if (r->number == module_code_tag(&m)) {
            return ERR_MODULE_ABSENT;
        }
        return ERR_LAGGING;
    }
    for (unsigned i = 0; i < module_chunk_count(code.size); i++) {
        TRY(ask_cache(w, m.hash, i, module_chunk(buf_bytes(&code), i), &reply));
    }
    return ERR_OK;
}

enum err module_code_fetch(struct worker *w, const struct module_manifest *m, struct buf *out)
{
    struct core_reply reply;
    for (unsigned i = 0; i < module_chunk_count(get_u32(m->size)); i++) {
        TRY(ask_cache(w, m->hash, i, bytes_of(NULL, 0), &reply));
        TRY(buf_append(out, reply.section[CORE_RESULT], LIMIT_MODULE_CODE));
    }
    REQUIRE(matches(m, buf_bytes(out)), ERR_MODULE_RETRY);
    return ERR_OK;
}
