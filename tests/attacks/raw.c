/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/attacks/raw.h"

#include <stdlib.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/random.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/login.h"
#include "proto/envelope_purpose.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/lib/classical_envelope.h"

static void must(enum err e)
{
    if (e != ERR_OK) {
        abort();
    }
}

/* -- parameters --------------------------------------------------------------------- */

static void put_pss(const CK_MECHANISM *m, struct buf *out)
{
    const CK_RSA_PKCS_PSS_PARAMS *p = m->pParameter;
    must(mechanism_pss_append(out, &(struct mechanism_pss){ p->hashAlg, p->mgf, p->sLen }));
}

static void put_oaep(const CK_MECHANISM *m, struct buf *out)
{
    const CK_RSA_PKCS_OAEP_PARAMS *p = m->pParameter;
    must(mechanism_oaep_append(
        out, &(struct mechanism_oaep){ p->hashAlg, p->mgf,
                                       bytes_of(p->pSourceData, p->ulSourceDataLen) }));
}

static void put_gcm(const CK_MECHANISM *m, struct buf *out)
{
    const CK_GCM_PARAMS *p = m->pParameter;
    must(mechanism_gcm_append(out, &(struct mechanism_gcm){ (uint32_t)p->ulTagBits,
                                                            bytes_of(p->pIv, p->ulIvLen),
                                                            bytes_of(p->pAAD, p->ulAADLen) }));
}

static void put_ctr(const CK_MECHANISM *m, struct buf *out)
{
    const CK_AES_CTR_PARAMS *p = m->pParameter;
    must(mechanism_ctr_append(out, &(struct mechanism_ctr){ (uint32_t)p->ulCounterBits, p->cb }));
}

static void put_ecdh(const CK_MECHANISM *m, struct buf *out)
{
    const CK_ECDH1_DERIVE_PARAMS *p = m->pParameter;
    must(mechanism_ecdh_append(
        out,
        &(struct mechanism_ecdh){ (uint32_t)p->kdf, bytes_of(p->pSharedData, p->ulSharedDataLen),
                                  bytes_of(p->pPublicData, p->ulPublicDataLen) }));
}

static void put_hkdf(const CK_MECHANISM *m, struct buf *out)
{
    const struct ck_hkdf_params *p = m->pParameter;
    must(mechanism_hkdf_append(
        out, &(struct mechanism_hkdf){ .extract = p->bExtract != CK_FALSE,
                                       .expand = p->bExpand != CK_FALSE,
                                       .hash = p->prfHashMechanism,
                                       .info = bytes_of(p->pInfo, p->ulInfoLen) }));
}

/* The attacks use one layout: the previous block in feedback mode, the counter, a byte array. */
static void put_kbkdf(const CK_MECHANISM *m, struct buf *out)
{
    const struct ck_sp800_108_feedback_kdf_params *with_iv = m->pParameter;
    const struct ck_sp800_108_kdf_params *p = m->pParameter;
    const struct ck_prf_data_param *last = &p->pDataParams[p->ulNumberOfDataParams - 1];
    struct mechanism_kbkdf head = { .prf = p->prfType };
    if (m->mechanism == CKM_SP800_108_FEEDBACK_KDF) {
        head.iv = bytes_of(with_iv->pIV, with_iv->ulIVLen);
    }
    must(mechanism_kbkdf_append(out, &head));
    if (m->mechanism == CKM_SP800_108_FEEDBACK_KDF) {
        must(mechanism_chunk_append(
            out, &(struct mechanism_chunk){ .kind = MECHANISM_CHUNK_ITERATION }));
    }
    must(mechanism_chunk_append(
        out, &(struct mechanism_chunk){ .kind = MECHANISM_CHUNK_COUNTER, .bits = 32 }));
    must(mechanism_chunk_append(
        out, &(struct mechanism_chunk){ .kind = MECHANISM_CHUNK_BYTES,
                                        .bytes = bytes_of(last->pValue, last->ulValueLen) }));
}

static const struct {
    CK_MECHANISM_TYPE type;
    void (*put)(const CK_MECHANISM *m, struct buf *out);
} layouts[] = {
    { CKM_RSA_PKCS_PSS, put_pss },
    { CKM_SHA256_RSA_PKCS_PSS, put_pss },
    { CKM_RSA_PKCS_OAEP, put_oaep },
    { CKM_AES_GCM, put_gcm },
    { CKM_AES_CTR, put_ctr },
    { CKM_ECDH1_DERIVE, put_ecdh },
    { CKM_HKDF_DERIVE, put_hkdf },
    { CKM_SP800_108_COUNTER_KDF, put_kbkdf },
    { CKM_SP800_108_FEEDBACK_KDF, put_kbkdf },
};

void raw_parameter(const CK_MECHANISM *m, struct buf *out)
{
    for (size_t i = 0; i < sizeof layouts / sizeof layouts[0]; i++) {
        if (layouts[i].type == m->mechanism && m->pParameter != NULL) {
            layouts[i].put(m, out);
            return;
        }
    }
    must(buf_append(out, bytes_of(m->pParameter, m->ulParameterLen), SIZE_MAX));
}

/* -- passwords ---------------------------------------------------------------------- */

struct guess {
    const uint8_t *keyring;
    unsigned role;
    struct face_data pin;
};

#define PLAIN (ENVELOPE_PIN - 32u - CRYPT_TAG)

/* Like envelope_pin_seal (proto/envelope.c), but without its length check: a password longer than
 * the 255 bytes of its field overflows into the next field. */
static void seal(const struct ringkeep_client *c,
                 const struct guess *g,
                 const struct client_challenge *ch,
                 uint8_t out[ENVELOPE_PIN])
{
    static const uint8_t zero_iv[12];
    struct envelope_context context = { .role = (uint8_t)g->role };
    uint8_t plain[PLAIN] = {
        ENVELOPE_ENTER, (uint8_t)(g->pin.size > LIMIT_PASSWORD ? LIMIT_PASSWORD : g->pin.size)
    };
    uint8_t own[32], shared[32], salt[64], key[CRYPT_KEY], aad[3 + ENVELOPE_PIN_CONTEXT] = "pin";
    memcpy(context.cluster_id, c->config.cluster_id, ID_SIZE);
    memcpy(context.challenge, ch->challenge, ID_SIZE);
    memcpy(context.kr_id, g->keyring, ID_SIZE);
    memcpy(context.client_spki, c->spki_hash, sizeof context.client_spki);
    envelope_pin_context(&context, aad + 3);
    if (g->pin.size > 0) {
        memcpy(plain + 3, g->pin.data, g->pin.size);
    }
    random_fill(random_system(), plain + PLAIN - ENVELOPE_TS, ENVELOPE_TS);
    random_fill(random_system(), own, sizeof own);
    must(x25519_public(own, out));
    memcpy(salt, out, 32);
    memcpy(salt + 32, ch->key.lk_pub, 32);
    must(x25519_shared(own, ch->key.lk_pub, shared));
    must(crypt_hk(bytes_of(shared, 32), bytes_of(salt, 64), "pin",
                  bytes_of(aad + 3, ENVELOPE_PIN_CONTEXT), key, sizeof key));
    must(gcm_seal(key, zero_iv, bytes_of(aad, sizeof aad), bytes_of(plain, sizeof plain), out + 32,
                  out + 32 + PLAIN));
}

static enum err attempt(struct client_call *call, void *arg)
{
    const struct guess *g = arg;
    MESSAGE_SCOPED *arena = NULL;
    Ringkeep__Reply *reply = NULL;
    CLIENT_CHALLENGE_SCOPED ch = { 0 };
    uint8_t request_id[ID_SIZE], envelope[ENVELOPE_PIN];
    Ringkeep__Login m = RINGKEEP__LOGIN__INIT;
    TRY(client_login_challenge(call, g->keyring, true, &ch));
    seal(call->client, g, &ch, envelope);
    random_fill(random_system(), request_id, ID_SIZE);
    m.keyring_id = wire_array(g->keyring, ID_SIZE);
    m.role = g->role;
    m.challenge = wire_array(ch.challenge, ID_SIZE);
    m.envelope = wire_array(envelope, sizeof envelope);
    m.request_id = wire_array(request_id, ID_SIZE);
    return client_call_exchange(call, FRAME_LOGIN, &m, &arena, &reply);
}

enum err raw_login(struct ringkeep_client *c,
                   const uint8_t keyring[ID_SIZE],
                   unsigned role,
                   struct face_data pin)
{
    struct guess g = { keyring, role, pin };
    struct client_request r = { .attempt = attempt, .arg = &g };
    return client_call_run_discard(c, &r);
}
