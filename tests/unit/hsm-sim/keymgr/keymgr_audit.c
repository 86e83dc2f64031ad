/* SPDX-License-Identifier: Apache-2.0 */
/* Tests a core's audit log: its contents, tamper detection, a crash at each step, a full log and a
 * rolled-back file. */
#include <criterion/criterion.h>
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "hsm-sim/core/audit/log.h"
#include "hsm-sim/core/audit/slot.h"
#include "hsm-sim/limits.h"
#include "proto/audit/audit.h"
#include "proto/policy.h"
#include "tests/lib/fixture/keymgr.h"
#include "tests/lib/keymgr_hooks.h"

TestSuite(keymgr_audit, .timeout = 120);

/* -- the log as text ----------------------------------------------------------------------------
 */

#define TEXT (1u << 20)
#define LINES 4096u

struct text {
    char data[TEXT];
    size_t size;
    char *line[LINES]; /* without line terminators */
    unsigned count;
};
static struct text log_text;

static void split(struct text *t)
{
    t->count = 0;
    for (char *at = t->data; at < t->data + t->size && t->count < LINES;) {
        char *end = memchr(at, '\n', (size_t)(t->data + t->size - at));
        cr_assert_not_null(end, "each line has its end");
        *end = '\0';
        t->line[t->count++] = at;
        at = end + 1;
    }
}

static void read_log(struct fixture *c, struct text *t)
{
    struct audit_status s;
    struct fixture_reply r;
    t->size = 0;
    fixture_ask(c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &r);
    cr_assert_eq(audit_status_decode(r.section[0], &s), ERR_OK);
    for (uint64_t at = s.from; at < s.to; at += r.section[0].size) {
        fixture_ask(c, CORE_AUDIT_READ, 0, at, NULL, 0, &r);
        cr_assert(r.error == ERR_OK && r.section[0].size > 0 && t->size + r.section[0].size < TEXT);
        memcpy(t->data + t->size, r.section[0].data, r.section[0].size);
        t->size += r.section[0].size;
    }
    split(t);
}

static bool lookup_core_key(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32])
{
    const struct fixture *c = arg;
    memcpy(out, c->status.id_pub, 32);
    return memcmp(core, c->status.core_id, ID_SIZE) == 0;
}

static enum err check(struct fixture *c, const struct text *t, struct audit_check *out)
{
    audit_check_begin(out, lookup_core_key, c);
    for (unsigned i = 0; i < t->count; i++) {
        TRY(audit_check_line(out, bytes_of_text(t->line[i])));
    }
    return audit_check_end(out);
}

static unsigned find(const struct text *t, const char *words, unsigned from)
{
    for (unsigned i = from; i < t->count; i++) {
        if (strstr(t->line[i], words) != NULL) {
            return i;
        }
    }
    cr_assert_fail("no line has: %s", words);
    return 0;
}

static void wait_a_second(struct fixture *c)
{
    c->boot_ms += 2 * LIMIT_AUDIT_MS;
    c->wall_s += 2;
    keymgr_tick(c->keymgr);
}

/* Fills the log: initializes the core, creates a cluster and a keyring, then causes five refusals
 * that one signed seal covers. */
static void make_world(struct fixture *c)
{
    static const unsigned commands[] = { CORE_INVITE_CREATE, CORE_ZEROIZE, CORE_TRUST,
                                         CORE_MEMBER_REMOVE, CORE_ROLE_RESET };
    struct keymgr_fixture_keyring kr;
    struct fixture_reply r;
    fixture_must_found(c);
    fixture_must_keyring(c, KEYMGR_IDENTITY_SINGLE, "first-password", &kr);
    for (unsigned i = 0; i < 5; i++) {
        fixture_ask(c, commands[i], 0, 0, NULL, 0, &r);
        cr_assert_eq(r.error, ERR_LOGIN_REQUIRED);
    }
    wait_a_second(c);
}

Test(keymgr_audit, operations_are_logged_in_order_and_the_log_verifies)
{
    struct fixture c;
    struct audit_check found;
    make_world(&c);
    read_log(&c, &log_text);
    const unsigned init = find(&log_text, "core initialised", 0);
    const unsigned cluster =
        find(&log_text, "\"what\":\"cluster made\",\"result\":\"OK\",\"role\":\"hsm-so\"", init);
    const unsigned keyring =
        find(&log_text, "\"what\":\"keyring made\",\"result\":\"OK\",\"role\":\"co\"", cluster);
    (void)find(&log_text, "\"result\":\"LOGIN_REQUIRED\"", keyring);
    const enum err e = check(&c, &log_text, &found);
    cr_expect_eq(e, ERR_OK, "%s", found.problem);
    cr_expect_geq(found.records, 9);
    fixture_drop(&c);
}

Test(keymgr_audit, a_failed_login_is_logged_before_its_reply)
{
    struct fixture c;
    uint64_t handle = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, "wrong-password", &handle), ERR_PIN_INCORRECT);
    read_log(&c, &log_text);
    (void)find(&log_text,
               "\"what\":\"login to the core\",\"result\":\"PIN_INCORRECT\",\"role\":\"hsm-so\"",
               0);
    fixture_drop(&c);
}

/* tamper detection */

static uint64_t number_of(const struct text *t, unsigned line)
{
    return audit_record_number(bytes_of_text(t->line[line]));
}

Test(keymgr_audit, an_edited_record_is_detected)
{
    struct fixture c;
    struct audit_check found;
    make_world(&c);
    read_log(&c, &log_text);
    for (unsigned i = 0; i < log_text.count; i++) {
        const uint64_t n = number_of(&log_text, i);
        char *result = strstr(log_text.line[i], "\"result\":\"");
        if (n != 0) {
            result[10] ^= 1;
            cr_expect_eq(check(&c, &log_text, &found), ERR_CORRUPT);
            cr_expect_eq(found.at, n, "record %llu: %s", (unsigned long long)n, found.problem);
            result[10] ^= 1;
        }
    }
    fixture_drop(&c);
}

Test(keymgr_audit, a_deleted_record_is_detected)
{
    struct fixture c;
    struct audit_check found;
    make_world(&c);
    read_log(&c, &log_text);
    for (unsigned i = 0; i < log_text.count; i++) {
        const uint64_t n = number_of(&log_text, i);
        struct text *less = malloc(sizeof *less);
        cr_assert_not_null(less);
        memcpy(less->line, log_text.line, sizeof less->line);
        memmove(less->line + i, less->line + i + 1,
                (log_text.count - i - 1) * sizeof less->line[0]);
        less->count = log_text.count - 1;
        if (n != 0) {
            cr_expect_eq(check(&c, less, &found), ERR_CORRUPT);
            cr_expect_eq(found.at, n, "record %llu: %s", (unsigned long long)n, found.problem);
        } else {
            cr_expect_eq(check(&c, less, &found), ERR_CORRUPT, "a seal is missing");
        }
        free(less);
    }
    fixture_drop(&c);
}

Test(keymgr_audit, reordered_records_are_detected)
{
    struct fixture c;
    struct audit_check found;
    make_world(&c);
    read_log(&c, &log_text);
    const unsigned i = find(&log_text, "\"what\":\"invite made\"", 0);
    const uint64_t n = number_of(&log_text, i);
    cr_assert_eq(number_of(&log_text, i + 1), n + 1, "one seal covers both");
    char *line = log_text.line[i];
    log_text.line[i] = log_text.line[i + 1];
    log_text.line[i + 1] = line;
    cr_expect_eq(check(&c, &log_text, &found), ERR_CORRUPT);
    cr_expect_eq(found.at, n, "%s", found.problem);
    fixture_drop(&c);
}

static void copy_file(int from, int to)
{
    static uint8_t data[1u << 20];
    const ssize_t size = pread(from, data, sizeof data, 0);
    cr_assert(size > 0 && ftruncate(to, 0) == 0 && pwrite(to, data, (size_t)size, 0) == size);
}

/* Joins an auditor's earlier copy of the log with what the core writes after its file is rolled
 * back. */
Test(keymgr_audit, a_forked_log_is_detected_at_the_fork)
{
    struct fixture c;
    struct audit_check found;
    static struct text before;
    uint64_t handle = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    const int image = memfd_create("image", 0);
    copy_file(c.audit_fd, image);
    cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &handle), ERR_OK);
    read_log(&c, &before);
    const uint64_t fork = number_of(&before, find(&before, "login to the core", 0));
    keymgr_close(c.keymgr);
    c.keymgr = NULL;
    copy_file(image, c.audit_fd);
    c.wall_s += 60;
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &handle), ERR_OK);
    read_log(&c, &log_text);
    cr_expect_eq(check(&c, &log_text, &found), ERR_OK, "by itself it is whole: %s", found.problem);
    const unsigned other = find(&log_text, "login to the core", 0);
    for (unsigned i = other; i < log_text.count; i++) {
        before.line[before.count++] = log_text.line[i];
    }
    cr_expect_eq(check(&c, &before, &found), ERR_CORRUPT);
    cr_expect_eq(found.at, fork, "%s", found.problem);
    close(image);
    fixture_drop(&c);
}

Test(keymgr_audit, the_log_does_not_verify_under_another_core_identity)
{
    struct fixture c;
    struct audit_check found;
    make_world(&c);
    read_log(&c, &log_text);
    c.status.id_pub[0] ^= 1;
    cr_expect_eq(check(&c, &log_text, &found), ERR_CORRUPT);
    cr_expect_not_null(strstr(found.problem, "was not signed by the core"));
    c.status.core_id[0] ^= 1;
    cr_expect_eq(check(&c, &log_text, &found), ERR_CORRUPT);
    cr_expect_not_null(strstr(found.problem, "is unknown: give the heads"));
    fixture_drop(&c);
}

/* -- proofs
 * ------------------------------------------------------------------------------------------------
 */

static bool prove(const struct text *t, uint64_t n, char *path, size_t size)
{
    struct audit_path p = { 0 };
    uint8_t leaf[AUDIT_HASH];
    for (unsigned i = 0; i < t->count; i++) {
        const uint64_t number = number_of(t, i);
        audit_leaf(bytes_of_text(t->line[i]), leaf);
        cr_assert(number == 0 || audit_path_add(&p, leaf, number == n) == ERR_OK);
    }
    (void)audit_path_text(&p, path, size);
    return p.found;
}

Test(keymgr_audit, each_record_has_a_valid_inclusion_proof)
{
    struct fixture c;
    struct audit_check found;
    static struct text proof;
    static char path[8192];
    make_world(&c);
    read_log(&c, &log_text);
    for (unsigned i = 0; i < log_text.count; i++) {
        const uint64_t n = number_of(&log_text, i);
        if (n == 0) {
            continue;
        }
        cr_assert(prove(&log_text, n, path, sizeof path));
        proof.count = 3;
        proof.line[0] = log_text.line[i];
        proof.line[1] = path;
        proof.line[2] = log_text.line[log_text.count - 1];
        cr_expect_eq(check(&c, &proof, &found), ERR_OK, "record %llu: %s", (unsigned long long)n,
                     found.problem);
        proof.line[0][20] ^= 1;
        cr_expect_eq(check(&c, &proof, &found), ERR_CORRUPT);
        proof.line[0][20] ^= 1;
    }
    fixture_drop(&c);
}

/* -- crashes
 * ---------------------------------------------------------------------------------------------------
 */

static int steps_left = -1; /* writes left before a simulated crash; -1 disables it */

ssize_t pwrite(int fd, const void *data, size_t size, off_t at)
{
    static ssize_t (*real)(int, const void *, size_t, off_t);
    if (real == NULL) {
        real = (ssize_t(*)(int, const void *, size_t, off_t))dlsym(RTLD_NEXT, "pwrite");
    }
    if (steps_left == 0) {
        (void)real(fd, data, size / 2, at);
        _exit(9);
    }
    steps_left -= steps_left > 0 ? 1 : 0;
    return real(fd, data, size, at);
}

/* Logs the HSM SO in, in a child that crashes halfway through write `n`. Returns false if the login
 * finished first. */
static bool crash_at(struct fixture *c, int n)
{
    int status = 0;
    const pid_t child = fork();
    if (child == 0) { /* the child must not report to Criterion */
        uint64_t handle = 0;
        steps_left = n;
        (void)fixture_login_core(c, ROLE_HSM_SO, FIXTURE_SO, &handle);
        _exit(0);
    }
    cr_assert(child > 0 && waitpid(child, &status, 0) == child);
    return WIFEXITED(status) && WEXITSTATUS(status) == 9;
}

Test(keymgr_audit, the_log_verifies_after_a_crash_at_any_write)
{
    struct fixture c;
    struct audit_check found;
    uint64_t handle = 0;
    int n = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    while (crash_at(&c, n)) {
        cr_assert_eq(fixture_restart(&c), ERR_OK, "after a crash at write %d", n);
        cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &handle), ERR_OK);
        read_log(&c, &log_text);
        cr_expect_eq(check(&c, &log_text, &found), ERR_OK, "at write %d: %s", n, found.problem);
        n++;
    }
    cr_expect_geq(n, 4, "the state twice, the batch, its slot");
    fixture_drop(&c);
}

/* The daemon releases the exported part of the log every second, possibly while a note is still
 * buffered in the core. */
Test(keymgr_audit, a_crash_after_a_release_leaves_no_gap)
{
    struct fixture c;
    struct audit_check found;
    int status = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    struct fixture_reply mark; /* the start of a new log file */
    fixture_ask(&c, CORE_AUDIT_MARK, 0, 0, NULL, 0, &mark);
    cr_assert_eq(mark.error, ERR_OK);
    const pid_t child = fork();
    if (child == 0) {
        const struct bytes text = bytes_of_text("a message");
        struct fixture_reply noted, released;
        fixture_ask(&c, CORE_AUDIT_NOTE, 0, 0, &text, 1, &noted);
        fixture_ask(&c, CORE_AUDIT_RELEASE, 0, mark.number, NULL, 0, &released);
        _exit(noted.error == ERR_OK && released.error == ERR_OK ? 9 : 0);
    }
    cr_assert(child > 0 && waitpid(child, &status, 0) == child);
    cr_assert(WIFEXITED(status) && WEXITSTATUS(status) == 9);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    uint64_t handle = 0;
    cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &handle), ERR_OK);
    read_log(&c, &log_text);
    cr_expect_eq(check(&c, &log_text, &found), ERR_OK, "%s", found.problem);
    fixture_drop(&c);
}

/* -- keys
 * ----------------------------------------------------------------------------------------------------------
 */

Test(keymgr_audit, used_signing_keys_are_erased_from_both_slots_after_a_tick)
{
    struct fixture c;
    struct audit_slot slot[2];
    uint8_t sealed[AUDIT_SLOT];
    make_world(&c);
    wait_a_second(&c);
    for (unsigned i = 0; i < 2; i++) {
        cr_assert_eq(pread(c.audit_fd, sealed, sizeof sealed, (off_t)(i * AUDIT_SLOT)),
                     (ssize_t)sizeof sealed);
        cr_assert_eq(audit_slot_open(sealed, c.mtk, &slot[i]), ERR_OK);
    }
    cr_expect_arr_eq(slot[0].key, slot[1].key, 32, "both have the key of the next seal");
    fixture_drop(&c);
}

/* full log, rollback and zeroization */

static void fill(struct fixture *c)
{
    struct fixture_reply r;
    struct audit_status s = { 0 };
    uint64_t handle = 0;
    for (unsigned i = 0; i < 4000 && s.full == 0; i++) {
        if (i % 900 == 0) { /* a login lasts ten minutes */
            cr_assert_eq(fixture_login_core(c, ROLE_PO, FIXTURE_PO, &handle), ERR_OK);
        }
        fixture_ask(c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
        fixture_ask(c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &r);
        cr_assert_eq(audit_status_decode(r.section[0], &s), ERR_OK);
    }
    cr_assert_eq(s.full, 1);
}

/* Tests policy HSM 59, which decides whether a full log blocks operations or drops records. */
Test(keymgr_audit, a_full_log_blocks_or_drops_by_policy_until_it_is_released)
{
    struct fixture c;
    struct fixture_reply r;
    struct audit_status s;
    struct audit_check found;
    uint64_t handle = 0;
    fixture_must_found(&c);
    fill(&c);
    cr_assert_eq(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &handle), ERR_OK, "logins go on");
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_AUDIT_FULL);
    keymgr_test_policy(c.keymgr, POLICY_HSM_AUDIT_FULL, 0);
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    fixture_ask(&c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &r);
    cr_assert_eq(audit_status_decode(r.section[0], &s), ERR_OK);
    cr_expect_eq(s.lost, 1);
    read_log(&c, &log_text);
    cr_expect_eq(check(&c, &log_text, &found), ERR_OK, "%s", found.problem);
    fixture_ask(&c, CORE_AUDIT_RELEASE, 0, s.to, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    fixture_ask(&c, CORE_AUDIT_MARK, 0, 0, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    fixture_ask(&c, CORE_INVITE_CREATE, handle, 60, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    read_log(&c, &log_text);
    (void)find(&log_text, "records lost: the log was full", 0);
    cr_expect_eq(check(&c, &log_text, &found), ERR_OK, "a file that begins with a mark: %s",
                 found.problem);
    fixture_drop(&c);
}

static void status_of(struct fixture *c, struct audit_status *out)
{
    struct fixture_reply r;
    fixture_ask(c, CORE_AUDIT_STATUS, 0, 0, NULL, 0, &r);
    cr_assert_eq(audit_status_decode(r.section[0], out), ERR_OK);
}

/* Tests policy HSM 60, the size of the log. */
Test(keymgr_audit, the_log_is_resized_only_after_its_records_are_released)
{
    struct fixture c;
    struct fixture_reply r;
    struct audit_status s;
    struct audit_check found;
    uint64_t handle = 0;
    fixture_must_found(&c);
    keymgr_test_policy(c.keymgr, POLICY_HSM_AUDIT_SIZE, 1);
    c.audit_size = 0;
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    status_of(&c, &s);
    cr_expect_neq(s.size, 1u << 20, "what it holds is not lost");
    fixture_ask(&c, CORE_AUDIT_RELEASE, 0, s.to, NULL, 0, &r);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    status_of(&c, &s);
    cr_expect_eq(s.size, 1u << 20);
    fixture_ask(&c, CORE_AUDIT_MARK, 0, 0, NULL, 0, &r);
    cr_assert_eq(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &handle), ERR_OK);
    read_log(&c, &log_text);
    cr_expect_eq(check(&c, &log_text, &found), ERR_OK, "%s", found.problem);
    fixture_drop(&c);
}

Test(keymgr_audit, only_the_auditor_can_hold_the_log_and_release_it)
{
    struct fixture c;
    struct fixture_envelope e;
    struct fixture_reply r;
    struct audit_status s;
    uint64_t so = 0, auditor = 0;
    fixture_init(&c);
    fixture_must_initialise(&c);
    const struct fixture_pin p = {
        .command = 3, .role = 2, .kr_id = c.status.core_id, .new_pin = "password-of-auditor"
    };
    fixture_seal(&c, &p, &e);
    const struct bytes sections[] = { bytes_of(e.challenge, 16), bytes_of(e.envelope, 593) };
    fixture_ask(&c, CORE_AUDITOR_INIT, 0, 0, sections, 2, &r);
    cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &so), ERR_OK);
    cr_assert_eq(fixture_login_core(&c, ROLE_AUDITOR, "password-of-auditor", &auditor), ERR_OK);
    fixture_ask(&c, CORE_AUDIT_CHOOSE, so, AUDIT_HOLD, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_ROLE, "an officer chooses nothing");
    fixture_ask(&c, CORE_AUDIT_CHOOSE, auditor, AUDIT_INITIAL | AUDIT_HOLD, NULL, 0, &r);
    cr_assert_eq(r.error, ERR_OK);
    status_of(&c, &s);
    fixture_ask(&c, CORE_AUDIT_RELEASE, 0, s.to, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_LOGIN_REQUIRED);
    fixture_ask(&c, CORE_AUDIT_RELEASE, so, s.to, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_REFUSED);
    fixture_ask(&c, CORE_AUDIT_RELEASE, auditor, s.to, NULL, 0, &r);
    cr_expect_eq(r.error, ERR_OK);
    fixture_drop(&c);
}

static enum err ask_head(struct fixture *c,
                         uint64_t count,
                         const uint8_t *log,
                         struct fixture_reply *r)
{
    const struct bytes s[] = { bytes_of(log, log == NULL ? 0 : ID_SIZE) };
    fixture_ask(c, CORE_AUDIT_HEAD, 0, count, s, 1, r);
    return r->error;
}

Test(keymgr_audit, log_heads_are_consistent_and_a_rollback_starts_a_new_log)
{
    struct fixture c;
    struct fixture_reply r;
    struct audit_seal one, two;
    struct audit_tree t;
    uint8_t root[AUDIT_HASH];
    uint64_t handle = 0;
    fixture_must_found(&c);
    const int image = memfd_create("image", 0);
    copy_file(c.audit_fd, image);
    cr_assert_eq(ask_head(&c, 0, NULL, &r), ERR_OK);
    cr_assert_eq(audit_seal_read(r.section[0], &one), ERR_OK);
    audit_tree_begin(&t, 0);
    cr_assert_eq(audit_tree_extend(&t, one.count, r.section[1]), ERR_OK);
    cr_assert_eq(fixture_login_core(&c, ROLE_PO, FIXTURE_PO, &handle), ERR_OK);
    cr_assert_eq(ask_head(&c, one.count, one.log, &r), ERR_OK);
    cr_assert_eq(audit_seal_read(r.section[0], &two), ERR_OK);
    cr_assert_eq(audit_tree_extend(&t, two.count, r.section[1]), ERR_OK,
                 "it goes on from the head before");
    audit_tree_root(&t, root);
    cr_expect_arr_eq(root, two.root, sizeof root);
    copy_file(image, c.audit_fd);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    cr_assert_eq(fixture_login_core(&c, ROLE_CO, FIXTURE_CO, &handle), ERR_OK);
    cr_expect_eq(ask_head(&c, two.count, two.log, &r), ERR_LAGGING,
                 "it knows less than the others");
    cr_expect_eq(ask_head(&c, two.count, two.log, &r), ERR_OK, "another log");
    cr_assert_eq(audit_seal_read(r.section[0], &one), ERR_OK);
    cr_expect_neq(memcmp(one.log, two.log, ID_SIZE), 0);
    read_log(&c, &log_text);
    (void)find(&log_text, "its file was put back", 0);
    close(image);
    fixture_drop(&c);
}

Test(keymgr_audit, zeroization_is_recorded_in_both_the_old_and_the_new_log)
{
    struct fixture c;
    struct fixture_reply r;
    uint64_t handle = 0;
    fixture_must_found(&c);
    cr_assert_eq(fixture_login_core(&c, ROLE_HSM_SO, FIXTURE_SO, &handle), ERR_OK);
    const struct bytes word = bytes_of_text(KEYMGR_ZEROIZE_CONFIRM);
    fixture_ask(&c, CORE_ZEROIZE, handle, KEYMGR_ZEROIZE, &word, 1, &r);
    cr_assert_eq(r.error, ERR_OK);
    read_log(&c, &log_text);
    const unsigned end = find(&log_text, "core erased", 0);
    const unsigned again = find(&log_text, "{\"seal\":0,", end);
    (void)find(&log_text, "\"what\":\"core zeroized\",\"result\":\"OK\",\"role\":\"hsm-so\"",
               again);
    fixture_drop(&c);
}

/* The status asks about one signature, so its answer must hold for a busy worker's report. */
Test(keymgr_audit, single_and_concurrent_signatures_stop_at_the_same_fill_level)
{
    static const uint8_t key[32] = { 1 }, core[ID_SIZE] = { 2 };
    const struct audit_record r = { .class = AUDIT_LOGMANAGE, .what = "filler", .time_s = 1 };
    cr_assert_eq(crypt_init(), ERR_OK);
    for (size_t mib = 1; mib <= 2; mib++) {
        const int fd = memfd_create("audit", MFD_CLOEXEC);
        struct audit_log *log = NULL;
        struct audit_status s;
        cr_assert_eq(audit_log_open(fd, mib << 20, key, &log), ERR_OK);
        audit_log_set_identity(log, key);
        cr_assert_eq(audit_log_begin(log, core, 1), ERR_OK);
        while (audit_log_takes_signatures(log, LIMIT_AUDIT_BATCH)) {
            cr_assert_eq(audit_log_add(log, &r), ERR_OK);
        }
        cr_assert_eq(audit_log_commit(log, 1), ERR_OK);
        audit_log_status(log, &s);
        cr_expect(s.refuses_signatures, "%zu MiB", mib);
        cr_expect_gt(s.to - s.from, (mib << 20) * 3 / 4);
        cr_expect_not(audit_log_is_full(log));
        audit_log_close(log);
        (void)close(fd);
    }
}
