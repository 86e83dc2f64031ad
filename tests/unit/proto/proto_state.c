/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the tables behind admin replies: states, secret arguments and logins. */
#include <criterion/criterion.h>

#include "base/launcher_report.h"
#include "proto/answer.h"
#include "proto/service.h"
#include "proto/state.h"

Test(state, every_text_reads_as_its_own_value){
#define SET(name, prefix)                                                                          \
    {                                                                                              \
        __typeof__(state_##name##_of) *of = state_##name##_of;                                     \
        __typeof__(state_##name##_text) *text_of = state_##name##_text;                            \
        cr_expect_eq(of(NULL), prefix##_ABSENT);                                                   \
        cr_expect_eq(of(""), prefix##_ABSENT);                                                     \
        cr_expect_eq(of("a later release's state"), prefix##_OTHER);
#define STATE(value, text) cr_expect(of(text_of(value)) == value && of(text "!") != value, text);
#define DETAILED(value, text) cr_expect(of(text_of(value)) == value && of(text "!") == value, text);
#define END(name) }
#include "proto/table/state.def"
}

/* These are written out, so that a change of the table fails the test. */
Test(state, the_replies_of_release_0_5_are_understood)
{
    cr_expect_eq(state_member_of("core does not answer"), STATE_MEMBER_SILENT);
    cr_expect_eq(state_member_of("uninitialised"), STATE_MEMBER_UNINITIALISED);
    cr_expect_eq(state_member_of("initialised"), STATE_MEMBER_INITIALISED);
    cr_expect_eq(state_member_of("without SMK"), STATE_MEMBER_WITHOUT_SMK);
    cr_expect_eq(state_member_of("authorized"), STATE_MEMBER_AUTHORIZED);
    cr_expect_eq(state_raft_of("reader"), STATE_RAFT_NON_VOTING);
    cr_expect_eq(state_keyring_of("first password not changed yet"), STATE_KEYRING_UNUSED);
    cr_expect_eq(state_votes_of("no: quarantine until entry 7"), STATE_VOTES_QUARANTINE);
    cr_expect_eq(state_disk_of("full: takes no entries"), STATE_DISK_FULL);
    cr_expect_eq(state_copy_of("DIFFERS from the majority's"), STATE_COPY_DIFFERS);
    cr_expect_eq(state_job_of("under way"), STATE_JOB_RUNNING);
    cr_expect_eq(state_recovery_key_of("none: if all members are lost"), STATE_RECOVERY_KEY_NONE);
    cr_expect_eq(state_self_test_of("passed"), STATE_SELF_TEST_PASSED);
    cr_expect_eq(state_listener_of("open"), STATE_LISTENER_OPEN);
    cr_expect_eq(state_access_of("ok"), STATE_ACCESS_OK);
    cr_expect_eq(state_backup_of("this backup was made without a majority of the members: its data "
                                 "may be older than its time"),
                 STATE_BACKUP_UNCONFIRMED);
}

Test(state, texts_that_are_composed_elsewhere_match_the_table)
{
    char text[LAUNCHER_REPORT_TEXT];
    cr_expect_eq(state_restarting_of(launcher_restarting_text(0, text)), STATE_RESTARTING_NO);
    for (uint32_t fault = SERVICE_OK; fault <= SERVICE_SIGNATURES + 1; fault++) {
        cr_expect_eq(service_fault_stops(fault),
                     strstr(service_fault_text(fault), "serves no clients: ") != NULL);
    }
}

Test(state, an_invite_and_an_undeclared_argument_are_secrets)
{
    const struct answer_command future = { .arguments = "<pin> <label>", .takes = "" };
    struct answer_command join;
    struct answer_name name;
    cr_assert(answer_find("member join", ' ', &join));
    cr_expect(answer_takes(&join, "token", &name) && name.type == ANSWER_SECRET);
    cr_expect(answer_takes(&future, "pin", &name) && name.type == ANSWER_SECRET);
    cr_expect(answer_takes(&future, "label", &name) && name.type == ANSWER_TEXT);
}

Test(state, the_console_gets_logins_in_their_released_form)
{
    char text[ANSWER_LOGINS_TEXT];
    struct answer_command v;
    cr_assert(answer_find("cluster create", ' ', &v));
    cr_expect_str_eq(answer_logins_text(v.logins, text),
                     "so:1:login po:3:set co:4:set domain:0:set");
    cr_assert(answer_find("hsm password", ' ', &v));
    cr_expect_str_eq(answer_logins_text(v.logins, text), "so:1:change");
    cr_assert(answer_find("status", ' ', &v));
    cr_expect_str_eq(answer_logins_text(v.logins, text), "");
}
