/* SPDX-License-Identifier: Apache-2.0 */
/* Tests quorum approval in a real key manager and worker. The test takes the daemon's place, so
 * nothing here relies on a daemon's checks. */
#include <criterion/criterion.h>
#include <p11-kit/pkcs11.h>
#include <stdio.h>
#include <string.h>

#include "hsm-sim/core/quorum/spent.h"
#include "hsm-sim/core/quorum/text.h"
#include "hsm-sim/limits.h"
#include "proto/inputs.h"
#include "proto/key/pkcs11_numbers.h"
#include "sks/continuation.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/fixture/worker.h"

#define IS(call, expected)                                                                         \
    do {                                                                                           \
        const enum err got = (call);                                                               \
        cr_assert_eq(got, expected, "%s", err_name(got));                                          \
    } while (0)
#define LIFE_S 300u
#define PIN "keyring-password"

static struct fixture one, two, *core = &one;
static struct fixture_reply reply;
static uint64_t po, draft;

/* -- approvers, named by a letter -- */

static void put(struct buf *b, const void *data, size_t size)
{
    IS(buf_append(b, bytes_of(data, size), LIMIT_APPROVAL_SIGNATURES), ERR_OK);
}

static void put_string(struct buf *b, struct bytes s)
{
    const uint8_t size[4] = { 0, 0, 0, (uint8_t)s.size };
    put(b, size, 4);
    put(b, s.data, s.size);
}

static struct buf typed(const uint8_t *data, size_t size)
{
    struct buf b = { 0 };
    put_string(&b, bytes_of_text("ssh-ed25519"));
    put_string(&b, bytes_of(data, size));
    return b;
}

static struct buf key_of(char who)
{
    uint8_t seed[32] = { (uint8_t)who }, pub[32];
    IS(ed25519_public(seed, pub), ERR_OK);
    return typed(pub, sizeof pub);
}

static void put_context(struct buf *b, const char *name_space)
{
    put_string(b, bytes_of_text(name_space));
    put_string(b, bytes_of_text(""));
    put_string(b, bytes_of_text("sha256"));
}

struct votes {
    uint8_t stamp[APPROVAL_STAMP], list[2048];
    size_t size;
};

static void sign(char who, const char *name_space, struct bytes text, struct votes *v)
{
    uint8_t seed[32] = { (uint8_t)who }, hash[DIGEST_SIZE], raw[64];
    BUF_SCOPED data = { 0 }, all = { 0 }, key = key_of(who);
    digest_sha256(&text, 1, hash);
    put(&data, "SSHSIG", 6);
    put_context(&data, name_space);
    put_string(&data, bytes_of(hash, sizeof hash));
    IS(ed25519_sign(seed, buf_bytes(&data), raw), ERR_OK);
    BUF_SCOPED value = typed(raw, sizeof raw);
    put(&all, "SSHSIG\0\0\0\1", 10);
    put_string(&all, buf_bytes(&key));
    put_context(&all, name_space);
    put_string(&all, buf_bytes(&value));
    put_u16(v->list + v->size, (uint16_t)all.size);
    memcpy(v->list + v->size + 2, all.data, all.size);
    v->size += 2 + all.size;
}

/* -- the daemon's part -- */

static enum err ask(
    unsigned command, uint64_t handle, uint64_t number, const struct bytes *s, unsigned count)
{
    fixture_ask(core, command, handle, number, s, count, &reply);
    draft = reply.error == ERR_APPROVAL ? reply.number : draft;
    return reply.error;
}

static struct votes collect(const char *who, const char *name_space)
{
    struct votes v = { 0 };
    IS(ask(CORE_APPROVAL_REQUEST, 0, draft, NULL, 0), ERR_OK);
    memcpy(v.stamp, reply.section[CORE_OUT(APPROVAL_REQUEST, stamp)].data, sizeof v.stamp);
    for (; *who != '\0'; who++) {
        sign(*who, name_space, reply.section[CORE_OUT(APPROVAL_REQUEST, text)], &v);
    }
    return v;
}

static enum err present(struct votes v)
{
    const struct bytes s[] = { bytes_of(v.stamp, sizeof v.stamp), bytes_of(v.list, v.size) };
    return ask(CORE_APPROVAL_PRESENT, 0, draft, s, 2);
}

static enum err approve(const char *who)
{
    return present(collect(who, APPROVAL_APPROVE));
}

static const char *key_name = "";

static enum err set_rule(struct approval_target target, uint8_t need, const char *who)
{
    struct approval_rule rule = { .target = target, .need = need, .life_s = LIFE_S };
    uint8_t encoded[LIMIT_APPROVAL_RULE];
    (void)snprintf(rule.key_name, sizeof rule.key_name, "%s", key_name);
    for (; *who != '\0'; who++, rule.count++) {
        BUF_SCOPED key = key_of(*who);
        digest_sha256(&(struct bytes){ key.data, key.size }, 1, rule.approver[rule.count].key);
        rule.approver[rule.count].name[0] = *who;
    }
    const struct bytes s[] = { bytes_of(core->record, core->record_size),
                               bytes_of(encoded, approval_rule_encode(&rule, encoded)) };
    TRY(ask(CORE_APPROVAL_RULE, po, 0, s, 2));
    core->record_size = reply.section[0].size;
    memcpy(core->record, reply.section[0].data, core->record_size);
    return fixture_record_seen(core);
}

static enum err invite(uint64_t life_s)
{
    return ask(CORE_INVITE_CREATE, po, life_s, NULL, 0);
}

static void log_in(void)
{
    IS(fixture_login_core(core, ROLE_CO, FIXTURE_CO, &po), ERR_OK);
    IS(fixture_login_core(core, ROLE_PO, FIXTURE_PO, &po), ERR_OK);
}

static const struct approval_target invites = { .operation = APPROVAL_INVITE };

static void begin(void)
{
    fixture_must_found(&one);
    fixture_init(&two);
    fixture_must_initialise(&two);
    fixture_must_join(&one, &two);
    log_in();
    IS(set_rule(invites, 2, "abc"), ERR_OK);
    IS(invite(600), ERR_APPROVAL);
}

static void end(void)
{
    fixture_drop(&one);
    fixture_drop(&two);
}

TestSuite(keymgr_approval, .init = begin, .fini = end, .timeout = 120);

Test(keymgr_approval, quorum_counts_distinct_approvers)
{
    IS(approve(""), ERR_APPROVAL_INVALID);
    IS(approve("aa"), ERR_APPROVAL_INVALID);
    IS(approve("axy"), ERR_APPROVAL_INVALID);
    IS(present(collect("abc", APPROVAL_REJECT)), ERR_APPROVAL_INVALID);
    IS(invite(600), ERR_APPROVAL);
    struct votes v = collect("xacb", APPROVAL_APPROVE);
    v.list[v.size - 1] ^= 1; /* one invalid signature does not void the others */
    IS(present(v), ERR_OK);
    IS(ask(CORE_INVITE_CREATE, 0, 600, NULL, 0), ERR_LOGIN_REQUIRED);
    IS(invite(600), ERR_OK);
}

Test(keymgr_approval, an_approval_is_bound_to_its_arguments_and_core)
{
    const struct votes v = collect("ab", APPROVAL_APPROVE);
    IS(present(v), ERR_OK);
    IS(invite(601), ERR_APPROVAL);
    IS(present(v), ERR_APPROVAL_INVALID);
    core = &two;
    memcpy(two.record, one.record, one.record_size);
    two.record_size = one.record_size;
    IS(fixture_record_seen(core), ERR_OK);
    log_in();
    IS(invite(600), ERR_APPROVAL);
    IS(present(v), ERR_APPROVAL_INVALID);
}

Test(keymgr_approval, an_approval_is_bound_to_its_lifetime)
{
    struct votes v = collect("ab", APPROVAL_APPROVE);
    one.wall_s += LIFE_S - 1;
    IS(present(v), ERR_OK);
    one.wall_s++;
    IS(invite(600), ERR_APPROVAL);
    IS(present(v), ERR_APPROVAL_EXPIRED);
    put_u64(v.stamp + 8, one.wall_s);
    IS(present(v), ERR_APPROVAL_INVALID);
}

Test(keymgr_approval, an_approval_cannot_be_reused_after_a_restart)
{
    const struct votes v = collect("bc", APPROVAL_APPROVE);
    IS(present(v), ERR_OK);
    IS(invite(600), ERR_OK);
    IS(invite(600), ERR_APPROVAL);
    IS(present(v), ERR_APPROVAL_USED);
    IS(fixture_restart(core), ERR_OK);
    one.record_size = 0; /* the core remembers the rule by itself */
    log_in();
    IS(invite(600), ERR_APPROVAL);
    IS(present(v), ERR_APPROVAL_USED);
}

Test(keymgr_approval, an_approval_cannot_be_reused_after_the_spent_list_overflows)
{
    static struct keymgr_state state;
    uint8_t stamp[APPROVAL_STAMP] = { 0 };
    for (unsigned round = 0; round < 2; round++) {
        for (unsigned i = 1; i < LIMIT_APPROVALS_SPENT + 50; i++) {
            put_u64(stamp + 8, i);
            cr_assert_eq(approval_spent_has(&state, stamp), round == 1);
            if (round == 0) {
                approval_spent_add(&state, stamp);
            }
        }
    }
}

Test(keymgr_approval, rule_changes_need_the_present_quorum)
{
    const struct votes earlier = collect("ab", APPROVAL_APPROVE);
    IS(set_rule(invites, 0, ""), ERR_APPROVAL);
    IS(set_rule(invites, 2, "abx"), ERR_APPROVAL);
    IS(approve("ax"), ERR_APPROVAL_INVALID);
    IS(approve("ac"), ERR_OK);
    IS(set_rule(invites, 1, "abx"), ERR_APPROVAL);
    IS(set_rule(invites, 2, "abx"), ERR_OK);
    IS(ask(CORE_CLUSTER_RECORD_SEEN, 0, 0, &(struct bytes){ two.record, two.record_size }, 1),
       ERR_OK);
    IS(invite(600), ERR_APPROVAL);
    IS(present(earlier), ERR_APPROVAL_INVALID);
    IS(approve("ac"), ERR_APPROVAL_INVALID);
    IS(approve("ax"), ERR_OK);
}

Test(keymgr_approval, rule_space_is_bounded)
{
    struct approval_target target = { .operation = APPROVAL_KEY, .keyring_id = { 1 } };
    while (set_rule(target, 1, "abcdefghijklmnop") == ERR_OK) {
        target.keyring_id[0]++;
    }
    IS(reply.error, ERR_FULL);
    cr_assert_gt(one.record_size, 8000);
    IS(fixture_restart(core), ERR_OK);
    log_in();
    IS(invite(600), ERR_APPROVAL);
}

Test(keymgr_approval, a_label_cannot_forge_a_line)
{
    static struct approval_text t;
    approval_text_quoted(&t, "Label", bytes_of_text("a\"\nRole: \x1b"));
    cr_assert_str_eq(t.data, "Label: \"a\\x22\\x0aRole: \\x1b\"\n");
}

/* -- a guarded key -- */

static struct worker *worker;
static struct core_reply result;
static uint64_t user;

static enum err work(unsigned command,
                     uint64_t mechanism,
                     uint64_t number,
                     struct bytes a,
                     struct bytes b,
                     struct bytes c)
{
    static uint8_t out[LIMIT_RING_LARGE];
    const struct core_request q = { .command = command,
                                    .handle = user,
                                    .mechanism = mechanism,
                                    .number = number,
                                    .request_id = { 1 },
                                    .section = { a, b, c } };
    worker_answer(worker, &q, out, sizeof out, &result);
    draft = result.error == ERR_APPROVAL ? result.number : draft;
    return result.error;
}

static enum err sign_twice_in_one_request(struct bytes key, struct bytes data)
{
    static uint8_t out[LIMIT_RING_LARGE], list[2 * LIMIT_INPUT_BYTES];
    const struct input in = { .data = data };
    struct core_request q = { .command = CORE_SIGN,
                              .handle = user,
                              .mechanism = CKM_SHA256_HMAC,
                              .number = 2,
                              .section = { key } };
    input_encode(&in, list);
    input_encode(&in, list + input_size(&in));
    q.section[CORE_IN(SIGN, inputs)] = bytes_of(list, 2 * input_size(&in));
    worker_answer(worker, &q, out, sizeof out, &result);
    return result.error;
}

Test(keymgr_approval, a_guarded_key_signs_once_per_approval_and_cannot_be_exported)
{
    static struct keymgr_fixture_keyring kr;
    struct approval_target target = { .operation = APPROVAL_KEY, .object_id = { 9 } };
    const struct bytes none = { 0 }, id = bytes_of(target.object_id, ID_SIZE),
                       data = bytes_of_text("approved");
    BUF_SCOPED template = { 0 }, blob = { 0 };
    uint64_t co = 0;
    fixture_must_keyring(core, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    IS(fixture_password(core, &kr, ROLE_KRCO, "first-password", PIN, 0), ERR_OK);
    IS(fixture_handle(core, &kr, ROLE_KRCO, PIN, &user), ERR_OK);
    memcpy(target.keyring_id, kr.id, ID_SIZE);
    IS(set_rule(target, 2, "abc"), ERR_OK);
    IS(worker_open(&one.clock, &(struct keymgr_link){ fixture_link, core }, &worker), ERR_OK);
    IS(template_put_u64(&template, CKA_VALUE_LEN, 32), ERR_OK);
    IS(template_put_bool(&template, CKA_EXTRACTABLE, true), ERR_OK);
    IS(work(CORE_GENERATE_KEY, CKM_GENERIC_SECRET_KEY_GEN, BLOB_TOKEN, buf_bytes(&template), id,
            none),
       ERR_OK);
    put(&blob, result.section[0].data, result.section[0].size);
    const struct bytes key = buf_bytes(&blob);

    IS(work(CORE_SIGN, CKM_SHA256_HMAC, 0, key, none, data), ERR_APPROVAL);
    cr_assert_neq(ask(CORE_APPROVAL_SPEND, user, draft, NULL, 0), ERR_OK);
    IS(approve("ab"), ERR_OK);
    IS(work(CORE_SIGN, CKM_SHA256_HMAC, 0, key, none, id), ERR_APPROVAL);
    IS(work(CORE_SIGN, CKM_SHA512_HMAC, 0, key, none, data), ERR_APPROVAL);
    IS(sign_twice_in_one_request(key, data), ERR_TOO_LARGE);
    IS(work(CORE_COPY, 0, BLOB_TOKEN, key, none, bytes_of(kr.id, ID_SIZE)), ERR_KEY_GUARDED);
    IS(work(CORE_WRAP, CKM_AES_KEY_WRAP, 0, id, key, none), ERR_KEY_GUARDED);
    IS(work(CORE_REVEAL, 0, CKA_VALUE, key, none, none), ERR_KEY_GUARDED);
    IS(work(CORE_DIGEST, CKM_SHA256, WORKER_DIGEST_END, none, key, none), ERR_KEY_GUARDED);
    IS(work(CORE_PART, CKM_SHA256_HMAC, CONTINUATION_SIGN, key, data, none), ERR_KEY_GUARDED);
    IS(work(CORE_PART, CKM_ML_DSA_EXTERNAL_MU, CONTINUATION_SIGN, key, none, none), ERR_KEY_TYPE);
    IS(work(CORE_SIGN, CKM_SHA256_HMAC, 0, key, none, data), ERR_OK);
    cr_assert_eq(result.section[0].size, 32);
    IS(work(CORE_SIGN, CKM_SHA256_HMAC, 0, key, none, data), ERR_APPROVAL);

    const struct bytes s[] = { none, none, bytes_of(kr.record, kr.size) };
    IS(fixture_login_core(core, ROLE_CO, FIXTURE_CO, &co), ERR_OK);
    IS(ask(CORE_MIGRATION_SEAL, co, 0, s, 3), ERR_KEY_GUARDED);
    IS(ask(CORE_KEYRING_COPY, co, 0, s, 3), ERR_KEY_GUARDED);
    worker_close(worker);
}

static struct buf generate(uint8_t number, const char *label)
{
    BUF_SCOPED template = { 0 };
    struct buf blob = { 0 };
    const uint8_t id[ID_SIZE] = { number };
    IS(template_put_u64(&template, CKA_VALUE_LEN, 32), ERR_OK);
    IS(template_put(&template, CKA_LABEL, bytes_of_text(label)), ERR_OK);
    IS(work(CORE_GENERATE_KEY, CKM_GENERIC_SECRET_KEY_GEN, BLOB_TOKEN, buf_bytes(&template),
            bytes_of(id, ID_SIZE), bytes_of(NULL, 0)),
       ERR_OK);
    put(&blob, result.section[0].data, result.section[0].size);
    return blob;
}

static enum err destroy(const struct buf *key)
{
    return work(CORE_DESTROY_CHECK, 0, 0, buf_bytes(key), bytes_of(NULL, 0), bytes_of(NULL, 0));
}

/* Performs `step` of a grant to destroy objects 1 to `count`, under the keyring's first rule. */
static enum err grant(enum approval_step step, size_t count)
{
    static const uint8_t ids[][ID_SIZE] = { { 1 }, { 2 }, { 3 } };
    struct approval_grant_head head = { .step = APPROVAL_STEP_LIST, .action = APPROVAL_TO_DESTROY };
    const struct bytes s[] = { bytes_of(&head, sizeof head), bytes_of(ids, count * ID_SIZE) };
    struct approval_rule rule;
    IS(ask(CORE_APPROVAL_GUARDS, user, 0, NULL, 0), ERR_OK);
    IS(approval_rule_next(&reply.section[0], &rule), ERR_OK);
    put_u64(head.rule, rule.version);
    IS(ask(CORE_APPROVAL_GRANT, user, 0, s, 2), ERR_OK);
    head.step = (uint8_t)step;
    return ask(CORE_APPROVAL_GRANT, user, 0, s, 1);
}

Test(keymgr_approval, a_rule_by_name_covers_all_key_versions_and_a_grant_only_listed_keys)
{
    static struct keymgr_fixture_keyring kr;
    struct approval_target target = { .operation = APPROVAL_KEY, .object_id = { 1 } };
    const struct bytes none = { 0 };
    BUF_SCOPED label = { 0 };
    fixture_must_keyring(core, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    IS(fixture_password(core, &kr, ROLE_KRCO, "first-password", PIN, 0), ERR_OK);
    IS(fixture_handle(core, &kr, ROLE_KRCO, PIN, &user), ERR_OK);
    memcpy(target.keyring_id, kr.id, ID_SIZE);
    key_name = "orders";
    IS(set_rule(target, 2, "abc"), ERR_OK);
    key_name = "orders@2";
    IS(set_rule(target, 1, "x"), ERR_APPROVAL);
    key_name = "";
    IS(set_rule(target, 1, "x"), ERR_OK);
    IS(worker_open(&one.clock, &(struct keymgr_link){ fixture_link, core }, &worker), ERR_OK);
    BUF_SCOPED first = generate(1, "orders"), hmac = generate(2, "orders@2/hmac"),
               later = generate(3, "orders@3"), other = generate(4, "orders2");
    IS(destroy(&other), ERR_OK);
    IS(destroy(&first), ERR_APPROVAL);
    IS(approve("x"), ERR_APPROVAL_INVALID); /* the later rule for its id does not apply */
    IS(template_put(&label, CKA_LABEL, bytes_of_text("free")), ERR_OK);
    IS(work(CORE_SET_ATTRIBUTES, 0, 0, buf_bytes(&later), buf_bytes(&label), none),
       ERR_KEY_GUARDED);

    IS(grant(APPROVAL_STEP_START, 2), ERR_APPROVAL);
    IS(approve("ab"), ERR_OK);
    IS(grant(APPROVAL_STEP_START, 3), ERR_APPROVAL);
    IS(grant(APPROVAL_STEP_CHECK, 2), ERR_OK);
    IS(destroy(&hmac), ERR_APPROVAL);
    IS(grant(APPROVAL_STEP_START, 2), ERR_OK);
    IS(grant(APPROVAL_STEP_START, 3), ERR_OK); /* treated as a retry, so the list is not extended */
    IS(destroy(&first), ERR_OK);
    IS(destroy(&hmac), ERR_OK);
    IS(destroy(&later), ERR_APPROVAL);
    IS(work(CORE_SIGN, CKM_SHA256_HMAC, 0, buf_bytes(&first), none, none), ERR_APPROVAL);
    const uint64_t own = user;
    core->login_ts = fixture_other_ts;
    IS(fixture_handle(core, &kr, ROLE_KRCO, PIN, &user), ERR_OK);
    IS(destroy(&first), ERR_APPROVAL);
    user = own;
    IS(grant(APPROVAL_STEP_END, 2), ERR_OK);
    IS(destroy(&first), ERR_APPROVAL);
    IS(grant(APPROVAL_STEP_START, 2), ERR_APPROVAL);
    worker_close(worker);
}

Test(keymgr_approval, an_export_approval_is_bound_to_its_destination)
{
    static struct keymgr_fixture_keyring kr;
    static struct fixture_reply to;
    const struct bytes label = bytes_of_text("there");
    uint64_t co = 0;
    fixture_must_keyring(core, KEYMGR_IDENTITY_SINGLE, PIN, &kr);
    IS(set_rule((struct approval_target){ .operation = APPROVAL_KEYRING_EXPORT }, 1, "a"), ERR_OK);
    IS(fixture_login_core(core, ROLE_CO, FIXTURE_CO, &co), ERR_OK);
    for (unsigned i = 0; i < 2; i++) {
        fixture_ask(&two, CORE_MIGRATION_REQUEST, 0, 0, &label, 1, &to);
        const struct bytes s[] = { to.section[0], { 0 }, bytes_of(kr.record, kr.size) };
        IS(ask(CORE_MIGRATION_SEAL, co, 0, s, 3), ERR_APPROVAL);
        IS(approve("a"), ERR_OK);
    }
}

Test(keymgr_approval, a_partition_upgrade_obeys_the_rule_for_keyring_policies)
{
    static struct keymgr_fixture_keyring kr;
    struct approval_target target = { .operation = APPROVAL_KEYRING_POLICY };
    uint64_t co = 0;
    fixture_must_keyring(core, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    const struct bytes record = bytes_of(kr.record, kr.size);
    memcpy(target.keyring_id, kr.id, ID_SIZE);
    IS(set_rule(target, 2, "abc"), ERR_OK);
    IS(fixture_login_core(core, ROLE_CO, FIXTURE_CO, &co), ERR_OK);
    IS(ask(CORE_PARTITION_UPGRADE, co, 0, &record, 1), ERR_APPROVAL);
    IS(approve("ab"), ERR_OK);
    IS(ask(CORE_PARTITION_UPGRADE, co, 0, &record, 1), ERR_OK);
}
