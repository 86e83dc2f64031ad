/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, encrypts and verifies quorums, requests, answers and credentials.
 *
 * The structs of quorum.h give the layouts, and docs/internals/formats.md the notation.
 * box(a, B, label, context) is GCM of one share under
 * HK(X25519(a, B), SHA-256(context), label, "", 32). Holders are numbered x, from 1, and a
 * request's body is all that follows its signature.
 *
 *   holder's check  HK(share, dealer key, "ped-check", u8 x, 16)
 *   holder's box    box(dealer, key, "ped-share", u8 x || quorum without boxes)
 *   plan            a zero key means that the holder keeps the current key
 *   credential      "rkped-", then in hex a secret 16, and zeros or the first 16 bytes of the
 *                   SHA-256 of a plan or quorum
 *   request         Ed25519(ID, "ringkeep/1/ped-request" 00 || SHA-256(body)), body
 *   request id      12 bytes of SHA-256("rkped-" || secret), 4 of the subject
 *   answer's box    box(holder, answer key, "ped-answer", body)
 *
 * docs/internals/ped.md defines the subject. */
#include "proto/ped/quorum.h"

#include <string.h>

#include "proto/password.h"
#include "proto/role.h"

#define QUORUM_HEAD offsetof(struct ped_quorum, holder)
#define REQUEST_LABEL "ringkeep/1/ped-request"
#define STATEMENT (sizeof REQUEST_LABEL + DIGEST_SIZE)
#define PREFIX "rkped-"
#define PREFIX_SIZE (sizeof PREFIX - 1)

_Static_assert(sizeof(struct ped_quorum) == LIMIT_PED_QUORUM, "no padding");
_Static_assert(sizeof(struct ped_answer) == 80, "as in proto/table/core.def");

unsigned ped_role_find(const char *name)
{
    if (name == NULL || role_find(name) == ROLE_PUBLIC) {
        return ROLE_COUNT;
    }
    if (strcmp(name, "domain") == 0) {
        return PED_DOMAIN;
    }
    return role_find(strcmp(name, "so") == 0 ? "hsm-so" : name);
}

/* -- encrypting a share under an X25519 shared secret -- */

struct box {
    const char *label;
    const uint8_t *private_key, *public_key;
    uint8_t context[DIGEST_SIZE];
};
static const uint8_t zero_iv[12]; /* safe because each key encrypts one share */

static enum err box_key(const struct box *b, uint8_t key[CRYPT_KEY])
{
    uint8_t shared[32];
    TRY(x25519_shared(b->private_key, b->public_key, shared));
    const enum err e = crypt_hk(bytes_of(shared, sizeof shared), bytes_of(b->context, DIGEST_SIZE),
                                b->label, bytes_of(NULL, 0), key, CRYPT_KEY);
    bytes_wipe(shared, sizeof shared);
    return e;
}

static enum err box_seal(const struct box *b, const uint8_t share[CRYPT_KEY], uint8_t out[PED_BOX])
{
    uint8_t key[CRYPT_KEY];
    TRY(box_key(b, key));
    const enum err e =
        gcm_seal(key, zero_iv, bytes_of(NULL, 0), bytes_of(share, CRYPT_KEY), out, out + CRYPT_KEY);
    bytes_wipe(key, sizeof key);
    return e;
}

static enum err box_open(const struct box *b, const uint8_t in[PED_BOX], uint8_t share[CRYPT_KEY])
{
    uint8_t key[CRYPT_KEY];
    TRY(box_key(b, key));
    const enum err e =
        gcm_unseal(key, zero_iv, bytes_of(NULL, 0), bytes_of(in, CRYPT_KEY), in + CRYPT_KEY, share);
    bytes_wipe(key, sizeof key);
    return e;
}

/* -- quorums -- */

bool ped_name_is_valid(const char name[PED_NAME])
{
    static const char allowed[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._@-";
    const size_t size = strnlen(name, PED_NAME);
    return size > 0 && size < PED_NAME && strspn(name, allowed) == size &&
           bytes_all_zero(bytes_of(name + size, PED_NAME - size));
}

struct bytes ped_quorum_bytes(const struct ped_quorum *q)
{
    return bytes_of(q, QUORUM_HEAD + q->count * sizeof q->holder[0]);
}

enum err ped_quorum_take(struct bytes *in, struct ped_quorum *out)
{
    struct ped_quorum q = { 0 };
    if (in->size < QUORUM_HEAD) {
        return ERR_MALFORMED;
    }
    memcpy(&q, in->data, QUORUM_HEAD);
    const size_t size = ped_quorum_bytes(&q).size;
    if (q.format != PED_FORMAT || q.role >= ROLE_COUNT || q.need == 0 || q.need > q.count ||
        q.count > LIMIT_PED_HOLDERS || size > in->size) {
        return ERR_MALFORMED;
    }
    memcpy(&q, in->data, size);
    for (unsigned i = 0; i < q.count; i++) {
        if (!ped_name_is_valid(q.holder[i].name)) {
            return ERR_MALFORMED;
        }
    }
    *in = bytes_of(in->data + size, in->size - size);
    *out = q;
    return ERR_OK;
}

enum err ped_quorum_decode(struct bytes in, struct ped_quorum *out)
{
    TRY(ped_quorum_take(&in, out));
    REQUIRE(in.size == 0, ERR_MALFORMED);
    return ERR_OK;
}

void ped_quorum_digest(const struct ped_quorum *q, uint8_t out[DIGEST_SIZE])
{
    const struct bytes all = ped_quorum_bytes(q);
    digest_sha256(&all, 1, out);
}

unsigned ped_quorum_find(const struct ped_quorum *q, const uint8_t key[32])
{
    unsigned i = 0;
    while (i < q->count && !memory_equal(q->holder[i].key, key, 32)) {
        i++;
    }
    return i;
}

static void share_context(const struct ped_quorum *q, unsigned holder, uint8_t out[DIGEST_SIZE])
{
    const uint8_t x = (uint8_t)(holder + 1);
    struct bytes part[2 + LIMIT_PED_HOLDERS] = { bytes_of(&x, 1), bytes_of(q, QUORUM_HEAD) };
    for (unsigned i = 0; i < q->count; i++) {
        part[2 + i] = bytes_of(&q->holder[i], offsetof(struct ped_holder, box));
    }
    digest_sha256(part, 2u + q->count, out);
}

static enum err make_check(const struct ped_quorum *q,
                           unsigned holder,
                           const uint8_t share[CRYPT_KEY],
                           uint8_t out[16])
{
    const uint8_t x = (uint8_t)(holder + 1);
    return crypt_hk(bytes_of(share, CRYPT_KEY), bytes_of(q->dealer, sizeof q->dealer), "ped-check",
                    bytes_of(&x, 1), out, 16);
}

enum err ped_quorum_deal(struct ped_quorum *q, const uint8_t dealer[32], const uint8_t *shares)
{
    TRY(x25519_public(dealer, q->dealer));
    for (unsigned i = 0; i < q->count; i++) {
        TRY(make_check(q, i, shares + (size_t)i * CRYPT_KEY, q->holder[i].check));
    }
    for (unsigned i = 0; i < q->count; i++) {
        struct box b = { "ped-share", dealer, q->holder[i].key, { 0 } };
        share_context(q, i, b.context);
        TRY(box_seal(&b, shares + (size_t)i * CRYPT_KEY, q->holder[i].box));
    }
    return ERR_OK;
}

enum err ped_share_open(const struct ped_quorum *q,
                        unsigned holder,
                        const uint8_t private_key[32],
                        uint8_t share[CRYPT_KEY])
{
    struct box b = { "ped-share", private_key, q->dealer, { 0 } };
    share_context(q, holder, b.context);
    return box_open(&b, q->holder[holder].box, share);
}

bool ped_share_is_right(const struct ped_quorum *q, unsigned holder, const uint8_t share[CRYPT_KEY])
{
    uint8_t check[16];
    return make_check(q, holder, share, check) == ERR_OK &&
           secret_equal(bytes_of(check, sizeof check),
                        bytes_of(q->holder[holder].check, sizeof check));
}

/* -- requests and answers -- */

static void request_digest(const struct ped_request *r, uint8_t out[DIGEST_SIZE])
{
    const size_t skip = sizeof r->head.signature;
    const struct bytes part[] = { bytes_of((const uint8_t *)&r->head + skip, sizeof r->head - skip),
                                  ped_quorum_bytes(&r->quorum), bytes_of_text(r->text) };
    digest_sha256(part, 3, out);
}

static struct bytes statement(const struct ped_request *r, uint8_t out[STATEMENT])
{
    memcpy(out, REQUEST_LABEL, sizeof REQUEST_LABEL);
    request_digest(r, out + sizeof REQUEST_LABEL);
    return bytes_of(out, STATEMENT);
}

enum err ped_request_sign(struct ped_request *r, const uint8_t id_private[32])
{
    uint8_t signed_bytes[STATEMENT];
    TRY(ed25519_public(id_private, r->head.core_key));
    return ed25519_sign(id_private, statement(r, signed_bytes), r->head.signature);
}

enum err ped_request_encode(const struct ped_request *r, struct buf *out)
{
    TRY(buf_append(out, bytes_of(&r->head, sizeof r->head), sizeof *r));
    TRY(buf_append(out, ped_quorum_bytes(&r->quorum), sizeof *r));
    return buf_append(out, bytes_of_text(r->text), sizeof *r);
}

enum err ped_request_decode(struct bytes in, struct ped_request *out)
{
    uint8_t signed_bytes[STATEMENT];
    if (in.size < sizeof out->head) {
        return ERR_MALFORMED;
    }
    memcpy(&out->head, in.data, sizeof out->head);
    in = bytes_of(in.data + sizeof out->head, in.size - sizeof out->head);
    TRY(ped_quorum_take(&in, &out->quorum));
    if (in.size > LIMIT_PED_TEXT) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < in.size; i++) {
        if (in.data[i] != '\n' && (in.data[i] < ' ' || in.data[i] > '~')) {
            return ERR_MALFORMED;
        }
        out->text[i] = (char)in.data[i];
    }
    out->text[in.size] = '\0';
    return ed25519_verify(out->head.core_key, statement(out, signed_bytes), out->head.signature);
}

enum err ped_answer_seal(const struct ped_request *r,
                         const uint8_t private_key[32],
                         const uint8_t share[CRYPT_KEY],
                         struct ped_answer *out)
{
    struct box b = { "ped-answer", private_key, r->head.answer_key, { 0 } };
    request_digest(r, b.context);
    TRY(x25519_public(private_key, out->holder_key));
    return box_seal(&b, share, out->box);
}

enum err ped_answer_open(const struct ped_request *r,
                         const uint8_t answer_private[32],
                         const struct ped_answer *a,
                         uint8_t share[CRYPT_KEY])
{
    struct box b = { "ped-answer", answer_private, a->holder_key, { 0 } };
    request_digest(r, b.context);
    return box_open(&b, a->box, share);
}

/* -- credentials -- */

void ped_credential_wipe(struct ped_credential *c)
{
    bytes_wipe(c, sizeof *c);
}

bool ped_credential_parse(struct bytes password, struct ped_credential *out)
{
    char text[LIMIT_PASSWORD + 1] = "";
    const size_t size = password_text(password, (uint8_t *)text);
    text[size] = '\0';
    const bool valid = size == PED_CREDENTIAL_TEXT && strncmp(text, PREFIX, PREFIX_SIZE) == 0 &&
                       hex_to(text + PREFIX_SIZE, (uint8_t *)out, sizeof *out) == ERR_OK;
    bytes_wipe(text, sizeof text);
    return valid;
}

bool ped_is_credential(struct bytes password)
{
    PED_CREDENTIAL_SCOPED c = { 0 };
    return ped_credential_parse(password, &c);
}

void ped_credential_text(const struct ped_credential *c, char out[PED_CREDENTIAL_TEXT + 1])
{
    memcpy(out, PREFIX, sizeof PREFIX);
    (void)hex_from(bytes_of(c, sizeof *c), out + PREFIX_SIZE);
}

void ped_credential_bind(struct ped_credential *c, const struct ped_quorum *q)
{
    uint8_t digest[DIGEST_SIZE];
    ped_quorum_digest(q, digest);
    memcpy(c->digest, digest, sizeof c->digest);
}

bool ped_credential_names(const struct ped_credential *c, const struct ped_quorum *q)
{
    uint8_t digest[DIGEST_SIZE];
    ped_quorum_digest(q, digest);
    return memory_equal(c->digest, digest, sizeof c->digest);
}

void ped_credential_prefix(const struct ped_credential *c, uint8_t out[PED_ID_PREFIX])
{
    uint8_t digest[DIGEST_SIZE];
    const struct bytes part[] = { bytes_of_text(PREFIX), bytes_of(c->secret, sizeof c->secret) };
    digest_sha256(part, 2, digest);
    memcpy(out, digest, PED_ID_PREFIX);
}
