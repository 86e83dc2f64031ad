/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes a worker with up to 8 requests that use real blobs, templates and parameters. Each reply
 * must have a known error code, keep its sections within the reply buffer, and never contain the
 * bytes of a sensitive key known to the test. */
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "proto/backup/conflict.h"
#include "proto/envelope.h"
#include "proto/inputs.h"
#include "proto/key/inline_key.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"
#include "tests/fuzz/fuzz.h"
#include "tests/lib/core_commands.h"
#include "tests/lib/fixture/worker.h"

#define REQUESTS 8u
#define FIRST_DIGEST 250u /* mechanism indexes from here on select a digest */
#define DONE(call) fuzz_must((call) == ERR_OK, #call)

enum {
    ITEM_RSA_PUBLIC = 1,
    ITEM_RSA,
    ITEM_EC_PUBLIC,
    ITEM_EC,
    ITEM_AES,
    ITEM_KNOWN, /* an AES key whose bytes the test knows */
    ITEM_ID,
    ITEM_PSS,
    ITEM_OAEP,
    ITEM_GCM,
    ITEM_IV,
    ITEM_DIGEST,
    ITEM_TEMPLATE_AES,
    ITEM_TEMPLATE_EC,
    ITEM_TEMPLATE_IMPORT,
    ITEM_TEMPLATE_CHANGE,
    ITEM_TEMPLATE_CERT,
    ITEM_CHALLENGE,
    ITEM_ENVELOPE,
    ITEM_KEK,  /* wraps and unwraps */
    ITEM_OPEN, /* a secret that may be wrapped, revealed and copied */
    ITEM_WRAPPED,
    ITEM_TEMPLATE_DERIVED,
    ITEM_TEMPLATE_UNWRAPPED,
    ITEM_HKDF,
    ITEM_KBKDF,
    ITEM_ECDH,
    ITEM_CONTINUATION,
    ITEM_KEY_ENVELOPE, /* new authorization data for ITEM_OPEN */
    ITEM_RECORD,
    ITEM_INLINE,
    ITEM_SPLIT,   /* the stream section that asks for two segments */
    ITEM_SEGMENT, /* the state after the first segment */
    ITEM_SEGMENT_2,
    ITEM_CONFLICT,
    ITEMS
};

static const uint8_t known[32] = "a key whose bytes the test knows";
static const uint8_t sixteen[16] = "sixteen bytes...",
                     digest[32] = "a digest of thirty-two bytes....";
static struct worker_fixture fixture;
static struct buf pool[ITEMS];
static bool initialized;

static void put(unsigned item, struct bytes b)
{
    DONE(buf_append(&pool[item], b, LIMIT_RING_LARGE));
}

static void make_ecdh(struct bytes public_attributes)
{
    struct mechanism_ecdh p = { CKD_SHA256_KDF, bytes_of(digest, 9), { NULL, 0 } };
    DONE(template_get(public_attributes, CKA_EC_POINT, &p.point));
    DONE(mechanism_ecdh_append(&pool[ITEM_ECDH], &p));
}

static void make_inline(struct bytes public_attributes)
{
    static const uint32_t types[] = { CKA_CLASS, CKA_KEY_TYPE, CKA_MODULUS, CKA_PUBLIC_EXPONENT };
    BUF_SCOPED t = { 0 };
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        struct bytes value = { 0 };
        DONE(template_get(public_attributes, types[i], &value));
        DONE(template_put(&t, types[i], value));
    }
    put(ITEM_INLINE, bytes_of_text(INLINE_KEY_PREFIX));
    put(ITEM_INLINE, buf_bytes(&t));
}

static void make_keys(void)
{
    struct buf blob[2] = { { 0 }, { 0 } }, a[2] = { { 0 }, { 0 } };
    BUF_SCOPED t = { 0 };
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = SEAL_KEY_AES,
                                   .bits = 256,
                                   .usage = SEAL_ENCRYPT | SEAL_DECRYPT,
                                   .flags = SEAL_SENSITIVE | SEAL_MODIFIABLE,
                                   .material = bytes_of(known, sizeof known) };
    worker_fixture_rsa_pair(&fixture, blob, a);
    put(ITEM_RSA_PUBLIC, buf_bytes(&blob[0]));
    put(ITEM_RSA, buf_bytes(&blob[1]));
    make_inline(buf_bytes(&a[0]));
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    worker_fixture_ec_pair(&fixture, SEAL_CURVE_P256, blob, a);
    make_ecdh(buf_bytes(&a[0]));
    put(ITEM_EC_PUBLIC, buf_bytes(&blob[0]));
    put(ITEM_EC, buf_bytes(&blob[1]));
    worker_fixture_drop(blob, 2);
    worker_fixture_drop(a, 2);
    DONE(template_put_u64(&t, CKA_VALUE_LEN, 32));
    DONE(worker_fixture_generate(&fixture, CKM_AES_KEY_GEN, &t, &blob[0], &a[0]));
    put(ITEM_AES, buf_bytes(&blob[0]));
    worker_fixture_drop(blob, 1);
    worker_fixture_drop(a, 1);
    pool[ITEM_KNOWN] = worker_fixture_seal(&fixture, &info);
}

static void make_chunks(void)
{
    const struct mechanism_pss pss = { CKM_SHA256, CKG_MGF1_SHA256, 32 };
    const struct mechanism_oaep oaep = { CKM_SHA256, CKG_MGF1_SHA256, { NULL, 0 } };
    const struct mechanism_gcm gcm = { 128, bytes_of(sixteen, 12), bytes_of(digest, 5) };
    struct buf *import = &pool[ITEM_TEMPLATE_IMPORT], *cert = &pool[ITEM_TEMPLATE_CERT];
    static const struct restore_conflict conflict = { .name = "orders" };
    put(ITEM_CONFLICT, bytes_of(&conflict, sizeof conflict));
    put(ITEM_ID, bytes_of(sixteen, sizeof sixteen));
    put(ITEM_CHALLENGE, bytes_of(sixteen, sizeof sixteen));
    put(ITEM_IV, bytes_of(sixteen, sizeof sixteen));
    put(ITEM_DIGEST, bytes_of(digest, sizeof digest));
    DONE(mechanism_pss_append(&pool[ITEM_PSS], &pss));
    DONE(mechanism_oaep_append(&pool[ITEM_OAEP], &oaep));
    DONE(mechanism_gcm_append(&pool[ITEM_GCM], &gcm));
    DONE(template_put_u64(&pool[ITEM_TEMPLATE_AES], CKA_VALUE_LEN, 32));
    DONE(template_put_bool(&pool[ITEM_TEMPLATE_AES], CKA_SENSITIVE, true));
    DONE(template_put(&pool[ITEM_TEMPLATE_EC], CKA_EC_PARAMS,
                      worker_fixture_curve(SEAL_CURVE_P384)));
    DONE(template_put(&pool[ITEM_TEMPLATE_CHANGE], CKA_LABEL, bytes_of_text("label")));
    DONE(template_put_u64(import, CKA_CLASS, CKO_SECRET_KEY));
    DONE(template_put_u64(import, CKA_KEY_TYPE, CKK_AES));
    DONE(template_put_u64(cert, CKA_CLASS, CKO_DATA));
    DONE(template_put(cert, CKA_VALUE, bytes_of_text("value")));
    pool[ITEM_ENVELOPE] = worker_fixture_envelope(
        &fixture, buf_bytes(import), bytes_of(sixteen, 16), bytes_of(known, sizeof known));
}

static struct bytes sealed_secret(unsigned item, uint32_t usage, uint32_t flags)
{
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = item == ITEM_KEK ? SEAL_KEY_AES : SEAL_KEY_GENERIC,
                                   .bits = 256,
                                   .usage = usage,
                                   .flags = flags,
                                   .material = bytes_of(digest, sizeof digest) };
    pool[item] = worker_fixture_seal(&fixture, &info);
    return buf_bytes(&pool[item]);
}

static void make_parameters(void)
{
    const struct bytes text = bytes_of(digest, 9);
    const struct mechanism_hkdf hkdf = { true, true, CKM_SHA256, text, text };
    const struct mechanism_kbkdf kbkdf = { .prf = CKM_SHA256_HMAC };
    const struct mechanism_chunk counter = { MECHANISM_CHUNK_COUNTER, 32, { NULL, 0 } };
    const struct mechanism_chunk fixed = { MECHANISM_CHUNK_BYTES, 0, text };
    DONE(mechanism_hkdf_append(&pool[ITEM_HKDF], &hkdf));
    DONE(mechanism_kbkdf_append(&pool[ITEM_KBKDF], &kbkdf));
    DONE(mechanism_chunk_append(&pool[ITEM_KBKDF], &counter));
    DONE(mechanism_chunk_append(&pool[ITEM_KBKDF], &fixed));
}

/* Creates valid items for wrapping, derivation, multi-part signing and key authorization. */
static void make_wrapping(void)
{
    const uint32_t open = SEAL_EXTRACTABLE | SEAL_MODIFIABLE | SEAL_COPYABLE | SEAL_DESTROYABLE;
    uint8_t purpose[ENVELOPE_KEY_PURPOSE];
    struct blob_header h;
    (void)sealed_secret(ITEM_KEK, SEAL_WRAP | SEAL_UNWRAP, SEAL_SENSITIVE);
    DONE(blob_parse(sealed_secret(ITEM_OPEN, SEAL_SIGN | SEAL_VERIFY | SEAL_DERIVE, open), &h));
    put(ITEM_RECORD, bytes_of(sixteen, 1));
    DONE(template_put_u64(&pool[ITEM_TEMPLATE_UNWRAPPED], CKA_CLASS, CKO_SECRET_KEY));
    DONE(template_put_u64(&pool[ITEM_TEMPLATE_UNWRAPPED], CKA_KEY_TYPE, CKK_GENERIC_SECRET));
    DONE(template_put_u64(&pool[ITEM_TEMPLATE_DERIVED], CKA_KEY_TYPE, CKK_GENERIC_SECRET));
    DONE(template_put_u64(&pool[ITEM_TEMPLATE_DERIVED], CKA_VALUE_LEN, 32));
    DONE(worker_fixture_wrap(&fixture, CKM_RINGKEEP_KEY_WRAP, &pool[ITEM_KEK], &pool[ITEM_OPEN],
                             bytes_of(NULL, 0), &pool[ITEM_WRAPPED]));
    worker_fixture_request(&fixture, CORE_PART, FIXTURE_USER);
    fixture.request.mechanism = CKM_SHA256_RSA_PKCS;
    fixture.request.number = CONTINUATION_SIGN;
    fixture.request.section[0] = buf_bytes(&pool[ITEM_RSA]);
    fixture.request.section[1] = bytes_of(digest, sizeof digest);
    DONE(worker_fixture_answer(&fixture));
    pool[ITEM_CONTINUATION] = worker_fixture_take(&fixture, 0);
    envelope_key_purpose(ENVELOPE_KEY_ASSIGN, h.object_id, purpose);
    pool[ITEM_KEY_ENVELOPE] = worker_fixture_envelope(&fixture, bytes_of(purpose, sizeof purpose),
                                                      bytes_of(sixteen, 16), bytes_of(digest, 12));
}

static void make_segments(void)
{
    static const uint8_t sizes[16] = { [0] = 32, [8] = 16 };
    put(ITEM_SPLIT, bytes_of(sizes, sizeof sizes));
    DONE(worker_fixture_operate(&fixture, CORE_ENCRYPT, CKM_AES_GCM, &pool[ITEM_KNOWN],
                                buf_bytes(&pool[ITEM_GCM]), bytes_of(NULL, 0),
                                buf_bytes(&pool[ITEM_SPLIT])));
    BUF_SCOPED states = worker_fixture_take(&fixture, 0);
    for (unsigned i = 0; i < 2; i++) {
        fixture.request.section[2] = bytes_of(sixteen, sizeof sixteen);
        fixture.request.section[5] =
            bytes_of(states.data + i * CONTINUATION_SIZE, CONTINUATION_SIZE);
        DONE(worker_fixture_answer(&fixture));
        put(ITEM_SEGMENT + i, bytes_of(fixture.reply.section[0].data, CONTINUATION_SIZE));
    }
}

static struct bytes item(void *arg, unsigned which)
{
    (void)arg;
    return which < ITEMS ? buf_bytes(&pool[which]) : bytes_of(NULL, 0);
}

static void check_reply(const struct core_reply *r)
{
    fuzz_must(r->error < ERR_COUNT && strcmp(err_text(r->error), "unknown error") != 0,
              "an error of the table");
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        const struct bytes s = r->section[i];
        fuzz_must(s.size == 0 || (s.data >= fixture.out &&
                                  s.data + s.size <= fixture.out + sizeof fixture.out),
                  "sections lie in the reply");
        fuzz_must(s.size < sizeof known || memmem(s.data, s.size, known, sizeof known) == NULL,
                  "a sensitive key does not leave the core");
    }
}

static void check_results(const struct core_request *q, const struct core_reply *r)
{
    const size_t space =
        input_results_space(q->section[CORE_IN(SIGN, inputs)].size, inputs_count(q));
    struct input_results results;
    DONE(input_results_decode(r->section[CORE_RESULT], inputs_count(q), &results));
    fuzz_must(r->section[CORE_RESULT].size <= space, "the results fit their ring slot");
    unsigned ran = 0;
    for (unsigned i = 0; i < results.count; i++) {
        ran += !input_is_declined(inputs_are_mixed(q), results.of[i].error);
    }
    fuzz_must((uint8_t)r->number + (r->number >> INPUTS_FAILED_SHIFT) == ran,
              "the reply counts each result once");
}

/* Maps an index to a mechanism. Digests are not in the mechanism table, so they use the indexes
 * from FIRST_DIGEST up. */
static uint64_t mechanism_of(uint64_t index)
{
    static const uint64_t digests[] = { CKM_SHA_1, CKM_SHA256, CKM_SHA512, CKM_SHA3_256 };
    size_t rows = 0;
    const struct mechanism_row *row = mechanism_rows(&rows);
    return index >= FIRST_DIGEST ? digests[(index - FIRST_DIGEST) % 4] : row[index % rows].number;
}

static void ask(struct fuzz_input *in)
{
    static struct fuzz_request q;
    fuzz_request_read(in, item, NULL, &q);
    /* Skip RSA key generation: it takes seconds and exercises no further parser. */
    const bool slow = q.row->command == CORE_GENERATE_PAIR || q.row->command == CORE_CA_CREATE;
    q.request.mechanism = mechanism_of(q.request.mechanism);
    if (q.row->runs != CORE_RUNS_WORKER || !core_command_fits(q.row, &q.request) ||
        (slow && q.request.mechanism == CKM_RSA_PKCS_KEY_PAIR_GEN)) {
        return;
    }
    q.request.handle = q.handle;
    fixture.request = q.request;
    memcpy(fixture.request.request_id, sixteen, sizeof fixture.request.request_id);
    (void)worker_fixture_answer(&fixture);
    check_reply(&fixture.reply);
    if (fixture.reply.error == ERR_OK && inputs_are_in(&fixture.request)) {
        check_results(&fixture.request, &fixture.reply);
    }
}

static void prepare(void)
{
    if (!initialized) {
        worker_fixture_open(&fixture);
        worker_fixture_policy(&fixture, POLICY_DIGEST_KEY, 1);
        make_keys();
        make_chunks();
        make_parameters();
        make_wrapping();
        make_segments();
        initialized = true;
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    prepare();
    for (unsigned i = 0; i < REQUESTS && in.left > 0; i++) {
        ask(&in);
    }
    return 0;
}

/* -- seeds ------------------------------------------------------------------------- */

#define ITEM(i)                                                                                    \
    {                                                                                              \
        .item = (i)                                                                                \
    }
/* Seeds for operations other than sign, verify, encrypt and decrypt; see seed_operations for
 * those. */
static const struct fuzz_line others[] = {
    { CORE_GENERATE_KEY,
      FIXTURE_USER,
      BLOB_TOKEN,
      0,
      2,
      { ITEM(ITEM_TEMPLATE_AES), ITEM(ITEM_ID) } },
    { CORE_GENERATE_PAIR,
      FIXTURE_USER,
      BLOB_SESSION,
      0,
      4,
      { ITEM(ITEM_TEMPLATE_EC), ITEM(0), ITEM(ITEM_ID), ITEM(ITEM_DIGEST) } },
    { CORE_IMPORT,
      FIXTURE_USER,
      BLOB_TOKEN,
      0,
      4,
      { ITEM(ITEM_TEMPLATE_IMPORT), ITEM(ITEM_CHALLENGE), ITEM(ITEM_ENVELOPE), ITEM(ITEM_ID) } },
    { CORE_CREATE_PUBLIC, FIXTURE_USER, 0, 0, 2, { ITEM(ITEM_TEMPLATE_CERT), ITEM(ITEM_ID) } },
    { CORE_ATTRIBUTES, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_OPEN_CHECK, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_OBJECT_TAGS, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_SEARCH_TAGS, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_TEMPLATE_CERT) } },
    { CORE_RESTORE_INSPECT, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_RESTORE_CONFLICT, FIXTURE_USER, 3, 0, 2, { ITEM(ITEM_OPEN), ITEM(ITEM_CONFLICT) } },
    { CORE_DELETED_LIST, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_UNDELETE, FIXTURE_USER, 0, 0, 2, { ITEM(ITEM_KNOWN), ITEM(ITEM_TEMPLATE_CHANGE) } },
    { CORE_PURGE_CHECK, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_RESTORE_OBJECT, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_AES) } },
    { CORE_SET_ATTRIBUTES,
      FIXTURE_USER,
      0,
      0,
      2,
      { ITEM(ITEM_KNOWN), ITEM(ITEM_TEMPLATE_CHANGE) } },
    { CORE_CA_CREATE, 0, 0, 0, 1, { ITEM(ITEM_ID) } },
    { CORE_ISSUE,
      FIXTURE_OFFICER,
      0,
      0,
      5,
      { ITEM(ITEM_EC), ITEM(ITEM_DIGEST), ITEM(ITEM_DIGEST), ITEM(ITEM_ID), ITEM(ITEM_ID) } },
    { CORE_DIGEST, FIXTURE_USER, 0, FIRST_DIGEST + 1, 2, { ITEM(ITEM_DIGEST), ITEM(ITEM_AES) } },
    { CORE_RANDOM, FIXTURE_USER, 32, 0, 0, { { 0 } } },
};

#define OTHERS (sizeof others / sizeof others[0])

static uint8_t row_of(uint64_t mechanism)
{
    size_t rows = 0;
    const struct mechanism_row *row = mechanism_rows(&rows);
    uint8_t i = 0;
    while (row[i].number != mechanism) {
        fuzz_must(++i < rows, "a mechanism of the table");
    }
    return i;
}

static void seed_lines(const char *prefix, const struct fuzz_line *lines, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "%s-%zu", prefix, i);
        BUF_SCOPED out = { 0 };
        fuzz_line_write(&out, &lines[i]);
        fuzz_seed(name, buf_bytes(&out));
    }
}

/* Seeds valid requests that wrap, unwrap, derive, copy, reveal or otherwise use existing keys. */
static void seed_key_management(void)
{
    const uint8_t key_wrap = row_of(CKM_RINGKEEP_KEY_WRAP), hkdf = row_of(CKM_HKDF_DERIVE);
    const uint8_t kbkdf = row_of(CKM_SP800_108_COUNTER_KDF), ecdh = row_of(CKM_ECDH1_DERIVE);
    const struct fuzz_line lines[] = {
        { CORE_WRAP,
          FIXTURE_USER,
          0,
          key_wrap,
          5,
          { ITEM(ITEM_KEK), ITEM(ITEM_OPEN), ITEM(0), ITEM(0), ITEM(ITEM_RECORD) } },
        { CORE_UNWRAP,
          FIXTURE_USER,
          BLOB_TOKEN,
          key_wrap,
          5,
          { ITEM(ITEM_KEK), ITEM(ITEM_TEMPLATE_UNWRAPPED), ITEM(0), ITEM(ITEM_WRAPPED),
            ITEM(ITEM_ID) } },
        { CORE_DERIVE,
          FIXTURE_USER,
          BLOB_SESSION,
          hkdf,
          4,
          { ITEM(ITEM_OPEN), ITEM(ITEM_TEMPLATE_DERIVED), ITEM(ITEM_HKDF), ITEM(ITEM_ID) } },
        { CORE_DERIVE,
          FIXTURE_USER,
          BLOB_SESSION,
          kbkdf,
          4,
          { ITEM(ITEM_OPEN), ITEM(ITEM_TEMPLATE_DERIVED), ITEM(ITEM_KBKDF), ITEM(ITEM_ID) } },
        { CORE_DERIVE,
          FIXTURE_USER,
          BLOB_SESSION,
          ecdh,
          4,
          { ITEM(ITEM_EC), ITEM(ITEM_TEMPLATE_DERIVED), ITEM(ITEM_ECDH), ITEM(ITEM_ID) } },
        { CORE_COPY,
          FIXTURE_USER,
          BLOB_TOKEN,
          0,
          3,
          { ITEM(ITEM_OPEN), ITEM(ITEM_TEMPLATE_CHANGE), ITEM(ITEM_ID) } },
        { CORE_REVEAL, FIXTURE_USER, CKA_VALUE, 0, 1, { ITEM(ITEM_OPEN) } },
        { CORE_DESTROY_CHECK, FIXTURE_USER, 0, 0, 1, { ITEM(ITEM_OPEN) } },
        { CORE_KEY_AUTH,
          FIXTURE_USER,
          ENVELOPE_KEY_ASSIGN,
          0,
          3,
          { ITEM(ITEM_OPEN), ITEM(ITEM_CHALLENGE), ITEM(ITEM_KEY_ENVELOPE) } },
        { CORE_ENCRYPT,
          FIXTURE_PUBLIC,
          0,
          row_of(CKM_RSA_PKCS_OAEP),
          3,
          { ITEM(ITEM_INLINE), ITEM(ITEM_OAEP), ITEM(ITEM_DIGEST) } },
        { CORE_PART,
          FIXTURE_USER,
          CONTINUATION_SIGN,
          row_of(CKM_SHA256_RSA_PKCS),
          2,
          { ITEM(ITEM_RSA), ITEM(ITEM_DIGEST) } },
        { CORE_SIGN,
          FIXTURE_USER,
          0,
          row_of(CKM_SHA256_RSA_PKCS),
          6,
          { ITEM(ITEM_RSA), ITEM(0), ITEM(ITEM_DIGEST), ITEM(0), ITEM(0),
            ITEM(ITEM_CONTINUATION) } },
    };
    seed_lines("keys", lines, sizeof lines / sizeof lines[0]);
}

static void seed_operations(void)
{
    static const unsigned commands[] = { CORE_SIGN, CORE_VERIFY, CORE_ENCRYPT, CORE_DECRYPT };
    static const unsigned parameters[] = { FUZZ_LITERAL, ITEM_PSS, ITEM_OAEP, ITEM_GCM, ITEM_IV };
    for (uint8_t mechanism = 0; mechanism < 64; mechanism++) {
        BUF_SCOPED out = { 0 };
        for (unsigned v = 0; v < 4; v++) {
            const struct fuzz_line line = { commands[v],
                                            FIXTURE_USER,
                                            0,
                                            mechanism,
                                            4,
                                            { ITEM(1u + (mechanism + v) % ITEM_KNOWN),
                                              ITEM(parameters[mechanism % 5u]), ITEM(ITEM_DIGEST),
                                              ITEM(ITEM_RSA) } };
            fuzz_line_write(&out, &line);
        }
        const char name[] = { 'o', 'p', (char)('a' + mechanism / 26), (char)('a' + mechanism % 26),
                              0 };
        fuzz_seed(name, buf_bytes(&out));
    }
}

static void stream_seeds(void)
{
    const struct fuzz_line lines[] = {
        { CORE_DECRYPT,
          FIXTURE_USER,
          0,
          row_of(CKM_AES_GCM),
          4,
          { ITEM(ITEM_KNOWN), ITEM(ITEM_GCM), ITEM(0), ITEM(ITEM_SPLIT) } },
        { CORE_ENCRYPT,
          FIXTURE_USER,
          0,
          row_of(CKM_AES_GCM),
          6,
          { ITEM(ITEM_KNOWN), ITEM(0), ITEM(ITEM_SEGMENT_2), ITEM(0), ITEM(0),
            ITEM(ITEM_SEGMENT) } },
    };
    seed_lines("stream", lines, sizeof lines / sizeof lines[0]);
}

/* Seeds the same three inputs with a key, the same key again, and a missing one. */
static void seed_mixed(struct fuzz_line line, struct bytes key)
{
    BUF_SCOPED keys = { 0 };
    BUF_SCOPED out = { 0 };
    char name[32];
    DONE(input_key_append(&keys, &key));
    DONE(input_key_append(&keys, NULL));
    DONE(input_key_append(&keys, &(struct bytes){ 0 }));
    line.section[CORE_IN(SIGN, blob)] = line.section[CORE_IN(SIGN, keys)];
    line.section[CORE_IN(SIGN, keys)].bytes = buf_bytes(&keys);
    line.count = CORE_IN(SIGN, keys) + 1;
    fuzz_line_write(&out, &line);
    fixture.reply.error = ERR_PROTOCOL;
    (void)LLVMFuzzerTestOneInput(out.data, out.size);
    DONE(fixture.reply.error);
    (void)snprintf(name, sizeof name, "mixed-%u-%u", line.command, line.mechanism);
    fuzz_seed(name, buf_bytes(&out));
}

/* Seeds a combined request whose inputs differ in length, and checks that the worker runs it. */
static void seed_inputs(unsigned command, uint64_t mechanism, unsigned key, unsigned parameter)
{
    static const uint8_t signature[64] = { 1, [32] = 1 };
    struct fuzz_line line = {
        command, FIXTURE_USER, 3, row_of(mechanism), CORE_IN(SIGN, inputs) + 1, { ITEM(key) }
    };
    BUF_SCOPED out = { 0 };
    uint8_t list[LIMIT_INPUT_BYTES];
    size_t size = 0;
    char name[32];
    prepare();
    for (unsigned i = 0; i < line.number; i++) {
        const struct input in = { item(NULL, parameter), bytes_of(digest, sizeof digest >> i),
                                  bytes_of(signature,
                                           command == CORE_VERIFY ? sizeof signature : 0) };
        input_encode(&in, list + size);
        size += input_size(&in);
    }
    line.section[CORE_IN(SIGN, inputs)].bytes = bytes_of(list, size);
    fuzz_line_write(&out, &line);
    fixture.reply.error = ERR_PROTOCOL;
    (void)LLVMFuzzerTestOneInput(out.data, out.size);
    DONE(fixture.reply.error);
    (void)snprintf(name, sizeof name, "inputs-%u-%u", command, line.mechanism);
    fuzz_seed(name, buf_bytes(&out));
    seed_mixed(line, item(NULL, key));
}

static void plain_seeds(void)
{
    size_t rows = 0;
    const struct core_command_row *row = core_command_rows(&rows);
    for (size_t i = 0; i < rows; i++) {
        const bool operates = row[i].command >= CORE_SIGN && row[i].command <= CORE_DECRYPT;
        size_t at = 0;
        while (at < OTHERS && others[at].command != row[i].command) {
            at++;
        }
        if (row[i].runs == CORE_RUNS_WORKER && !operates && at == OTHERS) {
            BUF_SCOPED one = { 0 };
            fuzz_line_plain(&row[i], FIXTURE_USER, &one);
            fuzz_seed(row[i].name, buf_bytes(&one));
        }
    }
}

void fuzz_seeds(void)
{
    plain_seeds();
    stream_seeds();
    for (size_t i = 0; i < OTHERS; i++) {
        BUF_SCOPED out = { 0 };
        fuzz_line_write(&out, &others[i]);
        fuzz_seed(core_command_find(others[i].command)->name, buf_bytes(&out));
    }
    seed_operations();
    seed_key_management();
    seed_inputs(CORE_SIGN, CKM_ECDSA, ITEM_EC, 0);
    seed_inputs(CORE_SIGN, CKM_SHA256_RSA_PKCS_PSS, ITEM_RSA, ITEM_PSS);
    seed_inputs(CORE_SIGN, CKM_SHA256_HMAC, ITEM_OPEN, 0);
    seed_inputs(CORE_VERIFY, CKM_ECDSA, ITEM_EC_PUBLIC, 0);
    seed_inputs(CORE_ENCRYPT, CKM_AES_GCM, ITEM_KNOWN, ITEM_GCM);
    seed_inputs(CORE_ENCRYPT, CKM_RSA_PKCS_OAEP, ITEM_INLINE, ITEM_OAEP);
    seed_inputs(CORE_DECRYPT, CKM_AES_CBC_PAD, ITEM_KNOWN, ITEM_IV);
}
