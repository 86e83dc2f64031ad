/* SPDX-License-Identifier: Apache-2.0 */
/* Fills every section of a keyring's annex, runs each event of annex.def in a core, and compares
 * the resulting record with the table. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/core/state/state.h"
#include "hsm-sim/core/worker/worker.h"
#include "proto/backup/backup.h"
#include "proto/backup/migration.h"
#include "proto/envelope_purpose.h"
#include "proto/ped/quorum.h"
#include "proto/policy.h"
#include "sks/smk/rollover.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

#define FIRST "first-password"
#define PIN "password-of-role"

static struct fixture core;
static struct keymgr_fixture_keyring keyring;
static struct record before, after;
static struct fixture_reply reply;

/* No event parses these sections, so they need only be distinct. */
static const char *const samples[ANNEX_TYPES] = {
    [ANNEX_DOMAINS] = "domains",
    [ANNEX_MASKING_KEY] = "stale",
    [ANNEX_ACTIVATION] = "activation",
    [ANNEX_APPROVAL] = "approval",
    [ANNEX_STC] = "\1",
    [ANNEX_MODULES] = "modules",
    [ANNEX_SUITE] = "suite",
    [ANNEX_ROLLOVER] = "reserved 9",
    [ANNEX_CA] = "ca",
    [ANNEX_PARTITION] = "reserved 11",
    [ANNEX_AUDIT_ENCRYPTION] = "audit encryption",
    [ANNEX_AUDITOR] = "auditor",
    [ANNEX_ROTATIONS] = "rotations",
    [ANNEX_TRUST] = "trust",
    [ANNEX_PO_RESET] = "po reset",
};

static struct bytes sealed(void)
{
    return bytes_of(keyring.record, keyring.size);
}

static void open_record(struct fixture *c, struct bytes record, struct record *out)
{
    struct smk_opener opener;
    struct blob_record_header h;
    keymgr_test_opener(c->keymgr, SMK_RECORD, &opener);
    cr_assert_eq(blob_record_parse(record, BLOB_RECORD, &h), ERR_OK);
    cr_assert_eq(record_open(record, BLOB_RECORD, h.owner_id, &opener, out), ERR_OK);
}

static void ask(struct fixture *c, struct core_request q, struct fixture_reply *out)
{
    struct core_reply r = { 0 };
    cr_assert_eq(fixture_link(c, &q, false, out->data, sizeof out->data, &r), ERR_OK);
    cr_assert_eq(r.error, ERR_OK, "operation %u: %s", q.command, err_name(r.error));
    memcpy(out->section, r.section, sizeof out->section);
    out->number = r.number;
}
#define ASK(c, out, name, ...)                                                                     \
    ask(c, (struct core_request){ .command = CORE_##name, __VA_ARGS__ }, out)

static uint64_t officer(struct fixture *c, unsigned role)
{
    uint64_t handle = 0;
    cr_assert_eq(fixture_login_core(c, role, role == ROLE_CO ? FIXTURE_CO : FIXTURE_PO, &handle),
                 ERR_OK);
    return handle;
}

static uint64_t session(unsigned role)
{
    uint64_t handle = 0;
    cr_assert_eq(fixture_handle(&core, &keyring, role, PIN, &handle), ERR_OK);
    return handle;
}

static void create_keyring(void)
{
    fixture_must_found(&core);
    fixture_must_keyring(&core, KEYMGR_IDENTITY_DUAL, FIRST, &keyring);
    cr_assert_eq(fixture_password(&core, &keyring, ROLE_KRSO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_role_set(&core, &keyring, session(ROLE_KRSO), ROLE_KRCO, FIRST, 0),
                 ERR_OK);
    cr_assert_eq(fixture_password(&core, &keyring, ROLE_KRCO, FIRST, PIN, 0), ERR_OK);
}

static void add_samples(struct bytes record)
{
    struct smk_opener opener;
    const struct ped_quorum quorum = { .format = PED_FORMAT,
                                       .role = ROLE_CU,
                                       .need = 1,
                                       .count = 1,
                                       .holder = { { .name = "alice" } } };
    uint8_t holders[1 + KEYMGR_SALT + sizeof quorum] = { ROLE_CU };
    memcpy(holders + 1 + KEYMGR_SALT, &quorum, sizeof quorum);
    open_record(&core, record, &before);
    cr_assert_eq(annex_put(&before.annex, ANNEX_KEY_HOLDERS,
                           bytes_of(holders, 1 + KEYMGR_SALT + ped_quorum_bytes(&quorum).size)),
                 ERR_OK);
    for (enum annex_type type = ANNEX_DOMAINS; type < ANNEX_TYPES; type++) {
        if (annex_get(&before.annex, type).size == 0) {
            cr_assert_not_null(samples[type], "section %u needs a sample", type);
            cr_assert_eq(annex_put(&before.annex, type, bytes_of_text(samples[type])), ERR_OK);
        }
    }
    before.version++;
    keymgr_test_opener(core.keymgr, SMK_RECORD, &opener);
    cr_assert_eq(record_seal(&before, &opener, keyring.record, &keyring.size), ERR_OK);
}

static void fill(void)
{
    static const unsigned policies[] = { POLICY_PARTITION_VERSION, POLICY_SECRET_MASKING,
                                         POLICY_TOKEN_FUNCTIONS, POLICY_PRIVATE_CLONING,
                                         POLICY_SECRET_CLONING };
    for (size_t i = 0; i < sizeof policies / sizeof policies[0]; i++) {
        fixture_must_policy(&core, &keyring, policies[i], 1);
    }
    ASK(&core, &reply, MASKING_CREATE, .handle = session(ROLE_KRCO), .section = { sealed() });
    add_samples(reply.section[0]);
}

static void finish(void)
{
    fixture_drop(&core);
}

TestSuite(keymgr_lifecycle, .init = create_keyring, .fini = finish, .timeout = 120);

static void expect(struct fixture *c, struct bytes record, enum annex_event event)
{
    open_record(c, record, &after);
    for (enum annex_type type = ANNEX_DOMAINS; type < ANNEX_TYPES; type++) {
        const struct bytes now = annex_get(&after.annex, type);
        const enum annex_action seen = now.size == 0 ? ANNEX_DROP
                                       : bytes_equal(now, annex_get(&before.annex, type))
                                           ? ANNEX_KEEP
                                           : ANNEX_REWRAP;
        cr_expect_eq(seen, annex_action_of(type, event), "section %u", type);
    }
}

Test(keymgr_lifecycle, a_keyring_copy_treats_each_section_as_annex_def_specifies)
{
    static const uint8_t admin_socket[32], count[8];
    const struct fixture_pin pin = {
        .by_lk = true, .command = ENVELOPE_ENTER, .role = ROLE_KRCO, .kr_id = keyring.id, .pin = PIN
    };
    struct fixture_envelope e;
    uint8_t start[8];
    fill();
    fixture_seal(&core, &pin, &e);
    put_u64(start, core.boot_ms);
    ASK(&core, &reply, KEYRING_COPY, .handle = officer(&core, ROLE_CO), .number = ROLE_KRCO,
        .section = { bytes_of(e.challenge, 16), bytes_of(e.envelope, sizeof e.envelope), sealed(),
                     bytes_of(admin_socket, 32), bytes_of(e.challenge, 16), bytes_of(start, 8),
                     bytes_of(count, 8) });
    expect(&core, reply.section[CORE_OUT(KEYRING_COPY, record)], ANNEX_ON_COPY);
}

Test(keymgr_lifecycle, an_export_treats_each_section_as_annex_def_specifies)
{
    static struct fixture other;
    static struct fixture_reply front;
    uint8_t proof[MIGRATION_PROOF], end[BACKUP_END] = { 0 };
    const struct bytes label = bytes_of_text("cluster");
    struct backup_head head;
    fill();
    fixture_must_found(&other);
    ASK(&other, &reply, MIGRATION_REQUEST, .section = { label });
    cr_assert_eq(migration_proof(fixture_ts, reply.section[0], proof), ERR_OK);
    ASK(&core, &front, MIGRATION_SEAL, .handle = officer(&core, ROLE_CO), .number = 1,
        .section = { reply.section[0], bytes_of(proof, sizeof proof), sealed(),
                     bytes_of(fixture_ts, 32), label });
    cr_assert_eq(backup_head_parse(front.section[0], &head), ERR_OK);
    ASK(&core, &reply, BACKUP_SIGN,
        .section = { bytes_of(head.backup_id, ID_SIZE), bytes_of(end, BACKUP_END_FIELDS) });
    memcpy(end + BACKUP_END_FIELDS, reply.section[0].data, reply.section[0].size);
    cr_assert_eq(migration_proof(fixture_ts, bytes_of(end, sizeof end), proof), ERR_OK);
    ASK(&other, &reply, MIGRATION_OPEN, .handle = officer(&other, ROLE_CO),
        .section = { front.section[0], bytes_of(end, sizeof end), bytes_of(proof, sizeof proof) });
    ASK(&other, &reply, MIGRATION_TAKE, .number = reply.number);
    expect(&other, reply.section[0], ANNEX_ON_EXPORT);
    fixture_drop(&other);
}

Test(keymgr_lifecycle, a_restore_treats_each_section_as_annex_def_specifies)
{
    fill();
    ASK(&core, &reply, KEYRING_RESTORE, .handle = officer(&core, ROLE_CO), .section = { sealed() });
    expect(&core, reply.section[0], ANNEX_ON_RESTORE);
}

Test(keymgr_lifecycle, reinitialization_treats_each_section_as_annex_def_specifies)
{
    fill();
    cr_assert_eq(fixture_init_token(&core, &keyring, session(ROLE_KRSO), PIN), ERR_OK);
    expect(&core, sealed(), ANNEX_ON_REINITIALIZE);
}

/* Does not call fill(), because a valid masking key would prevent replacing the keyring key. */
Test(keymgr_lifecycle, key_replacement_treats_each_section_as_annex_def_specifies)
{
    add_samples(sealed());
    cr_assert_eq(fixture_password(&core, &keyring, ROLE_KRCO, PIN, FIRST, KEYMGR_EMPTY), ERR_OK);
    expect(&core, sealed(), ANNEX_ON_REKEY);
    cr_expect_arr_neq(after.kk_id, before.kk_id, ID_SIZE);
}

Test(keymgr_lifecycle, an_smk_rollover_keeps_every_section)
{
    static struct fixture_reply started, switched;
    static uint8_t out[LIMIT_RING_LARGE];
    const struct keymgr_link link = { fixture_link, &core };
    const struct core_request create = { .command = CORE_CA_CREATE,
                                         .section = { bytes_of_text("test") } };
    const struct bytes members = bytes_of(core.membership, core.membership_size);
    struct worker *worker = NULL;
    struct core_reply ca;
    uint8_t co[8];
    fill();
    cr_assert_eq(worker_open(&core.clock, &link, &worker), ERR_OK);
    worker_answer(worker, &create, out, sizeof out, &ca);
    put_u64(co, officer(&core, ROLE_CO));
    ASK(&core, &started, ROLLOVER_START, .handle = officer(&core, ROLE_PO),
        .section = { bytes_of(co, sizeof co) });
    const struct bytes record = started.section[0], smk = bytes_of(blob_smk_id(record), ID_SIZE);
    ASK(&core, &reply, ROLLOVER_SEEN, .number = 1, .mechanism = ROLLOVER_DISTRIBUTE,
        .section = { smk, members, record });
    ASK(&core, &switched, ROLLOVER_SWITCH,
        .section = { reply.section[1], members, record, ca.section[0] });
    ASK(&core, &reply, ROLLOVER_SEEN, .number = 1, .mechanism = ROLLOVER_RESEAL,
        .section = { smk, switched.section[0], record });
    ASK(&core, &reply, ROLLOVER_RECORD, .section = { sealed() });
    open_record(&core, reply.section[0], &after);
    cr_expect_arr_eq(after.smk_id, smk.data, ID_SIZE);
    cr_expect(bytes_equal(annex_bytes(&after.annex), annex_bytes(&before.annex)));
    worker_close(worker);
}
