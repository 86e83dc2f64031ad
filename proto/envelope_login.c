/* SPDX-License-Identifier: Apache-2.0 */
/* Signs and verifies login key statements (L) and identity lists (I), applies the client's rules
 * for accepting them, and seals and opens the login reply. Pure functions on top of base/crypt;
 * thread-safe.
 *
 * Format 8 of docs/internals/formats.md, whose section 3 defines L and I. A client encrypts
 * imported keys only to its pinned LK. For a login, it also accepts an LK with a higher
 * lk_version if both of these hold:
 *
 * - L is signed by a pinned member whose ID is unchanged in the list I. Two such members must
 *   sign if three or more are pinned.
 * - L's time is at most 48 hours old or 300 s ahead.
 *
 * Where lk_version is a time, clients accept even a future time, because a core cannot lower a
 * version that a wrong clock produced. Limiting lk_version would not help: an attacker could
 * instead block updates by signing an I with a huge list version.
 *
 * A changed I needs as many signatures as a new LK, and its list version must not decrease. */
#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "base/crypt/digest.h"
#include "base/wipe.h"
#include "proto/envelope_purpose.h"

#define L_LABEL "ringkeep/1/login-key"
#define I_LABEL "ringkeep/1/identities"
#define L_LABEL_SIZE (sizeof(L_LABEL) - 1)
#define L_BODY 48u /* LKpub, lk_version, time */
#define L_SIGNED (L_LABEL_SIZE + ID_SIZE + L_BODY)
#define AT_SIGNATURE 64u
#define I_RESERVED 7u
#define REPLY_PLAIN (ENVELOPE_LOGIN_KEY + 8u + 32u)
#define REPLY_AAD (5u + ID_SIZE) /* "login", request id */
#define TWO_SIGNERS_FROM 3u

_Static_assert(CRYPT_NONCE + REPLY_PLAIN + CRYPT_TAG == ENVELOPE_LOGIN_REPLY, "login reply");

/* -- Login key statement (L) -- */

static void signed_text(const uint8_t *body,
                        const uint8_t cluster_id[ID_SIZE],
                        uint8_t out[L_SIGNED])
{
    memcpy(out, L_LABEL, L_LABEL_SIZE);
    memcpy(out + L_LABEL_SIZE, cluster_id, ID_SIZE);
    memcpy(out + L_LABEL_SIZE + ID_SIZE, body, L_BODY);
}

enum err envelope_login_key_sign(const uint8_t lk_pub[32],
                                 uint64_t lk_version,
                                 uint64_t time,
                                 const uint8_t member_id[ID_SIZE],
                                 const uint8_t cluster_id[ID_SIZE],
                                 const uint8_t id_private[32],
                                 uint8_t out[ENVELOPE_LOGIN_KEY])
{
    uint8_t signed_bytes[L_SIGNED];
    struct byte_writer w = writer_of(out, AT_SIGNATURE);
    write_bytes(&w, lk_pub, CRYPT_KEY);
    write_u64(&w, lk_version);
    write_u64(&w, time);
    write_bytes(&w, member_id, ID_SIZE);
    signed_text(out, cluster_id, signed_bytes);
    return ed25519_sign(id_private, bytes_of(signed_bytes, sizeof(signed_bytes)),
                        out + AT_SIGNATURE);
}

enum err envelope_login_key_parse(struct bytes l, struct envelope_login_key *out)
{
    struct byte_reader in = reader_of(l);
    REQUIRE(l.size == ENVELOPE_LOGIN_KEY, ERR_MALFORMED);
    read_bytes(&in, out->lk_pub, sizeof out->lk_pub);
    out->lk_version = read_u64(&in);
    out->time = read_u64(&in);
    read_bytes(&in, out->member_id, sizeof out->member_id);
    read_bytes(&in, out->signature, sizeof out->signature);
    return ERR_OK;
}

enum err envelope_login_key_verify(struct bytes l,
                                   const uint8_t cluster_id[ID_SIZE],
                                   const uint8_t id_pub[32])
{
    uint8_t signed_bytes[L_SIGNED];
    if (l.size != ENVELOPE_LOGIN_KEY) {
        return ERR_MALFORMED;
    }
    signed_text(l.data, cluster_id, signed_bytes);
    return ed25519_verify(id_pub, bytes_of(signed_bytes, sizeof(signed_bytes)),
                          l.data + AT_SIGNATURE);
}

/* -- Identity list (I) -- */

size_t envelope_identities_encode(const struct envelope_identities *i,
                                  uint8_t out[ENVELOPE_IDENTITIES_MAX])
{
    struct byte_writer w = writer_of(out, ENVELOPE_IDENTITIES_MAX);
    assert(i->count >= 1 && i->count <= LIMIT_MEMBERSHIP_ROWS);
    write_u64(&w, i->membership_version);
    write_u8(&w, i->count);
    write_zeros(&w, I_RESERVED);
    for (unsigned n = 0; n < i->count; n++) {
        write_bytes(&w, i->row[n].member_id, sizeof i->row[n].member_id);
        write_bytes(&w, i->row[n].id_pub, sizeof i->row[n].id_pub);
    }
    return ENVELOPE_IDENTITIES_MAX - w.left;
}

enum err envelope_identities_decode(struct bytes in, struct envelope_identities *out)
{
    struct byte_reader r = reader_of(in);
    struct envelope_identities i = { 0 };
    i.membership_version = read_u64(&r);
    i.count = read_u8(&r);
    read_zeros(&r, I_RESERVED);
    REQUIRE(i.count >= 1 && i.count <= LIMIT_MEMBERSHIP_ROWS, ERR_MALFORMED);
    for (unsigned n = 0; n < i.count; n++) {
        read_bytes(&r, i.row[n].member_id, sizeof i.row[n].member_id);
        read_bytes(&r, i.row[n].id_pub, sizeof i.row[n].id_pub);
        if (n > 0 && id_order(i.row[n - 1].member_id, i.row[n].member_id) >= 0) {
            return ERR_MALFORMED;
        }
    }
    REQUIRE(reader_done(&r), ERR_MALFORMED);
    *out = i;
    return ERR_OK;
}

const struct envelope_identity *envelope_identities_find(const struct envelope_identities *i,
                                                         const uint8_t member_id[ID_SIZE])
{
    for (unsigned n = 0; n < i->count; n++) {
        if (id_equal(i->row[n].member_id, member_id)) {
            return &i->row[n];
        }
    }
    return NULL;
}

static bool same_identities(const struct envelope_identities *a,
                            const struct envelope_identities *b)
{
    bool same = a->membership_version == b->membership_version && a->count == b->count;
    for (unsigned n = 0; same && n < a->count; n++) {
        same = id_equal(a->row[n].member_id, b->row[n].member_id) &&
               memory_equal(a->row[n].id_pub, b->row[n].id_pub, 32);
    }
    return same;
}

/* Builds the bytes that an identity list's signature covers: label || cluster_id || list. */
static struct bytes list_text(struct bytes i,
                              const uint8_t cluster_id[ID_SIZE],
                              uint8_t out[sizeof(I_LABEL) + ID_SIZE + ENVELOPE_IDENTITIES_MAX])
{
    const struct bytes label = bytes_of_text(I_LABEL);
    memcpy(out, label.data, label.size);
    memcpy(out + label.size, cluster_id, ID_SIZE);
    memcpy(out + label.size + ID_SIZE, i.data, i.size);
    return bytes_of(out, label.size + ID_SIZE + i.size);
}

enum err envelope_identities_sign(struct bytes i,
                                  const uint8_t cluster_id[ID_SIZE],
                                  const uint8_t id_private[32],
                                  uint8_t out[ENVELOPE_IDENTITIES_SIGNATURE])
{
    uint8_t signed_bytes[sizeof(I_LABEL) + ID_SIZE + ENVELOPE_IDENTITIES_MAX];
    if (i.size > ENVELOPE_IDENTITIES_MAX) {
        return ERR_MALFORMED;
    }
    return ed25519_sign(id_private, list_text(i, cluster_id, signed_bytes), out);
}

enum err envelope_identities_signed(const struct envelope_pinned *pinned,
                                    const uint8_t cluster_id[ID_SIZE],
                                    struct bytes i,
                                    const uint8_t member_id[ID_SIZE],
                                    struct bytes signature)
{
    uint8_t signed_bytes[sizeof(I_LABEL) + ID_SIZE + ENVELOPE_IDENTITIES_MAX];
    const struct envelope_identity *known =
        envelope_identities_find(&pinned->identities, member_id);
    if (known == NULL || signature.size != ENVELOPE_IDENTITIES_SIGNATURE ||
        i.size > ENVELOPE_IDENTITIES_MAX) {
        return ERR_REFUSED;
    }
    return ed25519_verify(known->id_pub, list_text(i, cluster_id, signed_bytes), signature.data);
}

bool envelope_is_recovery(const uint8_t id[ID_SIZE])
{
    static const uint8_t prefix[8] = { 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xfe, 0xfe };
    return memory_equal(id, prefix, sizeof(prefix));
}

bool envelope_needs_two_signers(const struct envelope_pinned *pinned)
{
    unsigned members = 0;
    for (unsigned n = 0; n < pinned->identities.count; n++) {
        if (!envelope_is_recovery(pinned->identities.row[n].member_id)) {
            members++;
        }
    }
    return pinned->two_signers || members >= TWO_SIGNERS_FROM;
}

enum err envelope_successors_take(struct envelope_pinned *pinned,
                                  const uint8_t cluster_id[ID_SIZE],
                                  struct bytes successors)
{
    struct envelope_identities list;
    if (successors.size <= ENVELOPE_IDENTITIES_SIGNATURE) {
        return ERR_MALFORMED;
    }
    const struct bytes i =
        bytes_of(successors.data, successors.size - ENVELOPE_IDENTITIES_SIGNATURE);
    const struct bytes signature = bytes_of(i.data + i.size, ENVELOPE_IDENTITIES_SIGNATURE);
    TRY(envelope_identities_decode(i, &list));
    enum err e = ERR_REFUSED;
    for (unsigned n = 0; e != ERR_OK && n < pinned->identities.count; n++) {
        const uint8_t *id = pinned->identities.row[n].member_id;
        if (envelope_is_recovery(id)) {
            e = envelope_identities_signed(pinned, cluster_id, i, id, signature);
        }
    }
    if (e != ERR_OK || list.membership_version <= pinned->identities.membership_version) {
        return ERR_REFUSED;
    }
    pinned->identities = list;
    return ERR_OK;
}

/* -- The client's rules for accepting a login key -- */

/* Refuses an identity list that is older than the pinned one, or differs at the same version. */
static enum err check_identities(const struct envelope_identities *pinned,
                                 const struct envelope_identities *i)
{
    if (i->membership_version < pinned->membership_version) {
        return ERR_REFUSED;
    }
    if (i->membership_version == pinned->membership_version && !same_identities(pinned, i)) {
        return ERR_REFUSED;
    }
    return ERR_OK;
}

static bool is_pinned_key(const struct envelope_pinned *pinned, const struct envelope_login_key *l)
{
    return l->lk_version == pinned->lk_version && memory_equal(l->lk_pub, pinned->lk_pub, 32);
}

/* Whether the statement is at most 48 hours old and at most 300 seconds in the future. */
static bool is_fresh(const struct envelope_login_key *l, uint64_t now)
{
    const bool ahead = l->time > now && l->time - now > ENVELOPE_LOGIN_KEY_AHEAD_S;
    const bool old = l->time < now && now - l->time > ENVELOPE_LOGIN_KEY_AGE_S;
    return !ahead && !old;
}

/* Checks that a login key is newer and fresh, and that both lists hold the same signer's key. */
static enum err check_new_key(const struct envelope_pinned *pinned,
                              const struct envelope_identities *i,
                              const struct envelope_login_key *l,
                              uint64_t now,
                              const struct envelope_identity **signer)
{
    const struct envelope_identity *known =
        envelope_identities_find(&pinned->identities, l->member_id);
    const struct envelope_identity *named = envelope_identities_find(i, l->member_id);
    if (l->lk_version <= pinned->lk_version || !is_fresh(l, now)) {
        return ERR_REFUSED;
    }
    if (known == NULL || named == NULL || !memory_equal(known->id_pub, named->id_pub, 32)) {
        return ERR_REFUSED;
    }
    *signer = known;
    return ERR_OK;
}

enum err envelope_accept(const struct envelope_pinned *pinned,
                         const uint8_t cluster_id[ID_SIZE],
                         struct bytes l,
                         struct bytes i,
                         bool login,
                         uint64_t now,
                         struct envelope_chosen *out)
{
    const struct envelope_identity *signer = NULL;
    struct envelope_login_key key;
    struct envelope_identities list;
    TRY(envelope_login_key_parse(l, &key));
    TRY(envelope_identities_decode(i, &list));
    TRY(check_identities(&pinned->identities, &list));
    if (!is_pinned_key(pinned, &key)) {
        if (!login) {
            return ERR_REFUSED;
        }
        TRY(check_new_key(pinned, &list, &key, now, &signer));
        TRY(envelope_login_key_verify(l, cluster_id, signer->id_pub));
    }
    memcpy(out->lk_pub, key.lk_pub, 32);
    out->lk_version = key.lk_version;
    return ERR_OK;
}

/* Checks that a different pinned member has signed a statement for the same login key. */
static enum err check_second(const struct envelope_pinned *pinned,
                             const uint8_t cluster_id[ID_SIZE],
                             const struct envelope_login_key *first,
                             struct bytes second,
                             struct bytes i,
                             uint64_t now)
{
    struct envelope_chosen chosen;
    struct envelope_login_key l;
    if (second.size == 0) {
        return ERR_WRONG_STATE;
    }
    TRY(envelope_accept(pinned, cluster_id, second, i, true, now, &chosen));
    TRY(envelope_login_key_parse(second, &l));
    const bool same =
        l.lk_version == first->lk_version && memory_equal(l.lk_pub, first->lk_pub, 32);
    const bool other_signer = !id_equal(l.member_id, first->member_id);
    REQUIRE(same && other_signer, ERR_REFUSED);
    return ERR_OK;
}

enum err envelope_accept_two(const struct envelope_pinned *pinned,
                             const uint8_t cluster_id[ID_SIZE],
                             struct bytes first,
                             struct bytes second,
                             struct bytes i,
                             bool login,
                             uint64_t now,
                             struct envelope_chosen *out)
{
    struct envelope_chosen chosen;
    struct envelope_login_key l;
    TRY(envelope_accept(pinned, cluster_id, first, i, login, now, &chosen));
    TRY(envelope_login_key_parse(first, &l));
    const bool new_key = !is_pinned_key(pinned, &l);
    if (new_key && envelope_needs_two_signers(pinned)) {
        TRY(check_second(pinned, cluster_id, &l, second, i, now));
    }
    *out = chosen;
    return ERR_OK;
}

/* ---- Login reply ---- */

static enum err reply_key(const uint8_t ts[ENVELOPE_TS],
                          const uint8_t request_id[ID_SIZE],
                          uint8_t k[CRYPT_KEY],
                          uint8_t aad[REPLY_AAD])
{
    static const uint8_t label[] = { 'l', 'o', 'g', 'i', 'n' };
    memcpy(aad, label, sizeof(label));
    memcpy(aad + sizeof(label), request_id, ID_SIZE);
    return crypt_hk(bytes_of(ts, ENVELOPE_TS), bytes_of(NULL, 0), "reveal",
                    bytes_of(request_id, ID_SIZE), k, CRYPT_KEY);
}

enum err envelope_login_reply_seal_with(const uint8_t ts[ENVELOPE_TS],
                                        const uint8_t request_id[ID_SIZE],
                                        const uint8_t l[ENVELOPE_LOGIN_KEY],
                                        struct bytes i,
                                        const uint8_t nonce[CRYPT_NONCE],
                                        uint8_t out[ENVELOPE_LOGIN_REPLY])
{
    KEY_SCOPED(k);
    struct envelope_identities list;
    uint8_t aad[REPLY_AAD];
    uint8_t plain[REPLY_PLAIN];
    uint8_t *sealed = out + CRYPT_NONCE;
    TRY(envelope_identities_decode(i, &list));
    struct byte_writer w = writer_of(plain, sizeof plain);
    write_bytes(&w, l, ENVELOPE_LOGIN_KEY);
    write_u64(&w, list.membership_version);
    digest_sha256(&i, 1, write_reserve(&w, DIGEST_SIZE));
    TRY(reply_key(ts, request_id, k, aad));
    memcpy(out, nonce, CRYPT_NONCE);
    return xaes_seal_once(k, nonce, bytes_of(aad, sizeof(aad)), bytes_of(plain, sizeof(plain)),
                          sealed, sealed + REPLY_PLAIN);
}

enum err envelope_login_reply_seal(const uint8_t ts[ENVELOPE_TS],
                                   const uint8_t request_id[ID_SIZE],
                                   const uint8_t l[ENVELOPE_LOGIN_KEY],
                                   struct bytes i,
                                   uint8_t out[ENVELOPE_LOGIN_REPLY])
{
    uint8_t nonce[CRYPT_NONCE];
    TRY(crypt_nonce(nonce, sizeof(nonce)));
    return envelope_login_reply_seal_with(ts, request_id, l, i, nonce, out);
}

enum err envelope_login_reply_open(struct bytes reply,
                                   const uint8_t ts[ENVELOPE_TS],
                                   const uint8_t request_id[ID_SIZE],
                                   const struct envelope_chosen *used,
                                   struct bytes i,
                                   struct envelope_pinned *out)
{
    KEY_SCOPED(k);
    struct envelope_pinned pin = { 0 };
    uint8_t aad[REPLY_AAD];
    uint8_t plain[REPLY_PLAIN];
    uint8_t hash[32];
    if (reply.size != ENVELOPE_LOGIN_REPLY) {
        return ERR_MALFORMED;
    }
    TRY(envelope_identities_decode(i, &pin.identities));
    TRY(reply_key(ts, request_id, k, aad));
    const uint8_t *sealed = reply.data + CRYPT_NONCE;
    TRY(xaes_unseal_once(k, reply.data, bytes_of(aad, sizeof(aad)), bytes_of(sealed, REPLY_PLAIN),
                         sealed + REPLY_PLAIN, plain));
    struct byte_reader in = reader_of(bytes_of(plain, sizeof plain));
    struct byte_reader login_key = reader_of(read_span(&in, ENVELOPE_LOGIN_KEY));
    read_bytes(&login_key, pin.lk_pub, sizeof pin.lk_pub);
    pin.lk_version = read_u64(&login_key);
    const uint64_t membership_version = read_u64(&in);
    const struct bytes identities_hash = read_span(&in, DIGEST_SIZE);
    digest_sha256(&i, 1, hash);
    if (pin.lk_version != used->lk_version || !memory_equal(pin.lk_pub, used->lk_pub, 32)) {
        return ERR_REFUSED;
    }
    if (membership_version != pin.identities.membership_version ||
        !bytes_equal(identities_hash, bytes_of(hash, sizeof hash))) {
        return ERR_REFUSED;
    }
    *out = pin;
    return ERR_OK;
}
