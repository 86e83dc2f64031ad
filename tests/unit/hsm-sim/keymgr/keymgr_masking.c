/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the masking and key cloning rules that the core must enforce whatever its daemon sends. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "hsm-sim/core/worker/worker.h"
#include "proto/domain_secret.h"
#include "proto/envelope.h"
#include "proto/key/container.h"
#include "proto/key/template.h"
#include "proto/policy.h"
#include "tests/lib/classical_envelope.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

#define PIN "password-of-role"
#define NOTHING ((struct bytes){ 0 })

struct side {
    struct keymgr_fixture_keyring kr;
    uint64_t handle;
};
static struct fixture c;
static struct worker *worker;
static struct side a, b;
static struct buf keys[2]; /* blob lists of `a`: one private key, and one secret key */
static struct core_reply reply;
static char secret[DOMAIN_SECRET_TEXT + 1];

/* Runs a request in the worker or key manager. The reply's data stays valid for the whole test. */
static enum err work(const struct core_request *q)
{
    static uint8_t buffers[128][8192];
    static unsigned used;
    cr_assert_lt(used, 128);
    c.boot_ms += LIMIT_KEY_CHECK_MS;
    if (core_command_find(q->command)->runs == CORE_RUNS_WORKER) {
        worker_answer(worker, q, buffers[used++], sizeof buffers[0], &reply);
    } else {
        cr_assert_eq(fixture_link(&c, q, false, buffers[used++], sizeof buffers[0], &reply),
                     ERR_OK);
    }
    return reply.error;
}

static enum err ask(const struct side *s, unsigned command, struct bytes first, struct bytes second)
{
    return work(&(struct core_request){
        .command = command, .handle = s->handle, .section = { first, second } });
}

static struct bytes must(const struct side *s,
                         unsigned command,
                         struct bytes first,
                         struct bytes second)
{
    cr_assert_eq(ask(s, command, first, second), ERR_OK, "%u: %s", command, err_name(reply.error));
    return reply.section[0];
}

static struct bytes record_of(const struct side *s)
{
    return bytes_of(s->kr.record, s->kr.size);
}

static void commit(struct side *s, struct bytes record)
{
    memmove(s->kr.record, record.data, record.size);
    s->kr.size = record.size;
    (void)must(s, CORE_RECORD_SEEN, record, NOTHING);
}

static void set(struct side *s, enum policy policy, uint32_t value)
{
    fixture_must_policy(&c, &s->kr, policy, value);
    commit(s, record_of(s));
}

static void open_side(struct side *s)
{
    fixture_must_keyring(&c, KEYMGR_IDENTITY_SINGLE, "first-password", &s->kr);
    cr_assert_eq(fixture_password(&c, &s->kr, ROLE_KRCO, "first-password", PIN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(&c, &s->kr, ROLE_KRCO, PIN, &s->handle), ERR_OK);
}

static void begin(void)
{
    static const uint8_t p256[] = { 0x06, 0x08, 0x2a, 0x86, 0x48, 0xce, 0x3d, 0x03, 0x01, 0x07 };
    BUF_SCOPED ec = { 0 };
    BUF_SCOPED aes = { 0 };
    fixture_must_found(&c);
    cr_assert_eq(worker_open(&c.clock, &(struct keymgr_link){ fixture_link, &c }, &worker), ERR_OK);
    cr_assert_eq(domain_secret_generate(secret), ERR_OK);
    open_side(&a);
    open_side(&b);
    cr_assert_eq(template_put(&ec, CKA_EC_PARAMS, bytes_of(p256, sizeof p256)), ERR_OK);
    cr_assert_eq(template_put_u64(&aes, CKA_VALUE_LEN, 32), ERR_OK);
    const struct core_request q[] = {
        { CORE_GENERATE_PAIR, a.handle, CKM_EC_KEY_PAIR_GEN, BLOB_TOKEN,
          .section = { buf_bytes(&ec), NOTHING, bytes_of_text("the public key.."),
                       bytes_of_text("the private key.") } },
        { CORE_GENERATE_KEY, a.handle, CKM_AES_KEY_GEN, BLOB_TOKEN,
          .section = { buf_bytes(&aes), bytes_of_text("the secret key..") } },
    };
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(work(&q[i]), ERR_OK);
        cr_assert_eq(container_list_add(&keys[i], reply.section[1 - i]), ERR_OK);
    }
}
TestSuite(masking, .init = begin, .timeout = 60);

static void denied_by_core(enum policy policy, unsigned command, struct bytes input)
{
    keymgr_test_policy(c.keymgr, policy, 0);
    cr_expect_eq(ask(&a, command, input, NOTHING), ERR_POLICY, "HSM policy %u", policy);
    keymgr_test_policy(c.keymgr, policy, 1);
}

Test(masking, each_masking_policy_blocks_its_key_class_and_direction)
{
    static const enum policy out[] = { POLICY_PRIVATE_MASKING, POLICY_SECRET_MASKING };
    static const enum policy in[] = { POLICY_PRIVATE_UNMASKING, POLICY_SECRET_UNMASKING };
    cr_expect_eq(ask(&a, CORE_MASKING_CREATE, record_of(&a), NOTHING), ERR_POLICY);
    for (unsigned i = 0; i < 2; i++) {
        const struct bytes key = buf_bytes(&keys[i]);
        cr_expect_eq(ask(&a, CORE_BLOB_EXTRACT, key, NOTHING), ERR_POLICY);
        cr_expect_eq(reply.number, policy_denial(POLICY_OF_KEYRING, out[i]));
        set(&a, out[i], 1);
        const struct bytes record = must(&a, CORE_MASKING_CREATE, record_of(&a), NOTHING);
        cr_assert_eq(record.size > 0, i == 0);
        if (i == 0) {
            cr_expect_eq(ask(&a, CORE_BLOB_EXTRACT, key, NOTHING), ERR_MASKING_STATE);
            commit(&a, record);
        }
        const struct bytes blob = must(&a, CORE_BLOB_EXTRACT, key, NOTHING);
        denied_by_core(POLICY_HSM_MASKING, CORE_BLOB_EXTRACT, key);
        denied_by_core(POLICY_HSM_OFFBOARD, CORE_BLOB_EXTRACT, key);
        denied_by_core(POLICY_HSM_OFFBOARD, CORE_BLOB_INSERT, blob);
        denied_by_core(POLICY_HSM_UNMASKING, CORE_BLOB_INSERT, blob);
        (void)must(&a, CORE_BLOB_INSERT, blob, NOTHING);
        set(&a, in[i], 0);
        cr_expect_eq(ask(&a, CORE_BLOB_INSERT, blob, NOTHING), ERR_POLICY);
        const struct core_request sign = { CORE_SIGN, a.handle, CKM_ECDSA, .section = { blob } };
        cr_expect_eq(work(&sign), ERR_POLICY);
    }
}

Test(masking, a_keyring_with_a_masking_key_never_counts_as_empty)
{
    set(&a, POLICY_PRIVATE_MASKING, 1);
    commit(&a, must(&a, CORE_MASKING_CREATE, record_of(&a), NOTHING));
    const struct bytes blob = must(&a, CORE_BLOB_EXTRACT, buf_bytes(&keys[0]), NOTHING);
    set(&a, POLICY_PRIVATE_MASKING, 0);
    cr_assert_eq(fixture_password(&c, &a.kr, ROLE_KRCO, PIN, "the-next-one", KEYMGR_EMPTY), ERR_OK);
    cr_assert_eq(fixture_handle(&c, &a.kr, ROLE_KRCO, "the-next-one", &a.handle), ERR_OK);
    (void)must(&a, CORE_BLOB_INSERT, blob, NOTHING);
}

static struct bytes key_auth(struct bytes blob, enum envelope_key purpose, const char *data)
{
    struct envelope_context context = { 0 };
    struct envelope_login_key l;
    struct blob_header h;
    uint8_t list[ENVELOPE_KEY_PURPOSE], packed[ENVELOPE_IMPORT_CONTEXT], envelope[512];
    cr_assert_eq(envelope_login_key_parse(must(&a, CORE_LOGIN_KEY, NOTHING, NOTHING), &l), ERR_OK);
    cr_assert_eq(blob_parse(blob, &h), ERR_OK);
    fixture_challenge(&c, context.challenge);
    memcpy(context.cluster_id, c.status.cluster_id, ID_SIZE);
    memcpy(context.kr_id, a.kr.id, ID_SIZE);
    memcpy(context.client_spki, fixture_spki, 32);
    envelope_key_purpose(purpose, h.object_id, list);
    envelope_import_context(&context, bytes_of(list, sizeof list), packed);
    cr_assert_eq(envelope_import_seal(l.lk_pub, packed, bytes_of_text(data), envelope), ERR_OK);
    const struct core_request q = { CORE_KEY_AUTH, a.handle, 0, purpose,
                                    .section = {
                                        blob,
                                        { context.challenge, ID_SIZE },
                                        { envelope, strlen(data) + ENVELOPE_IMPORT_OVERHEAD } } };
    cr_assert_eq(work(&q), ERR_OK);
    return reply.section[0];
}

Test(masking, an_authorization_for_another_key_with_the_same_id_is_refused)
{
    static const char *const data[] = { "of the owner", "of someone else" };
    BUF_SCOPED aes = { 0 };
    BUF_SCOPED list = { 0 };
    struct bytes key[2];
    cr_assert_eq(template_put_u64(&aes, CKA_VALUE_LEN, 32), ERR_OK);
    const struct core_request generate = { CORE_GENERATE_KEY, a.handle, CKM_AES_KEY_GEN, BLOB_TOKEN,
                                           .section = { buf_bytes(&aes),
                                                        bytes_of_text("one id, two keys") } };
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(work(&generate), ERR_OK);
        key[i] = key_auth(reply.section[0], ENVELOPE_KEY_ASSIGN, data[i]);
    }
    set(&a, POLICY_SECRET_MASKING, 1);
    commit(&a, must(&a, CORE_MASKING_CREATE, record_of(&a), NOTHING));
    cr_assert_eq(container_list_add(&list, key[0]), ERR_OK);
    struct core_request use = { CORE_ENCRYPT, a.handle, CKM_AES_CBC,
                                .section = { must(&a, CORE_BLOB_EXTRACT, buf_bytes(&list), NOTHING),
                                             { fixture_ts, 16 },
                                             { fixture_ts, 16 } } };
    for (unsigned i = 0; i < 2; i++) {
        use.section[CORE_IN(ENCRYPT, authorization)] = key_auth(key[i], ENVELOPE_KEY_USE, data[i]);
        cr_expect_eq(work(&use), i == 0 ? ERR_OK : ERR_KEY_AUTH);
    }
}

/* Adds a cloning domain to `s`, with a ticket of `role` in the keyring `by`. A NULL `ts` simulates
 * a secret sealed by someone other than the logged-in CO. */
static enum err add(
    struct side *s, const char *label, const struct side *by, unsigned role, const uint8_t *ts)
{
    struct fixture_envelope e;
    uint8_t ticket[BLOB_TICKET_SIZE];
    struct core_request q = { .command = CORE_DOMAIN_ADD,
                              .section = { record_of(s),
                                           bytes_of_text(label),
                                           { e.challenge, 16 },
                                           { e.envelope, 593 },
                                           { ticket, sizeof ticket } } };
    cr_assert_eq(fixture_login_core(&c, ROLE_CO, FIXTURE_CO, &q.handle), ERR_OK);
    cr_assert_eq(fixture_login(&c, &by->kr, role, PIN, ticket), ERR_OK);
    fixture_seal(&c,
                 &(struct fixture_pin){
                     .command = 3, .kr_id = c.status.core_id, .new_pin = secret, .ts = ts },
                 &e);
    TRY(work(&q));
    commit(s, reply.section[0]);
    return ERR_OK;
}

Test(masking, adding_a_domain_needs_the_krso_and_a_generated_secret_sealed_by_the_co)
{
    cr_expect_eq(add(&a, "one", &a, ROLE_KRCO, fixture_ts), ERR_REFUSED);
    cr_expect_eq(add(&a, "one", &b, ROLE_KRSO, fixture_ts), ERR_REFUSED);
    cr_expect_eq(add(&a, "one", &a, ROLE_KRSO, NULL), ERR_REFUSED);
    secret[20] = secret[20] == '0' ? '1' : '0';
    cr_expect_eq(add(&a, "one", &a, ROLE_KRSO, fixture_ts), ERR_MALFORMED);
}

static struct bytes offer(void)
{
    return must(&b, CORE_DOMAIN_OFFER, NOTHING, NOTHING);
}

static struct bytes transfer(void)
{
    return must(&a, CORE_DOMAIN_SEND, buf_bytes(&keys[0]), offer());
}

Test(masking, a_key_transfer_works_once_and_obeys_the_policies_of_both_keyrings)
{
    set(&a, POLICY_EXTENDED_DOMAINS, 1);
    cr_assert_eq(add(&a, "one", &a, ROLE_KRSO, fixture_ts), ERR_OK);
    cr_assert_eq(domain_secret_generate(secret), ERR_OK);
    cr_assert_eq(add(&a, "two", &a, ROLE_KRSO, fixture_ts), ERR_OK);
    cr_assert_eq(add(&b, "two", &b, ROLE_KRSO, fixture_ts), ERR_OK);
    cr_expect_eq(ask(&a, CORE_DOMAIN_SEND, buf_bytes(&keys[0]), offer()), ERR_POLICY);
    set(&a, POLICY_PRIVATE_CLONING, 1);
    cr_expect_eq(ask(&a, CORE_DOMAIN_SEND, buf_bytes(&keys[1]), offer()), ERR_POLICY);
    cr_expect_eq(ask(&a, CORE_MASKING_SEND, offer(), NOTHING), ERR_POLICY);
    cr_expect_eq(ask(&b, CORE_DOMAIN_RECEIVE, transfer(), NOTHING), ERR_POLICY);
    set(&b, POLICY_PRIVATE_CLONING, 1);
    const struct bytes once = transfer(), late = transfer();
    cr_expect_eq(ask(&a, CORE_DOMAIN_RECEIVE, once, NOTHING), ERR_REFUSED);
    (void)must(&b, CORE_DOMAIN_RECEIVE, once, NOTHING);
    cr_expect_eq(ask(&b, CORE_DOMAIN_RECEIVE, once, NOTHING), ERR_REFUSED);
    set(&b, POLICY_KEY_DATES, 0);
    cr_expect_eq(ask(&b, CORE_DOMAIN_RECEIVE, late, NOTHING), ERR_CLONE_LOOSER);
    cr_expect_eq(ask(&a, CORE_DOMAIN_SEND, buf_bytes(&keys[0]), offer()), ERR_CLONE_LOOSER);
    set(&a, POLICY_EXTENDED_DOMAINS, 0);
    cr_expect_eq(ask(&a, CORE_DOMAIN_SEND, buf_bytes(&keys[0]), offer()), ERR_DOMAIN);
}
