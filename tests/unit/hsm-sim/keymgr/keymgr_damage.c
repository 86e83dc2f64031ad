/* SPDX-License-Identifier: Apache-2.0 */
/* Crosses the core's state files and its audit log with every kind of damage, while it runs and
 * while it is stopped. Each is repaired and reported once, and no restriction is lost. */
#include <criterion/criterion.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "hsm-sim/core/audit/slot.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/repairs.h"
#include "hsm-sim/core/tamper/tamper.h"
#include "tests/lib/fixture/keymgr.h"

TestSuite(keymgr_damage, .timeout = 120);

enum damage { FLIP, ZERO, TRUNCATE, EMPTY, OLDER, DAMAGES };

static struct image {
    uint8_t data[1u << 20];
    size_t size;
} older[2];

static void save(int fd, struct image *out)
{
    out->size = (size_t)pread(fd, out->data, sizeof out->data, 0);
}

/* Damages the file at or near this offset. */
static void damage(int fd, enum damage how, off_t at, const struct image *image)
{
    static const uint8_t page[4096];
    uint8_t byte = 0;
    if (how == FLIP) {
        cr_assert_eq(pread(fd, &byte, 1, at), 1);
        byte ^= 4;
        cr_assert_eq(pwrite(fd, &byte, 1, at), 1);
    } else if (how == ZERO) {
        cr_assert_eq(pwrite(fd, page, sizeof page, at / 4096 * 4096), (ssize_t)sizeof page);
    } else {
        cr_assert_eq(ftruncate(fd, how == TRUNCATE ? at : 0), 0);
    }
    if (how == OLDER) {
        cr_assert_eq(pwrite(fd, image->data, image->size, 0), (ssize_t)image->size);
    }
}

/* Returns the reported repairs, and confirms them as the daemon does. */
static unsigned take_repairs(struct fixture *c, struct audit_status *status)
{
    struct fixture_reply r;
    fixture_ask(c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &r);
    const unsigned repairs = (unsigned)r.number;
    fixture_ask(c, CORE_AUDIT_STATUS, 0, repairs, NULL, 0, &r);
    cr_assert_eq(r.number, 0);
    cr_assert_eq(audit_status_decode(r.section[0], status), ERR_OK);
    return repairs;
}

static void expect_repairs(struct fixture *c, unsigned repairs)
{
    struct audit_status status;
    cr_expect_eq(take_repairs(c, &status), repairs);
    cr_assert_eq(keymgr_scrub(c->keymgr), ERR_OK);
    cr_expect_eq(take_repairs(c, &status), 0, "the repair is complete");
    cr_assert_eq(fixture_restart(c), ERR_OK);
    cr_expect_eq(take_repairs(c, &status), 0, "the repair is on disk");
}

static void stop(struct fixture *c)
{
    keymgr_close(c->keymgr);
    c->keymgr = NULL;
}

/* Founds a cluster, saves its state files, and then spends two attempts of the CO. */
static void found(struct fixture *c)
{
    uint64_t handle = 0;
    fixture_must_found(c);
    save(c->fd[0], &older[0]);
    save(c->fd[1], &older[1]);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(fixture_login_core(c, ROLE_CO, "wrong-password", &handle), ERR_PIN_INCORRECT);
    }
}

Test(keymgr_damage, the_loss_of_either_state_file_gives_back_no_attempt_and_lifts_no_lock)
{
    for (unsigned trial = 0; trial < 4 * DAMAGES; trial++) {
        struct fixture c;
        struct control event = { .op = CONTROL_TAMPER, .time_s = 7 };
        const unsigned file = trial % 2;
        const bool locks = trial / 2 % 2 != 0;
        found(&c);
        if (locks) {
            tamper_answer(c.keymgr, &event);
        }
        stop(&c);
        damage(c.fd[file], (enum damage)(trial / 4), 200, &older[file]);
        cr_assert_eq(fixture_restart(&c), ERR_OK, "trial %u", trial);
        cr_expect_eq(c.keymgr->state.failures[RECORD_CO], 2, "trial %u", trial);
        cr_expect_eq(keymgr_is_tampered(c.keymgr), locks, "trial %u", trial);
        cr_expect_eq(fixture_audited(&c, "file of the core repaired"), 1, "trial %u", trial);
        expect_repairs(&c, 1u << file);
        fixture_drop(&c);
    }
}

Test(keymgr_damage, a_running_core_rewrites_both_state_files_from_memory)
{
    for (enum damage how = 0; how < DAMAGES; how++) {
        struct fixture c;
        found(&c);
        damage(c.fd[0], how, 200, &older[0]);
        damage(c.fd[1], how, 200, &older[1]);
        cr_assert_eq(keymgr_scrub(c.keymgr), ERR_OK);
        expect_repairs(&c, CORE_REPAIRS_OF_STATE);
        cr_expect_eq(c.keymgr->state.failures[RECORD_CO], 2);
        fixture_drop(&c);
    }
}

Test(keymgr_damage, a_write_does_not_hide_the_damage_that_it_overwrites)
{
    struct fixture c;
    uint64_t handle = 0;
    found(&c);
    damage(c.fd[1], FLIP, 200, NULL);
    cr_assert_eq(fixture_login_core(&c, ROLE_CO, FIXTURE_CO, &handle), ERR_OK);
    cr_assert_eq(keymgr_scrub(c.keymgr), ERR_OK);
    expect_repairs(&c, CORE_REPAIR_STATE_1);
    fixture_drop(&c);
}

Test(keymgr_damage, the_audit_log_continues_with_its_classes_while_a_slot_is_left)
{
    static const struct {
        enum damage how;
        off_t at; /* negative: in the last batch */
    } trials[] = { { FLIP, 100 },     { FLIP, AUDIT_SLOT + 100 }, { FLIP, -20 },
                   { ZERO, 0 },       { ZERO, AUDIT_SLOT },       { ZERO, -20 },
                   { TRUNCATE, -20 }, { TRUNCATE, 4096 },         { TRUNCATE, 300000 } };
    for (unsigned i = 0; i < 2 * sizeof trials / sizeof trials[0]; i++) {
        struct fixture c;
        struct audit_status before, after;
        const bool runs = i % 2 != 0;
        const off_t at = trials[i / 2].at;
        found(&c);
        cr_assert_eq(take_repairs(&c, &before), 0);
        if (!runs) {
            stop(&c);
        }
        damage(c.audit_fd, trials[i / 2].how, at < 0 ? (off_t)(AUDIT_SLOTS + before.to) + at : at,
               NULL);
        cr_assert_eq(runs ? keymgr_scrub(c.keymgr) : fixture_restart(&c), ERR_OK, "trial %u", i);
        cr_expect_eq(take_repairs(&c, &after), CORE_REPAIR_AUDIT, "trial %u", i);
        cr_expect_arr_eq(after.log, before.log, ID_SIZE, "trial %u", i);
        cr_expect_eq(after.records, before.records + 1, "trial %u", i);
        cr_expect_eq(after.size, before.size, "trial %u", i);
        cr_expect_eq(after.choice, before.choice, "trial %u", i);
        expect_repairs(&c, 0);
        fixture_drop(&c);
    }
}

Test(keymgr_damage, a_lost_audit_log_is_reported)
{
    struct fixture c;
    found(&c);
    stop(&c);
    damage(c.audit_fd, EMPTY, 0, NULL);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_expect_eq(fixture_audited(&c, "core/audit was missing"), 1);
    expect_repairs(&c, CORE_REPAIR_AUDIT_LOST);
    fixture_drop(&c);
}

Test(keymgr_damage, a_running_core_moves_into_new_files)
{
    struct fixture c;
    int *const fds[CORE_FILES] = { &c.fd[0], &c.fd[1], &c.audit_fd };
    found(&c);
    for (enum core_file file = 0; file < CORE_FILES; file++) {
        const int fd = memfd_create("new", MFD_CLOEXEC);
        cr_assert_eq(keymgr_move_file(c.keymgr, file, fd), ERR_OK);
        close(*fds[file]);
        *fds[file] = fd;
    }
    expect_repairs(&c, CORE_REPAIRS_OF_STATE | CORE_REPAIR_AUDIT);
    cr_expect_eq(c.keymgr->state.failures[RECORD_CO], 2);
    cr_expect_eq(fixture_audited(&c, "\"result\":\"PIN_INCORRECT\""), 2);
    fixture_drop(&c);
}
