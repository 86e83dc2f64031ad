/* SPDX-License-Identifier: Apache-2.0 */
/* Benchmarks SoftHSM's module in process, as an application would use it: finds the token objects
 * once, then calls C_SignInit and C_Sign (or C_Encrypt) by handle, with one session per thread.
 * Unlike Ringkeep, it has no network or interprocess cost. */
#include <dlfcn.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <p11-kit/pkcs11.h>

#include "bench/peers/peers.h"
#include "proto/key/template.h"

#define THREADS 2u
#define KEYS 64u
#define DATA 1024u
#define SAMPLES 64u
#define SAMPLE_EVERY 61u
#define WARM_US 300000.0

struct key {
    CK_OBJECT_HANDLE handle;
    struct bench_public public;
    uint8_t bytes[32];
};
struct sample {
    unsigned key;
    uint8_t data[DATA], out[DATA + 64];
    CK_ULONG size;
};
struct peer {
    CK_FUNCTION_LIST *f;
    CK_SLOT_ID slot;
    const char *work;
    unsigned keys;
    struct key key[KEYS];
    double seconds;
};
struct thread {
    struct peer *peer;
    unsigned number;
    CK_SESSION_HANDLE session;
    struct bench_figure figure;
    struct sample *samples;
    unsigned sampled;
    bool measuring;
    pthread_t id;
};

static void need(CK_RV rv, const char *what)
{
    if (rv != CKR_OK) {
        bench_fail("SoftHSM: %s: 0x%lx", what, rv);
    }
}

static bool is_work(const struct peer *p, const char *name)
{
    return strcmp(p->work, name) == 0;
}

/* -- keys --------------------------------------------------------------------------- */

#define ATTRIBUTE(t, v)                                                                            \
    {                                                                                              \
        t, &(v), sizeof(v)                                                                         \
    }
static CK_BBOOL yes = CK_TRUE;

static void make_pair(struct peer *p, CK_SESSION_HANDLE session, bool rsa, CK_OBJECT_HANDLE out[2])
{
    static CK_BYTE p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    static CK_BYTE exponent[] = { 1, 0, 1 };
    static CK_ULONG bits = 2048;
    CK_ATTRIBUTE ec_public[] = { ATTRIBUTE(CKA_TOKEN, yes), ATTRIBUTE(CKA_VERIFY, yes),
                                 ATTRIBUTE(CKA_EC_PARAMS, p256) };
    CK_ATTRIBUTE rsa_public[] = { ATTRIBUTE(CKA_TOKEN, yes), ATTRIBUTE(CKA_VERIFY, yes),
                                  ATTRIBUTE(CKA_MODULUS_BITS, bits),
                                  ATTRIBUTE(CKA_PUBLIC_EXPONENT, exponent) };
    CK_ATTRIBUTE private[] = { ATTRIBUTE(CKA_TOKEN, yes), ATTRIBUTE(CKA_SIGN, yes),
                               ATTRIBUTE(CKA_PRIVATE, yes) };
    CK_MECHANISM mechanism = { rsa ? CKM_RSA_PKCS_KEY_PAIR_GEN : CKM_EC_KEY_PAIR_GEN, NULL, 0 };
    need(p->f->C_GenerateKeyPair(session, &mechanism, rsa ? rsa_public : ec_public, rsa ? 4 : 3,
                                 private, 3, &out[0], &out[1]),
         "C_GenerateKeyPair");
}

static void read_public(struct peer *p,
                        CK_SESSION_HANDLE session,
                        CK_OBJECT_HANDLE handle,
                        bool rsa,
                        struct bench_public *out)
{
    uint8_t a[512], b[16];
    BUF_SCOPED list = { 0 };
    CK_ATTRIBUTE wanted[] = { { rsa ? CKA_MODULUS : CKA_EC_POINT, a, sizeof(a) },
                              { CKA_PUBLIC_EXPONENT, b, sizeof(b) } };
    need(p->f->C_GetAttributeValue(session, handle, wanted, rsa ? 2 : 1), "C_GetAttributeValue");
    bool good =
        template_put(&list, (uint32_t)wanted[0].type, bytes_of(a, wanted[0].ulValueLen)) == ERR_OK;
    good = good && (!rsa || template_put(&list, CKA_PUBLIC_EXPONENT,
                                         bytes_of(b, wanted[1].ulValueLen)) == ERR_OK);
    if (!good || !bench_public_read(list.data, list.size, out)) {
        bench_fail("SoftHSM: a public key without its numbers");
    }
}

static void make_aes(struct peer *p, CK_SESSION_HANDLE session, struct key *k)
{
    CK_OBJECT_CLASS class = CKO_SECRET_KEY;
    CK_KEY_TYPE type = CKK_AES;
    for (unsigned i = 0; i < sizeof(k->bytes); i++) {
        k->bytes[i] = (uint8_t)(k - p->key + (long)i);
    }
    CK_ATTRIBUTE list[] = { ATTRIBUTE(CKA_CLASS, class), ATTRIBUTE(CKA_KEY_TYPE, type),
                            ATTRIBUTE(CKA_TOKEN, yes),   ATTRIBUTE(CKA_ENCRYPT, yes),
                            ATTRIBUTE(CKA_PRIVATE, yes), ATTRIBUTE(CKA_VALUE, k->bytes) };
    need(p->f->C_CreateObject(session, list, 6, &k->handle), "C_CreateObject");
}

static void make_keys(struct peer *p, CK_SESSION_HANDLE session)
{
    const bool rsa = is_work(p, "rsa2048_sign");
    p->keys = is_work(p, "create_p256") ? 0 : (rsa ? 8 : KEYS);
    for (unsigned i = 0; i < p->keys; i++) {
        CK_OBJECT_HANDLE pair[2];
        if (is_work(p, "aes_gcm_1k")) {
            make_aes(p, session, &p->key[i]);
            continue;
        }
        make_pair(p, session, rsa, pair);
        p->key[i].handle = pair[1];
        read_public(p, session, pair[0], rsa, &p->key[i].public);
    }
}

/* -- one call ------------------------------------------------------------------------- */

static CK_RV call_once(struct thread *t, struct sample *s)
{
    CK_FUNCTION_LIST *f = t->peer->f;
    const struct key *k = &t->peer->key[s->key];
    CK_MECHANISM mechanism = { CKM_ECDSA, NULL, 0 };
    CK_GCM_PARAMS gcm = { s->data, 12, 96, NULL, 0, 128 };
    s->size = sizeof(s->out);
    if (is_work(t->peer, "aes_gcm_1k")) {
        mechanism = (CK_MECHANISM){ CKM_AES_GCM, &gcm, sizeof(gcm) };
        const CK_RV rv = f->C_EncryptInit(t->session, &mechanism, k->handle);
        return rv != CKR_OK ? rv : f->C_Encrypt(t->session, s->data, DATA, s->out, &s->size);
    }
    if (is_work(t->peer, "create_p256")) {
        CK_OBJECT_HANDLE pair[2];
        make_pair(t->peer, t->session, false, pair);
        return CKR_OK;
    }
    mechanism.mechanism = is_work(t->peer, "rsa2048_sign") ? CKM_SHA256_RSA_PKCS : CKM_ECDSA;
    const CK_RV rv = f->C_SignInit(t->session, &mechanism, k->handle);
    return rv != CKR_OK ? rv : f->C_Sign(t->session, s->data, 32, s->out, &s->size);
}

static bool evaluate(const struct thread *t, const struct sample *s)
{
    const struct key *k = &t->peer->key[s->key];
    if (is_work(t->peer, "aes_gcm_1k")) {
        return bench_verify_gcm(k->bytes, s->data, s->data, DATA, s->out, s->size);
    }
    if (is_work(t->peer, "rsa2048_sign")) {
        return bench_verify_rsa(&k->public, s->data, 32, s->out, s->size);
    }
    return is_work(t->peer, "create_p256") || bench_verify_ec(&k->public, s->data, s->out, s->size);
}

static void keep_going(struct thread *t, double us)
{
    static _Thread_local struct sample s;
    const double end = bench_now_us() + us;
    double now = bench_now_us();
    for (uint64_t n = t->number; now < end; n += THREADS) {
        s.key = t->peer->keys == 0 ? 0 : (unsigned)(n % t->peer->keys);
        memcpy(s.data, &n, sizeof(n));
        const double began = now;
        const CK_RV rv = call_once(t, &s);
        now = bench_now_us();
        if (t->measuring) {
            bench_figure_note(&t->figure, now - began, rv == CKR_OK);
        }
        if (t->measuring && rv == CKR_OK && t->sampled < SAMPLES &&
            t->figure.ops % SAMPLE_EVERY == 0) {
            t->samples[t->sampled++] = s;
        }
    }
}

static double thread_us(void)
{
    struct rusage r;
    (void)getrusage(RUSAGE_THREAD, &r);
    return (double)(r.ru_utime.tv_sec + r.ru_stime.tv_sec) * 1e6 +
           (double)(r.ru_utime.tv_usec + r.ru_stime.tv_usec);
}

static void *run(void *arg)
{
    struct thread *t = arg;
    keep_going(t, WARM_US);
    const double before = thread_us();
    const double begin = bench_now_us();
    t->measuring = true;
    keep_going(t, t->peer->seconds * 1e6);
    t->figure.seconds = (bench_now_us() - begin) / 1e6;
    t->figure.cpu.client_us = thread_us() - before;
    return NULL;
}

/* -- setup and results -- */

static CK_SLOT_ID find_token(CK_FUNCTION_LIST *f)
{
    CK_SLOT_ID slots[16];
    CK_ULONG count = 16;
    need(f->C_GetSlotList(CK_TRUE, slots, &count), "C_GetSlotList");
    for (CK_ULONG i = 0; i < count; i++) {
        CK_TOKEN_INFO info;
        if (f->C_GetTokenInfo(slots[i], &info) == CKR_OK && memcmp(info.label, "bench ", 6) == 0) {
            return slots[i];
        }
    }
    bench_fail("SoftHSM has no token 'bench'");
}

static void start(struct peer *p, const char *module, const char *pin, CK_SESSION_HANDLE *session)
{
    CK_C_INITIALIZE_ARGS args = { .flags = CKF_OS_LOCKING_OK };
    char copy[256];
    void *library = dlopen(module, RTLD_NOW | RTLD_LOCAL);
    CK_RV (*list)(CK_FUNCTION_LIST **) = NULL;
    void *symbol = library == NULL ? NULL : dlsym(library, "C_GetFunctionList");
    memcpy(&list, &symbol, sizeof(list));
    if (list == NULL || list(&p->f) != CKR_OK) {
        bench_fail("%s cannot be loaded", module);
    }
    need(p->f->C_Initialize(&args), "C_Initialize");
    p->slot = find_token(p->f);
    need(p->f->C_OpenSession(p->slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL, session),
         "C_OpenSession");
    (void)snprintf(copy, sizeof(copy), "%s", pin);
    need(p->f->C_Login(*session, CKU_USER, (CK_UTF8CHAR *)copy, strlen(copy)), "C_Login");
}

/* Merges the threads' measurements into `all`, and verifies their sampled results. */
static void sum_up(struct thread *t, struct bench_figure *all)
{
    unsigned sampled = 0;
    all->seconds = t[0].figure.seconds;
    for (unsigned i = 0; i < THREADS; i++) {
        for (size_t n = 0; n < t[i].figure.kept; n++) {
            bench_figure_note(all, t[i].figure.latency[n], true);
        }
        all->errors += t[i].figure.errors;
        all->cpu.client_us += t[i].figure.cpu.client_us;
        for (unsigned n = 0; n < t[i].sampled; n++) {
            if (!evaluate(&t[i], &t[i].samples[n])) {
                bench_fail("SoftHSM: a sampled result is wrong");
            }
        }
        sampled += t[i].sampled;
        free(t[i].samples);
        free(t[i].figure.latency);
    }
    (void)fprintf(stderr, "softhsm: %u sampled results verified\n", sampled);
}

void peer_softhsm(const char *module, const char *pin, const char *work, double seconds)
{
    static struct peer p;
    static struct thread threads[THREADS];
    struct bench_figure all;
    char name[64];
    CK_SESSION_HANDLE session = 0;
    p.work = work;
    p.seconds = seconds;
    start(&p, module, pin, &session);
    make_keys(&p, session);
    (void)snprintf(name, sizeof(name), "softhsm_%s", work);
    bench_figure_begin(&all, name);
    for (unsigned i = 0; i < THREADS; i++) {
        struct thread *t = &threads[i];
        t->peer = &p;
        t->number = i;
        t->samples = calloc(SAMPLES, sizeof(*t->samples));
        bench_figure_begin(&t->figure, name);
        need(p.f->C_OpenSession(p.slot, CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
                                &t->session),
             "C_OpenSession");
    }
    for (unsigned i = 0; i < THREADS; i++) {
        if (threads[i].samples == NULL ||
            pthread_create(&threads[i].id, NULL, run, &threads[i]) != 0) {
            bench_fail("no thread");
        }
    }
    for (unsigned i = 0; i < THREADS; i++) {
        (void)pthread_join(threads[i].id, NULL);
    }
    sum_up(threads, &all);
    bench_figure_print(&all);
    (void)p.f->C_Finalize(NULL);
}
