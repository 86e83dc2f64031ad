/* SPDX-License-Identifier: Apache-2.0 */
/* ECDSA over the curves of fastkey.h, with r||s signatures as in PKCS#11, and the five EdDSA
 * variants of RFC 8032. */
#include "hsm-sim/core/multibuf/multibuf.h"
#include "hsm-sim/core/mechanism/internal.h"
#include "proto/key/parameter.h"

#define RAW_MAX 128u /* more than any digest; only the leftmost bits count */

/* Returns the public point. In a private key's material it follows the private part. */
static struct bytes public_of(const struct key_info *k)
{
    size_t skip = 0;
    if (k->class == SEAL_CLASS_PRIVATE) {
        skip = seal_curve_private_size(k->bits);
    }
    return bytes_of(k->material.data + skip, k->material.size - skip);
}

static enum err sign_unbatched(struct mech *m, const struct mech_call *c, struct bytes digest)
{
    const size_t n = seal_curve_private_size(c->key->bits);
    TRY(fastkey_ec_sign(m->ec, c->key->bits, bytes_of(c->key->material.data, n), digest, c->out));
    fastkey_fault(c->out, 2 * n);
    if (c->check && fastkey_ec_verify(m->ec, c->key->bits, public_of(c->key), digest,
                                      bytes_of(c->out, 2 * n)) != ERR_OK) {
        bytes_wipe(c->out, 2 * n);
        return ERR_FAULT;
    }
    return ERR_OK;
}

enum err mech_ec_sign(struct mech *m, struct mech_call *c)
{
    size_t n = seal_curve_private_size(c->key->bits);
    uint8_t buffer[MECH_DIGEST_MAX];
    struct bytes digest;
    if (c->capacity < 2 * n) {
        return ERR_TOO_LARGE;
    }
    TRY(mech_digest(m, c, RAW_MAX, buffer, &digest));
    const struct multibuf_request q = { MULTIBUF_SIGN, c->key, digest, { 0 }, c->check };
    const enum err e = multibuf_job_run(c->job, &q, c->out);
    if (e == ERR_NOTFOUND) {
        TRY(sign_unbatched(m, c, digest));
    } else {
        TRY(e);
    }
    c->size = 2 * n;
    return ERR_OK;
}

enum err mech_ec_verify(struct mech *m, struct mech_call *c)
{
    size_t n = seal_curve_private_size(c->key->bits);
    uint8_t buffer[MECH_DIGEST_MAX];
    struct bytes digest;
    if (c->signature.size != 2 * n) {
        return ERR_SIGNATURE_LENGTH;
    }
    TRY(mech_digest(m, c, RAW_MAX, buffer, &digest));
    const struct multibuf_request q = { MULTIBUF_VERIFY, c->key, digest, c->signature, false };
    const enum err e = multibuf_job_run(c->job, &q, NULL);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return fastkey_ec_verify(m->ec, c->key->bits, public_of(c->key), digest, c->signature);
}

static enum err ed_message(const struct mech_call *c, struct fastkey_ed_message *out)
{
    struct mechanism_eddsa p = { 0 };
    if (c->parameter.size != 0) {
        TRY(mechanism_eddsa_parse(c->parameter, &p));
    }
    *out = (struct fastkey_ed_message){ c->data, p.context, p.prehash };
    return ERR_OK;
}

enum err mech_ed_sign(struct mech *m, struct mech_call *c)
{
    struct fastkey_ed_message message;
    TRY(ed_message(c, &message));
    if (c->capacity < FASTKEY_ED_SIGNATURE) {
        return ERR_TOO_LARGE;
    }
    return fastkey_ecx_sign(m->ecx, c->key->bits, c->key->material, &message, c->out, &c->size);
}

enum err mech_ed_verify(struct mech *m, struct mech_call *c)
{
    struct fastkey_ed_message message;
    TRY(ed_message(c, &message));
    return fastkey_ecx_verify(m->ecx, c->key->bits, public_of(c->key), &message, c->signature);
}
