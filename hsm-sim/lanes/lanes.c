/* SPDX-License-Identifier: Apache-2.0 */
/* The table of kinds, and the way of a request through its lane (lanes.h). */
#include "hsm-sim/lanes/inner.h"

#include <endian.h>
#include <stdlib.h>
#include <string.h>

#define ALIGN 64u

#define CURVE(name, sign, verify, agree)                                                           \
    { #name " pair", LANES_PAIR,   SEAL_KEY_EC,           SEAL_CURVE_##name, 2,                    \
      LANES_##name,  lane_ec_note, lanes_ec_draw_scalars, lanes_ec_pair },                         \
        { #name " signature", LANES_SIGN,   SEAL_KEY_EC,          SEAL_CURVE_##name, sign,         \
          LANES_##name,       lane_ec_note, lanes_ec_draw_nonces, lanes_ec_sign },                 \
        { #name " verification", LANES_VERIFY, SEAL_KEY_EC, SEAL_CURVE_##name, verify,             \
          LANES_##name,          lane_ec_note, NULL,        lanes_ec_verify },                     \
    {                                                                                              \
#name " agreement", LANES_AGREE, SEAL_KEY_EC, SEAL_CURVE_##name, agree, LANES_##name,      \
            lane_ec_note, NULL, lanes_ec_agree                                                     \
    }
#define MODULUS(size)                                                                              \
    { "RSA-" #size " signature", LANES_SIGN,    SEAL_KEY_RSA, size,          2,                    \
      LANES_RSA##size,           lane_rsa_note, NULL,         lanes_rsa_sign },                    \
    {                                                                                              \
        "RSA-" #size " verification", LANES_RECOVER, SEAL_KEY_RSA, size, 3, LANES_RSA##size,       \
            lane_rsa_note, NULL, lanes_rsa_recover                                                 \
    }

/* Curve25519 is left to OpenSSL. crypto-mb 2021.12 computes wrong X25519 secrets for some peer
 * keys (u = p - 17) and accepts the low-order point p - 1. Its Ed25519 accepts signatures whose
 * second half is not below the order, and Debian's build of it computes wrong ones. */
static const struct lanes_kind kinds[] = {
    CURVE(P256, 3, 4, 3),
    CURVE(P384, 2, 2, 2),
    CURVE(P521, 2, 2, 4),
    MODULUS(2048),
    MODULUS(3072),
    MODULUS(4096),
};
#define KINDS (sizeof kinds / sizeof kinds[0])
_Static_assert(KINDS == LANES_KINDS && KINDS <= 32, "a bit each");

const struct lanes_kind *lanes_kinds(size_t *count)
{
    *count = KINDS;
    return kinds;
}

static const struct lanes_kind *find(const struct lanes *all, const struct lane_question *q)
{
    for (size_t i = 0; i < KINDS; i++) {
        const struct lanes_kind *k = &kinds[i];
        if (k->op == q->op && k->type == q->key->type && k->bits == q->key->bits) {
            return (all->failed >> i & 1u) == 0 ? k : NULL;
        }
    }
    return NULL;
}

/* -- numbers -------------------------------------------------------------------------- */

void lanes_words(struct bytes number, uint64_t *out)
{
    size_t left = number.size;
    for (; left >= 8; left -= 8) {
        uint64_t word;
        memcpy(&word, number.data + left - 8, sizeof word);
        *out++ = be64toh(word);
    }
    for (size_t i = 0; i < left; i++) {
        *out = (i == 0 ? 0 : *out << 8) | number.data[i];
    }
}

void lanes_bytes(const uint64_t *number, uint8_t *out, size_t size)
{
    for (size_t i = 0; i < size; i++) {
        out[size - 1 - i] = (uint8_t)(number[i / 8] >> 8 * (i % 8));
    }
}

/* -- one request ------------------------------------------------------------------------ */

struct lane *lanes_at(struct lanes *l, unsigned index)
{
    return &l->lane[index];
}

void lane_begin(struct lane *l)
{
    l->step = LANE_OPEN;
}

void lane_end(struct lane *l)
{
    bytes_wipe(&l->of, l->used);
    l->used = 0;
    l->step = LANE_ALONE;
}

static enum err note(struct lane *l, const struct lane_question *q)
{
    l->kind = find(l->owner, q);
    l->check = q->check;
    l->error = ERR_NOTFOUND;
    l->step = l->kind != NULL && l->kind->note(l, q) ? LANE_NOTED : LANE_ALONE;
    return l->step == LANE_NOTED ? ERR_BUSY : ERR_NOTFOUND;
}

enum err lane_do(struct lane *l, const struct lane_question *q, uint8_t *out)
{
    if (l == NULL || (l->step != LANE_OPEN && l->step != LANE_KNOWN)) {
        return ERR_NOTFOUND;
    }
    if (l->step == LANE_OPEN) {
        return note(l, q);
    }
    l->step = LANE_ALONE;
    if (l->kind->op != q->op) {
        return ERR_NOTFOUND;
    }
    if (l->error == ERR_OK && l->out.size > 0) {
        memcpy(out, l->out.data, l->out.size);
    }
    return l->error;
}

bool lane_waits(const struct lane *l)
{
    return l->step == LANE_NOTED;
}

bool lane_result(const struct lane *l, enum lanes_op op, struct bytes *out)
{
    *out = l->out;
    return l->step == LANE_KNOWN && l->kind->op == op && l->error == ERR_OK;
}

/* -- all of them ------------------------------------------------------------------------ */

/* Those of the kind of lane `first`, which is the first of them. */
static void compute_kind(struct lanes *all, unsigned first)
{
    const struct lanes_kind *kind = all->lane[first].kind;
    struct lane *lane[LANES];
    unsigned count = 0;
    for (unsigned i = first; i < LANES; i++) {
        if (lane_waits(&all->lane[i]) && all->lane[i].kind == kind) {
            lane[count++] = &all->lane[i];
        }
    }
    for (unsigned i = count; i < LANES; i++) {
        lane[i] = lane[0];
    }
    if (count >= kind->least && (kind->draw == NULL || kind->draw(lane) == ERR_OK)) {
        kind->compute(all, lane);
    }
    for (unsigned i = 0; i < count; i++) {
        lane[i]->step = lane[i]->error == ERR_NOTFOUND ? LANE_ALONE : LANE_KNOWN;
    }
}

void lanes_compute(struct lanes *l)
{
    for (unsigned i = 0; i < LANES; i++) {
        if (lane_waits(&l->lane[i])) {
            compute_kind(l, i);
        }
    }
}

/* -- life ------------------------------------------------------------------------------- */

static enum err open_parts(struct lanes *l, int library)
{
    TRY(lanes_library_open(library, &l->library));
    TRY(fastkey_digest_open(&l->digest));
    TRY(secret_alloc(&l->memory, LANES * sizeof *l->lane + LANES_SCRATCH + ALIGN));
    l->scratch = l->memory.data + (ALIGN - (uintptr_t)l->memory.data % ALIGN) % ALIGN;
    l->lane = (void *)(l->scratch + LANES_SCRATCH);
    for (unsigned i = 0; i < LANES; i++) {
        l->lane[i].owner = l;
    }
    return ERR_OK;
}

enum err lanes_open(int library, struct lanes **out)
{
    struct lanes *l = calloc(1, sizeof *l);
    if (l == NULL) {
        return ERR_NOMEM;
    }
    const enum err e = open_parts(l, library);
    if (e != ERR_OK) {
        lanes_close(l);
        return e;
    }
    *out = l;
    return ERR_OK;
}

void lanes_close(struct lanes *l)
{
    if (l == NULL) {
        return;
    }
    lanes_library_close(&l->library);
    fastkey_digest_close(l->digest);
    secret_drop(&l->memory);
    free(l);
}
