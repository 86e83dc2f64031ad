/* SPDX-License-Identifier: Apache-2.0 */
/* Passes records that this cluster's cores did not seal to every key manager operation that takes
 * one. They must be refused before scrypt runs, because a crafted record could test many passwords
 * at once. As a control, the same request with the genuine record does post a job. */
#include <criterion/criterion.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "proto/policy.h"
#include "tests/lib/core_commands.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_records, .timeout = 120);

#define FIRST "first-password"
#define PIN "password-of-role"
#define NEXT "another-password"

struct world {
    struct fixture c;
    struct keymgr_fixture_keyring kr;
    uint8_t ticket[264];
    uint64_t handle[ROLE_COUNT];
};

static void open_world(struct world *w)
{
    struct fixture *c = &w->c;
    memset(w, 0, sizeof *w);
    fixture_init(c);
    fixture_must_initialise(c);
    keymgr_test_policy(c->keymgr, POLICY_HSM_SO_RESET, 1);
    fixture_must_create(c);
    fixture_must_keyring(c, KEYMGR_IDENTITY_DUAL, FIRST, &w->kr);
    fixture_must_policy(c, &w->kr, POLICY_TOKEN_FUNCTIONS, 1);
    cr_assert_eq(fixture_password(c, &w->kr, ROLE_KRSO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_handle(c, &w->kr, ROLE_KRSO, PIN, &w->handle[ROLE_KRSO]), ERR_OK);
    cr_assert_eq(fixture_role_set(c, &w->kr, w->handle[ROLE_KRSO], ROLE_KRCO, FIRST, 0), ERR_OK);
    cr_assert_eq(fixture_password(c, &w->kr, ROLE_KRCO, FIRST, PIN, 0), ERR_OK);
    cr_assert_eq(fixture_login(c, &w->kr, ROLE_KRCO, PIN, w->ticket), ERR_OK);
    cr_assert_eq(keymgr_fixture_open(c, &w->kr, w->ticket, fixture_spki, &w->handle[ROLE_KRCO]),
                 ERR_OK);
    cr_assert_eq(fixture_login_core(c, ROLE_PO, FIXTURE_PO, &w->handle[ROLE_PO]), ERR_OK);
    fixture_status(c);
}

/* The login handle and envelope contents for each operation that takes a password. */
static const struct password_op {
    unsigned command, handle_of, act, role;
    const char *pin, *new_pin;
    bool by_lk;
} password_ops[] = {
    { CORE_LOGIN_CORE, 0, ENVELOPE_LOGIN, ROLE_CO, FIXTURE_CO, NULL, false },
    { CORE_ROLE_PASSWORD, 0, ENVELOPE_CHANGE, ROLE_CO, FIXTURE_CO, NEXT, false },
    { CORE_ROLE_RESET, ROLE_PO, ENVELOPE_SET, ROLE_CO, NULL, NEXT, false },
    { CORE_LOGIN, 0, ENVELOPE_ENTER, ROLE_KRCO, PIN, NULL, true },
    { CORE_PASSWORD, 0, ENVELOPE_CHANGE, ROLE_KRCO, PIN, NEXT, true },
    { CORE_CONTEXT, ROLE_KRCO, ENVELOPE_USE, ROLE_KRCO, PIN, NULL, true },
    { CORE_KEYRING_ROLE_SET, ROLE_KRCO, ENVELOPE_SET, ROLE_CU, NULL, NEXT, true },
    { CORE_KEYRING_INIT_TOKEN, ROLE_KRSO, ENVELOPE_INIT_TOKEN, ROLE_KRSO, PIN, NULL, true },
};

static const struct password_op *password_op_of(unsigned command)
{
    for (size_t i = 0; i < sizeof password_ops / sizeof password_ops[0]; i++) {
        if (password_ops[i].command == command) {
            return &password_ops[i];
        }
    }
    return NULL;
}

static uint64_t handle_for(const struct world *w, const struct core_command_row *row)
{
    for (unsigned role = 0; role < ROLE_COUNT && row->roles != ROLES_ANYONE; role++) {
        if ((row->roles & UINT32_C(1) << role) != 0 && w->handle[role] != 0) {
            return w->handle[role];
        }
    }
    return 0;
}

/* Sends the operation with `record`, and picks the other inputs by their size limits. */
static enum err ask(struct world *w, const struct core_command_row *row, struct bytes record)
{
    struct fixture_envelope e = { .challenge = { 1 } };
    struct bytes s[CORE_SECTIONS] = { { NULL, 0 } };
    struct fixture_reply r;
    uint8_t start[8];
    const struct password_op *a = password_op_of(row->command);
    if (a != NULL) {
        const struct fixture_pin pin = { .by_lk = a->by_lk,
                                         .command = a->act,
                                         .role = a->role,
                                         .kr_id = a->by_lk ? w->kr.id : w->c.status.cluster_id,
                                         .client_spki = a->by_lk ? fixture_spki : NULL,
                                         .pin = a->pin,
                                         .new_pin = a->act == ENVELOPE_USE ? (const char *)w->kr.id
                                                                           : a->new_pin,
                                         .ts = fixture_ts };
        fixture_seal(&w->c, &pin, &e);
    }
    put_u64(start, w->c.boot_ms - 10);
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        switch (row->limit[i]) {
            case LIMIT_RECORD: s[i] = record; break;
            case LIMIT_PIN_ENVELOPE: s[i] = bytes_of(e.envelope, 593); break;
            case 264: s[i] = bytes_of(w->ticket, 264); break;
            case 32: s[i] = bytes_of(fixture_spki, 32); break;
            case 16: s[i] = bytes_of(i == 0 ? e.challenge : w->kr.id, 16); break;
            case 8: s[i] = bytes_of(start, 8); break;
            default: break;
        }
    }
    const uint64_t handle = a == NULL ? handle_for(w, row) : w->handle[a->handle_of];
    fixture_ask(&w->c, row->command, handle, a == NULL || a->act == 0 ? 0 : a->role, s,
                CORE_SECTIONS, &r);
    return r.error;
}

static bool takes_record(const struct core_command_row *row)
{
    bool takes = false;
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        takes = takes || row->limit[i] == LIMIT_RECORD;
    }
    /* PEER_UNSEAL_BEGIN takes a membership history, which has the same size limit. */
    return takes && row->runs != CORE_RUNS_WORKER && row->command != CORE_PEER_UNSEAL_BEGIN;
}

static bool of_cluster(unsigned command)
{
    return command == CORE_LOGIN_CORE || command == CORE_ROLE_PASSWORD ||
           command == CORE_ROLE_RESET || command == CORE_CLUSTER_RECORD_SEEN ||
           command == CORE_CLONE_M3 || command == CORE_INVITES_ENDED || command == CORE_PED_QUORUMS;
}

static void refuse(struct world *w,
                   const struct core_command_row *row,
                   struct bytes record,
                   const char *what)
{
    const unsigned before = w->c.scrypts;
    cr_expect_neq(ask(w, row, record), ERR_OK, "%s takes a record that %s", row->name, what);
    cr_expect_eq(w->c.scrypts, before, "%s: scrypt for a record that %s", row->name, what);
}

static void try_row(struct world *w,
                    const struct core_command_row *row,
                    struct bytes good,
                    struct bytes alien)
{
    static const size_t offsets[] = { 1, 9, 50, BLOB_RECORD_HEADER + 3 };
    uint8_t flipped[LIMIT_RECORD];
    for (size_t i = 0; i <= sizeof offsets / sizeof offsets[0]; i++) {
        const size_t at = i < sizeof offsets / sizeof offsets[0] ? offsets[i] : good.size - 1;
        memcpy(flipped, good.data, good.size);
        flipped[at] ^= 1;
        refuse(w, row, bytes_of(flipped, good.size), "was changed");
    }
    refuse(w, row, alien, "is of another SMK");
    if (password_op_of(row->command) != NULL) {
        const unsigned before = w->c.scrypts;
        w->c.boot_ms += LIMIT_PROOF_MS; /* expires any cached login */
        const enum err e = ask(w, row, good);
        cr_expect_eq(e, ERR_OK, "%s: %s", row->name, err_name(e));
        cr_expect_eq(w->c.scrypts, before + 1, "%s", row->name);
    }
}

Test(keymgr_records, a_crafted_record_costs_no_scrypt_at_any_command)
{
    struct world w;
    struct fixture other;
    struct keymgr_fixture_keyring alien;
    size_t count = 0;
    unsigned tried = 0;
    const struct core_command_row *rows = core_command_rows(&count);
    open_world(&w);
    fixture_must_found(&other);
    fixture_must_keyring(&other, KEYMGR_IDENTITY_DUAL, FIRST, &alien);
    for (size_t i = 0; i < count; i++) {
        if (!takes_record(&rows[i])) {
            continue;
        }
        const bool cluster = of_cluster(rows[i].command);
        try_row(&w, &rows[i],
                cluster ? bytes_of(w.c.record, w.c.record_size) : bytes_of(w.kr.record, w.kr.size),
                cluster ? bytes_of(other.record, other.record_size)
                        : bytes_of(alien.record, alien.size));
        tried++;
    }
    cr_expect_geq(tried, 18);
    fixture_drop(&other);
    fixture_drop(&w.c);
}
