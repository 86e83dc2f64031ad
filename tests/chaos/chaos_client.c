/* SPDX-License-Identifier: Apache-2.0 */
/* Load generator for `make chaos`: one client of a keyring. One thread signs with a permanent key.
 * The others create, use, change, list and destroy keys, log in again, and use and change keys of
 * other clients ("s." in the label). Each call prints one JSON line on stdout:
 *
 *   {"p":NAME,"t":THREAD,"op":..,"o":LABEL,"id":HEX,"v":N,"r":..,"e":ERROR,"s":START,"f":END}
 *
 * op is create, set, get, use, destroy, login or sign (with the permanent key). r is ok, none (no
 * such object), no (write refused, with no effect), maybe (write with unknown outcome), fail
 * (nothing learned) or wrong (the signature does not verify). Times are CLOCK_MONOTONIC
 * nanoseconds. "weak":1 marks a read that may be stale because another client may have changed the
 * object. The label identifies the call that created an object, even if no reply arrived; v is its
 * CKA_ID. OpenSSL verifies signatures with the public key from the creation reply.
 *
 *   chaos_client CONF KEYRING PIN_FILE SECONDS SEED NAME */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include <openssl/core_names.h>
#include <openssl/ecdsa.h>
#include <openssl/evp.h>
#include <p11-kit/pkcs11.h>

#include "base/bytes.h"
#include "base/clock.h"
#include "base/err.h"
#include "client/include/ringkeep.h"
#include "proto/key/template.h"

#define OBJECTS 24u      /* keys that this client owns at a time */
#define FOREIGN 16u      /* other clients' keys that it remembers */
#define MAX_LISTED 8192u /* maximum objects in one listing */
#define THREADS 4u
#define POINT 65u
#define LABEL 32u

struct object {
    char label[LABEL]; /* empty in an unused slot */
    uint8_t id[16], public_id[16], point[POINT];
};

struct seen {
    char label[LABEL];
    uint8_t id[16];
    uint64_t value;
};

struct worker {
    unsigned number;
    uint64_t randomness; /* xorshift, never 0 */
    struct seen *seen;
    size_t seen_count;
};

struct call {
    const struct worker *worker;
    const char *op;
    char label[LABEL];
    const uint8_t *id;
    uint64_t value, start;
    bool weak, second;
};

static struct ringkeep_client *client;
static uint8_t keyring_id[16];
static char password[256];
static const char *name;
static uint64_t end_ns;
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER; /* guards the data below and stdout */
static struct object own[OBJECTS], foreign[FOREIGN];
static uint64_t numbers;

static uint64_t now_ns(void)
{
    return clock_system()->mono_ns(clock_system()->impl);
}

static uint64_t random_below(struct worker *w, uint64_t below)
{
    w->randomness ^= w->randomness << 13;
    w->randomness ^= w->randomness >> 7;
    w->randomness ^= w->randomness << 17;
    return w->randomness % below;
}

static uint64_t next_number(void)
{
    (void)pthread_mutex_lock(&lock);
    const uint64_t n = ++numbers;
    (void)pthread_mutex_unlock(&lock);
    return n;
}

/* -- history records -- */

static struct call begin(const struct worker *w,
                         const char *op,
                         const char *label,
                         const uint8_t *id)
{
    struct call c = { .worker = w, .op = op, .id = id };
    (void)snprintf(c.label, sizeof c.label, "%s", label);
    c.start = now_ns();
    return c;
}

static void note(const struct call *c, const char *outcome, int error)
{
    char hex[33] = "";
    const uint64_t end = now_ns();
    (void)pthread_mutex_lock(&lock);
    printf("{\"p\":\"%s\",\"t\":%u,\"op\":\"%s\",\"o\":\"%s\",\"id\":\"%s\",\"v\":%llu,\"r\":\"%"
           "s\",\"e\":%d,"
           "\"s\":%llu,\"f\":%llu%s%s}\n",
           name, c->worker->number, c->op, c->label,
           c->id == NULL ? "" : hex_from(bytes_of(c->id, 16), hex), (unsigned long long)c->value,
           outcome, error, (unsigned long long)c->start, (unsigned long long)end,
           c->weak ? ",\"weak\":1" : "", c->second ? ",\"second\":1" : "");
    (void)pthread_mutex_unlock(&lock);
}

/* Sleeps 20 ms after a failure, to avoid a tight retry loop. */
static void back_off(int error)
{
    const struct timespec t = { 0, 20000000 };
    if (error != ERR_OK && error != ERR_NOTFOUND) {
        (void)nanosleep(&t, NULL);
    }
}

static void note_write(const struct call *c, int error)
{
    note(c,
         error == ERR_OK         ? "ok"
         : error == ERR_NOTFOUND ? "none"
         : error == ERR_REFUSED  ? "no"
                                 : "maybe",
         error);
    back_off(error);
}

static void note_read(const struct call *c, int error)
{
    note(c, error == ERR_OK ? "ok" : error == ERR_NOTFOUND ? "none" : "fail", error);
    back_off(error);
}

/* -- calls ------------------------------------------------------------------------------ */

static enum err fill_templates(const char *label, struct buf *private_list, struct buf *public_list)
{
    static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    static const uint8_t zero[8];
    TRY(template_put_bool(public_list, CKA_TOKEN, true));
    TRY(template_put(public_list, CKA_EC_PARAMS, bytes_of(p256, sizeof p256)));
    TRY(template_put_bool(private_list, CKA_TOKEN, true));
    TRY(template_put(private_list, CKA_ID, bytes_of(zero, sizeof zero)));
    return template_put(private_list, CKA_LABEL, bytes_of_text(label));
}

static bool on_made(void *arg, const struct ringkeep_object *o)
{
    struct object *object = arg;
    struct bytes point;
    memcpy(o->is_private ? object->id : object->public_id, o->object_id, 16);
    if (!o->is_private &&
        template_get(bytes_of(o->attributes, o->attributes_size), CKA_EC_POINT, &point) == ERR_OK &&
        point.size >= POINT) {
        memcpy(object->point, point.data + point.size - POINT, POINT);
    }
    return true;
}

static int create(struct worker *w, const char *label, struct object *out)
{
    BUF_SCOPED private_list = { 0 };
    BUF_SCOPED public_list = { 0 };
    memset(out, 0, sizeof *out);
    struct call c = begin(w, "create", label, out->id);
    int error = fill_templates(label, &private_list, &public_list);
    if (error == ERR_OK) {
        error = ringkeep_generate(client, keyring_id, CKM_EC_KEY_PAIR_GEN, private_list.data,
                                  private_list.size, public_list.data, public_list.size, true,
                                  on_made, out);
    }
    note_write(&c, error);
    if (error == ERR_OK) {
        memcpy(out->label, label, LABEL);
    }
    return error;
}

static EVP_PKEY *public_key(const uint8_t point[POINT])
{
    char group[] = "prime256v1";
    uint8_t copy[POINT];
    EVP_PKEY *key = NULL;
    EVP_PKEY_CTX *ctx = EVP_PKEY_CTX_new_from_name(NULL, "EC", NULL);
    memcpy(copy, point, POINT);
    OSSL_PARAM params[] = {
        OSSL_PARAM_construct_utf8_string(OSSL_PKEY_PARAM_GROUP_NAME, group, 0),
        OSSL_PARAM_construct_octet_string(OSSL_PKEY_PARAM_PUB_KEY, copy, POINT),
        OSSL_PARAM_construct_end(),
    };
    if (ctx != NULL && EVP_PKEY_fromdata_init(ctx) == 1) {
        (void)EVP_PKEY_fromdata(ctx, &key, EVP_PKEY_PUBLIC_KEY, params);
    }
    EVP_PKEY_CTX_free(ctx);
    return key;
}

static bool verifies(const uint8_t point[POINT],
                     const uint8_t hash[32],
                     const uint8_t signature[64])
{
    bool good = false;
    uint8_t *der = NULL;
    ECDSA_SIG *pair = ECDSA_SIG_new();
    EVP_PKEY *key = public_key(point);
    EVP_PKEY_CTX *ctx = key == NULL ? NULL : EVP_PKEY_CTX_new(key, NULL);
    BIGNUM *r = BN_bin2bn(signature, 32, NULL), *s = BN_bin2bn(signature + 32, 32, NULL);
    if (pair != NULL && ctx != NULL && ECDSA_SIG_set0(pair, r, s) == 1) {
        const int size = i2d_ECDSA_SIG(pair, &der);
        good = size > 0 && EVP_PKEY_verify_init(ctx) == 1 &&
               EVP_PKEY_verify(ctx, der, (size_t)size, hash, 32) == 1;
    }
    OPENSSL_free(der);
    EVP_PKEY_CTX_free(ctx);
    EVP_PKEY_free(key);
    ECDSA_SIG_free(pair);
    return good;
}

/* Signs, and verifies unless the key is another client's, whose public point is unknown. */
static void use(struct worker *w, const char *op, const struct object *o, bool weak)
{
    const struct ringkeep_key key = { .object_id = o->id };
    uint8_t hash[32], signature[256];
    size_t size = sizeof signature;
    for (unsigned i = 0; i < sizeof hash; i++) {
        hash[i] = (uint8_t)random_below(w, 256);
    }
    struct call c = begin(w, op, o->label, o->id);
    c.weak = weak;
    const int error = ringkeep_operate(client, keyring_id, RINGKEEP_SIGN, &key, CKM_ECDSA, NULL, 0,
                                       hash, sizeof hash, NULL, 0, signature, &size);
    const bool known = !bytes_all_zero(bytes_of(o->point, POINT));
    if (error == ERR_OK && (size != 64 || (known && !verifies(o->point, hash, signature)))) {
        note(&c, "wrong", 0);
    } else {
        note_read(&c, error);
    }
}

static void change(struct worker *w, const struct object *o)
{
    BUF_SCOPED list = { 0 };
    uint8_t value[8];
    struct call c = begin(w, "set", o->label, o->id);
    c.value = next_number() << 8 | w->number;
    c.value = c.value << 8 | (uint8_t)name[0];
    put_u64(value, c.value);
    int error = template_put(&list, CKA_ID, bytes_of(value, 8));
    if (error == ERR_OK) {
        error =
            ringkeep_set_attributes(client, keyring_id, o->id, list.data, list.size, NULL, NULL);
    }
    note_write(&c, error);
}

static void destroy(struct worker *w, const struct object *o)
{
    struct call c = begin(w, "destroy", o->label, o->id);
    const int error = ringkeep_destroy(client, keyring_id, o->id);
    note_write(&c, error);
    if (error == ERR_OK && !bytes_all_zero(bytes_of(o->public_id, 16))) {
        (void)ringkeep_destroy(client, keyring_id, o->public_id);
    }
}

static int login(struct worker *w)
{
    struct call c = begin(w, "login", "", NULL);
    const int error =
        ringkeep_login(client, keyring_id, RINGKEEP_ROLE_KRCO, password, strlen(password));
    note_read(&c, error);
    return error;
}

static bool on_listed(void *arg, const struct ringkeep_object *o)
{
    struct worker *w = arg;
    const struct bytes list = bytes_of(o->attributes, o->attributes_size);
    struct bytes label, id;
    if (!o->is_private || template_get(list, CKA_LABEL, &label) != ERR_OK || label.size >= LABEL) {
        return true;
    }
    struct seen *s = &w->seen[w->seen_count++];
    memset(s, 0, sizeof *s);
    memcpy(s->label, label.data, label.size);
    memcpy(s->id, o->object_id, 16);
    if (template_get(list, CKA_ID, &id) == ERR_OK && id.size == 8) {
        s->value = get_u64(id.data);
    }
    return w->seen_count < MAX_LISTED;
}

static bool is_shared(const char *label)
{
    return label[0] == 's';
}

static bool is_own(const char *label)
{
    const size_t size = strlen(name);
    return strncmp(label + 2, name, size) == 0 && label[2 + size] == '.';
}

static void learn_foreign(struct worker *w)
{
    (void)pthread_mutex_lock(&lock);
    for (size_t i = 0; i < w->seen_count; i++) {
        const struct seen *s = &w->seen[i];
        if (is_shared(s->label) && !is_own(s->label)) {
            struct object *o = &foreign[random_below(w, FOREIGN)];
            memset(o, 0, sizeof *o);
            memcpy(o->label, s->label, LABEL);
            memcpy(o->id, s->id, 16);
        }
    }
    (void)pthread_mutex_unlock(&lock);
}

/* Lists the keyring, and records one read for each key that this client owned beforehand. */
static void list(struct worker *w)
{
    struct object before[OBJECTS];
    (void)pthread_mutex_lock(&lock);
    memcpy(before, own, sizeof before);
    (void)pthread_mutex_unlock(&lock);
    w->seen_count = 0;
    struct call c = begin(w, "get", "", NULL);
    const int error = ringkeep_find(client, keyring_id, on_listed, w);
    for (unsigned i = 0; i < OBJECTS; i++) {
        const struct seen *found = NULL;
        if (before[i].label[0] == 0) {
            continue;
        }
        for (size_t j = 0; j < w->seen_count && found == NULL; j++) {
            found = strcmp(w->seen[j].label, before[i].label) == 0 ? &w->seen[j] : NULL;
        }
        memcpy(c.label, before[i].label, LABEL);
        c.id = before[i].id;
        c.value = found == NULL ? 0 : found->value;
        c.weak = is_shared(c.label);
        note_read(&c, error != ERR_OK ? error : found == NULL ? ERR_NOTFOUND : ERR_OK);
    }
    if (error == ERR_OK) {
        learn_foreign(w);
    }
}

/* -- threads ------------------------------------------------------------------------------ */

static void create_own(struct worker *w, unsigned slot)
{
    char label[LABEL] = "";
    struct object made;
    const uint64_t n = next_number();
    (void)snprintf(label, sizeof label, "%c.%s.%llu", n % 8 == 0 ? 's' : 'o', name,
                   (unsigned long long)n);
    if (create(w, label, &made) == ERR_OK) {
        (void)pthread_mutex_lock(&lock);
        own[slot] = made;
        (void)pthread_mutex_unlock(&lock);
    }
}

static void destroy_own(struct worker *w, unsigned slot, const struct object *o)
{
    destroy(w, o);
    (void)pthread_mutex_lock(&lock);
    if (strcmp(own[slot].label, o->label) == 0) {
        own[slot].label[0] = 0;
    }
    (void)pthread_mutex_unlock(&lock);
    use(w, "use", o, is_shared(o->label)); /* the key is gone: it must not sign */
}

static void work_on_foreign(struct worker *w, uint64_t what)
{
    (void)pthread_mutex_lock(&lock);
    const struct object o = foreign[random_below(w, FOREIGN)];
    (void)pthread_mutex_unlock(&lock);
    if (o.label[0] == 0) {
        return;
    }
    if (what < 20) {
        destroy(w, &o);
    } else if (what < 50) {
        change(w, &o);
    } else {
        use(w, "use", &o, true);
    }
}

static void work(struct worker *w)
{
    const unsigned slot = (unsigned)random_below(w, OBJECTS);
    const uint64_t what = random_below(w, 1000);
    (void)pthread_mutex_lock(&lock);
    const struct object o = own[slot];
    (void)pthread_mutex_unlock(&lock);
    if (what < 5) {
        (void)login(w);
    } else if (what < 30) {
        list(w);
    } else if (what < 80) {
        work_on_foreign(w, random_below(w, 100));
    } else if (o.label[0] == 0) {
        create_own(w, slot);
    } else if (what < 250) {
        destroy_own(w, slot, &o);
    } else if (what < 600) {
        change(w, &o);
    } else {
        use(w, "use", &o, is_shared(o.label));
    }
}

static void *run_writer(void *arg)
{
    struct worker *w = arg;
    w->seen = calloc(MAX_LISTED, sizeof *w->seen);
    while (w->seen != NULL && now_ns() < end_ns) {
        work(w);
    }
    free(w->seen);
    return NULL;
}

static void *run_signer(void *arg)
{
    struct worker *w = arg;
    struct object key = { 0 };
    char label[LABEL] = "";
    while (key.label[0] == 0 && now_ns() < end_ns) {
        (void)snprintf(label, sizeof label, "k.%s.%llu", name, (unsigned long long)next_number());
        (void)create(w, label, &key);
    }
    while (now_ns() < end_ns) {
        const struct timespec t = { 0, 5000000 };
        use(w, "sign", &key, false);
        (void)nanosleep(&t, NULL);
    }
    return NULL;
}

/* -- setup and final scan -- */

static int find_keyring(const char *label)
{
    struct ringkeep_slot slots[64];
    size_t count = 0;
    const int error = ringkeep_slots(client, slots, 64, &count);
    for (size_t i = 0; error == ERR_OK && i < count && i < 64; i++) {
        if (strcmp(slots[i].label, label) == 0) {
            memcpy(keyring_id, slots[i].keyring_id, 16);
            return ERR_OK;
        }
    }
    return error == ERR_OK ? ERR_NOTFOUND : error;
}

static int read_password(const char *path)
{
    FILE *f = fopen(path, "r");
    if (f == NULL || fgets(password, sizeof password, f) == NULL) {
        return ERR_IO;
    }
    (void)fclose(f);
    password[strcspn(password, "\n")] = 0;
    return ERR_OK;
}

/* Records every private key in the keyring. Runs when SECONDS is 0, after the faults. */
static void scan(struct worker *w)
{
    w->seen = calloc(MAX_LISTED, sizeof *w->seen);
    const uint64_t start = now_ns();
    const int error = w->seen == NULL ? ERR_NOMEM : ringkeep_find(client, keyring_id, on_listed, w);
    for (size_t i = 0; i < w->seen_count; i++) {
        struct call c = begin(w, "scan", w->seen[i].label, w->seen[i].id);
        c.start = start;
        c.value = w->seen[i].value;
        note(&c, "ok", 0);
    }
    struct call summary = begin(w, "scanned", "", NULL);
    summary.start = start;
    note_read(&summary, w->seen_count == MAX_LISTED ? ERR_FULL : error);
    free(w->seen);
}

int main(int argc, char **argv)
{
    pthread_t threads[THREADS];
    struct worker workers[THREADS] = { { 0 } };
    const char *text = "";
    if (argc != 7) {
        return 2;
    }
    name = argv[6];
    const uint64_t seconds = strtoull(argv[4], NULL, 10);
    for (unsigned i = 0; i < THREADS; i++) {
        workers[i] =
            (struct worker){ .number = i,
                             .randomness =
                                 (strtoull(argv[5], NULL, 10) + i + 1) * 0x9e3779b97f4a7c15u | 1 };
    }
    end_ns = now_ns() + seconds * 1000000000u;
    int error = ringkeep_open(argv[1], &client, &text);
    error = error != ERR_OK ? error : find_keyring(argv[2]);
    error = error != ERR_OK ? error : read_password(argv[3]);
    error = error != ERR_OK ? error : login(&workers[0]);
    if (error != ERR_OK) {
        (void)fprintf(stderr, "%s: %s %s\n", name, ringkeep_error_text(error),
                      text == NULL ? "" : text);
        return 1;
    }
    if (seconds == 0) {
        scan(&workers[0]);
    }
    for (unsigned i = 0; seconds != 0 && i < THREADS; i++) {
        if (pthread_create(&threads[i], NULL, i == 0 ? run_signer : run_writer, &workers[i]) != 0) {
            return 1;
        }
    }
    for (unsigned i = 0; seconds != 0 && i < THREADS; i++) {
        (void)pthread_join(threads[i], NULL);
    }
    ringkeep_close(client);
    return 0;
}
