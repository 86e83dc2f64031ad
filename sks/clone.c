/* SPDX-License-Identifier: Apache-2.0 */
/* The donor's and the joiner's side of the handshake that clones the SMK to another core.
 * clone_form.c encodes its parameters and request. One thread per run. Each public function wraps a
 * static step, and wipes the run if that step fails. */
#include "sks/clone.h"

#include <assert.h>
#include <string.h>

#include "base/codec.h"
#include "base/crypt/digest.h"
#include "base/wipe.h"

#define SIGNATURE 64u
#define MAC 32u
#define KEY_SET_HEAD (CRYPT_KEY + SMK_SET_SIZE + 8u)

/* Offsets in M1, M2, M3. */
enum { M1_E = 250, M1_N = 282, M1_SIG = 314 };
enum { M2_E = 0, M2_N = 32, M2_SIG = 64, M2_MAC = 128 };
enum { M3_SIG = 0, M3_MAC = 64, M3_SEALED = 96, M3_OVERHEAD = 96 + CRYPT_TAG };

enum err clone_randomness_generate(struct clone_randomness *out)
{
    TRY(crypt_random(out->ephemeral, sizeof(out->ephemeral)));
    return crypt_random(out->nonce, sizeof(out->nonce));
}

void clone_randomness_wipe(struct clone_randomness *c)
{
    bytes_wipe(c, sizeof(*c));
}

WIPE_FUNCTION(run_wipe, struct clone_run)

/* A failed step ends the run. */
static enum err wipe_on_error(struct clone_run *r, enum err e)
{
    if (e != ERR_OK) {
        run_wipe(r);
    }
    return e;
}

static void hash2(struct bytes a, struct bytes b, uint8_t out[32])
{
    const struct bytes chunks[] = { a, b };
    digest_sha256(chunks, 2, out);
}

/* -- Signatures and MACs -- */

#define LABEL_MAX 32u

/* Concatenates label and text in `out`, as the input of a signature or a key derivation. */
static struct bytes labelled(const char *label,
                             struct bytes text,
                             uint8_t out[LABEL_MAX + CLONE_M1])
{
    const struct bytes named = bytes_of_text(label);
    assert(named.size <= LABEL_MAX && text.size <= CLONE_M1);
    memcpy(out, named.data, named.size);
    memcpy(out + named.size, text.data, text.size);
    return bytes_of(out, named.size + text.size);
}

static enum err sign(const uint8_t id_private[32],
                     const char *label,
                     struct bytes text,
                     uint8_t sig[64])
{
    uint8_t message[LABEL_MAX + CLONE_M1];
    return ed25519_sign(id_private, labelled(label, text, message), sig);
}

static enum err verify(const uint8_t id_pub[32],
                       const char *label,
                       struct bytes text,
                       const uint8_t *sig)
{
    uint8_t message[LABEL_MAX + CLONE_M1];
    return ed25519_verify(id_pub, labelled(label, text, message), sig);
}

/* HMAC(key, th || sig) */
static enum err mac(const uint8_t key[32],
                    const uint8_t th[32],
                    const uint8_t *sig,
                    uint8_t out[MAC])
{
    uint8_t message[32 + SIGNATURE];
    struct byte_writer w = writer_of(message, sizeof message);
    write_bytes(&w, th, 32);
    write_bytes(&w, sig, SIGNATURE);
    return crypt_hmac_sha256(bytes_of(key, 32), bytes_of(message, sizeof(message)), out);
}

static enum err check_mac(const uint8_t key[32],
                          const uint8_t th[32],
                          const uint8_t *sig,
                          const uint8_t *given)
{
    uint8_t made[MAC];
    TRY(mac(key, th, sig, made));
    REQUIRE(secret_equal(bytes_of(made, MAC), bytes_of(given, MAC)), ERR_BAD_TAG);
    return ERR_OK;
}

static enum err ack(const struct clone_run *r, uint8_t out[CLONE_M4])
{
    uint8_t message[3 + sizeof r->th4];
    struct byte_writer w = writer_of(message, sizeof message);
    write_bytes(&w, "ack", 3);
    write_bytes(&w, r->th4, sizeof r->th4);
    return crypt_hmac_sha256(bytes_of(r->kj, 32), bytes_of(message, sizeof(message)), out);
}

/* ---- Keys ---- */

static enum err expand(const uint8_t prk[32],
                       const char *label,
                       const uint8_t th2[32],
                       uint8_t out[32])
{
    uint8_t info[LABEL_MAX + CLONE_M1];
    return crypt_hkdf_expand(prk, labelled(label, bytes_of(th2, 32), info), out, 32);
}

static enum err agree(struct clone_run *r, const uint8_t e_other[32], uint8_t out[CRYPT_KEY])
{
    static const struct hybrid_use use = { "clone", { NULL, 0 } };
    if (!r->params.hybrid) {
        return x25519_shared(r->ephemeral, e_other, out);
    }
    if (r->step == CLONE_BEGUN) { /* at the donor */
        memcpy(r->share + LIMIT_KEM_CIPHERTEXT, e_other, 32);
        return hybrid_receive((struct hybrid_private){ r->ephemeral, r->kem_seed }, r->share, &use,
                              out);
    }
    return hybrid_send((struct hybrid_public){ e_other, r->kem_pub }, r->ephemeral, &use, r->share,
                       out);
}

static const char *m1_label(const struct clone_params *p)
{
    if (p->hybrid) {
        return "ringkeep/2/clone M1";
    }
    return "ringkeep/1/clone M1";
}

static bool m1_fits(struct bytes m1)
{
    return m1.size == CLONE_M1 || m1.size == CLONE_M1 + LIMIT_KEM_PUBLIC;
}

/* Derives the transcript hash th2, both sides' MAC keys, and the key that encrypts M3. */
static enum err derive_keys(struct clone_run *r,
                            const uint8_t e_other[32],
                            const uint8_t m2_clear[64],
                            const uint8_t dk[CRYPT_KEY],
                            const uint8_t *invite_secret)
{
    PAIR_SCOPED(ikm);
    KEY_SCOPED(prk);
    struct byte_writer w = writer_of(ikm, sizeof ikm);
    TRY(agree(r, e_other, write_reserve(&w, CRYPT_KEY)));
    if (invite_secret != NULL) {
        write_bytes(&w, invite_secret, 32);
    } else {
        write_zeros(&w, 32);
    }
    const struct bytes sent[] = { bytes_of(r->m1, CLONE_M1), bytes_of(m2_clear, 64),
                                  bytes_of(r->kem_pub, LIMIT_KEM_PUBLIC),
                                  bytes_of(r->share, LIMIT_KEM_CIPHERTEXT) };
    digest_sha256(sent, r->params.hybrid ? 4 : 2, r->th2);
    TRY(crypt_hkdf_extract(bytes_of(dk, CRYPT_KEY), bytes_of(ikm, sizeof(ikm)), prk));
    TRY(expand(prk, "ringkeep/1/clone-J", r->th2, r->kj));
    TRY(expand(prk, "ringkeep/1/clone-D", r->th2, r->kd));
    return expand(prk, "ringkeep/1/clone-S", r->th2, r->ks);
}

/* th3 = SHA-256(th2 || sigJ || macJ) */
static void derive_th3(struct clone_run *r, const uint8_t m2[CLONE_M2])
{
    hash2(bytes_of(r->th2, 32), bytes_of(m2 + M2_SIG, SIGNATURE + MAC), r->th3);
}

static enum err take_randomness(struct clone_run *r, const struct clone_randomness *randomness)
{
    memcpy(r->ephemeral, randomness->ephemeral, 32);
    memcpy(r->nonce, randomness->nonce, 32);
    return x25519_public(r->ephemeral, r->ephemeral_pub);
}

static enum err fingerprint(const struct clone_run *r, char out[CLONE_FINGERPRINT])
{
    uint8_t hash[32];
    const struct bytes th3 = bytes_of(r->th3, 32);
    if (r->step < CLONE_PROVEN) {
        return ERR_WRONG_STATE;
    }
    digest_sha256(&th3, 1, hash);
    envelope_words(hash, 12, out);
    return ERR_OK;
}

static bool invite_fits(const struct clone_params *p)
{
    return bytes_all_zero(bytes_of(p->invite_id, ID_SIZE)) == (p->purpose != CLONE_JOIN);
}

static bool is_reflection(const struct clone_params *p)
{
    return id_equal(p->donor_id, p->joiner_id) ||
           memory_equal(p->donor_id_pub, p->joiner_id_pub, 32);
}

/* ---- Donor ---- */

static enum err donor_m1(struct clone_run *r,
                         const struct clone_params *params,
                         const uint8_t id_private[32],
                         const struct clone_randomness *randomness)
{
    r->params = *params;
    if (params->purpose < CLONE_JOIN || params->purpose > CLONE_PUSH) {
        return ERR_MALFORMED;
    }
    if (is_reflection(params) || !invite_fits(params)) {
        return ERR_REFUSED;
    }
    TRY(take_randomness(r, randomness));
    if (params->hybrid) {
        TRY(crypt_random(r->kem_seed, sizeof r->kem_seed));
        TRY(hybrid_kem_public(r->kem_seed, r->kem_pub));
    }
    clone_params_encode(params, r->m1);
    memcpy(r->m1 + M1_E, r->ephemeral_pub, 32);
    memcpy(r->m1 + M1_N, r->nonce, 32);
    return sign(id_private, m1_label(params), bytes_of(r->m1, M1_SIG), r->m1 + M1_SIG);
}

enum err clone_donor_begin(struct clone_donor *d,
                           const struct clone_params *params,
                           const uint8_t id_private[32],
                           const struct clone_randomness *randomness,
                           uint8_t m1[CLONE_M1])
{
    run_wipe(&d->run);
    TRY(wipe_on_error(&d->run, donor_m1(&d->run, params, id_private, randomness)));
    memcpy(m1, d->run.m1, CLONE_M1);
    d->run.step = CLONE_BEGUN;
    return ERR_OK;
}

static enum err donor_m2(struct clone_run *r,
                         struct bytes m2,
                         const uint8_t *dk,
                         const uint8_t *invite_secret)
{
    uint8_t copy[CLONE_M2];
    if (r->step != CLONE_BEGUN || (invite_secret == NULL) == (r->params.purpose == CLONE_JOIN)) {
        return ERR_WRONG_STATE;
    }
    if (m2.size != CLONE_M2 + (r->params.hybrid ? LIMIT_KEM_CIPHERTEXT : 0)) {
        return ERR_MALFORMED;
    }
    memcpy(copy, m2.data, CLONE_M2);
    memcpy(r->share, m2.data + CLONE_M2, m2.size - CLONE_M2);
    TRY(derive_keys(r, copy + M2_E, copy, dk, invite_secret));
    TRY(verify(r->params.joiner_id_pub, "ringkeep/1/clone J", bytes_of(r->th2, 32), copy + M2_SIG));
    TRY(check_mac(r->kj, r->th2, copy + M2_SIG, copy + M2_MAC));
    derive_th3(r, copy);
    r->step = CLONE_PROVEN;
    return ERR_OK;
}

enum err clone_donor_check_m2(struct clone_donor *d,
                              struct bytes m2,
                              const uint8_t dk[CRYPT_KEY],
                              const uint8_t *invite_secret)
{
    return wipe_on_error(&d->run, donor_m2(&d->run, m2, dk, invite_secret));
}

/* Whether the membership list contains neither the joiner's id nor its key, and has space for
 * it. */
static bool is_new(const struct membership *membership, const struct clone_params *p)
{
    for (unsigned i = 0; i < membership->count; i++) {
        if (memory_equal(membership->row[i].id_pub, p->joiner_id_pub, 32)) {
            return false;
        }
    }
    return !membership_knows(membership, p->joiner_id) && membership_has_space(membership);
}

static bool is_active(const struct membership *membership,
                      const uint8_t *member_id,
                      const uint8_t *id_pub)
{
    const struct blob_membership_row *row = membership_find_active(membership, member_id);
    return row != NULL && memory_equal(row->id_pub, id_pub, 32);
}

static enum err donor_rules(struct clone_run *r,
                            const struct membership *membership,
                            uint64_t last_signed_heartbeat,
                            uint64_t now)
{
    const struct clone_params *p = &r->params;
    if (r->step != CLONE_PROVEN) {
        return ERR_WRONG_STATE;
    }
    if (!id_equal(membership->cluster_id, p->cluster_id) ||
        membership->version != p->membership_version) {
        return ERR_REFUSED;
    }
    if (p->purpose == CLONE_JOIN) {
        r->step = CLONE_ALLOWED;
        REQUIRE(is_new(membership, p), ERR_REFUSED);
        return ERR_OK;
    }
    if (!is_active(membership, p->joiner_id, p->joiner_id_pub)) {
        return ERR_REFUSED;
    }
    TRY(membership_signed_heartbeat_fresh(last_signed_heartbeat, membership->peer_unseal_window_s,
                                          now));
    r->step = CLONE_ALLOWED;
    return ERR_OK;
}

enum err clone_donor_check_rules(struct clone_donor *d,
                                 const struct membership *membership,
                                 uint64_t last_signed_heartbeat,
                                 uint64_t now)
{
    return wipe_on_error(&d->run, donor_rules(&d->run, membership, last_signed_heartbeat, now));
}

enum err clone_donor_fingerprint(const struct clone_donor *d, char out[CLONE_FINGERPRINT])
{
    return fingerprint(&d->run, out);
}

size_t clone_m3_size(const struct clone_key_set *key_set)
{
    struct blob_record_header h;
    const bool has_annex =
        blob_record_parse(key_set->cluster_record, BLOB_CLUSTER_RECORD, &h) == ERR_OK &&
        h.has_annex;
    return has_annex ? CLONE_M3_LONG : CLONE_M3;
}

/* Encodes CUK || SMK set || u32 list size || u32 record size || list || record || zero padding. */
static enum err encode_key_set(const struct clone_key_set *g, uint8_t *plain, size_t size)
{
    const size_t capacity = size - KEY_SET_HEAD;
    if (g->membership.size > capacity || g->cluster_record.size > capacity - g->membership.size) {
        return ERR_TOO_LARGE;
    }
    struct byte_writer w = writer_of(plain, size);
    write_bytes(&w, g->cuk, CRYPT_KEY);
    smk_set_encode(g->set, write_reserve(&w, SMK_SET_SIZE));
    write_u32(&w, (uint32_t)g->membership.size);
    write_u32(&w, (uint32_t)g->cluster_record.size);
    write_span(&w, g->membership);
    write_span(&w, g->cluster_record);
    write_zeros(&w, w.left);
    return ERR_OK;
}

static void th4(struct clone_run *r, struct bytes m3)
{
    hash2(bytes_of(r->th3, 32), m3, r->th4);
}

static enum err donor_m3(struct clone_run *r,
                         const uint8_t id_private[32],
                         const struct clone_key_set *key_set,
                         uint8_t *m3)
{
    static const uint8_t iv[12];
    SECRET_SCOPED plain = { 0 };
    if (r->step != CLONE_ALLOWED) {
        return ERR_WRONG_STATE;
    }
    const size_t size = clone_m3_size(key_set);
    TRY(secret_alloc(&plain, size - M3_OVERHEAD));
    TRY(encode_key_set(key_set, plain.data, plain.size));
    const struct bytes th3 = bytes_of(r->th3, 32);
    TRY(sign(id_private, "ringkeep/1/clone D", th3, m3 + M3_SIG));
    TRY(mac(r->kd, r->th3, m3 + M3_SIG, m3 + M3_MAC));
    TRY(gcm_seal(r->ks, iv, th3, secret_bytes(&plain), m3 + M3_SEALED, m3 + size - CRYPT_TAG));
    th4(r, bytes_of(m3, size));
    r->step = CLONE_SENT;
    return ERR_OK;
}

enum err clone_donor_make_m3(struct clone_donor *d,
                             const uint8_t id_private[32],
                             const struct clone_key_set *key_set,
                             uint8_t *m3)
{
    return wipe_on_error(&d->run, donor_m3(&d->run, id_private, key_set, m3));
}

static enum err donor_m4(const struct clone_run *r, struct bytes m4)
{
    uint8_t made[CLONE_M4];
    if (r->step != CLONE_SENT) {
        return ERR_WRONG_STATE;
    }
    if (m4.size != CLONE_M4) {
        return ERR_MALFORMED;
    }
    TRY(ack(r, made));
    REQUIRE(secret_equal(bytes_of(made, CLONE_M4), m4), ERR_BAD_TAG);
    return ERR_OK;
}

enum err clone_donor_check_m4(struct clone_donor *d, struct bytes m4)
{
    const enum err e = donor_m4(&d->run, m4);
    run_wipe(&d->run);
    return e;
}

void clone_donor_drop(struct clone_donor *d)
{
    run_wipe(&d->run);
}

/* ---- Joiner ---- */

static bool is_own(const struct clone_params *p, const struct clone_own *own)
{
    const struct clone_request *q = &own->request;
    return p->purpose == own->purpose && p->suite == q->suite &&
           id_equal(p->cluster_id, q->cluster_id) && id_equal(p->joiner_id, q->joiner_id) &&
           id_equal(p->invite_id, q->invite_id) && id_equal(p->domain_id, own->domain_id) &&
           memory_equal(p->joiner_id_pub, q->id_pub, 32) &&
           memory_equal(p->joiner_ak_pub, q->ak_pub, 32) &&
           memory_equal(p->joiner_spki, q->spki_hash, 32);
}

enum err clone_joiner_check_m1(struct bytes m1,
                               const struct clone_own *own,
                               const struct membership *membership,
                               struct clone_params *out)
{
    struct clone_params p;
    if (!m1_fits(m1)) {
        return ERR_MALFORMED;
    }
    TRY(clone_params_decode(m1.data, &p));
    p.hybrid = m1.size > CLONE_M1;
    if (is_reflection(&p) || !is_own(&p, own)) {
        return ERR_REFUSED;
    }
    if (p.purpose != CLONE_JOIN &&
        (membership == NULL || !is_active(membership, p.donor_id, p.donor_id_pub))) {
        return ERR_REFUSED;
    }
    TRY(verify(p.donor_id_pub, m1_label(&p), bytes_of(m1.data, M1_SIG), m1.data + M1_SIG));
    *out = p;
    return ERR_OK;
}

static enum err joiner_m2(struct clone_run *r,
                          struct bytes m1,
                          const struct clone_own *own,
                          const struct membership *membership,
                          const struct clone_proof *proof,
                          uint8_t m2[CLONE_M2])
{
    if (!m1_fits(m1)) {
        return ERR_MALFORMED;
    }
    if ((proof->invite_secret == NULL) == (own->purpose == CLONE_JOIN)) {
        return ERR_WRONG_STATE;
    }
    memcpy(r->m1, m1.data, CLONE_M1);
    memcpy(r->kem_pub, m1.data + CLONE_M1, m1.size - CLONE_M1);
    TRY(clone_joiner_check_m1(m1, own, membership, &r->params));
    memcpy(m2 + M2_E, r->ephemeral_pub, 32);
    memcpy(m2 + M2_N, r->nonce, 32);
    TRY(derive_keys(r, r->m1 + M1_E, m2, proof->dk, proof->invite_secret));
    TRY(sign(proof->id_private, "ringkeep/1/clone J", bytes_of(r->th2, 32), m2 + M2_SIG));
    TRY(mac(r->kj, r->th2, m2 + M2_SIG, m2 + M2_MAC));
    derive_th3(r, m2);
    return ERR_OK;
}

enum err clone_joiner_begin(struct clone_joiner *j,
                            struct bytes m1,
                            const struct clone_own *own,
                            const struct membership *membership,
                            const struct clone_proof *proof,
                            const struct clone_randomness *randomness,
                            uint8_t m2[CLONE_M2])
{
    uint8_t made[CLONE_M2];
    run_wipe(&j->run);
    TRY(wipe_on_error(&j->run, take_randomness(&j->run, randomness)));
    TRY(wipe_on_error(&j->run, joiner_m2(&j->run, m1, own, membership, proof, made)));
    memcpy(m2, made, CLONE_M2);
    j->run.step = CLONE_PROVEN;
    return ERR_OK;
}

enum err clone_joiner_fingerprint(const struct clone_joiner *j, char out[CLONE_FINGERPRINT])
{
    return fingerprint(&j->run, out);
}

void clone_taken_wipe(struct clone_taken *t)
{
    bytes_wipe(t, sizeof(*t));
}

static enum err decode_key_set(const uint8_t *plain, size_t size, struct clone_taken *out)
{
    struct blob_membership_header membership;
    struct blob_record_header record;
    struct byte_reader r = reader_of(bytes_of(plain, size));
    const struct bytes cuk = read_span(&r, sizeof out->cuk);
    const struct bytes set = read_span(&r, SMK_SET_SIZE);
    const size_t membership_size = read_count(&r, LIMIT_MEMBERSHIP);
    const size_t record_size = read_count(&r, LIMIT_RECORD);
    const struct bytes list = read_span(&r, membership_size);
    const struct bytes sealed = read_span(&r, record_size);
    read_zeros(&r, r.left);
    REQUIRE(reader_done(&r), ERR_BAD_CONTENT);
    TRY(smk_set_decode(set, &out->set));
    bytes_copy(out->cuk, cuk);
    bytes_copy(out->membership, list);
    bytes_copy(out->cluster_record, sealed);
    out->membership_size = membership_size;
    out->cluster_record_size = record_size;
    if (blob_membership_parse(list, &membership) != ERR_OK ||
        blob_record_parse(sealed, BLOB_CLUSTER_RECORD, &record) != ERR_OK) {
        return ERR_BAD_CONTENT;
    }
    return ERR_OK;
}

static enum err joiner_m3(struct clone_run *r,
                          struct bytes m3,
                          const struct smk_set *own,
                          struct clone_taken *out)
{
    static const uint8_t iv[12];
    SECRET_SCOPED plain = { 0 };
    const struct bytes th3 = bytes_of(r->th3, 32);
    if (r->step != CLONE_PROVEN) {
        return ERR_WRONG_STATE;
    }
    if (m3.size != CLONE_M3 && m3.size != CLONE_M3_LONG) {
        return ERR_MALFORMED;
    }
    TRY(verify(r->params.donor_id_pub, "ringkeep/1/clone D", th3, m3.data + M3_SIG));
    TRY(check_mac(r->kd, r->th3, m3.data + M3_SIG, m3.data + M3_MAC));
    TRY(secret_alloc(&plain, m3.size - M3_OVERHEAD));
    TRY(gcm_unseal(r->ks, iv, th3, bytes_of(m3.data + M3_SEALED, plain.size),
                   m3.data + m3.size - CRYPT_TAG, plain.data));
    TRY(decode_key_set(plain.data, plain.size, out));
    if (r->params.purpose != CLONE_JOIN) {
        TRY(smk_set_accept(own, &out->set));
    }
    th4(r, m3);
    r->step = CLONE_TAKEN;
    return ERR_OK;
}

enum err clone_joiner_take_m3(struct clone_joiner *j,
                              struct bytes m3,
                              const struct smk_set *own,
                              struct clone_taken *out)
{
    const enum err e = wipe_on_error(&j->run, joiner_m3(&j->run, m3, own, out));
    if (e != ERR_OK) {
        clone_taken_wipe(out);
    }
    return e;
}

enum err clone_joiner_make_m4(struct clone_joiner *j, uint8_t m4[CLONE_M4])
{
    enum err e = ERR_WRONG_STATE;
    if (j->run.step == CLONE_TAKEN) {
        e = ack(&j->run, m4);
    }
    run_wipe(&j->run);
    return e;
}

void clone_joiner_drop(struct clone_joiner *j)
{
    run_wipe(&j->run);
}
