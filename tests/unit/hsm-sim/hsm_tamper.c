/* SPDX-License-Identifier: Apache-2.0 */
/* Tests secure transport mode against the known answers of tests/lib/core_state.py, including a
 * crash between writing the two state slots. Also tests the parsers of control messages and of the
 * TPM's file, and erasure while the audit log fails. */
#include <criterion/criterion.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "host/tpm.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/state.h"
#include "hsm-sim/core/tamper/tamper.h"
#include "tests/lib/fixture/keymgr.h"

#define STRING "0123456789abcdef0123456789abcdef"
#define KEY "5429a63e710866e80a6949c635e286ec3997245c860663ee405e2bd14e3583dc"
#define VERIFICATION "dcf1-e902-987d-6afe"

TestSuite(hsm_tamper, .timeout = 60);

/* Writes both state slots and recovers. Bit i of `in_transport` puts write i under the transport
 * key. */
static void recover_from(unsigned in_transport)
{
    static const uint8_t event[] = { 1, 7, 0, 0, 0, 0, 0, 0, 0, 'l', 'i', 'd' };
    static struct keymgr_state s;
    struct keymgr_slots slots = { 0 };
    struct control right = { .text = STRING }, again = right, wrong = right;
    wrong.text[31] = 'e';
    policy_set_initial(POLICY_OF_HSM, &s.policy);
    keymgr_section_set(&s, KEYMGR_SECTION_TAMPER, bytes_of(event, sizeof event));
    for (unsigned i = 0; i < 2; i++) {
        struct keymgr_slots both = { .fd = { memfd_create("0", 0), memfd_create("1", 0) } };
        memset(both.mtk, 1, CRYPT_KEY);
        cr_assert((in_transport >> i & 1) == 0 || hex_to(KEY, both.mtk, CRYPT_KEY) == ERR_OK);
        cr_assert_eq(keymgr_slots_store(&both, &s), ERR_OK);
        slots.fd[1 - i] = both.fd[1 - i];
    }
    memset(slots.mtk, 1, CRYPT_KEY);
    cr_expect_eq(transport_recover(&slots, &wrong),
                 in_transport == 3 ? ERR_PIN_INCORRECT : ERR_WRONG_STATE);
    cr_assert_eq(transport_recover(&slots, &right), ERR_OK);
    cr_expect_str_eq(right.text, VERIFICATION);
    cr_expect_eq(transport_recover(&slots, &again), ERR_WRONG_STATE);
    cr_assert_eq(keymgr_slots_load(&slots, &s), ERR_OK);
    cr_expect(
        bytes_equal(keymgr_section_get(&s, KEYMGR_SECTION_TAMPER), bytes_of(event, sizeof event)));
}

Test(hsm_tamper, transport_recovery_gives_the_known_answer_after_any_interruption)
{
    cr_assert_eq(crypt_init(), ERR_OK);
    for (unsigned in_transport = 1; in_transport <= 3; in_transport++) {
        recover_from(in_transport);
    }
}

Test(hsm_tamper, a_tamper_reason_is_one_line_without_split_utf8_characters)
{
    struct control m = { .op = CONTROL_TAMPER }, back;
    uint8_t frame[CONTROL_MAX];
    control_set_text(&m, "a\nb\xc3\xbc", 4);
    const size_t size = control_encode(&m, frame);
    cr_assert_eq(control_decode(bytes_of(frame, size), &back), ERR_OK);
    cr_expect_str_eq(back.text, "a b");
    cr_expect_eq(control_decode(bytes_of(frame, CONTROL_HEAD - 1), &back), ERR_MALFORMED);
    frame[size - 1] = '\n';
    cr_expect_eq(control_decode(bytes_of(frame, size), &back), ERR_MALFORMED);
}

Test(hsm_tamper, the_tpm_file_has_one_complete_line)
{
    static const char *const bad[] = { "",
                                       "0x01000001 7",
                                       "0x01000001 24 x",
                                       "0x01000001 7, x",
                                       "0x81000001 7 x",
                                       "0x01000001 7 x\ny" };
    struct tpm_index t;
    cr_assert_eq(tpm_index_parse(bytes_of_text("0x01000001 0,7 a:b c\r\n"), &t), ERR_OK);
    cr_expect_str_eq(t.tcti, "a:b c");
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        cr_expect_eq(tpm_index_parse(bytes_of_text(bad[i]), &t), ERR_MALFORMED, "%s", bad[i]);
    }
}

/* Sends `op` to one of two members while its audit log cannot be written, or zeroizes that member
 * if op is 0. Returns whether it is empty after a restart. */
static bool is_erased_without_log(uint8_t op, unsigned policy, uint32_t value)
{
    static struct fixture first, c;
    struct control m = { .op = op, .time_s = 7 };
    fixture_must_found(&first);
    fixture_init(&c);
    fixture_must_initialise(&c);
    fixture_must_join(&first, &c);
    cr_assert_eq(fixture_membership_seen(&c, &first), ERR_OK);
    c.keymgr->state.policy.value[policy] = value;
    const int log = dup(c.audit_fd), full = open("/dev/full", O_RDWR);
    cr_assert_geq(dup2(full, c.audit_fd), 0);
    if (op != 0) {
        tamper_answer(c.keymgr, &m);
    } else {
        m.error = keymgr_reset(c.keymgr, true);
    }
    cr_expect(keymgr_broken(c.keymgr));
    cr_assert_geq(dup2(log, c.audit_fd), 0);
    cr_assert_eq(fixture_restart(&c), ERR_OK);
    const bool erased = c.status.state == CORE_UNINITIALISED;
    cr_expect_eq(m.error == ERR_OK, erased);
    fixture_drop(&c);
    fixture_drop(&first);
    close(log);
    close(full);
    return erased;
}

Test(hsm_tamper, a_failing_audit_log_prevents_no_erasure)
{
    cr_expect(is_erased_without_log(CONTROL_DECOMMISSION, POLICY_HSM_NO_DECOMMISSION, 0));
    cr_expect(is_erased_without_log(CONTROL_TAMPER, POLICY_HSM_DECOMMISSION, 1));
    cr_expect(is_erased_without_log(0, POLICY_HSM_DECOMMISSION, 0));
}

Test(hsm_tamper, a_failing_audit_log_overrides_no_policy)
{
    cr_expect_not(is_erased_without_log(CONTROL_DECOMMISSION, POLICY_HSM_NO_DECOMMISSION, 1));
    cr_expect_not(is_erased_without_log(CONTROL_TAMPER, POLICY_HSM_DECOMMISSION, 0));
}
