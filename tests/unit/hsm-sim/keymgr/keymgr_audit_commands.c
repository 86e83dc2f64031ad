/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how the core records administrative commands and applies cluster-wide audit classes. */
#include <criterion/criterion.h>
#include <string.h>
#include <unistd.h>

#include "hsm-sim/core/audit/slot.h"
#include "hsm-sim/limits.h"
#include "proto/audit/classes.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_audit_commands, .timeout = 120);

#define AUDITOR "password-of-auditor"
#define FEW ((unsigned)AUDIT_ACCESS | AUDIT_LOGMANAGE | AUDIT_SUCCESS)

static struct fixture_reply reply;

static struct audit_status status_of(struct fixture *c)
{
    struct audit_status s;
    fixture_ask(c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &reply);
    cr_assert_eq(audit_status_decode(reply.section[0], &s), ERR_OK);
    return s;
}

static unsigned count_in_log(struct fixture *c, const char *words)
{
    static char text[1 << 20];
    const struct audit_status s = status_of(c);
    unsigned count = 0;
    size_t size = 0;
    for (; s.from + size < s.to; size += reply.section[0].size) {
        fixture_ask(c, CORE_AUDIT_READ, 0, s.from + size, NULL, 0, &reply);
        cr_assert_eq(reply.error, ERR_OK);
        memcpy(text + size, reply.section[0].data, reply.section[0].size);
    }
    text[size] = '\0';
    for (const char *at = text; (at = strstr(at, words)) != NULL; at++) {
        count++;
    }
    return count;
}

/* Sends an ADMIT or OUTCOME request with the longest possible note: every byte needs an escape. */
static enum err command(
    struct fixture *c, unsigned command, const char *name, unsigned id, enum err e)
{
    static uint8_t scratch[256];
    uint8_t note[LIMIT_AUDIT_TEXT];
    struct core_reply answer;
    struct core_request q = { .command = command,
                              .number = (uint64_t)e,
                              .origin.account = "alice" };
    memset(note, 1, sizeof note);
    q.section[0] = bytes_of_text(name);
    q.section[4] = bytes_of(note, sizeof note);
    put_u32(q.request_id, id);
    cr_assert_eq(fixture_link(c, &q, false, scratch, sizeof scratch, &answer), ERR_OK);
    return answer.error;
}
#define ADMIT(name, id) command(&c, CORE_AUDIT_ADMIT, name, id, ERR_OK)
#define OUTCOME(name, id, e) command(&c, CORE_AUDIT_OUTCOME, name, id, e)

Test(keymgr_audit_commands, admitted_commands_are_recorded_although_the_log_filled_meanwhile)
{
    struct fixture c;
    uint64_t handle = 0;
    fixture_must_found(&c);
    for (unsigned id = 0; id < LIMIT_AUDIT_COMMANDS; id++) {
        cr_assert_eq(ADMIT("keyring delete", id), ERR_OK);
    }
    cr_expect_eq(ADMIT("keyring delete", 0), ERR_OK, "a repetition");
    cr_expect_eq(ADMIT("keyring delete", 99), ERR_BUSY);
    while (status_of(&c).lost == 0) {
        cr_assert_eq(OUTCOME("account create", 99, ERR_ROLE), ERR_OK);
    }
    cr_assert_eq(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &handle), ERR_OK);
    for (unsigned id = 0; id < LIMIT_AUDIT_COMMANDS; id++) {
        cr_assert_eq(OUTCOME("keyring delete", id, ERR_OK), ERR_OK);
    }
    cr_expect_eq(count_in_log(&c, "keyring delete\",\"result\":\"OK\",\"account\":\"alice\""),
                 LIMIT_AUDIT_COMMANDS);
    cr_expect_gt(status_of(&c).lost, 0, "the count outlives the record that reports it");
    fixture_drop(&c);
}

Test(keymgr_audit_commands, a_flood_of_refusals_leaves_space_for_recovery)
{
    struct fixture c;
    fixture_must_found(&c);
    fixture_ask(&c, CORE_AUDIT_RELEASE, 0, status_of(&c).to, NULL, 0, &reply);
    while (status_of(&c).lost == 0) {
        cr_assert_eq(OUTCOME("audit classes", 1, ERR_PIN_WAIT), ERR_OK);
    }
    cr_expect_eq(ADMIT("account create", 2), ERR_AUDIT_FULL);
    cr_assert_eq(ADMIT("policy set", 3), ERR_OK);
    cr_assert_eq(OUTCOME("policy set", 3, ERR_OK), ERR_OK);
    cr_expect_eq(count_in_log(&c, "command: policy set"), 1);
    unsigned admitted = 1;
    for (; ADMIT("policy set", 4) == ERR_OK; admitted++) {
        cr_assert_eq(OUTCOME("policy set", 4, ERR_OK), ERR_OK);
    }
    cr_expect_eq(count_in_log(&c, "command: policy set"), admitted);
    cr_expect_eq(ADMIT("audit rotate", 5), ERR_OK, "the auditor can always free the log");
    fixture_drop(&c);
}

Test(keymgr_audit_commands, an_outcome_that_never_arrives_is_recorded_as_unknown)
{
    struct fixture c;
    fixture_must_found(&c);
    cr_expect_eq(ADMIT("a\",\"result\":\"OK", 1), ERR_MALFORMED);
    cr_assert_eq(ADMIT("backup delete", 1), ERR_OK);
    c.boot_ms += LIMIT_AUDIT_COMMAND_MS;
    cr_expect_eq(count_in_log(&c, "backup delete\",\"result\":\"UNKNOWN_OUTCOME\""), 1);
    cr_assert_eq(ADMIT("client revoke", 2), ERR_OK);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(count_in_log(&c, "client revoke\",\"result\":\"UNKNOWN_OUTCOME\""), 1);
    fixture_drop(&c);
}

/* -- classes ---------------------------------------------------------------------------------- */

static void make_auditor(struct fixture *c, const char *password)
{
    struct fixture_envelope e;
    fixture_status(c);
    const struct fixture_pin p = {
        .command = 3, .role = ROLE_AUDITOR, .kr_id = c->status.core_id, .new_pin = password
    };
    fixture_seal(c, &p, &e);
    const struct bytes sections[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(c, CORE_AUDITOR_INIT, 0, 0, sections, 2, &reply);
    cr_assert_eq(reply.error, ERR_OK);
}

static void issue(struct fixture *c, unsigned classes, uint64_t current, uint8_t out[AUDIT_SETTING])
{
    uint64_t auditor = 0;
    cr_assert_eq(fixture_login_core(c, ROLE_AUDITOR, AUDITOR, &auditor), ERR_OK);
    fixture_ask(c, CORE_AUDIT_CHOOSE, auditor, classes, NULL, 0, &reply);
    fixture_ask(c, CORE_AUDIT_CLASSES_ISSUE, auditor, current, NULL, 0, &reply);
    cr_assert(reply.error == ERR_OK && reply.section[0].size == AUDIT_SETTING);
    memcpy(out, reply.section[0].data, AUDIT_SETTING);
}

static enum err show(struct fixture *c, const uint8_t setting[AUDIT_SETTING])
{
    const struct bytes section = bytes_of(setting, AUDIT_SETTING);
    fixture_ask(c, CORE_AUDIT_CLASSES_SEEN, 0, 0, &section, 1, &reply);
    return reply.error;
}

static void make_pair(struct fixture *a, struct fixture *b)
{
    fixture_must_found(a);
    fixture_init(b);
    fixture_must_initialise(b);
    fixture_must_join(a, b);
    make_auditor(a, AUDITOR);
}

Test(keymgr_audit_commands, an_audit_class_setting_cannot_be_forged_or_replayed)
{
    struct fixture a, b;
    uint8_t few[AUDIT_SETTING], more[AUDIT_SETTING];
    make_pair(&a, &b);
    cr_expect_neq(status_of(&b).choice & AUDIT_KEYMANAGE, 0, "new cores record key management");
    issue(&a, FEW | AUDIT_HOLD, 0, few);
    issue(&a, FEW | AUDIT_FIRST, 1, more);
    for (size_t i = 0; i < AUDIT_SETTING; i++) {
        few[i] ^= 1;
        cr_expect_eq(show(&b, few), ERR_REFUSED, "byte %zu", i);
        few[i] ^= 1;
    }
    cr_assert_eq(show(&b, few), ERR_OK);
    cr_expect_eq(status_of(&b).choice, FEW, "no hold without an auditor who can release it");
    cr_assert_eq(show(&b, more), ERR_OK);
    uint64_t co = 0;
    cr_assert_eq(fixture_restart(&b), ERR_OK);
    cr_assert_eq(fixture_login_core(&b, ROLE_CO, FIXTURE_CO, &co), ERR_OK);
    cr_assert_eq(show(&b, few), ERR_OK);
    cr_expect_eq(status_of(&b).choice, FEW | AUDIT_FIRST);
    fixture_drop(&a);
    fixture_drop(&b);
}

Test(keymgr_audit_commands, a_setting_from_an_auditor_with_another_password_only_adds_classes)
{
    struct fixture a, b;
    uint8_t setting[AUDIT_SETTING];
    make_pair(&a, &b);
    make_auditor(&b, "another-password");
    issue(&a, FEW | AUDIT_FIRST | AUDIT_HOLD, 0, setting);
    cr_assert_eq(show(&b, setting), ERR_OK);
    cr_expect_eq(status_of(&b).choice, AUDIT_INITIAL | AUDIT_FIRST);
    cr_expect_eq(count_in_log(&b, "applied in part"), 1);

    cr_assert_eq(fixture_own_password(&b, ROLE_AUDITOR, "another-password", AUDITOR, 0), ERR_OK);
    issue(&a, FEW | AUDIT_HOLD, 1, setting);
    cr_assert_eq(show(&b, setting), ERR_OK);
    cr_expect_eq(status_of(&b).choice, FEW | AUDIT_HOLD);
    fixture_drop(&a);
    fixture_drop(&b);
}

Test(keymgr_audit_commands, the_selected_classes_survive_a_restart)
{
    struct fixture a, b;
    uint8_t setting[AUDIT_SETTING];
    make_pair(&a, &b);
    issue(&a, AUDIT_INITIAL & ~(unsigned)AUDIT_KEYMANAGE, 0, setting);
    cr_assert_eq(fixture_restart(&a), ERR_OK);
    cr_expect_eq(status_of(&a).choice, AUDIT_INITIAL & ~(unsigned)AUDIT_KEYMANAGE);
    fixture_drop(&a);
    fixture_drop(&b);
}

/* -- encryption -- */

static bool encrypts(struct fixture *c)
{
    const struct audit_status s = status_of(c);
    return audit_key_mark(s.key_id) != 0;
}

/* Has the Auditor of `at` set encryption, and shows the new cluster record to both cores. */
static enum err set_encryption(struct fixture *at,
                               const char *password,
                               bool on,
                               struct fixture *other)
{
    static const uint8_t public_key[32] = { 9 };
    static struct fixture_reply issued;
    const struct bytes in[] = { bytes_of(NULL, 0), bytes_of(public_key, on ? 32 : 0) };
    uint64_t auditor = 0;
    cr_assert_eq(fixture_login_core(at, ROLE_AUDITOR, password, &auditor), ERR_OK);
    fixture_ask(at, CORE_AUDIT_ENCRYPTION, auditor, 0, in, 2, &issued);
    TRY(issued.error);
    fixture_ask(at, CORE_CLUSTER_RECORD_SEEN, 0, 0, issued.section, 1, &reply);
    TRY(reply.error);
    fixture_ask(other, CORE_CLUSTER_RECORD_SEEN, 0, 0, issued.section, 1, &reply);
    return reply.error;
}

Test(keymgr_audit_commands, an_auditor_with_another_password_neither_hides_nor_exposes_a_log)
{
    struct fixture a, b;
    make_pair(&a, &b);
    make_auditor(&b, "another-password");
    cr_assert_eq(set_encryption(&b, "another-password", true, &a), ERR_OK);
    cr_expect(encrypts(&b) && !encrypts(&a));
    cr_expect_eq(count_in_log(&a, "encryption on\",\"result\":\"REFUSED"), 1);
    cr_assert_eq(set_encryption(&a, AUDITOR, false, &b), ERR_OK);
    cr_expect(encrypts(&b));
    cr_assert_eq(fixture_own_password(&b, ROLE_AUDITOR, "another-password", AUDITOR, 0), ERR_OK);
    cr_expect_not(encrypts(&b), "with the same password, it is the same Auditor");
    fixture_drop(&a);
    fixture_drop(&b);
}

Test(keymgr_audit_commands, neither_a_late_auditor_nor_a_new_log_file_ends_encryption)
{
    struct fixture a, b;
    uint64_t so = 0;
    make_pair(&a, &b);
    cr_assert_eq(set_encryption(&a, AUDITOR, true, &b), ERR_OK);
    make_auditor(&b, "another-password");
    cr_expect_eq(set_encryption(&b, "another-password", false, &a), ERR_IDENTITY);
    cr_assert_eq(fixture_restart(&b), ERR_OK); /* writes the pending refusal */
    cr_assert_eq(ftruncate(b.audit_fd, 0), 0);
    cr_assert_eq(fixture_restart(&b), ERR_OK);
    cr_assert_eq(fixture_login_core(&b, ROLE_HSM_SO, FIXTURE_SO, &so), ERR_OK);
    cr_expect_gt(count_in_log(&b, "\"encrypted\""), 0);
    cr_expect_eq(count_in_log(&b, "\"what\""), 0);
    fixture_drop(&a);
    fixture_drop(&b);
}

/* -- the cluster's Auditor -- */

static struct fixture_reply shared;

static void show_record(struct fixture *c, struct bytes record)
{
    fixture_ask(c, CORE_CLUSTER_RECORD_SEEN, 0, 0, &record, 1, &reply);
    cr_assert_eq(reply.error, ERR_OK);
}

static enum err share(struct fixture *c, const char *password)
{
    uint64_t auditor = 0;
    cr_assert_eq(fixture_login_core(c, ROLE_AUDITOR, password, &auditor), ERR_OK);
    fixture_ask(c, CORE_AUDITOR_SHARE, auditor, 0, NULL, 0, &shared);
    TRY(shared.error);
    show_record(c, shared.section[0]);
    return ERR_OK;
}

static void issue_password(struct fixture *c, const char *from, const char *to)
{
    struct fixture_envelope e;
    const struct fixture_pin p = {
        .command = 2, .role = ROLE_AUDITOR, .kr_id = c->status.core_id, .pin = from, .new_pin = to
    };
    fixture_seal(c, &p, &e);
    const struct bytes in[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(c, CORE_ROLE_PASSWORD, 0, ROLE_AUDITOR | KEYMGR_ALL_MEMBERS, in, 2, &shared);
    cr_assert_eq(shared.error, ERR_OK);
}

static bool accepts(struct fixture *c, const char *password)
{
    uint64_t auditor = 0;
    return fixture_login_core(c, ROLE_AUDITOR, password, &auditor) == ERR_OK;
}

Test(keymgr_audit_commands, a_core_follows_password_changes_that_it_missed)
{
    struct fixture a, b;
    make_pair(&a, &b);
    make_auditor(&b, AUDITOR);
    cr_assert_eq(share(&a, AUDITOR), ERR_OK);
    show_record(&b, shared.section[0]);
    cr_expect_eq(fixture_own_password(&b, ROLE_AUDITOR, AUDITOR, "only-here", 0), ERR_LAGGING);
    issue_password(&a, AUDITOR, "second-password");
    cr_expect(accepts(&a, AUDITOR), "the change is not committed yet");
    show_record(&a, shared.section[0]);
    issue_password(&a, "second-password", "third-password");
    show_record(&b, shared.section[0]);
    cr_assert_eq(fixture_restart(&b), ERR_OK);
    cr_expect(accepts(&b, "third-password") && !accepts(&b, AUDITOR));
    fixture_drop(&a);
    fixture_drop(&b);
}

Test(keymgr_audit_commands, only_an_older_auditor_displaces_the_clusters_and_no_core_loses_its_own)
{
    struct fixture a, b;
    make_pair(&a, &b);
    b.wall_s += 10;
    b.boot_ms += 10000;
    make_auditor(&b, "another-password");
    cr_assert_eq(share(&b, "another-password"), ERR_OK);
    show_record(&a, shared.section[0]);
    cr_expect_not(accepts(&a, "another-password"));
    cr_assert_eq(share(&a, AUDITOR), ERR_OK);
    show_record(&b, shared.section[0]);
    cr_expect_not(accepts(&b, AUDITOR));
    cr_expect_eq(share(&b, "another-password"), ERR_IDENTITY);
    fixture_drop(&a);
    fixture_drop(&b);
}

static void open_shared(struct fixture *c, struct smk_opener *opener, struct record *out)
{
    keymgr_test_opener(c->keymgr, SMK_CLUSTER_RECORD, opener);
    cr_assert_eq(
        record_open(shared.section[0], BLOB_CLUSTER_RECORD, c->status.cluster_id, opener, out),
        ERR_OK);
}

static void show_resealed(struct fixture *c, const struct smk_opener *opener, struct record *r)
{
    static uint8_t sealed[LIMIT_RECORD];
    size_t size = 0;
    cr_assert_eq(record_seal(r, opener, sealed, &size), ERR_OK);
    show_record(c, bytes_of(sealed, size));
}

Test(keymgr_audit_commands, the_smk_does_not_bring_back_an_old_auditor_password)
{
    static struct record old;
    struct smk_opener opener;
    struct fixture a, b;
    make_pair(&a, &b);
    cr_assert_eq(share(&a, AUDITOR), ERR_OK);
    open_shared(&a, &opener, &old);
    issue_password(&a, AUDITOR, "second-password");
    show_record(&a, shared.section[0]);
    show_record(&b, shared.section[0]);
    old.version += 2;
    show_resealed(&a, &opener, &old);
    cr_expect(accepts(&a, "second-password"));
    old.annex.data[annex_get(&old.annex, ANNEX_AUDITOR).data - old.annex.data + 32] =
        9; /* serial */
    show_resealed(&b, &opener, &old);
    cr_expect(accepts(&b, "second-password"));
    cr_expect_eq(count_in_log(&b, "password applied\",\"result\":\"REFUSED"), 1);
    fixture_drop(&a);
    fixture_drop(&b);
}
