/* SPDX-License-Identifier: Apache-2.0 */
/* Stores a comparison's baseline in every member, so that a new process reads only later changes.
 * It is valid only if all reachable members have the same one. */
#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "client/ha/group.h"

#define CHECKPOINT "checkpoint"

/* Computes the checkpoint's HMAC. It covers the member order, on which the bit masks depend. */
static enum err checkpoint_tag(const struct ha_group *g,
                               struct bytes body,
                               uint8_t out[DIGEST_SIZE])
{
    struct bytes parts[1 + RINGKEEP_HA_MEMBERS] = { body };
    uint8_t hash[DIGEST_SIZE];
    for (unsigned i = 0; i < g->count; i++) {
        parts[1 + i] = bytes_of(g->member[i].id, ID_SIZE);
    }
    digest_sha256(parts, 1 + g->count, hash);
    return crypt_hmac_sha256(secret_bytes(&g->definition->secret), bytes_of(hash, sizeof hash),
                             out);
}

enum err ha_checkpoint_load(struct ha_group *g, unsigned members, struct ha_baseline *out)
{
    BUF_SCOPED first = { 0 };
    BUF_SCOPED other = { 0 };
    uint8_t tag[DIGEST_SIZE];
    HA_EACH_OF (g, members, m) {
        struct ringkeep_record r = { HA_MARKERS, CHECKPOINT, 0 };
        struct buf *value = first.size == 0 ? &first : &other;
        TRY(ha_record_read(m, &r, 0, value));
        REQUIRE(value->size > sizeof tag && bytes_equal(buf_bytes(&first), buf_bytes(value)),
                ERR_NOTFOUND);
    }
    const struct bytes body = bytes_of(first.data, first.size - sizeof tag);
    TRY(checkpoint_tag(g, body, tag));
    REQUIRE(secret_equal(bytes_of(tag, sizeof tag), bytes_of(body.data + body.size, sizeof tag)),
            ERR_BAD_TAG);
    return ha_baseline_decode(body, out);
}

enum err ha_checkpoint_save(struct ha_group *g, const struct ha_baseline *b)
{
    BUF_SCOPED value = { 0 };
    struct ringkeep_record r[RINGKEEP_HA_MEMBERS];
    uint8_t tag[DIGEST_SIZE];
    TRY(ha_baseline_encode(b, &value));
    TRY(checkpoint_tag(g, buf_bytes(&value), tag));
    TRY(buf_append(&value, bytes_of(tag, sizeof tag), RINGKEEP_RECORD_MAX));
    /* Read all before writing any, so a cluster without quorum leaves the old checkpoint valid. */
    HA_EACH (g, m) {
        r[ha_index(m)] = (struct ringkeep_record){ HA_MARKERS, CHECKPOINT, 0 };
        TRY(ha_record_read(m, &r[ha_index(m)], RINGKEEP_LINEARIZABLE, NULL));
    }
    HA_EACH (g, m) {
        TRY((enum err)ringkeep_record_put(m->client, m->id, &r[ha_index(m)], value.data,
                                          value.size));
    }
    return ERR_OK;
}
