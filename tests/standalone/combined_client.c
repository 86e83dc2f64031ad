/* SPDX-License-Identifier: Apache-2.0 */
/* Makes many concurrent calls for the same keys, so that the library combines them, and compares
 * each result with OpenSSL's. It prints how often each result occurred, or exits with 1 at a
 * difference. RINGKEEP_CONF names the client, and SEED determines the inputs. The working directory
 * holds the keys as NAME.pem. With KEYS=mixed, `import` stores more keys of the same types instead,
 * and the other commands spread their calls over them. KEYS=guarded also uses the key "guarded".
 *
 *   combined_client KEYRING PIN_FILE COMMAND
 *     import                             stores the keys
 *     threads|queues|all [SIGNAL PID]    mixes valid and invalid inputs; `all` also closes a queue
 *     busy SIGNAL PID                    keeps a worker busy with RSA, and accepts any error
 *     sign LABEL                         signs from a queue, and accepts any error
 *     authorized LABEL                   the same, with the key's authorization in every other call
 *     repeat LABEL                       signs the same data 16 times from a queue
 *     verify LABEL                       verifies valid and invalid signatures from a queue
 *     destroy LABEL CONF                 signs before and after another client destroys the key
 *     padding                            decrypts from a queue, always with invalid padding
 *
 * The signal is sent while calls are in flight. The process LAUNCHER, if set, is paused first. */
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include "client/include/ringkeep_ha.h"
#include "proto/inputs.h"
#include "tests/lib/fixture/client.h"
#include "tests/lib/reference.h"

#define THREADS 24u
#define THREAD_CALLS 6u
#define QUEUES 2u
#define QUEUE_CALLS 32u
#define LAST_QUEUE_CALLS (2 * LIMIT_INPUTS + 16u) /* fills two requests */
#define BURST 1024u
#define REPEATS 16u
#define DEPTH 256u
#define PADDING_ERRORS 4u /* too few to start the delay */
#define BLOCK 16u
#define GCM_IV 12u
#define RSA_BYTES 256u
#define OAEP_MAX 190u
#define SECRET 32u
#define ERRORS 256u

/* The last of the KEYS is a session key. Each later one stands in for its `base`. Those from
 * RARE on cannot share a request with other keys, or fail. */
enum { ECDSA, RSA_SIGN, ED25519, HMAC_SHA, OAEP, CBC, GCM, GCM_SESSION, KEYS };
enum { RARE = KEYS + 8, MARKED = RARE, GUARDED = RARE + 5, ALL_KEYS };
static struct key {
    const char *label;
    CK_KEY_TYPE type;
    uint64_t mechanism;
    struct reference reference;
    uint8_t id[2][ID_SIZE], secret[SECRET]; /* id[1] is that of a public key */
    unsigned base;
    int wanted; /* from a private or secret key */
} keys[ALL_KEYS] = {
    { "ec", CKK_EC, CKM_ECDSA_SHA256, .reference = { .name = "SHA256" } },
    { "rsa", CKK_RSA, CKM_SHA256_RSA_PKCS,
      .reference = { .name = "SHA256", .padding = RSA_PKCS1_PADDING } },
    { "ed", CKK_EC_EDWARDS, .mechanism = CKM_EDDSA },
    { "hmac", CKK_GENERIC_SECRET, CKM_SHA256_HMAC, .reference = { .name = "SHA256" } },
    { "oaep", CKK_RSA, CKM_RSA_PKCS_OAEP,
      .reference = { .name = "SHA256", .padding = RSA_PKCS1_OAEP_PADDING } },
    { "cbc", CKK_AES, CKM_AES_CBC_PAD, .reference = { .name = "CBC" } },
    { "gcm", CKK_AES, CKM_AES_GCM, .reference = { .name = "GCM", .tag = BLOCK } },
    { "session", CKK_AES, CKM_AES_GCM, .reference = { .name = "GCM", .tag = BLOCK } },
    { "ec2", .base = ECDSA },
    { "ec3", .base = ECDSA },
    { "rsa2", .base = RSA_SIGN },
    { "ed2", .base = ED25519 },
    { "hmac2", .base = HMAC_SHA },
    { "oaep2", .base = OAEP },
    { "cbc2", .base = CBC },
    { "gcm2", .base = GCM },
    [MARKED] = { "marked", .base = ECDSA },
    { "disabled", .base = ECDSA, .wanted = ERR_KEY_DISABLED },
    { "gcm-disabled", .base = GCM, .wanted = ERR_KEY_DISABLED },
    { "hmac-missing", .base = HMAC_SHA, .wanted = ERR_NOTFOUND },
    { "missing", .base = ECDSA, .wanted = ERR_NOTFOUND },
    [GUARDED] = { "guarded", .base = ECDSA, .wanted = ERR_APPROVAL },
};

enum flaw { BAD_PARAMETER, BAD_LENGTH, BAD_CONTENT, FLAWS };
enum sizes { SHORT, MEDIUM, ANY, SIZES };
struct call {
    unsigned key, answers; /* one of the KEYS */
    const struct key *used;
    struct reference reference;
    struct ringkeep_use use;
    struct ringkeep_data parameter;
    struct bytes plain;
    uint8_t *made, *out; /* OpenSSL's signature or ciphertext, and the library's result */
    size_t out_size;
    int wanted, error;
    bool may_cancel;
};
struct caller {
    pthread_t thread;
    struct call *calls;
    unsigned count;
    bool queues, closes;
};

static struct client_fixture f;
static struct call calls[BURST];
static uint8_t noise[2 * LIMIT_DATA], blob[LIMIT_BLOB];
static size_t blob_size;
static unsigned short generator[3];
static unsigned tally[ERRORS], padding_errors, marked, key_count = KEYS;
static pthread_barrier_t start;
static struct {
    int signal, pid, launcher;
    atomic_int countdown; /* answers until the signal is sent */
} fault;

static unsigned below(size_t bound)
{
    return (unsigned)((size_t)nrand48(generator) % bound);
}

static struct bytes some_bytes(size_t size)
{
    return bytes_of(noise + below(sizeof noise - size), size);
}

/* -- keys -- */

static void load_key(struct key *k)
{
    char path[32];
    if (k >= keys + KEYS) {
        k->type = keys[k->base].type;
        k->mechanism = keys[k->base].mechanism;
        k->reference = keys[k->base].reference;
        k->reference.pair = NULL;
        memset(k->id, (int)(k - keys), sizeof k->id); /* remains if the key is missing */
    } else {
        k->base = (unsigned)(k - keys);
    }
    k->reference.row = mechanism_find(k->mechanism);
    k->reference.hashes = true;
    if (k->type == CKK_AES || k->type == CKK_GENERIC_SECRET) {
        IS(EVP_Digest(k->label, strlen(k->label), k->secret, NULL, EVP_sha256(), NULL), 1);
        k->reference.secret = bytes_of(k->secret, SECRET);
        return;
    }
    (void)snprintf(path, sizeof path, "%s.pem", k->label);
    BIO *file = BIO_new_file(path, "r");
    OK(file == NULL || PEM_read_bio_PrivateKey(file, &k->reference.pair, NULL, NULL) == NULL);
    BIO_free(file);
}

static void import_object(unsigned key, CK_OBJECT_CLASS class)
{
    static struct token_template t;
    const struct key *k = &keys[key];
    if (class == CKO_SECRET_KEY) {
        token_begin(&t, class, k->type);
        token_put(&t, CKA_VALUE, k->secret, SECRET);
    } else {
        token_describe(&t, class, k->type, k->reference.pair);
    }
    if (class != CKO_PUBLIC_KEY) {
        token_put_true(&t, k->base < OAEP ? CKA_SIGN : CKA_DECRYPT);
    }
    if (class != CKO_PRIVATE_KEY) {
        token_put_true(&t, k->base < OAEP ? CKA_VERIFY : CKA_ENCRYPT);
    }
    token_put_true(&t, CKA_TOKEN);
    token_put(&t, CKA_LABEL, k->label, strlen(k->label));
    (void)token_create_object(&t);
}

static void import_keys(const char *pin_file)
{
    token_login(pin_file);
    for (unsigned key = key_count > KEYS ? KEYS : 0; key < key_count; key++) {
        if (key == GCM_SESSION || keys[key].wanted == ERR_NOTFOUND) {
            continue;
        }
        if (keys[key].reference.pair == NULL) {
            import_object(key, CKO_SECRET_KEY);
        } else {
            import_object(key, CKO_PRIVATE_KEY);
            import_object(key, CKO_PUBLIC_KEY);
        }
    }
    OK(token.p11->C_Finalize(NULL));
}

static bool keep_id(void *arg, const struct ringkeep_object *o)
{
    struct bytes label = { 0 };
    (void)arg;
    (void)ringkeep_get(o, CKA_LABEL, &label.data, &label.size);
    for (struct key *k = keys; k < keys + key_count; k++) {
        if (bytes_equal(label, bytes_of(k->label, strlen(k->label)))) {
            memcpy(k->id[!o->is_private], o->object_id, ID_SIZE);
        }
    }
    return true;
}

static bool keep_blob(void *arg, const struct ringkeep_object *o)
{
    (void)arg;
    blob_size = o->blob_size;
    memcpy(blob, o->blob, blob_size);
    return true;
}

static void import_session_key(void)
{
    struct ringkeep_data t = { 0 };
    OK(ringkeep_put_number(&t, CKA_CLASS, CKO_SECRET_KEY));
    OK(ringkeep_put_number(&t, CKA_KEY_TYPE, CKK_AES));
    OK(ringkeep_import(f.client, f.keyring_id, t.data, t.size, keys[GCM_SESSION].secret, SECRET,
                       false, keep_blob, NULL));
    ringkeep_data_free(&t);
}

/* -- inputs -- */

/* Short inputs fill a request by their count, and the others by their bytes. */
static size_t some_size(enum sizes sizes)
{
    const unsigned choice = below(32);
    if (choice == 0) {
        return 0;
    }
    if (sizes == SHORT) {
        return below(4 * (size_t)BLOCK);
    }
    if (sizes == MEDIUM) {
        return below(LIMIT_INPUT_BYTES / 2);
    }
    if (choice == 1) {
        return LIMIT_DATA - below(2) * below(LIMIT_DATA - LIMIT_INPUT_BYTES);
    }
    if (choice < 12) { /* at the limit, with or without a signature */
        return LIMIT_INPUT_BYTES - INPUT_HEAD - SECRET * below(10) + below(3) - 1;
    }
    return below(LIMIT_INPUT_BYTES);
}

static void choose_parameter(struct call *c)
{
    struct reference *r = &c->reference;
    if (c->key == CBC) {
        r->iv = some_bytes(BLOCK);
        c->use.parameter = r->iv.data;
        c->use.parameter_size = BLOCK;
        return;
    }
    if (c->key == OAEP) {
        OK(ringkeep_parameter_oaep(&c->parameter, CKM_SHA256, CKG_MGF1_SHA256, NULL, 0));
    } else if (c->key >= GCM) {
        r->iv = some_bytes(below(2) == 0 ? 0 : GCM_IV);
        r->aad = some_bytes(below(16) == 0 ? below(LIMIT_INPUT_BYTES) : some_size(SHORT));
        OK(ringkeep_parameter_gcm(&c->parameter, r->iv.data, r->iv.size, r->aad.data, r->aad.size,
                                  8 * BLOCK));
    }
    c->use.parameter = c->parameter.data;
    c->use.parameter_size = c->parameter.size;
}

/* Without an IV in the parameter, `core_iv` is used and appended. */
static size_t encrypt_input(struct call *c, const uint8_t *core_iv)
{
    struct reference r = c->reference;
    if (c->key == OAEP) {
        return reference_rsa(&r, true, c->plain, c->made);
    }
    if (r.iv.size > 0) {
        return reference_encrypt(&r, c->plain, c->made);
    }
    r.iv = bytes_of(core_iv, GCM_IV);
    const size_t size = reference_encrypt(&r, c->plain, c->made);
    bytes_copy(c->made + size, r.iv);
    return size + GCM_IV;
}

/* Returns the key, or one that stands in for it. The library stops mixing keys if a member declines
 * many inputs, so the rare keys must stay rare. */
static const struct key *some_key(unsigned base, bool public)
{
    const unsigned end = key_count > KEYS && (public || below(4) > 0) ? RARE : key_count;
    const struct key *k = &keys[base];
    while (key_count > KEYS && (k = &keys[below(end)])->base != base) {
    }
    return k;
}

/* An inverse call verifies or decrypts. */
static void prepare(struct call *c, unsigned key, bool inverse, size_t size)
{
    const bool signs = key < OAEP, public = keys[key].reference.pair != NULL && signs == inverse;
    const struct key *k = some_key(key, public);
    *c = (struct call){ .key = key, .used = k, .reference = k->reference, .wanted = k->wanted };
    c->out_size = size + RSA_BYTES;
    c->plain = some_bytes(key == OAEP ? size % (OAEP_MAX + 1) : size);
    if (k == &keys[GUARDED]) { /* other data would need a request for approval of its own */
        c->plain = bytes_of(noise, SECRET);
    }
    c->made = malloc(c->out_size);
    c->out = malloc(c->out_size);
    c->use = (struct ringkeep_use){ .operation = signs ? RINGKEEP_SIGN : RINGKEEP_ENCRYPT,
                                    .key.object_id = k->id[public],
                                    .mechanism = k->mechanism,
                                    .data = c->plain.data,
                                    .data_size = c->plain.size };
    if (key == GCM_SESSION) {
        c->use.key = (struct ringkeep_key){ .blob = blob, .blob_size = blob_size };
    }
    choose_parameter(c);
    if (inverse && signs) {
        c->use.operation = RINGKEEP_VERIFY;
        c->use.signature = c->made;
        c->use.signature_size = reference_sign(&c->reference, c->plain, c->made);
    } else if (inverse) {
        c->use.operation = RINGKEEP_DECRYPT;
        c->use.data = c->made;
        c->use.data_size = encrypt_input(c, some_bytes(GCM_IV).data);
    }
}

/* Makes the last byte of the padding larger than a block. */
static void spoil_padding(struct call *c)
{
    c->made[c->use.data_size - BLOCK - 1] ^= 0x80;
    c->wanted = ERR_DATA_INVALID;
}

/* The call stays valid if its operation cannot have this flaw. */
static void spoil(struct call *c, enum flaw flaw)
{
    const bool verifies = c->use.operation == RINGKEEP_VERIFY;
    const bool decrypts = c->use.operation == RINGKEEP_DECRYPT;
    if (flaw == BAD_PARAMETER) {
        c->use.parameter = "\xff\xff\xff";
        c->use.parameter_size = 3;
        c->wanted = ERR_MECHANISM_PARAM;
    } else if (flaw == BAD_LENGTH && verifies) {
        c->use.signature_size--;
        c->wanted = ERR_SIGNATURE_LENGTH;
    } else if (flaw == BAD_LENGTH && decrypts) {
        c->use.data_size = BLOCK - 1;
        c->wanted = ERR_DATA_LENGTH;
    } else if (verifies) {
        c->made[1 + below(c->use.signature_size - 1)] ^= 1;
        c->wanted = ERR_SIGNATURE_INVALID;
    } else if (decrypts && c->key != CBC) {
        c->made[c->use.data_size - 1 - below(BLOCK)] ^= 1;
        c->wanted = ERR_DATA_INVALID;
    } else if (decrypts && c->plain.size >= BLOCK && padding_errors++ < PADDING_ERRORS) {
        spoil_padding(c);
    }
}

/* -- results -- */

static bool is_right(struct call *c)
{
    const struct bytes got = bytes_of(c->out, c->out_size);
    if (c->use.operation == RINGKEEP_SIGN) {
        return reference_verify(&c->reference, c->plain, got);
    }
    if (c->use.operation == RINGKEEP_VERIFY) {
        return got.size == 0;
    }
    if (c->use.operation == RINGKEEP_DECRYPT) {
        return bytes_equal(got, c->plain);
    }
    if (c->key == OAEP) {
        const size_t size = reference_rsa(&c->reference, false, got, c->made);
        return bytes_equal(bytes_of(c->made, size), c->plain);
    }
    return bytes_equal(got, bytes_of(c->made, encrypt_input(c, c->out + c->plain.size + BLOCK)));
}

/* The core's IVs must differ, even within one request. */
static bool repeats_iv(const struct call *c)
{
    static uint8_t seen[2 * KEYS * BURST][GCM_IV];
    static size_t count;
    if (c->key < GCM || c->use.operation != RINGKEEP_ENCRYPT || c->reference.iv.size > 0) {
        return false;
    }
    const void *iv = memcpy(seen[count], c->out + c->out_size - GCM_IV, GCM_IV);
    return memmem(seen, GCM_IV * count++, iv, GCM_IV) != NULL;
}

static void check(unsigned count, bool any_error)
{
    for (struct call *c = calls; c < calls + count; c++) {
        (void)snprintf(token.doing, sizeof token.doing,
                       "call %td, operation %d of %zu bytes with key %s, gave %s", c - calls,
                       (int)c->use.operation, c->use.data_size, c->used->label,
                       err_name((enum err)c->error));
        IS(c->answers, 1);
        if (!any_error && !(c->may_cancel && c->error == ERR_CANCELLED)) {
            IS(c->error, c->wanted);
        }
        OK(c->error == ERR_OK && (!is_right(c) || repeats_iv(c)));
        tally[(unsigned)c->error % ERRORS]++;
        marked += c->used == &keys[MARKED] && c->error == ERR_OK;
        ringkeep_data_free(&c->parameter);
        free(c->made);
        free(c->out);
    }
}

/* -- callers -- */

static void note_answer(struct call *c, int error)
{
    c->error = error;
    c->answers++;
    if (--fault.countdown == 0 && fault.pid > 0) {
        if (fault.launcher > 0) {
            OK(kill(fault.launcher, SIGSTOP));
        }
        OK(kill(fault.pid, fault.signal));
    }
}

static void on_done(void *arg, const struct ringkeep_result *result)
{
    struct call *c = arg;
    OK(result->size > c->out_size || (result->error != ERR_OK && result->size > 0));
    c->out_size = result->size;
    bytes_copy(c->out, bytes_of(result->data, result->size));
    note_answer(c, result->error);
}

/* A closing caller polls its last calls only once, which sends them. */
static void run_queue(const struct caller *w, struct ringkeep_queue *q)
{
    for (unsigned i = 0; i < w->count; i++) {
        while (ringkeep_queue_pending(q) == DEPTH) {
            (void)ringkeep_queue_poll(q, 1000);
        }
        if (w->closes && i == w->count / 2) {
            (void)ringkeep_queue_poll(q, 1000);
        }
        w->calls[i].may_cancel = w->closes;
        OK(ringkeep_queue_operate(q, &w->calls[i].use, on_done, &w->calls[i]));
    }
    (void)ringkeep_queue_poll(q, 0);
    while (!w->closes && ringkeep_queue_pending(q) > 0) {
        (void)ringkeep_queue_poll(q, 1000);
    }
    ringkeep_queue_close(q);
}

static struct ringkeep_queue *open_queue(void)
{
    struct ringkeep_queue *q = NULL;
    OK(ringkeep_queue_open(f.client, f.keyring_id, DEPTH, 0, &q));
    return q;
}

static void *run_caller(void *arg)
{
    const struct caller *w = arg;
    if (w->queues) {
        struct ringkeep_queue *q = open_queue();
        (void)pthread_barrier_wait(&start);
        run_queue(w, q);
        return NULL;
    }
    (void)pthread_barrier_wait(&start);
    for (struct call *c = w->calls; c < w->calls + w->count; c++) {
        note_answer(c,
                    ringkeep_operate_with(f.client, f.keyring_id, &c->use, c->out, &c->out_size));
    }
    return NULL;
}

/* Most calls of a round share a key and an operation. */
static void run_round(unsigned round, unsigned threads, unsigned queues)
{
    struct caller callers[THREADS + QUEUES];
    const enum sizes sizes = below(SIZES);
    unsigned count = 0;
    for (unsigned i = 0; i < threads + queues; i++) {
        callers[i] = (struct caller){ .calls = calls + count,
                                      .count = i < threads ? THREAD_CALLS : QUEUE_CALLS,
                                      .queues = i >= threads,
                                      .closes = i == THREADS };
        if (i == threads + QUEUES - 1) {
            callers[i].count = LAST_QUEUE_CALLS;
        }
        count += callers[i].count;
    }
    for (unsigned i = 0; i < count; i++) {
        const unsigned kind = below(16) == 0 ? below(2 * (size_t)KEYS) : round;
        prepare(&calls[i], kind / 2, kind % 2 == 1, some_size(sizes));
        if (below(4) == 0 && calls[i].wanted == ERR_OK) {
            spoil(&calls[i], below(FLAWS));
        }
    }
    OK(pthread_barrier_init(&start, NULL, threads + queues));
    for (unsigned i = 0; i < threads + queues; i++) {
        OK(pthread_create(&callers[i].thread, NULL, run_caller, &callers[i]));
    }
    for (unsigned i = 0; i < threads + queues; i++) {
        OK(pthread_join(callers[i].thread, NULL));
    }
    OK(pthread_barrier_destroy(&start));
    check(count, false);
}

/* -- commands -- */

static void mix(unsigned threads, unsigned queues)
{
    const unsigned first = below(2 * (size_t)KEYS);
    import_session_key();
    for (unsigned i = 0; i < 2 * KEYS; i++) {
        if (i == KEYS) {
            fault.countdown = 1 + (int)below(THREADS);
        }
        run_round((first + i) % (2 * KEYS), threads, queues);
    }
}

static void prepare_signatures(unsigned key)
{
    for (unsigned i = 0; i < BURST; i++) {
        prepare(&calls[i], key, false, SECRET);
    }
}

static void run_burst(unsigned count)
{
    fault.countdown = LIMIT_MULTIBUF;
    run_queue(&(struct caller){ .calls = calls, .count = count }, open_queue());
    check(count, true);
}

static void sign_same_data(void)
{
    for (unsigned i = 0; i < REPEATS; i++) {
        prepare(&calls[i], ECDSA, false, SECRET);
        calls[i].use.data = calls[i].plain.data = noise;
    }
    run_burst(REPEATS);
}

static void verify_signatures(void)
{
    for (unsigned i = 0; i < DEPTH; i++) {
        prepare(&calls[i], ECDSA, true, SECRET);
        if (below(4) == 0) {
            spoil(&calls[i], BAD_CONTENT);
        }
    }
    run_burst(DEPTH);
}

static void sign_authorized(void)
{
    static const char secret[] = "the-key-secret";
    static uint8_t authorization[ID_SIZE];
    OK(ringkeep_key_authorize(f.client, f.keyring_id, keys[ECDSA].id[0], secret, strlen(secret),
                              authorization));
    prepare_signatures(ECDSA);
    for (unsigned i = 0; i < BURST; i += 2) {
        calls[i].use.key.authorization = authorization;
        calls[i + 1].wanted = ERR_KEY_AUTH;
    }
    run_queue(&(struct caller){ .calls = calls, .count = BURST }, open_queue());
    check(BURST, false);
}

static void sign_and_destroy(const char *conf, const char *keyring, const char *pin_file)
{
    struct client_fixture other;
    OK(client_fixture_open(&other, conf, keyring, pin_file));
    prepare_signatures(ECDSA);
    run_burst(BURST);
    prepare_signatures(ECDSA);
    OK(ringkeep_destroy(other.client, other.keyring_id, keys[ECDSA].id[0]));
    run_burst(BURST);
    ringkeep_close(other.client);
}

static void decrypt_bad_padding(void)
{
    for (unsigned i = 0; i < LIMIT_INPUTS; i++) {
        prepare(&calls[i], CBC, true, BLOCK);
        spoil_padding(&calls[i]);
    }
    run_burst(LIMIT_INPUTS);
}

static void run_command(int argc, char **argv)
{
    const char *command = argv[3];
    const bool destroys = strcmp(command, "destroy") == 0;
    if (destroys || argc == 5) {
        keys[ECDSA].label = argv[4];
    }
    if (argc > 5 && !destroys) {
        fault.signal = (int)strtol(argv[argc - 2], NULL, 10);
        fault.pid = (int)strtol(argv[argc - 1], NULL, 10);
        OK(fault.pid <= 0);
    }
    const char *launcher = getenv("LAUNCHER");
    if (launcher != NULL) {
        fault.launcher = (int)strtol(launcher, NULL, 10);
    }
    OK(ringkeep_find_linearizable(f.client, f.keyring_id, keep_id, NULL));
    if (strcmp(command, "busy") == 0) {
        prepare_signatures(RSA_SIGN);
        run_burst(BURST);
    } else if (strcmp(command, "sign") == 0) {
        prepare_signatures(ECDSA);
        run_burst(BURST);
    } else if (strcmp(command, "repeat") == 0) {
        sign_same_data();
    } else if (strcmp(command, "verify") == 0) {
        verify_signatures();
    } else if (strcmp(command, "authorized") == 0) {
        sign_authorized();
    } else if (destroys) {
        sign_and_destroy(argv[5], argv[1], argv[2]);
    } else if (strcmp(command, "padding") == 0) {
        decrypt_bad_padding();
    } else {
        mix(strcmp(command, "queues") == 0 ? 0 : THREADS,
            strcmp(command, "threads") == 0 ? 0 : QUEUES);
    }
}

/* Counts the requests that went to another member, or to a group's second keyring. */
static uint64_t moved(void)
{
    struct ringkeep_counters counters;
    struct ringkeep_ha_state group;
    if (ringkeep_ha_state(f.client, f.keyring_id, &group) == ERR_OK) {
        return group.member[1].uses;
    }
    ringkeep_counters(f.client, &counters);
    return counters.failovers + counters.hedges;
}

int main(int argc, char **argv)
{
    const char *text = getenv("SEED");
    const uint64_t seed = strtoull(text == NULL ? "1" : text, NULL, 10);
    OK(argc < 4);
    memcpy(generator, &seed, sizeof generator);
    for (size_t i = 0; i < sizeof noise; i++) {
        noise[i] = (uint8_t)below(UINT8_MAX + 1);
    }
    const char *more = getenv("KEYS");
    if (more != NULL) {
        key_count = strcmp(more, "guarded") == 0 ? ALL_KEYS : GUARDED;
    }
    for (unsigned key = 0; key < key_count; key++) {
        load_key(&keys[key]);
    }
    if (strcmp(argv[3], "import") == 0) {
        import_keys(argv[2]);
        return 0;
    }
    OK(client_fixture_open(&f, getenv("RINGKEEP_CONF"), argv[1], argv[2]));
    run_command(argc, argv);
    for (unsigned e = 0; e < ERRORS; e++) {
        if (tally[e] > 0) {
            printf("%s %u\n", err_name((enum err)e), tally[e]);
        }
    }
    printf("marked %u\nmoved %llu\n", marked, (unsigned long long)moved());
    ringkeep_close(f.client);
    return 0;
}
