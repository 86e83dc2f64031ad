/* SPDX-License-Identifier: Apache-2.0 */
/* Seals, opens and edits the membership list, and signs and verifies heartbeats.
 * Pure functions on top of base/crypt; thread-safe. */
#include "sks/membership/membership.h"

#include <string.h>

#include "base/codec.h"

#define SIGNED_HEARTBEAT_LABEL "ringkeep/1/beacon"
#define SIGNED_HEARTBEAT_BODY 64u
#define SIGNATURE 64u /* Ed25519 */
#define SIGNED_HEARTBEAT_AHEAD_S 300u

/* ---- Sealing ---- */

static size_t encode_clear(const struct membership *r, uint8_t out[LIMIT_MEMBERSHIP])
{
    struct byte_writer w = writer_of(out, LIMIT_MEMBERSHIP);
    blob_prefix_write(BLOB_MEMBERSHIP, write_reserve(&w, BLOB_PREFIX));
    write_bytes(&w, r->smk_id, sizeof r->smk_id);
    write_bytes(&w, r->cluster_id, sizeof r->cluster_id);
    write_u64(&w, r->version);
    write_u32(&w, r->peer_unseal_window_s);
    write_u8(&w, r->count);
    write_zeros(&w, 3);
    for (unsigned i = 0; i < r->count; i++) {
        blob_membership_row_write(&r->row[i], write_reserve(&w, BLOB_MEMBERSHIP_ROW));
    }
    return LIMIT_MEMBERSHIP - w.left;
}

enum err membership_seal_with(struct membership *r,
                              const struct smk_opener *opener,
                              const uint8_t nonce[CRYPT_NONCE],
                              uint8_t out[LIMIT_MEMBERSHIP],
                              size_t *size)
{
    struct blob_membership_header h;
    uint8_t nothing[1];
    if (opener->count == 0) {
        return ERR_WRONG_KEY;
    }
    if (r->count == 0 || r->count > LIMIT_MEMBERSHIP_ROWS) {
        return ERR_BAD_CONTENT;
    }
    memcpy(r->smk_id, opener->key[0].smk_id, ID_SIZE);
    const size_t clear = encode_clear(r, out);
    const size_t total = clear + CRYPT_NONCE + CRYPT_TAG;
    memcpy(out + clear, nonce, CRYPT_NONCE);
    TRY(xaes_seal_once(opener->key[0].key, nonce, bytes_of(out, clear), bytes_of(nothing, 0),
                       nothing, out + clear + CRYPT_NONCE));
    if (blob_membership_parse(bytes_of(out, total), &h) != ERR_OK) {
        return ERR_BAD_CONTENT;
    }
    *size = total;
    return ERR_OK;
}

enum err membership_seal(struct membership *r,
                         const struct smk_opener *opener,
                         uint8_t out[LIMIT_MEMBERSHIP],
                         size_t *size)
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return membership_seal_with(r, opener, nonce, out, size);
}

enum err membership_open(struct bytes sealed,
                         const uint8_t cluster_id[ID_SIZE],
                         const struct smk_opener *opener,
                         struct membership *out)
{
    uint8_t copy[LIMIT_MEMBERSHIP];
    uint8_t nothing[1];
    struct blob_membership_header h;
    const uint8_t *key = NULL;
    if (sealed.size > sizeof(copy) || sealed.size == 0) {
        return ERR_MALFORMED;
    }
    memcpy(copy, sealed.data, sealed.size);
    const struct bytes all = bytes_of(copy, sealed.size);
    TRY(blob_membership_parse(all, &h));
    if (!id_equal(h.cluster_id, cluster_id)) {
        return ERR_WRONG_KEY;
    }
    TRY(smk_opener_find(opener, h.smk_id, &key));
    const size_t clear = sealed.size - CRYPT_NONCE - CRYPT_TAG;
    TRY(xaes_unseal_once(key, copy + clear, bytes_of(copy, clear), bytes_of(copy + clear, 0),
                         copy + clear + CRYPT_NONCE, nothing));
    memset(out, 0, sizeof(*out));
    memcpy(out->smk_id, h.smk_id, ID_SIZE);
    memcpy(out->cluster_id, h.cluster_id, ID_SIZE);
    out->version = h.version;
    out->peer_unseal_window_s = h.peer_unseal_window_s;
    out->count = h.count;
    for (unsigned i = 0; i < h.count; i++) {
        blob_membership_row(all, i, &out->row[i]);
    }
    return ERR_OK;
}

bool membership_same(const struct membership *a, const struct membership *b)
{
    uint8_t encoded[2][LIMIT_MEMBERSHIP];
    const size_t size = encode_clear(a, encoded[0]);
    const size_t from = BLOB_PREFIX + ID_SIZE; /* skips the SMK id, which a rollover changes */
    return encode_clear(b, encoded[1]) == size &&
           memory_equal(encoded[0] + from, encoded[1] + from, size - from);
}

/* ---- Rows ---- */

struct blob_membership_row *membership_find(struct membership *r, const uint8_t member_id[ID_SIZE])
{
    for (unsigned i = 0; i < r->count; i++) {
        if (id_equal(r->row[i].member_id, member_id)) {
            return &r->row[i];
        }
    }
    return NULL;
}

const struct blob_membership_row *membership_find_active(const struct membership *r,
                                                         const uint8_t member_id[ID_SIZE])
{
    for (unsigned i = 0; i < r->count; i++) {
        if (id_equal(r->row[i].member_id, member_id)) {
            if (r->row[i].state != BLOB_MEMBERSHIP_ACTIVE) {
                return NULL;
            }
            return &r->row[i];
        }
    }
    return NULL;
}

enum err membership_put(struct membership *r, const struct blob_membership_row *row)
{
    struct blob_membership_row *existing = membership_find(r, row->member_id);
    unsigned at = 0;
    if (existing != NULL) {
        *existing = *row;
        return ERR_OK;
    }
    if (r->count >= LIMIT_MEMBERSHIP_ROWS) {
        return ERR_FULL;
    }
    while (at < r->count && id_order(r->row[at].member_id, row->member_id) < 0) {
        at++;
    }
    memmove(&r->row[at + 1], &r->row[at], (r->count - at) * sizeof(r->row[0]));
    r->row[at] = *row;
    r->count++;
    return ERR_OK;
}

enum err membership_identities(const struct membership *r, struct envelope_identities *out)
{
    struct envelope_identities i = { .membership_version = r->version };
    unsigned members = 0;
    for (unsigned n = 0; n < r->count; n++) {
        const bool active = r->row[n].state == BLOB_MEMBERSHIP_ACTIVE;
        if (active) {
            members++;
        }
        if (active || envelope_is_recovery(r->row[n].member_id)) {
            memcpy(i.row[i.count].member_id, r->row[n].member_id, ID_SIZE);
            memcpy(i.row[i.count].id_pub, r->row[n].id_pub, 32);
            i.count++;
        }
    }
    if (members == 0) {
        return ERR_NOTFOUND;
    }
    *out = i;
    return ERR_OK;
}

/* ---- Signed statements: label || cluster_id || body ---- */

#define SIGNED_MAX (sizeof(SIGNED_HEARTBEAT_LABEL) + ID_SIZE + SIGNED_HEARTBEAT_BODY)

static struct bytes signed_text(const char *label,
                                const uint8_t cluster_id[ID_SIZE],
                                struct bytes body,
                                uint8_t out[SIGNED_MAX])
{
    struct byte_writer w = writer_of(out, SIGNED_MAX);
    write_span(&w, bytes_of_text(label));
    write_bytes(&w, cluster_id, ID_SIZE);
    write_span(&w, body);
    return bytes_of(out, SIGNED_MAX - w.left);
}

/* out holds the body, followed by space for its signature. */
static enum err sign_body(const char *label,
                          const uint8_t cluster_id[ID_SIZE],
                          const uint8_t id_private[32],
                          uint8_t *out,
                          size_t body)
{
    uint8_t text[SIGNED_MAX];
    return ed25519_sign(id_private, signed_text(label, cluster_id, bytes_of(out, body), text),
                        out + body);
}

/* `copy` receives the verified bytes, since the sender could change the input meanwhile. */
static enum err verify_body(const char *label,
                            const uint8_t cluster_id[ID_SIZE],
                            const uint8_t id_pub[32],
                            struct bytes given,
                            uint8_t *copy,
                            size_t body)
{
    uint8_t text[SIGNED_MAX];
    if (given.size != body + SIGNATURE) {
        return ERR_MALFORMED;
    }
    memcpy(copy, given.data, given.size);
    return ed25519_verify(id_pub, signed_text(label, cluster_id, bytes_of(copy, body), text),
                          copy + body);
}

enum err membership_signed_heartbeat_sign(const struct membership_signed_heartbeat *b,
                                          const uint8_t cluster_id[ID_SIZE],
                                          const uint8_t id_private[32],
                                          uint8_t out[MEMBERSHIP_SIGNED_HEARTBEAT])
{
    struct byte_writer w = writer_of(out, SIGNED_HEARTBEAT_BODY);
    write_bytes(&w, b->member_id, sizeof b->member_id);
    write_u64(&w, b->time);
    write_u64(&w, b->membership_version);
    write_bytes(&w, b->audit_head, sizeof b->audit_head);
    return sign_body(SIGNED_HEARTBEAT_LABEL, cluster_id, id_private, out, SIGNED_HEARTBEAT_BODY);
}

enum err membership_signed_heartbeat_parse(struct bytes signed_heartbeat,
                                           struct membership_signed_heartbeat *out)
{
    if (signed_heartbeat.size != MEMBERSHIP_SIGNED_HEARTBEAT) {
        return ERR_MALFORMED;
    }
    struct byte_reader r = reader_of(signed_heartbeat);
    read_bytes(&r, out->member_id, sizeof out->member_id);
    out->time = read_u64(&r);
    out->membership_version = read_u64(&r);
    read_bytes(&r, out->audit_head, sizeof out->audit_head);
    return ERR_OK;
}

enum err membership_signed_heartbeat_verify(struct bytes signed_heartbeat,
                                            const uint8_t cluster_id[ID_SIZE],
                                            const uint8_t id_pub[32],
                                            struct membership_signed_heartbeat *out)
{
    uint8_t copy[MEMBERSHIP_SIGNED_HEARTBEAT];
    TRY(verify_body(SIGNED_HEARTBEAT_LABEL, cluster_id, id_pub, signed_heartbeat, copy,
                    SIGNED_HEARTBEAT_BODY));
    return membership_signed_heartbeat_parse(bytes_of(copy, sizeof(copy)), out);
}

enum err membership_signed_heartbeat_fresh(uint64_t signed_heartbeat_time,
                                           uint32_t peer_unseal_window_s,
                                           uint64_t now)
{
    if (signed_heartbeat_time > now) {
        /* A heartbeat dated in the future must not stay valid indefinitely. */
        REQUIRE(signed_heartbeat_time - now <= SIGNED_HEARTBEAT_AHEAD_S, ERR_REFUSED);
        return ERR_OK;
    }
    REQUIRE(now - signed_heartbeat_time <= peer_unseal_window_s, ERR_REFUSED);
    return ERR_OK;
}
