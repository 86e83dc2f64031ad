/* SPDX-License-Identifier: Apache-2.0 */
/* Checks that each input of a combined request gets the result and the rules of a single request.
 * The fixture's clock stands still, so the machine's load never shortens a reply. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/multibuf/internal.h"
#include "hsm-sim/core/worker/internal.h"
#include "proto/inputs.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/annex.h"
#include "tests/lib/fixture/multibuf.h"
#include "tests/lib/fixture/worker.h"

#define IS(call, expected)                                                                         \
    do {                                                                                           \
        const enum err got = (call);                                                               \
        cr_assert_eq(got, expected, "%s", err_name(got));                                          \
    } while (0)

/* These run a function with multi-buffer batches, or both with and without. A test that the attack
 * catalogue names is spelled out, so that its checker finds it. */
#define IN_BATCHES(name)                                                                           \
    Test(hsm_inputs, name##_in_batches)                                                            \
    {                                                                                              \
        use_batches();                                                                             \
        name();                                                                                    \
    }
#define BOTH(name)                                                                                 \
    Test(hsm_inputs, name)                                                                         \
    {                                                                                              \
        name();                                                                                    \
    }                                                                                              \
    IN_BATCHES(name)

#define MIXED (MULTIBUF_WIDTH + 3u) /* inputs for a full batch and a short one */
#define RSA_BYTES 256u
#define BUDGET_NS (UINT64_C(1000) * LIMIT_INPUTS_US)

static struct worker_fixture k;
static struct multibuf *multibuf;
static struct buf key[2], attributes[2]; /* public, and private or secret */
static struct buf own_iv, core_iv;       /* AES-GCM parameters */
static struct input in[LIMIT_INPUTS];
static struct input_results results;
static struct core_request request;
static struct stc_exchange exchange;
static uint8_t text[LIMIT_INPUTS][32];
static const struct bytes none;

static struct bytes text_at(unsigned i)
{
    return bytes_of(text[i], sizeof text[i]);
}

static void begin(void)
{
    worker_fixture_open(&k);
    for (unsigned i = 0; i < LIMIT_INPUTS; i++) {
        memset(text[i], (int)i + 1, sizeof text[i]);
        in[i].data = text_at(i);
    }
    IS(mechanism_gcm_append(&own_iv,
                            &(struct mechanism_gcm){ 128, bytes_of(text, 12), text_at(1) }),
       ERR_OK);
    IS(mechanism_gcm_append(&core_iv, &(struct mechanism_gcm){ 128, none, none }), ERR_OK);
}

static void end(void)
{
    worker_fixture_drop(key, 2);
    worker_fixture_drop(attributes, 2);
    buf_drop(&own_iv);
    buf_drop(&core_iv);
    worker_fixture_close(&k);
    multibuf_close(multibuf);
}
TestSuite(hsm_inputs, .init = begin, .fini = end, .timeout = 120);

static void use_batches(void)
{
    multibuf = multibuf_fixture_open();
    if (multibuf == NULL) {
        cr_skip("no crypto-mb here, or not for this processor");
    }
    worker_use_multibuf(k.worker, multibuf);
}

static void use_secret(uint16_t type, uint32_t usage, uint32_t flags)
{
    const struct key_info info = { .class = SEAL_CLASS_SECRET,
                                   .type = type,
                                   .bits = 256,
                                   .usage = usage,
                                   .flags = flags,
                                   .material = bytes_of_text("a key whose bytes the test knows") };
    buf_drop(&key[1]);
    key[1] = worker_fixture_seal(&k, &info);
}

/* -- requests -- */

static void prepare(unsigned command, uint64_t mechanism, unsigned count)
{
    static uint8_t list[LIMIT_INPUTS_BYTES];
    size_t size = 0;
    for (unsigned i = 0; i < count; i++) {
        input_encode(&in[i], list + size);
        size += input_size(&in[i]);
    }
    request = (struct core_request){ .command = command,
                                     .handle = FIXTURE_USER,
                                     .mechanism = mechanism,
                                     .number = count,
                                     .section = { buf_bytes(&key[1]) } };
    request.section[CORE_IN(SIGN, inputs)] = bytes_of(list, size);
}

static void expect_wiped(struct bytes after_reply)
{
    cr_assert(bytes_all_zero(after_reply), "output remains after the reply");
    cr_assert(bytes_all_zero(bytes_of(k.worker->plain.data, k.worker->plain.size)),
              "the key remains");
    for (unsigned i = 0; multibuf != NULL && i < MULTIBUF_WIDTH; i++) {
        const struct job *job = multibuf_job_at(multibuf, i);
        cr_assert(job->step == JOB_ALONE && bytes_all_zero(bytes_of(&job->of, sizeof job->of)),
                  "job %u remains", i);
    }
}

/* Runs the request into `results`, and checks the wipes, the size and the counts of every reply. */
static enum err answer(void)
{
    static uint8_t out[LIMIT_RING_LARGE - CORE_REPLY_HEAD];
    struct core_reply reply;
    uint64_t counts = 0;
    memset(out, 0, sizeof out);
    worker_answer(k.worker, &request, out, sizeof out, &reply);
    const struct bytes list = reply.section[CORE_RESULT];
    expect_wiped(bytes_of(out + list.size, sizeof out - list.size));
    TRY(reply.error);
    cr_assert_leq(list.size, input_results_space(request.section[CORE_IN(SIGN, inputs)].size,
                                                 inputs_count(&request)));
    IS(input_results_decode(list, inputs_count(&request), &results), ERR_OK);
    for (unsigned i = 0; i < results.count; i++) {
        counts += results.of[i].error == ERR_OK ? 1 : 1u << INPUTS_FAILED_SHIFT;
    }
    cr_assert_eq(reply.number, counts);
    return ERR_OK;
}

static enum err run(unsigned command, uint64_t mechanism, unsigned count)
{
    prepare(command, mechanism, count);
    return answer();
}

static void run_all(unsigned command, uint64_t mechanism, unsigned count)
{
    IS(run(command, mechanism, count), ERR_OK);
    cr_assert_eq(results.count, count);
}

static enum err single(unsigned command, uint64_t mechanism, struct input one)
{
    return worker_fixture_operate(&k, command, mechanism, &key[1], one.parameter, one.data,
                                  one.signature);
}

static void expect_single_results(void)
{
    for (unsigned i = 0; i < results.count; i++) {
        const struct input_result *r = &results.of[i];
        IS(single(request.command, request.mechanism, in[i]), r->error);
        cr_assert_eq(r->denial, k.reply.number);
        if (r->data.size > 0 && request.mechanism == CKM_ECDSA) {
            IS(single(CORE_VERIFY, CKM_ECDSA, (struct input){ none, in[i].data, r->data }), ERR_OK);
        } else {
            cr_assert(bytes_equal(r->data, k.reply.section[CORE_RESULT]), "input %u", i);
        }
    }
}

/* Replaces the inputs whose bits are set in `positions` with an invalid one. */
static void expect_mix(unsigned command, uint64_t mechanism, struct input bad, unsigned positions)
{
    struct input good[MIXED];
    unsigned failed = 0;
    for (unsigned i = 0; i < MIXED; i++) {
        good[i] = in[i];
        in[i] = (positions >> i & 1) != 0 ? bad : good[i];
    }
    run_all(command, mechanism, MIXED);
    for (unsigned i = 0; i < MIXED; i++) {
        failed |= (unsigned)(results.of[i].error != ERR_OK) << i;
    }
    cr_assert_eq(failed, positions);
    expect_single_results();
    memcpy(in, good, sizeof good);
}

static void expect_mixes(unsigned command, uint64_t mechanism, struct input bad)
{
    const unsigned all = (1u << MIXED) - 1;
    for (unsigned i = 0; i < MIXED; i++) {
        expect_mix(command, mechanism, bad, 1u << i);
    }
    expect_mix(command, mechanism, bad, all);
    expect_mix(command, mechanism, bad, all - 1); /* too few remain for a batch */
    expect_mix(command, mechanism, bad, all / 3); /* every second one */
    expect_mix(command, mechanism, bad, 0);
}

/* Copies a result, so that it can be part of the next request. */
static struct bytes keep(unsigned i, struct bytes result)
{
    static uint8_t kept[LIMIT_INPUTS][RSA_BYTES];
    cr_assert_leq(result.size, sizeof kept[i]);
    bytes_copy(kept[i], result);
    return bytes_of(kept[i], result.size);
}

/* -- results -- */

static void expect_signatures(uint64_t mechanism)
{
    expect_mixes(CORE_SIGN, mechanism, (struct input){ text_at(0), text_at(0), none });
    for (unsigned i = 0; i < MIXED; i++) {
        in[i].signature = keep(i, results.of[i].data);
    }
    expect_mixes(CORE_VERIFY, mechanism, (struct input){ none, text_at(1), in[0].signature });
    expect_mixes(CORE_VERIFY, mechanism, (struct input){ none, text_at(1), none });
}

static void ecdsa_matches_single_requests(void)
{
    worker_fixture_ec_pair(&k, SEAL_CURVE_P256, key, attributes);
    expect_signatures(CKM_ECDSA);
}
BOTH(ecdsa_matches_single_requests)

static void rsa_signatures_match_single_requests(void)
{
    worker_fixture_rsa_pair(&k, key, attributes);
    expect_signatures(CKM_SHA256_RSA_PKCS);
}
BOTH(rsa_signatures_match_single_requests)

static void hmac_matches_single_requests(void)
{
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN | SEAL_VERIFY, 0);
    expect_signatures(CKM_SHA256_HMAC);
}
BOTH(hmac_matches_single_requests)

static void rsa_decryption_matches_single_requests(void)
{
    BUF_SCOPED oaep = { 0 };
    IS(mechanism_oaep_append(&oaep, &(struct mechanism_oaep){ CKM_SHA256, CKG_MGF1_SHA256, none }),
       ERR_OK);
    const struct bytes parameter = buf_bytes(&oaep);
    worker_fixture_rsa_pair(&k, key, attributes);
    for (unsigned i = 0; i < MIXED; i++) {
        IS(worker_fixture_operate(&k, CORE_ENCRYPT, CKM_RSA_PKCS_OAEP, &key[0], parameter,
                                  bytes_of(text[i], i + 1), none),
           ERR_OK);
        in[i] = (struct input){ parameter, keep(i, k.reply.section[CORE_RESULT]), none };
    }
    expect_mixes(CORE_DECRYPT, CKM_RSA_PKCS_OAEP,
                 (struct input){ parameter, bytes_of(text, RSA_BYTES), none });
    expect_mixes(CORE_DECRYPT, CKM_RSA_PKCS_OAEP, (struct input){ parameter, text_at(0), none });
}
BOTH(rsa_decryption_matches_single_requests)

static void gcm_matches_single_requests(void)
{
    struct buf parameter[MIXED] = { 0 };
    use_secret(SEAL_KEY_AES, SEAL_ENCRYPT | SEAL_DECRYPT, 0);
    for (unsigned i = 0; i < MIXED; i++) {
        const struct mechanism_gcm gcm = { 128, bytes_of(text[i], 12), bytes_of(text, i) };
        IS(mechanism_gcm_append(&parameter[i], &gcm), ERR_OK);
        in[i] = (struct input){ buf_bytes(&parameter[i]), bytes_of(text, (size_t)i * 20), none };
    }
    expect_mixes(CORE_ENCRYPT, CKM_AES_GCM, (struct input){ none, text_at(0), none });
    for (unsigned i = 0; i < MIXED; i++) {
        in[i].data = keep(i, results.of[i].data);
    }
    expect_mixes(CORE_DECRYPT, CKM_AES_GCM,
                 (struct input){ in[0].parameter, bytes_of(text, sizeof text), none });
    worker_fixture_drop(parameter, MIXED);
}
BOTH(gcm_matches_single_requests)

/* Compares the first 32 bytes, which are ECDSA's r or the ciphertext, across two requests. */
static void expect_distinct(unsigned command, uint64_t mechanism, struct bytes parameter)
{
    uint8_t seen[2 * LIMIT_INPUTS][32] = { 0 };
    for (unsigned i = 0; i < LIMIT_INPUTS; i++) {
        in[i] = (struct input){ parameter, text_at(0), none };
    }
    for (unsigned i = 0; i < 2 * LIMIT_INPUTS; i++) {
        if (i % LIMIT_INPUTS == 0) {
            run_all(command, mechanism, LIMIT_INPUTS);
        }
        const struct input_result *r = &results.of[i % LIMIT_INPUTS];
        IS(r->error, ERR_OK);
        cr_assert_null(memmem(seen, sizeof seen, r->data.data, sizeof seen[i]));
        memcpy(seen[i], r->data.data, sizeof seen[i]);
    }
}

static void equal_inputs_get_distinct_nonces(void)
{
    worker_fixture_ec_pair(&k, SEAL_CURVE_P256, key, attributes);
    expect_distinct(CORE_SIGN, CKM_ECDSA, none);
}
Test(hsm_inputs, equal_inputs_get_distinct_nonces)
{
    equal_inputs_get_distinct_nonces();
}
IN_BATCHES(equal_inputs_get_distinct_nonces)

static void equal_inputs_get_distinct_ivs(void)
{
    use_secret(SEAL_KEY_AES, SEAL_ENCRYPT, 0);
    expect_distinct(CORE_ENCRYPT, CKM_AES_GCM, buf_bytes(&core_iv));
}
Test(hsm_inputs, equal_inputs_get_distinct_ivs)
{
    equal_inputs_get_distinct_ivs();
}
IN_BATCHES(equal_inputs_get_distinct_ivs)

/* -- rules -- */

static void the_padding_delay_applies_between_inputs(void)
{
    struct input good = { bytes_of(text, 16), text_at(LIMIT_INPUTS - 1), none };
    use_secret(SEAL_KEY_AES, SEAL_ENCRYPT | SEAL_DECRYPT, 0);
    IS(single(CORE_ENCRYPT, CKM_AES_CBC_PAD, good), ERR_OK);
    good.data = keep(0, k.reply.section[CORE_RESULT]);
    for (unsigned i = 0; i < LIMIT_INPUTS; i++) {
        in[i] = good;
        in[i].data.size -= i % 2 == 0 ? 0 : 16; /* drops the padding */
    }
    run_all(CORE_DECRYPT, CKM_AES_CBC_PAD, LIMIT_INPUTS);
    for (unsigned i = 0; i < LIMIT_INPUTS; i++) {
        const enum err undelayed = i % 2 == 0 ? ERR_OK : ERR_DATA_INVALID;
        IS(results.of[i].error, i < 2 * LIMIT_GUESSES ? undelayed : ERR_THROTTLED);
    }
    IS(single(CORE_DECRYPT, CKM_AES_CBC_PAD, good), ERR_THROTTLED);
    k.mono_ms += LIMIT_GUESS_FIRST_MS;
    run_all(CORE_DECRYPT, CKM_AES_CBC_PAD, 3);
    IS(results.of[0].error, ERR_OK);
    IS(results.of[2].error, ERR_THROTTLED);
}
Test(hsm_inputs, the_padding_delay_applies_between_inputs)
{
    the_padding_delay_applies_between_inputs();
}
IN_BATCHES(the_padding_delay_applies_between_inputs)

Test(hsm_inputs, any_other_section_or_a_wrong_count_is_refused)
{
    static const uint64_t counts[] = { 0, 1, 3, LIMIT_INPUTS + 1, (UINT64_C(1) << 32) + 2 };
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN | SEAL_VERIFY, 0);
    for (size_t i = CORE_IN(VERIFY, parameter); i <= CORE_IN(VERIFY, continuation); i++) {
        run_all(CORE_VERIFY, CKM_SHA256_HMAC, 2);
        request.section[i] = bytes_of(text, ID_SIZE);
        IS(answer(), ERR_MALFORMED);
    }
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        run_all(CORE_SIGN, CKM_SHA256_HMAC, 2);
        request.number = counts[i];
        IS(answer(), ERR_MALFORMED);
    }
    in[1].signature = text_at(0);
    IS(run(CORE_SIGN, CKM_SHA256_HMAC, 2), ERR_MALFORMED);
}

/* Seals the private key again, with more flags and with bits of its scalar flipped. */
static void use_changed_ec_key(uint32_t flags, uint8_t flipped)
{
    static uint8_t plain[LIMIT_BLOB];
    const struct seal_source source = { .now = k.wall_s };
    struct seal_opened opened;
    worker_fixture_drop(key, 2);
    worker_fixture_drop(attributes, 2);
    worker_fixture_ec_pair(&k, SEAL_CURVE_P256, key, attributes);
    IS(seal_open(buf_bytes(&key[1]), &k.ring, &source, SEAL_K, plain, sizeof plain, &opened),
       ERR_OK);
    plain[opened.info.material.data - plain + 16] ^= flipped;
    opened.info.flags |= flags;
    buf_drop(&key[1]);
    key[1] = worker_fixture_seal(&k, &opened.info);
}

static void a_key_that_needs_an_authorization_signs_nothing(void)
{
    use_changed_ec_key(SEAL_ALWAYS_AUTHENTICATE, 0);
    run_all(CORE_SIGN, CKM_ECDSA, MIXED);
    IS(results.of[0].error, ERR_KEY_AUTH);
    expect_single_results();
}
BOTH(a_key_that_needs_an_authorization_signs_nothing)

static void a_faulty_result_stops_the_request(void)
{
    worker_fixture_policy(&k, POLICY_CHECK_ECDSA, 1);
    for (unsigned i = 0; i < MIXED; i++) {
        use_changed_ec_key(0, 1);
        IS(run(CORE_SIGN, CKM_ECDSA, MIXED), ERR_OK);
        cr_assert_eq(results.count, i + 1);
        IS(results.of[i].error, ERR_FAULT);
        IS(answer(), ERR_FAULT);
        in[i].data = none; /* this input now fails before it reaches the key */
    }
}
Test(hsm_inputs, a_faulty_result_stops_the_request)
{
    a_faulty_result_stops_the_request();
}
IN_BATCHES(a_faulty_result_stops_the_request)

/* Passes the request through a channel. The daemon has seen the count `announced`. */
static enum err open_sealed(uint32_t sequence, uint64_t announced)
{
    struct stc_channel *channel = &worker_keys_known(k.worker, FIXTURE_USER)->channel;
    struct stc_request inner = { .head = { CORE_SIGN, 0, sequence },
                                 .mechanism = CKM_SHA256_HMAC,
                                 .number = request.number };
    struct aead *aead = NULL;
    BUF_SCOPED sealed = { 0 };
    channel->expires = UINT64_MAX;
    memcpy(inner.in.value, request.section, sizeof inner.in.value);
    IS(aead_open(&aead), ERR_OK);
    IS(aead_key(aead, channel->keys.request), ERR_OK);
    IS(stc_request_seal(aead, &inner, &sealed), ERR_OK);
    aead_close(aead);
    struct core_request outer = { .command = CORE_SIGN,
                                  .handle = FIXTURE_USER,
                                  .number = announced,
                                  .sealed = buf_bytes(&sealed) };
    return worker_stc_open(k.worker, sealed.data, &outer, &exchange);
}

Test(hsm_inputs, the_count_under_stc_must_match_the_one_that_the_daemon_saw)
{
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN, 0);
    run_all(CORE_SIGN, CKM_SHA256_HMAC, 2);
    for (unsigned announced = 0; announced < 4; announced++) {
        IS(open_sealed(announced + 1, announced), announced == 2 ? ERR_OK : ERR_STC_CHANNEL);
    }
}

Test(hsm_inputs, stc_shows_the_daemon_a_size_error_only_for_a_combined_request)
{
    const struct core_reply inner = { .error = ERR_TOO_LARGE };
    struct core_reply outer;
    struct bytes frame;
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN, 0);
    run_all(CORE_SIGN, CKM_SHA256_HMAC, 2);
    for (unsigned count = 0; count < 3; count++) {
        prepare(CORE_SIGN, CKM_SHA256_HMAC, count);
        IS(open_sealed(count + 1, count), ERR_OK);
        IS(worker_stc_seal(k.worker, &exchange, &inner, &frame), ERR_OK);
        IS(core_reply_decode(frame, &outer), ERR_OK);
        IS(outer.error, count == 0 ? ERR_STC_PRIVATE : ERR_TOO_LARGE);
    }
}

/* -- the audit log -- */

static void audit_uses(uint16_t outcomes)
{
    k.audit = AUDIT_USAGE | outcomes;
    k.mono_ms += LIMIT_KEY_CHECK_MS;
}

static unsigned audited(enum err result)
{
    const struct audit_uses *uses = k.worker->audit.uses;
    unsigned times = 0;
    for (unsigned i = 0; i < uses->count; i++) {
        times += uses->row[i].result == result ? uses->row[i].times : 0;
    }
    return times;
}

/* Makes a policy refuse every second encryption. */
static void use_forbidden_ivs(void)
{
    use_secret(SEAL_KEY_AES, SEAL_ENCRYPT, 0);
    worker_fixture_policy(&k, POLICY_CORE_GCM_IV, 1);
    for (unsigned i = 0; i < MIXED; i++) {
        in[i].parameter = buf_bytes(i % 2 == 0 ? &core_iv : &own_iv);
    }
}

static void each_use_and_refusal_is_audited_once(void)
{
    worker_fixture_ec_pair(&k, SEAL_CURVE_P256, key, attributes);
    audit_uses(AUDIT_SUCCESS | AUDIT_FAILURE);
    in[2].parameter = text_at(0);
    run_all(CORE_SIGN, CKM_ECDSA, MIXED);
    cr_expect(audited(ERR_OK) == MIXED - 1 && audited(ERR_MECHANISM_PARAM) == 1);
    IS(single(CORE_SIGN, CKM_ECDSA, in[0]), ERR_OK);
    cr_expect_eq(audited(ERR_OK), MIXED);
    use_forbidden_ivs();
    run_all(CORE_ENCRYPT, CKM_AES_GCM, 5);
    cr_expect(audited(ERR_OK) == MIXED + 3 && audited(ERR_POLICY) == 2);
    cr_expect_eq(results.of[3].denial, policy_denial(POLICY_OF_KEYRING, POLICY_CORE_GCM_IV));
    run_all(CORE_DECRYPT, CKM_AES_GCM, MIXED);
    cr_expect_eq(audited(ERR_KEY_USAGE), MIXED);
}
BOTH(each_use_and_refusal_is_audited_once)

Test(hsm_inputs, a_module_bound_key_is_refused_for_each_input)
{
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN, SEAL_MODULE);
    audit_uses(AUDIT_FAILURE);
    IS(run(CORE_SIGN, CKM_SHA256_HMAC, MIXED), ERR_KEY_BOUND);
    cr_expect_eq(audited(ERR_KEY_BOUND), MIXED);
}

Test(hsm_inputs, a_declined_request_is_not_audited)
{
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN, 0);
    audit_uses(AUDIT_FAILURE);
    run_all(CORE_SIGN, CKM_SHA256_HMAC, MIXED);
    worker_keys_known(k.worker, FIXTURE_USER)->session_info.annex |= ANNEX_BIT(ANNEX_APPROVAL);
    IS(answer(), ERR_TOO_LARGE);
    cr_expect_eq(audited(ERR_TOO_LARGE), 0);
}

Test(hsm_inputs, a_full_audit_log_withholds_only_results_that_need_a_record)
{
    use_forbidden_ivs();
    k.audit_error = ERR_AUDIT_FULL;
    audit_uses(AUDIT_FAILURE);
    run_all(CORE_ENCRYPT, CKM_AES_GCM, MIXED);
    cr_expect_eq(k.audit_reports, 1);
    for (unsigned i = 0; i < MIXED; i++) {
        IS(single(CORE_ENCRYPT, CKM_AES_GCM, in[i]), results.of[i].error);
    }
    audit_uses(AUDIT_SUCCESS | AUDIT_FAILURE);
    in[0] = in[1];
    in[2].data = bytes_of(text, sizeof text);
    IS(run(CORE_ENCRYPT, CKM_AES_GCM, MIXED), ERR_AUDIT_FULL);
}

/* -- bounds -- */

/* Each reading uses up a request's whole budget, both of elapsed time and of CPU time. */
static uint64_t costly_clock(void *impl)
{
    struct worker_fixture *fixture = impl;
    const uint64_t began = clock_thread_cpu_ns();
    while (clock_thread_cpu_ns() - began < BUDGET_NS) {
    }
    fixture->mono_ms += LIMIT_INPUTS_US / 1000 + 1;
    return fixture->mono_ms * 1000000;
}

static void the_time_bound_returns_a_prefix(void)
{
    const unsigned step = multibuf != NULL ? MULTIBUF_WIDTH : 1;
    worker_fixture_ec_pair(&k, SEAL_CURVE_P256, key, attributes);
    run_all(CORE_SIGN, CKM_ECDSA, LIMIT_INPUTS);
    cr_expect_eq(results.limit, LIMIT_INPUTS);
    audit_uses(AUDIT_SUCCESS);
    k.clock.mono_ns = costly_clock;
    IS(answer(), ERR_OK);
    cr_expect(results.count == step && results.limit == step && audited(ERR_OK) == step);
    expect_single_results();
    worker_fixture_policy(&k, POLICY_SHARED_BATCHES, 0);
    IS(answer(), ERR_OK);
    cr_expect_eq(results.count, 1, "the policy forbids batches");
}
BOTH(the_time_bound_returns_a_prefix)

static void the_space_bound_returns_a_prefix(void)
{
    const size_t fit = (input_results_space(0, 1) - 1) / (INPUT_RESULT_HEAD + RSA_BYTES);
    worker_fixture_rsa_pair(&k, key, attributes);
    audit_uses(AUDIT_SUCCESS);
    IS(run(CORE_SIGN, CKM_SHA256_RSA_PKCS, 3 * MULTIBUF_WIDTH), ERR_OK);
    cr_expect(results.count == fit && audited(ERR_OK) == fit);
    expect_single_results();
}
BOTH(the_space_bound_returns_a_prefix)

Test(hsm_inputs, signatures_that_may_not_fit_are_declined_before_the_key_is_used)
{
    use_secret(SEAL_KEY_GENERIC, SEAL_SIGN, 0);
    IS(single(CORE_SIGN, CKM_SLH_DSA, in[0]), ERR_KEY_TYPE);
    IS(run(CORE_SIGN, CKM_SLH_DSA, 2), ERR_TOO_LARGE);
}
