/* SPDX-License-Identifier: Apache-2.0 */
/* Tests multifactor quorum authentication in the core, with the test acting as the daemon, and the
 * known answers of tests/vectors/ped.py. Holder i has the private key filled(i + 1). */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/tamper/tamper.h"
#include "proto/ped/key_file.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"
#include "tests/vectors/ped.inc"

#define IS(call, result)                                                                           \
    do {                                                                                           \
        const enum err got = (call);                                                               \
        cr_assert_eq(got, ERR_##result, "%s", err_name(got));                                      \
    } while (0)
#define PASSWORD "keyring-password"
#define CHALLENGE "challenge-secret"

static struct fixture c;
static struct keymgr_fixture_keyring kr;
static struct fixture_reply reply;
static struct ped_request request;
static struct ped_quorum plan;
static char credential[PED_CREDENTIAL_TEXT + 1];
static uint8_t ticket[264];

static const uint8_t *filled(unsigned byte)
{
    static uint8_t all[32][32];
    return memset(all[byte], (int)byte, 32);
}

static void new_credential(const struct ped_quorum *q, char *out)
{
    struct ped_credential x = { 0 };
    IS(crypt_random(x.secret, sizeof x.secret), OK);
    if (q != NULL) {
        ped_credential_bind(&x, q);
    }
    ped_credential_text(&x, out);
}

static void begin(void)
{
    fixture_must_found(&c);
    fixture_must_keyring(&c, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    IS(fixture_password(&c, &kr, ROLE_KRCO, "first-password", PASSWORD, 0), OK);
    plan = (struct ped_quorum){ .format = PED_FORMAT, .role = ROLE_PO, .need = 2, .count = 3 };
    for (unsigned i = 0; i < 3; i++) {
        plan.holder[i].name[0] = (char)('a' + i);
        IS(x25519_public(filled(i + 1), plan.holder[i].key), OK);
    }
    new_credential(NULL, credential);
}

static void end(void)
{
    fixture_drop(&c);
}

TestSuite(ped, .init = begin, .fini = end, .timeout = 60);

static enum err ask(unsigned command, uint64_t handle, uint64_t number, struct bytes section)
{
    fixture_ask(&c, command, handle, number, &section, 1, &reply);
    return reply.error;
}

/* Loads into `request` the last quorum request for which no share has been presented. */
static void fetch(void)
{
    uint8_t id[ID_SIZE] = { 0 };
    IS(ask(CORE_PED_LIST, 0, 0, bytes_of(NULL, 0)), OK);
    const struct ped_summary *s = (const void *)reply.section[0].data;
    for (size_t i = 0; i < reply.section[0].size / sizeof *s; i++) {
        if (s[i].presented == 0) {
            memcpy(id, s[i].id, ID_SIZE);
        }
    }
    IS(ask(CORE_PED_SHOW, 0, 0, bytes_of(id, ID_SIZE)), OK);
    IS(ped_request_decode(reply.section[1], &request), OK);
}

static enum err deliver(const struct ped_answer *a)
{
    const struct bytes section[] = { bytes_of(request.head.id, ID_SIZE), bytes_of(a, sizeof *a) };
    fixture_ask(&c, CORE_PED_PRESENT, 0, 0, section, 2, &reply);
    return reply.error;
}

static struct ped_answer answer;
static uint8_t share[CRYPT_KEY];
static enum err send_share(unsigned holder)
{
    IS(ped_answer_seal(&request, filled(holder + 1), share, &answer), OK);
    return deliver(&answer);
}

static enum err present(unsigned holder)
{
    IS(ped_share_open(&request.quorum, holder, filled(holder + 1), share), OK);
    return send_share(holder);
}

static void grant(void)
{
    fetch();
    IS(present(0), OK);
    IS(present(1), OK);
}

static const uint8_t *owner_of(unsigned role)
{
    const uint8_t *officer = role >= ROLE_PO ? c.status.cluster_id : c.status.core_id;
    return role >= ROLE_KRSO ? kr.id : officer;
}

static void commit(unsigned role, struct bytes record)
{
    if (role >= ROLE_KRSO) {
        memcpy(kr.record, record.data, record.size);
        kr.size = record.size;
        IS(ask(CORE_RECORD_SEEN, 0, 0, bytes_of(kr.record, kr.size)), OK);
    } else if (role >= ROLE_PO) {
        memcpy(c.record, record.data, record.size);
        c.record_size = record.size;
        IS(fixture_record_seen(&c), OK);
    }
}

static enum err change(enum ped_action action, unsigned role, const char *old, const char *fresh)
{
    static uint8_t scratch[LIMIT_KEYMGR_FRAME];
    struct fixture_envelope e;
    struct core_reply r;
    fixture_seal(&c,
                 &(struct fixture_pin){ role >= ROLE_KRSO, ENVELOPE_CHANGE, role, owner_of(role),
                                        NULL, old, fresh, NULL },
                 &e);
    const struct core_request q = {
        .command = CORE_PED_CHANGE,
        .mechanism = action,
        .number = role,
        .section = { bytes_of(kr.record, role >= ROLE_KRSO ? kr.size : 0),
                     bytes_of(e.challenge, ID_SIZE), bytes_of(e.envelope, sizeof e.envelope),
                     ped_quorum_bytes(&plan) }
    };
    TRY(fixture_link(&c, &q, false, scratch, sizeof scratch, &r));
    TRY(r.error);
    commit(role, r.section[0]);
    return ERR_OK;
}

/* Performs `action`, and grants each quorum request that it raises. If `password` is NULL, the
 * role's current key holders authenticate instead. */
static void agree(enum ped_action action, unsigned role, const char *password, const char *fresh)
{
    char own[sizeof credential];
    new_credential(NULL, own);
    for (unsigned n = action == PED_ENROLL && password == NULL ? 2 : 1; n > 0; n--) {
        IS(change(action, role, password != NULL ? password : own, fresh), PED_PENDING);
        grant();
    }
    IS(change(action, role, password != NULL ? password : own, fresh), OK);
}

static void enroll(unsigned role, const char *password)
{
    char trial[sizeof credential];
    plan.role = (uint8_t)role;
    new_credential(&plan, trial);
    agree(PED_ENROLL, role, password, trial);
}

static struct bytes policies;
static enum err login(unsigned role, const char *command)
{
    struct fixture_envelope e;
    fixture_seal(&c,
                 &(struct fixture_pin){ false, ENVELOPE_LOGIN, role, owner_of(role), NULL,
                                        credential, NULL, NULL },
                 &e);
    const struct bytes section[] = { bytes_of(e.challenge, ID_SIZE),
                                     bytes_of(e.envelope, sizeof e.envelope),
                                     { 0 },
                                     { 0 },
                                     bytes_of_text(command),
                                     policies };
    fixture_ask(&c, CORE_LOGIN_CORE, 0, role, section, 6, &reply);
    return reply.error;
}

static void open_invite(void)
{
    IS(login(ROLE_PO, "member invite"), PED_PENDING);
    fetch();
}

static void restart_after(uint64_t seconds)
{
    uint64_t handle = 0;
    c.wall_s += seconds;
    IS(fixture_restart(&c), OK);
    IS(fixture_login_core(&c, ROLE_CO, FIXTURE_CO, &handle), OK);
}

static enum err application(void)
{
    return fixture_login(&c, &kr, ROLE_KRCO, CHALLENGE, ticket);
}

static void activate(void)
{
    enroll(ROLE_KRCO, PASSWORD);
    agree(PED_ACTIVATE, ROLE_KRCO, NULL, CHALLENGE);
    IS(application(), OK);
}

Test(ped, request_answer_and_key_file_match_the_known_answers)
{
    BUF_SCOPED encoded = { 0 };
    BUF_SCOPED file = { 0 };
    char hex[sizeof KNOWN_REQUEST];
    uint8_t shares[3 * CRYPT_KEY];
    struct ped_key_file key = { .format = PED_FORMAT, .protection = PED_PASSPHRASE, .name = "a" };
    for (size_t i = 0; i < sizeof shares; i++) {
        shares[i] = (uint8_t)(17 + i / CRYPT_KEY);
    }
    request = (struct ped_request){ .quorum = plan, .text = "Role: po\n" };
    IS(ped_quorum_deal(&request.quorum, filled(9), shares), OK);
    ped_credential_prefix(&(struct ped_credential){ 0 }, request.head.id);
    IS(x25519_public(filled(11), request.head.answer_key), OK);
    IS(ped_request_sign(&request, filled(10)), OK);
    IS(ped_request_encode(&request, &encoded), OK);
    cr_assert_eq(encoded.size, sizeof hex / 2);
    cr_assert_str_eq(hex_from(buf_bytes(&encoded), hex), KNOWN_REQUEST);
    IS(ped_answer_seal(&request, filled(2), filled(18), &answer), OK);
    cr_assert_str_eq(hex_from(bytes_of(&answer, sizeof answer), hex), KNOWN_ANSWER);
    memset(key.salt, 13, sizeof key.salt);
    IS(ped_key_lock(&key, filled(12), filled(1)), OK);
    IS(ped_file_decode(PED_KIND_KEY, PED_KIND_KEY " " KNOWN_KEY_FILE, &file), OK);
    cr_assert(bytes_equal(buf_bytes(&file), ped_key_bytes(&key)));
}

Test(ped, a_wrong_share_marks_its_holder_and_does_not_block_the_quorum)
{
    enroll(ROLE_PO, FIXTURE_PO);
    open_invite();
    for (unsigned i = 0; i < 20; i++) {
        IS(send_share(0), PED_SHARE);
    }
    IS(send_share(7), PED_HOLDER);
    memcpy(answer.holder_key, plan.holder[2].key, 32); /* an outsider poses as holder 2 */
    IS(deliver(&answer), BAD_TAG);
    IS(present(1), OK);
    const struct ped_summary *s = (const void *)reply.section[0].data;
    cr_assert(s->mark[0] == PED_WRONG_SHARE && s->mark[2] == PED_AWAITED);
    IS(present(1), EXISTS);
    IS(login(ROLE_PO, "member invite"), PED_PENDING);
    IS(present(2), OK);
    IS(login(ROLE_PO, "member invite"), OK);
}

Test(ped, a_share_cannot_be_replayed_into_a_later_or_altered_request)
{
    enroll(ROLE_PO, FIXTURE_PO);
    open_invite();
    IS(present(0), OK);
    c.boot_ms += UINT64_C(1000) * LIMIT_PED_REQUEST_S;
    IS(present(1), PED_EXPIRED);
    open_invite();
    IS(deliver(&answer), BAD_TAG);
    request.text[0] ^= 1;
    IS(present(0), BAD_TAG);
    request.quorum.role = PED_DOMAIN;
    IS(ped_share_open(&request.quorum, 0, filled(1), share), BAD_TAG);
}

Test(ped, reenrollment_invalidates_removed_holders_and_old_shares)
{
    uint8_t old[CRYPT_KEY];
    enroll(ROLE_PO, FIXTURE_PO);
    open_invite();
    IS(present(2), OK);
    IS(present(0), OK);
    memcpy(old, share, sizeof old);
    plan.count = 2;
    enroll(ROLE_PO, NULL);
    open_invite(); /* enrolling again canceled the granted request */
    memcpy(share, old, sizeof old);
    IS(send_share(2), PED_HOLDER);
    IS(send_share(0), PED_SHARE);
}

Test(ped, scope_is_one_use_of_the_displayed_command_by_its_requester)
{
    enroll(ROLE_PO, FIXTURE_PO);
    open_invite();
    grant();
    IS(login(ROLE_PO, "po lend"), PED_PENDING);
    IS(login(ROLE_PO, "member invite"), OK);
    const uint64_t handle = reply.number;
    IS(ask(CORE_DELEGATE, handle, 60, bytes_of(filled(1), LIMIT_ACCOUNT)), PED_SCOPE);
    IS(ask(CORE_INVITE_CREATE, handle, 600, bytes_of(NULL, 0)), OK);
    IS(ask(CORE_INVITE_CREATE, handle, 600, bytes_of(NULL, 0)), PED_SCOPE);
    IS(login(ROLE_PO, "member invite"), OK);
    IS(ask(CORE_INVITE_CREATE, reply.number, 600, bytes_of(NULL, 0)), PED_SCOPE);
    new_credential(NULL, credential);
    IS(login(ROLE_PO, "member invite"), PED_PENDING);
}

Test(ped, scope_of_a_policy_change_covers_only_the_displayed_values)
{
    uint8_t encoded[LIMIT_POLICY_CHANGES], other[LIMIT_POLICY_CHANGES];
    struct policy_changes changes = { .count = 1, .row = { { .number = POLICY_HSM_REMOTE_PED } } };
    policies = bytes_of(encoded, policy_change_encode(&changes, encoded));
    enroll(ROLE_HSM_SO, FIXTURE_SO);
    IS(login(ROLE_HSM_SO, "policy set"), PED_PENDING);
    grant();
    IS(login(ROLE_HSM_SO, "policy set"), OK);
    const uint64_t handle = reply.number;
    changes.row[0].number = POLICY_HSM_M_OF_N;
    IS(ask(CORE_POLICY_CORE, handle, 0, bytes_of(other, policy_change_encode(&changes, other))),
       PED_SCOPE);
    IS(ask(CORE_POLICY_CORE, handle, 0, policies), OK);
    IS(present(2), POLICY); /* remote PED is now off, and this caller is not local root */
}

Test(ped, every_operation_of_an_officer_has_a_scope)
{
    bool listed[CORE_COMMAND_NUMBERS] = { false };
#define SCOPE(command, role, operation, text) listed[CORE_##operation] = true;
#include "hsm-sim/core/ped/scopes.def"
    for (unsigned n = 0; n < CORE_COMMAND_NUMBERS; n++) {
        const struct core_command_row *row = core_command_find(n);
        if (row != NULL && (row->roles & ROLES_CORE) != 0) {
            cr_expect(listed[n], "add %s to hsm-sim/core/ped/scopes.def", row->name);
        }
    }
}

Test(ped, enrollment_is_bound_to_the_requested_holders_and_obeys_policies)
{
    new_credential(&plan, credential);
    IS(fixture_own_password(&c, ROLE_PO, FIXTURE_PO, credential, 0), REFUSED);
    IS(change(PED_ENROLL, ROLE_PO, "wrong-password", credential), PIN_INCORRECT);
    plan.need = 1;
    IS(change(PED_ENROLL, ROLE_PO, FIXTURE_PO, credential), REFUSED);
    plan.need = 2;
    keymgr_test_policy(c.keymgr, POLICY_HSM_M_OF_N, 0);
    IS(change(PED_ENROLL, ROLE_PO, FIXTURE_PO, credential), POLICY);
    plan.need = plan.count = 1;
    new_credential(&plan, credential);
    IS(change(PED_ENROLL, ROLE_PO, FIXTURE_PO, credential), PED_PENDING);
    keymgr_test_policy(c.keymgr, POLICY_HSM_QUORUM_AUTH, 0);
    IS(change(PED_ENROLL, ROLE_PO, FIXTURE_PO, credential), POLICY);
}

Test(ped, a_challenge_secret_cannot_bypass_the_quorum)
{
    uint64_t handle = 0;
    activate();
    IS(fixture_handle(&c, &kr, ROLE_KRCO, CHALLENGE, &handle), OK);
    IS(fixture_role_set(&c, &kr, handle, ROLE_CU, PASSWORD, 0), PED_REQUIRED);
    IS(fixture_password(&c, &kr, ROLE_KRCO, CHALLENGE, PASSWORD, 0), PED_REQUIRED);
    IS(change(PED_REMOVE, ROLE_KRCO, CHALLENGE, PASSWORD), PED_REQUIRED);
    IS(fixture_login(&c, &kr, ROLE_KRSO, CHALLENGE, ticket), PED_INACTIVE);
}

Test(ped, a_password_reset_cannot_bypass_the_quorum)
{
    uint64_t handle = 0;
    keymgr_test_policy(c.keymgr, POLICY_HSM_SO_RESET, 1);
    keymgr_test_policy(c.keymgr, POLICY_HSM_FORCE_CHANGE, 0);
    fixture_must_keyring(&c, KEYMGR_IDENTITY_DUAL, PASSWORD, &kr);
    IS(fixture_handle(&c, &kr, ROLE_KRSO, PASSWORD, &handle), OK);
    IS(fixture_role_set(&c, &kr, handle, ROLE_KRCO, CHALLENGE, 0), OK);
    enroll(ROLE_KRCO, CHALLENGE);
    IS(fixture_handle(&c, &kr, ROLE_KRSO, PASSWORD, &handle), OK);
    IS(fixture_role_set(&c, &kr, handle, ROLE_KRCO, CHALLENGE, 0), PED_REQUIRED);
    enroll(ROLE_KRSO, PASSWORD);
    agree(PED_LOGIN, ROLE_KRSO, NULL, PASSWORD);
    IS(fixture_handle(&c, &kr, ROLE_KRSO, PASSWORD, &handle), OK);
    IS(fixture_role_set(&c, &kr, handle, ROLE_KRCO, CHALLENGE, 0), OK);
    IS(application(), OK);
    enroll(ROLE_CO, FIXTURE_CO);
    IS(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &handle), OK);
    IS(ask(CORE_ROLE_RESET, handle, 0, bytes_of(NULL, 0)), PED_REQUIRED);
}

Test(ped, deactivation_ends_tickets_and_cannot_be_rolled_back)
{
    static struct keymgr_fixture_keyring before;
    uint64_t handle = 0;
    activate();
    before = kr;
    IS(ask(CORE_PED_DEACTIVATE, 0, ROLE_KRCO, bytes_of(kr.record, kr.size)), OK);
    commit(ROLE_KRCO, reply.section[0]);
    IS(application(), PED_INACTIVE);
    IS(fixture_login(&c, &before, ROLE_KRCO, CHALLENGE, ticket), REFUSED);
    agree(PED_LOGIN, ROLE_KRCO, NULL, CHALLENGE);
    IS(keymgr_fixture_open(&c, &kr, ticket, fixture_spki, &handle), TICKET_EXPIRED);
    IS(fixture_handle(&c, &kr, ROLE_KRCO, CHALLENGE, &handle), OK);
    c.wall_s += LIMIT_PED_LOGIN_S - 1;
    IS(ask(CORE_REFRESH, handle, 0, bytes_of(NULL, 0)), OK);
    c.wall_s++;
    IS(ask(CORE_KEYS, handle, 0, bytes_of(NULL, 0)), TICKET_EXPIRED);
    IS(application(), PED_INACTIVE);
}

Test(ped, activation_survives_two_hours_of_downtime_and_no_more)
{
    uint64_t handle = 0;
    activate();
    restart_after(LIMIT_PED_DOWNTIME_S);
    IS(application(), OK);
    restart_after(LIMIT_PED_DOWNTIME_S + 1);
    IS(keymgr_fixture_open(&c, &kr, ticket, fixture_spki, &handle), PED_INACTIVE);
    restart_after(1);
    IS(application(), PED_INACTIVE);
    agree(PED_ACTIVATE, ROLE_KRCO, NULL, CHALLENGE);
    IS(application(), OK);
}

Test(ped, activation_ends_with_a_tamper_event)
{
    struct control event = { .op = CONTROL_TAMPER, .time_s = c.wall_s, .text = "lid" };
    uint64_t handle = 0;
    activate();
    tamper_answer(c.keymgr, &event);
    IS(fixture_restart(&c), OK);
    IS(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &handle), OK);
    IS(ask(CORE_TAMPER_CLEAR, handle, 0, bytes_of(NULL, 0)), OK);
    restart_after(1);
    IS(application(), PED_INACTIVE);
}

Test(ped, a_keyring_is_usable_again_after_a_destructive_policy_change)
{
    uint8_t encoded[LIMIT_POLICY_CHANGES];
    const struct policy_changes changes = {
        .count = 1, .row = { { .number = POLICY_PRIVATE_MASKING, .value = 1 } }
    };
    uint64_t handle = 0;
    activate();
    agree(PED_LOGIN, ROLE_KRSO, NULL, PASSWORD);
    IS(fixture_handle(&c, &kr, ROLE_KRSO, PASSWORD, &handle), OK);
    const struct core_request q = {
        .command = CORE_POLICY_KEYRING,
        .handle = handle,
        .mechanism = CORE_EMPTY,
        .section = { bytes_of(kr.record, kr.size),
                     bytes_of(encoded, policy_change_encode(&changes, encoded)) },
    };
    fixture_ask_request(&c, &q, &reply);
    IS(reply.error, OK);
    commit(ROLE_KRSO, reply.section[CORE_OUT(POLICY_KEYRING, record)]);
    IS(fixture_password(&c, &kr, ROLE_KRCO, CHALLENGE, PASSWORD, 0), PED_REQUIRED);
    agree(PED_REMOVE, ROLE_KRCO, NULL, PASSWORD);
    IS(fixture_password(&c, &kr, ROLE_KRCO, PASSWORD, CHALLENGE, 0), OK);
    IS(application(), OK);
}

Test(ped, activation_obeys_policies_22_and_23)
{
    fixture_must_policy(&c, &kr, POLICY_AUTO_ACTIVATION, 0);
    activate();
    restart_after(1);
    IS(application(), PED_INACTIVE);
    agree(PED_ACTIVATE, ROLE_KRCO, NULL, CHALLENGE);
    fixture_must_policy(&c, &kr, POLICY_ACTIVATION, 0);
    IS(application(), PED_INACTIVE);
    IS(change(PED_ACTIVATE, ROLE_KRCO, credential, CHALLENGE), POLICY);
    agree(PED_LOGIN, ROLE_KRCO, NULL, CHALLENGE);
    IS(application(), OK);
}

Test(ped, canceling_a_request_is_recorded)
{
    enroll(ROLE_PO, FIXTURE_PO);
    open_invite();
    IS(ask(CORE_PED_CANCEL, 0, 0, bytes_of(request.head.id, ID_SIZE)), OK);
    cr_expect_eq(fixture_audited(&c, "\"quorum request canceled\",\"result\":\"OK\""), 1);
}
