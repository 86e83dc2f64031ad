/* SPDX-License-Identifier: Apache-2.0 */
/* The benchmark workloads. Each keeps `depth` calls in flight through a libringkeep queue for a
 * given time. Consecutive calls use different keys, unless the options name one key.
 * Every 61st result is kept and verified after the measurement. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/bytes.h"
#include "base/err.h"
#include "base/limits.h"
#include "base/random.h"
#include "bench/bench.h"
#include "client/link/internal.h"
#include "client/named/restrict.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define KEYS 64u
#define KEYS_RSA 8u
#define KEYS_LONG 4u /* fewer large RSA keys, which are slow to generate */
#define SAMPLES 512u
#define SAMPLE_EVERY 61u
#define DATA 1024u
#define RESULT 4096u /* holds an ML-DSA-65 signature */
#define WARM_US 500000.0
#define GCM_IV_AT 8u /* offset of the IV in the encoded parameter */

struct key {
    uint8_t id[ID_SIZE], public_id[ID_SIZE];
    struct bench_public public;
    uint8_t bytes[32];  /* an imported AES key, or the message of `input` */
    uint8_t input[256]; /* the signature to verify, or the ciphertext to decrypt */
    size_t input_size;
};
struct sample {
    unsigned key;
    uint8_t data[DATA], out[RESULT];
    uint8_t iv[12];
    size_t out_size;
};
/* One call in flight, with the buffers that must stay valid until it completes. */
struct slot {
    struct run *run;
    unsigned key;
    double began_us;
    uint8_t data[DATA];
    uint8_t parameter[64];
    size_t parameter_size;
    struct slot *next;
};
struct work {
    const char *name;
    uint64_t mechanism;
    enum ringkeep_operation operation;
    unsigned keys;
    size_t data_size;
    uint64_t generator; /* the mechanism that generates the key pair */
    struct bytes curve; /* CKA_EC_PARAMS */
    unsigned bits;      /* of an RSA key */
    void (*make_key)(struct run *run, struct key *key);
    bool (*evaluate)(const struct run *r, const struct sample *s);
};
struct run {
    const struct bench_options *o;
    const struct work *work;
    struct ringkeep_client *client;
    struct ringkeep_queue *queue;
    uint8_t keyring_id[ID_SIZE];
    struct key keys[BENCH_KEYS_MAX];
    unsigned key_count;
    struct sample *samples;
    unsigned sampled;
    struct slot *slots, *free;
    uint64_t submitted, done;
    struct bench_figure figure;
    bool measuring;
    struct buf private_list, public_list;
    struct buf share, secret_list; /* ECDH parameter and derived key template */
    int first_error;
};

static void need(int error, const char *what)
{
    if (error != ERR_OK) {
        bench_fail("%s: %s. %s", what, ringkeep_error_text(error), ringkeep_last_text());
    }
}

/* -- keys -------------------------------------------------------------------------------- */

static void pair_templates(struct run *r)
{
    static const uint8_t exponent[] = { 1, 0, 1 };
    const struct work *w = r->work;
    const uint32_t usage = w->operation == RINGKEEP_DECRYPT ? CKA_DECRYPT : CKA_SIGN;
    unsigned bad = template_put_bool(&r->public_list, CKA_TOKEN, true) |
                   template_put_bool(&r->private_list, CKA_TOKEN, true) |
                   template_put_bool(&r->private_list,
                                     w->mechanism == CKM_ECDH1_DERIVE ? CKA_DERIVE : usage, true);
    if (w->bits != 0) {
        bad |= template_put_u64(&r->public_list, CKA_MODULUS_BITS, w->bits) |
               template_put(&r->public_list, CKA_PUBLIC_EXPONENT,
                            bytes_of(exponent, sizeof(exponent)));
    } else if (w->generator == CKM_ML_DSA_KEY_PAIR_GEN) {
        bad |= template_put_u64(&r->public_list, CKA_PARAMETER_SET, CKP_ML_DSA_65);
    } else {
        bad |= template_put(&r->public_list, CKA_EC_PARAMS, w->curve);
    }
    need(bad == 0 ? ERR_OK : ERR_NOMEM, "templates");
}

static bool take_object(void *arg, const struct ringkeep_object *o)
{
    struct key *k = arg;
    memcpy(o->is_private ? k->id : k->public_id, o->object_id, ID_SIZE);
    if (!o->is_private && !bench_public_read(o->attributes, o->attributes_size, &k->public)) {
        bench_fail("a public key without its numbers");
    }
    return true;
}

static void make_pair(struct run *r, struct key *k)
{
    if (r->public_list.size == 0) {
        pair_templates(r);
    }
    need(ringkeep_generate(r->client, r->keyring_id, r->work->generator, r->private_list.data,
                           r->private_list.size, r->public_list.data, r->public_list.size, true,
                           take_object, k),
         "making a key pair");
}

static void make_recorded(struct run *r, struct key *k)
{
    const struct restriction_change change = { .parts = RESTRICTION_RECORDED,
                                               .state.flags = RESTRICTION_RECORDED };
    make_pair(r, k);
    need(client_restrict(r->client, r->keyring_id, k->id, &change), "recording signatures");
}

static void make_signed(struct run *r, struct key *k)
{
    const struct ringkeep_key key = { .object_id = k->id };
    make_pair(r, k);
    random_fill(random_system(), k->bytes, sizeof(k->bytes));
    k->input_size = sizeof(k->input);
    need(ringkeep_operate(r->client, r->keyring_id, RINGKEEP_SIGN, &key, r->work->mechanism, NULL,
                          0, k->bytes, sizeof(k->bytes), NULL, 0, k->input, &k->input_size),
         "signing");
}

static void make_encrypted(struct run *r, struct key *k)
{
    make_pair(r, k);
    random_fill(random_system(), k->bytes, sizeof(k->bytes));
    k->input_size = sizeof(k->input);
    if (!bench_encrypt_oaep(&k->public, k->bytes, k->input, &k->input_size)) {
        bench_fail("OpenSSL cannot encrypt with the public key");
    }
}

static void make_aes(struct run *r, struct key *k)
{
    BUF_SCOPED list = { 0 };
    random_fill(random_system(), k->bytes, sizeof(k->bytes));
    const unsigned bad =
        template_put_u64(&list, CKA_CLASS, CKO_SECRET_KEY) |
        template_put_u64(&list, CKA_KEY_TYPE, CKK_AES) | template_put_bool(&list, CKA_TOKEN, true) |
        template_put_bool(&list, CKA_ENCRYPT, true) | template_put_bool(&list, CKA_PRIVATE, true);
    need(bad == 0 ? ERR_OK : ERR_NOMEM, "templates");
    need(ringkeep_import(r->client, r->keyring_id, list.data, list.size, k->bytes, sizeof(k->bytes),
                         true, take_object, k),
         "importing an AES key");
}

/* -- verifying results -- */

static bool evaluate_ec(const struct run *r, const struct sample *s)
{
    return bench_verify_ec(&r->keys[s->key].public, s->data, s->out, s->out_size);
}
static bool evaluate_rsa(const struct run *r, const struct sample *s)
{
    return bench_verify_rsa(&r->keys[s->key].public, s->data, 32, s->out, s->out_size);
}
static bool evaluate_gcm(const struct run *r, const struct sample *s)
{
    return bench_verify_gcm(r->keys[s->key].bytes, s->iv, s->data, DATA, s->out, s->out_size);
}
static bool evaluate_ed25519(const struct run *r, const struct sample *s)
{
    return bench_verify_pure("ED25519", &r->keys[s->key].public, s->data, s->out, s->out_size);
}
static bool evaluate_mldsa(const struct run *r, const struct sample *s)
{
    return bench_verify_pure("ML-DSA-65", &r->keys[s->key].public, s->data, s->out, s->out_size);
}
static bool evaluate_plaintext(const struct run *r, const struct sample *s)
{
    return bytes_equal(bytes_of(r->keys[s->key].bytes, 32), bytes_of(s->out, s->out_size));
}

/* OpenSSL must accept the signature too, and the cluster must reject it for another digest. */
static bool evaluate_accepted(const struct run *r, const struct sample *s)
{
    static const uint8_t other[32] = { 1, 2, 3 };
    const struct key *k = &r->keys[s->key];
    const struct ringkeep_key key = { .object_id = k->public_id };
    size_t size = 0;
    return bench_verify_ec(&k->public, k->bytes, k->input, k->input_size) &&
           ringkeep_operate(r->client, r->keyring_id, RINGKEEP_VERIFY, &key, CKM_ECDSA, NULL, 0,
                            other, sizeof(other), k->input, k->input_size, NULL,
                            &size) == ERR_SIGNATURE_INVALID;
}

/* Checks a derived AES key, whose blob is in s->out, by encrypting one block with it. */
static bool evaluate_secret(const struct run *r, const struct sample *s)
{
    static const uint8_t block[16] = { 1, 2, 3 };
    uint8_t sealed[sizeof(block)];
    size_t size = sizeof(sealed);
    const struct ringkeep_key key = { .blob = s->out, .blob_size = s->out_size };
    return ringkeep_operate(r->client, r->keyring_id, RINGKEEP_ENCRYPT, &key, CKM_AES_ECB, NULL, 0,
                            block, sizeof(block), NULL, 0, sealed, &size) == ERR_OK &&
           size == sizeof(sealed) && bench_verify_ecdh(&r->keys[s->key].public, block, sealed);
}

/* Checks a created key by signing with it and verifying the signature. */
static bool evaluate_made(const struct run *r, const struct sample *s)
{
    static const uint8_t digest[32] = { 1, 2, 3 };
    struct bench_public public;
    uint8_t signature[128];
    size_t size = sizeof(signature);
    const struct ringkeep_key key = { .object_id = s->data };
    memcpy(&public, s->out, sizeof(public));
    return ringkeep_operate(r->client, r->keyring_id, RINGKEEP_SIGN, &key, CKM_ECDSA, NULL, 0,
                            digest, sizeof(digest), NULL, 0, signature, &size) == ERR_OK &&
           bench_verify_ec(&public, digest, signature, size);
}

static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
static const uint8_t p384[] = { 0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x22 };
static const uint8_t ed25519[] = { 0x06, 0x03, 0x2b, 0x65, 0x70 };
#define P256 CKM_EC_KEY_PAIR_GEN, { p256, sizeof(p256) }, 0
#define P384 CKM_EC_KEY_PAIR_GEN, { p384, sizeof(p384) }, 0
#define ED25519 CKM_EC_EDWARDS_KEY_PAIR_GEN, { ed25519, sizeof(ed25519) }, 0
#define MLDSA65 CKM_ML_DSA_KEY_PAIR_GEN, { NULL, 0 }, 0
#define RSA(bits) CKM_RSA_PKCS_KEY_PAIR_GEN, { NULL, 0 }, bits
#define AES 0, { NULL, 0 }, 0
static const struct work works[] = {
    { "p256_sign", CKM_ECDSA, RINGKEEP_SIGN, KEYS, 32, P256, make_pair, evaluate_ec },
    { "p256_recorded", CKM_ECDSA, RINGKEEP_SIGN, 1, 32, P256, make_recorded, evaluate_ec },
    { "p384_sign", CKM_ECDSA, RINGKEEP_SIGN, KEYS, 32, P384, make_pair, evaluate_ec },
    { "rsa2048_sign", CKM_SHA256_RSA_PKCS, RINGKEEP_SIGN, KEYS_RSA, 32, RSA(2048), make_pair,
      evaluate_rsa },
    { "rsa3072_sign", CKM_SHA256_RSA_PKCS, RINGKEEP_SIGN, KEYS_LONG, 32, RSA(3072), make_pair,
      evaluate_rsa },
    { "rsa4096_sign", CKM_SHA256_RSA_PKCS, RINGKEEP_SIGN, KEYS_LONG, 32, RSA(4096), make_pair,
      evaluate_rsa },
    { "ed25519_sign", CKM_EDDSA, RINGKEEP_SIGN, KEYS, 32, ED25519, make_pair, evaluate_ed25519 },
    { "mldsa65_sign", CKM_ML_DSA, RINGKEEP_SIGN, KEYS, 32, MLDSA65, make_pair, evaluate_mldsa },
    { "p256_verify", CKM_ECDSA, RINGKEEP_VERIFY, KEYS, 32, P256, make_signed, evaluate_accepted },
    { "rsa2048_decrypt", CKM_RSA_PKCS_OAEP, RINGKEEP_DECRYPT, KEYS_RSA, 256, RSA(2048),
      make_encrypted, evaluate_plaintext },
    { "aes_gcm_1k", CKM_AES_GCM, RINGKEEP_ENCRYPT, KEYS, DATA, AES, make_aes, evaluate_gcm },
    { "ecdh_p256", CKM_ECDH1_DERIVE, RINGKEEP_SIGN, KEYS, 32, P256, make_pair, evaluate_secret },
    { "create_p256", CKM_EC_KEY_PAIR_GEN, RINGKEEP_SIGN, 1, 32, P256, make_pair, evaluate_made },
};

static bool creates(const struct run *r)
{
    return r->work->mechanism == CKM_EC_KEY_PAIR_GEN;
}

static bool derives(const struct work *w)
{
    return w->mechanism == CKM_ECDH1_DERIVE;
}

/* -- calls ------------------------------------------------------------------------------------ */

static bool wants_sample(const struct run *r)
{
    return r->measuring && r->sampled < SAMPLES && r->done % SAMPLE_EVERY == 0;
}

static void keep_result(struct run *r, const struct slot *s, const struct ringkeep_result *result)
{
    struct sample *x = &r->samples[r->sampled++];
    const struct bytes out = derives(r->work)
                                 ? bytes_of(result->objects[0].blob, result->objects[0].blob_size)
                                 : bytes_of(result->data, result->size);
    x->key = s->key;
    memcpy(x->data, s->data, r->work->data_size);
    memcpy(x->iv, s->parameter + GCM_IV_AT, sizeof(x->iv));
    x->out_size = out.size < sizeof(x->out) ? out.size : sizeof(x->out);
    if (x->out_size > 0) {
        memcpy(x->out, out.data, x->out_size);
    }
}

/* Saves a created pair's private key id and public key for evaluate_made. */
static void keep_made(struct run *r, const struct ringkeep_result *result)
{
    struct sample *x = &r->samples[r->sampled++];
    struct key made = { 0 };
    for (size_t i = 0; i < result->object_count; i++) {
        (void)take_object(&made, &result->objects[i]);
    }
    _Static_assert(sizeof(made.public) <= sizeof(x->out), "the public key fits where results lie");
    memcpy(x->data, made.id, ID_SIZE);
    memcpy(x->out, &made.public, sizeof(made.public));
}

static void on_done(void *arg, const struct ringkeep_result *result)
{
    struct slot *s = arg;
    struct run *r = s->run;
    const size_t objects = creates(r) ? 2 : derives(r->work) ? 1 : 0;
    const bool complete = result->size > 0 || r->work->operation == RINGKEEP_VERIFY;
    const bool good =
        result->error == ERR_OK && (objects > 0 ? result->object_count == objects : complete);
    r->done++;
    if (!good && r->first_error == ERR_OK) {
        r->first_error = result->error == ERR_OK ? ERR_PROTOCOL : result->error;
    }
    if (r->measuring) {
        bench_figure_note(&r->figure, bench_now_us() - s->began_us, good);
    }
    if (good && wants_sample(r)) {
        if (creates(r)) {
            keep_made(r, result);
        } else {
            keep_result(r, s, result);
        }
    }
    s->next = r->free;
    r->free = s;
}

static int submit(struct run *r, struct slot *s)
{
    const struct work *w = r->work;
    s->began_us = bench_now_us();
    if (creates(r)) {
        const struct ringkeep_keygen_params params = { w->mechanism,         r->private_list.data,
                                                       r->private_list.size, r->public_list.data,
                                                       r->public_list.size,  true };
        return ringkeep_queue_generate(r->queue, &params, on_done, s);
    }
    s->key = (unsigned)(r->submitted % r->key_count);
    if (derives(w)) {
        const struct ringkeep_derivation with = { { .object_id = r->keys[s->key].id },
                                                  w->mechanism,
                                                  r->share.data,
                                                  r->share.size,
                                                  r->secret_list.data,
                                                  r->secret_list.size,
                                                  false };
        return ringkeep_queue_derive(r->queue, &with, on_done, s);
    }
    memcpy(s->data, &r->submitted, sizeof(r->submitted)); /* makes every message unique */
    const struct key *k = &r->keys[s->key];
    struct ringkeep_use use = { .operation = w->operation,
                                .key = { .object_id = k->id },
                                .mechanism = w->mechanism,
                                .parameter = s->parameter,
                                .parameter_size = s->parameter_size,
                                .data = s->data,
                                .data_size = w->data_size };
    if (w->mechanism == CKM_AES_GCM) {
        memcpy(s->parameter + GCM_IV_AT, &r->submitted, sizeof(r->submitted));
    } else if (w->operation == RINGKEEP_DECRYPT) {
        use.data = k->input;
    } else if (w->operation == RINGKEEP_VERIFY) {
        use.key.object_id = k->public_id;
        use.data = k->bytes;
        use.signature = k->input;
        use.signature_size = k->input_size;
    }
    return ringkeep_queue_operate(r->queue, &use, on_done, s);
}

static void fill(struct run *r)
{
    while (r->free != NULL) {
        struct slot *s = r->free;
        r->free = s->next;
        const int error = submit(r, s);
        if (error == ERR_BUSY) {
            s->next = r->free;
            r->free = s;
            return;
        }
        need(error, "submitting");
        r->submitted++;
    }
}

static void keep_going(struct run *r, double us)
{
    const double end = bench_now_us() + us;
    while (bench_now_us() < end) {
        fill(r);
        (void)ringkeep_queue_poll(r->queue, 1000);
    }
}

static void drain(struct run *r)
{
    while (ringkeep_queue_pending(r->queue) > 0) {
        (void)ringkeep_queue_poll(r->queue, 1000);
    }
}

/* -- one run -------------------------------------------------------------------------------------
 */

#define MEMBERS 32u

static size_t members_now(const struct run *r, struct ringkeep_member *out)
{
    size_t count = 0;
    need(ringkeep_members(r->client, out, MEMBERS, &count, NULL), "members");
    return count < MEMBERS ? count : MEMBERS;
}

static void note_shares(struct run *r, const struct ringkeep_member *before, size_t known)
{
    struct ringkeep_member now[MEMBERS];
    const size_t count = members_now(r, now);
    struct bench_figure *f = &r->figure;
    size_t used = 0;
    for (size_t i = 0; i < count; i++) {
        uint64_t done = now[i].requests;
        for (size_t j = 0; j < known; j++) {
            done -= strcmp(before[j].address, now[i].address) == 0 ? before[j].requests : 0;
        }
        const int n = snprintf(f->share + used, sizeof(f->share) - used, "%s%s:%llu",
                               i == 0 ? "" : ",", now[i].name, (unsigned long long)done);
        used += n > 0 && (size_t)n < sizeof(f->share) - used ? (size_t)n : 0;
    }
}

static void measure(struct run *r)
{
    struct bench_cpu before, after;
    struct ringkeep_member members[MEMBERS];
    bench_figure_begin(&r->figure, r->work->name);
    keep_going(r, WARM_US);
    const size_t known = members_now(r, members);
    bench_cpu_read(&r->o->pids, &before);
    const double begin = bench_now_us();
    r->measuring = true;
    keep_going(r, r->o->seconds * 1e6);
    r->measuring = false;
    r->figure.seconds = (bench_now_us() - begin) / 1e6;
    bench_cpu_read(&r->o->pids, &after);
    r->figure.cpu =
        (struct bench_cpu){ after.client_us - before.client_us, after.daemon_us - before.daemon_us,
                            after.core_us - before.core_us };
    note_shares(r, members, known);
    drain(r);
}

static void evaluate_all(struct run *r)
{
    unsigned bad = 0;
    for (unsigned i = 0; i < r->sampled; i++) {
        bad += r->work->evaluate(r, &r->samples[i]) ? 0 : 1;
    }
    if (r->sampled == 0 && r->first_error != ERR_OK) {
        bench_fail("%s: %s", r->work->name, ringkeep_error_text(r->first_error));
    }
    if (r->sampled == 0 || bad > 0) {
        bench_fail("%s: %u of %u sampled results are wrong", r->work->name, bad, r->sampled);
    }
    (void)fprintf(stderr, "%s: %u sampled results verified\n", r->work->name, r->sampled);
}

/* Generates the peer's ECDH key, and builds the mechanism parameter and the template. */
static void prepare_ecdh(struct run *r)
{
    uint8_t point[65];
    if (!bench_ecdh_point(point)) {
        bench_fail("OpenSSL makes no key");
    }
    const struct mechanism_ecdh p = { CKD_NULL, { NULL, 0 }, bytes_of(point, sizeof(point)) };
    need(mechanism_ecdh_append(&r->share, &p), "parameter");
    const unsigned bad = template_put_u64(&r->secret_list, CKA_CLASS, CKO_SECRET_KEY) |
                         template_put_u64(&r->secret_list, CKA_KEY_TYPE, CKK_AES) |
                         template_put_u64(&r->secret_list, CKA_VALUE_LEN, 32) |
                         template_put_bool(&r->secret_list, CKA_ENCRYPT, true);
    need(bad == 0 ? ERR_OK : ERR_NOMEM, "templates");
}

static enum err parameter_of(const struct work *w, struct buf *out)
{
    static const uint8_t iv[12] = { [11] = 1 }; /* a counter replaces the first bytes */
    const struct mechanism_gcm gcm = { 128, bytes_of(iv, sizeof(iv)), { NULL, 0 } };
    const struct mechanism_oaep oaep = { CKM_SHA256, CKG_MGF1_SHA256, { NULL, 0 } };
    switch (w->mechanism) {
        case CKM_AES_GCM: return mechanism_gcm_append(out, &gcm);
        case CKM_RSA_PKCS_OAEP: return mechanism_oaep_append(out, &oaep);
        default: return ERR_OK;
    }
}

static void set_up(struct run *r)
{
    BUF_SCOPED parameter = { 0 };
    need(parameter_of(r->work, &parameter), "parameter");
    r->samples = calloc(SAMPLES, sizeof(*r->samples));
    r->slots = calloc(r->o->depth, sizeof(*r->slots));
    if (r->samples == NULL || r->slots == NULL || parameter.size > sizeof(r->slots->parameter)) {
        bench_fail("no memory");
    }
    for (unsigned i = 0; i < r->o->depth; i++) {
        struct slot *s = &r->slots[i];
        s->run = r;
        if (parameter.size > 0) {
            memcpy(s->parameter, parameter.data, parameter.size);
            s->parameter_size = parameter.size;
        }
        s->next = r->free;
        r->free = s;
    }
    if (derives(r->work)) {
        prepare_ecdh(r);
    }
    r->key_count = r->o->keys != 0 ? r->o->keys : r->work->keys;
    for (unsigned i = 0; i < r->key_count; i++) {
        r->work->make_key(r, &r->keys[i]);
    }
}

/* Adds an object's blob size to *arg. A session public key has no blob, so its stored size is
 * computed as a header, the attributes and two tags (sks/blob.h). */
static bool add_size(void *arg, const struct ringkeep_object *o)
{
    enum { OVERHEAD = 128 + 2 * 16 };
    *(size_t *)arg += o->blob_size > 0 ? o->blob_size : OVERHEAD + o->attributes_size;
    return true;
}

/* Prints the bytes that one creation stores, measured on a session pair with the same template. */
static void report_size(struct run *r)
{
    size_t size = 0;
    BUF_SCOPED private_list = { 0 };
    BUF_SCOPED public_list = { 0 };
    const bool good =
        buf_append(&private_list, buf_bytes(&r->private_list), LIMIT_TEMPLATE) == ERR_OK &&
        buf_append(&public_list, buf_bytes(&r->public_list), LIMIT_TEMPLATE) == ERR_OK &&
        template_put_bool(&private_list, CKA_TOKEN, false) == ERR_OK &&
        template_put_bool(&public_list, CKA_TOKEN, false) == ERR_OK;
    need(good ? ERR_OK : ERR_NOMEM, "templates");
    need(ringkeep_generate(r->client, r->keyring_id, r->work->mechanism, private_list.data,
                           private_list.size, public_list.data, public_list.size, false, add_size,
                           &size),
         "making a session pair");
    (void)fprintf(stderr, "%s: a creation writes %zu bytes of blobs\n", r->work->name, size);
}

static void log_in(struct run *r)
{
    struct ringkeep_slot slots[64];
    char password[LIMIT_PASSWORD + 1];
    const char *text = "";
    size_t count = 0;
    bool found = false;
    if (ringkeep_open(r->o->conf, &r->client, &text) != ERR_OK) {
        bench_fail("%s", text);
    }
    need(ringkeep_slots(r->client, slots, 64, &count), "slots");
    for (size_t i = 0; i < count && i < 64 && !found; i++) {
        found = strcmp(slots[i].label, r->o->keyring) == 0;
        memcpy(r->keyring_id, slots[i].keyring_id, ID_SIZE);
    }
    if (!found) {
        bench_fail("no keyring '%s'", r->o->keyring);
    }
    FILE *f = fopen(r->o->pin_file, "re");
    const size_t size = f == NULL ? 0 : fread(password, 1, sizeof(password), f);
    if (f != NULL) {
        (void)fclose(f);
    }
    need(ringkeep_login(r->client, r->keyring_id, RINGKEEP_ROLE_KRCO, password, size), "login");
    bytes_wipe(password, sizeof(password));
}

void bench_work_run(const struct bench_options *o)
{
    static struct run only;
    struct run *r = &only;
    r->o = o;
    for (size_t i = 0; i < sizeof(works) / sizeof(works[0]); i++) {
        r->work = strcmp(works[i].name, o->work) == 0 ? &works[i] : r->work;
    }
    if (r->work == NULL) {
        bench_fail("no work '%s'", o->work);
    }
    log_in(r);
    set_up(r);
    if (creates(r)) {
        report_size(r);
    }
    need(ringkeep_queue_open(r->client, r->keyring_id, o->depth, o->members, &r->queue),
         "opening a queue");
    measure(r);
    evaluate_all(r);
    if (r->figure.errors > 0) {
        (void)fprintf(stderr, "first error: %s\n", ringkeep_error_text(r->first_error));
    }
    const bool clean = r->figure.errors == 0;
    bench_figure_print(&r->figure);
    ringkeep_queue_close(r->queue);
    ringkeep_close(r->client);
    buf_drop(&r->private_list);
    buf_drop(&r->public_list);
    buf_drop(&r->share);
    buf_drop(&r->secret_list);
    free(r->samples);
    free(r->slots);
    if (!clean) {
        exit(1);
    }
}
