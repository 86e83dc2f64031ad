/* SPDX-License-Identifier: Apache-2.0 */
/* Links a session copy to its stored key, and opens it. The link outlasts SMK rollovers, so it
 * holds no key material, and its attributes can only narrow those of the stored key. */
#include "hsm-sim/core/worker/session_copy.h"

#include <string.h>

#include "base/crypt/digest.h"
#include "proto/blob_offsets.h"
#include "proto/key/way.h"

#define LINK_AAD (BLOB_HEADER + COPY_LINK_NONCE)

/* The stamp of a previewed key. Like its container, it outlasts the stored key. */
static const uint8_t previewed[ID_SIZE] = { 2 };

/* -- the link -- */

/* The sizes are left out, because the daemon may empty the copy's sections. */
static struct bytes link_aad(const uint8_t *header, const uint8_t *link, uint8_t out[LINK_AAD])
{
    memcpy(out, header, BLOB_HEADER);
    put_u32(out + BLOB_AT_LEN_A, 0);
    put_u32(out + BLOB_AT_LEN_K, 0);
    memcpy(out + BLOB_HEADER, link, COPY_LINK_NONCE);
    return bytes_of(out, LINK_AAD);
}

enum err worker_copy_link(const struct session_keys *keys,
                          const struct copy_origin *origin,
                          struct bytes attributes,
                          uint8_t *blob,
                          size_t capacity,
                          size_t *size)
{
    BUF_SCOPED own = { 0 };
    uint8_t aad[LINK_AAD], *link = blob + *size;
    TRY(object_changeable(attributes, &own));
    *size += COPY_LINK_OVERHEAD + own.size;
    REQUIRE(*size <= capacity && *size <= LIMIT_BLOB, ERR_TOO_LARGE);
    memcpy(link, origin, sizeof *origin);
    put_u32(link + COPY_LINK_SIZE, (uint32_t)own.size);
    TRY(crypt_nonce(link + COPY_LINK_NONCE, CRYPT_NONCE));
    return xaes_seal_once(keys->session_info.copy.link, link + COPY_LINK_NONCE,
                          link_aad(blob, link, aad), buf_bytes(&own), link + COPY_LINK_SEALED,
                          link + COPY_LINK_SEALED + own.size);
}

static enum err open_link(const struct session_keys *keys,
                          const struct session_copy *copy,
                          struct buf *attributes)
{
    uint8_t aad[LINK_AAD];
    const uint8_t *link = copy->link.data;
    const struct bytes sealed =
        bytes_of(link + COPY_LINK_SEALED, copy->link.size - COPY_LINK_OVERHEAD);
    REQUIRE(sealed.size > 0 && id_equal(copy->own.data + BLOB_AT_BIND, keys->session_info.family),
            ERR_REFUSED);
    TRY(buf_append(attributes, sealed, LIMIT_BLOB));
    return xaes_unseal_once(keys->session_info.copy.link, link + COPY_LINK_NONCE,
                            link_aad(copy->own.data, link, aad), sealed, sealed.data + sealed.size,
                            attributes->data);
}

/* -- the stored key -- */

static enum err follow(struct key_use *u,
                       const uint8_t id[ID_SIZE],
                       struct bytes material,
                       const uint8_t stamp[ID_SIZE])
{
    uint8_t hash[DIGEST_SIZE], mac[DIGEST_SIZE];
    /* Clients choose object ids, so another key can take the id of a destroyed one. */
    const struct bytes parts[] = { bytes_of(id, ID_SIZE), material };
    digest_sha256(parts, sizeof parts / sizeof parts[0], hash);
    const enum err e =
        crypt_hmac_sha256(bytes_of(u->keys->session_info.copy.fingerprint, CRYPT_KEY),
                          bytes_of(hash, sizeof hash), mac);
    bytes_wipe(hash, sizeof hash);
    TRY(e);
    memcpy(u->origin.object_id, id, ID_SIZE);
    memcpy(u->origin.fingerprint, mac, ID_SIZE);
    memcpy(u->origin.stamp, stamp, ID_SIZE);
    u->follows = true;
    return ERR_OK;
}

enum err worker_copy_begin(struct key_use *u)
{
    const struct seal_opened *o = &u->opened;
    if (o->header.kind != BLOB_TOKEN || o->info.class < SEAL_CLASS_PRIVATE) {
        return ERR_OK;
    }
    return follow(u, o->header.object_id, o->info.material, o->header.nonce);
}

static uint8_t lasting_use(const struct key_use *u)
{
    return restriction_effect(restriction_of(u->opened.a).flags) & RESTRICTION_KEY_LASTING;
}

enum err worker_copy_destroyer(struct key_use *u, struct answer *a)
{
    TRY(worker_copy_begin(u));
    if (!u->follows) {
        return ERR_OK;
    }
    struct copy_destroyer d = { .use = lasting_use(u) };
    memcpy(d.fingerprint, u->origin.fingerprint, ID_SIZE);
    memcpy(d.family, u->keys->session_info.family, ID_SIZE);
    return answer_copy(a, bytes_of(&d, sizeof d));
}

/* Replaces whatever `u` has opened. */
static enum err unseal(struct key_use *u,
                       struct bytes blob,
                       const struct seal_source *source,
                       unsigned sections)
{
    const struct secret *plain = &u->worker->plain;
    key_use_end(u);
    TRY(seal_open(blob, &u->keys->ring, source, sections, plain->data, plain->size, &u->opened));
    u->size = (size_t)u->opened.header.len_a + u->opened.header.len_k;
    return ERR_OK;
}

static enum err open_stored(struct key_use *u, struct bytes stored)
{
    static const struct seal_source store;
    if (stored.size == 0) {
        return ERR_OK;
    }
    TRY(unseal(u, stored, &store, SEAL_A | SEAL_K));
    return worker_copy_begin(u);
}

enum err worker_copy_adopt(struct key_use *u,
                           const struct seal_opened *clone,
                           const struct container_header *from)
{
    const struct bytes stored = u->worker->request->section[CORE_IN(DOMAIN_RECEIVE, stored)];
    if (from->count != 1 || clone->info.class < SEAL_CLASS_PRIVATE ||
        id_equal(from->object_id, clone->header.object_id)) {
        return ERR_OK;
    }
    TRY(worker_blob_error(open_stored(u, stored)));
    u->follows = u->follows && secret_equal(u->opened.info.material, clone->info.material);
    if (!restriction_equal(restriction_of(u->opened.a), restriction_of(clone->a))) {
        memset(u->origin.stamp, 0, ID_SIZE);
    }
    return ERR_OK;
}

enum err worker_copy_preview(struct key_use *u, const struct seal_opened *key)
{
    return follow(u, key->header.object_id, key->info.material, previewed);
}

/* -- opening a copy -- */

/* Places the attributes after the opened sections, so that they last and are wiped as those are. */
static enum err replace_attributes(struct key_use *u, struct bytes attributes)
{
    uint8_t *at = u->worker->plain.data + u->size;
    REQUIRE(attributes.size <= u->worker->plain.size - u->size, ERR_TOO_LARGE);
    bytes_copy(at, attributes);
    u->size += attributes.size;
    u->opened.a = bytes_of(at, attributes.size);
    u->opened.header.len_a = (uint32_t)attributes.size;
    return ERR_OK;
}

static enum err open_with_state(struct key_use *u,
                                struct bytes own,
                                const struct seal_source *source,
                                struct restriction state)
{
    BUF_SCOPED attributes = { 0 };
    TRY(unseal(u, own, source, SEAL_A | SEAL_K));
    TRY(buf_append(&attributes, u->opened.a, LIMIT_BLOB));
    TRY(object_restrict(state, &attributes, &u->opened.info));
    return replace_attributes(u, buf_bytes(&attributes));
}

/* Turns the opened stored key into the copy. */
static enum err rebuild(struct key_use *u, struct blob_header header, struct bytes changeable)
{
    BUF_SCOPED attributes = { 0 };
    TRY(buf_append(&attributes, u->opened.a, LIMIT_BLOB));
    TRY(object_copy_again(changeable, header.object_id, &attributes, &u->opened.info));
    header.len_k = u->opened.header.len_k;
    u->opened.header = header;
    return replace_attributes(u, buf_bytes(&attributes));
}

static enum err open_destroyed(struct key_use *u,
                               const struct session_copy *copy,
                               const struct seal_source *source)
{
    const struct copy_destroyer *d = copy->destroyer;
    const bool was_destroyed = id_equal(d->fingerprint, copy->origin->fingerprint);
    const struct restriction last = { .flags =
                                          was_destroyed ? d->use & RESTRICTION_KEY_LASTING : 0 };
    u->follows = false;
    if (id_equal(copy->origin->stamp, previewed)) {
        TRY(unseal(u, copy->own, source, SEAL_A | SEAL_K));
        const struct restriction own = { .flags = lasting_use(u) };
        if (restriction_is_behind(own, last)) {
            TRY(open_with_state(u, copy->own, source, restriction_merge(own, last)));
        }
    } else {
        REQUIRE(was_destroyed && id_equal(d->family, source->family), ERR_NOTFOUND);
        TRY(open_with_state(u, copy->own, source, last));
    }
    u->opened.header.mark = BLOB_UNMARKED;
    return ERR_OK;
}

enum err worker_copy_open(struct key_use *u,
                          struct bytes blob,
                          const struct seal_source *source,
                          unsigned sections)
{
    BUF_SCOPED changeable = { 0 };
    struct session_copy copy;
    struct blob_header header;
    REQUIRE(session_copy_parse(blob, &copy), ERR_MALFORMED);
    REQUIRE(!worker_stc_hides(u->worker->request, blob), ERR_REFUSED);
    TRY(open_link(u->keys, &copy, &changeable));
    if (copy.destroyer == NULL) { /* the stored key has not changed */
        u->follows = true;
        u->origin = *copy.origin;
        return unseal(u, copy.own, source, sections);
    }
    WAY_ASSERT(SESSION_COPY, LATER, INHERITED);
    TRY(open_stored(u, copy.stored));
    if (!u->follows || !id_equal(u->origin.fingerprint, copy.origin->fingerprint)) {
        return open_destroyed(u, &copy, source);
    }
    TRY(blob_parse(copy.own, &header));
    if (header.len_k == 0 || !id_equal(header.smk_id, u->keys->session_info.smk_id)) {
        return rebuild(u, header, buf_bytes(&changeable));
    }
    struct restriction state = restriction_of(u->opened.a);
    if (id_equal(copy.origin->stamp, previewed)) { /* its container may have the newer state */
        TRY(unseal(u, copy.own, source, SEAL_A));
        state = restriction_merge(state, restriction_of(u->opened.a));
    }
    return open_with_state(u, copy.own, source, state);
}
