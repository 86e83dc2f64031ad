/* SPDX-License-Identifier: Apache-2.0 */
/* Tests, against a scripted core, that every modifying command of admin.def is audited, and that
 * the files of the exported audit log are never truncated. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

#include "appliance/audit/export/files.h"
#include "appliance/audit/export/space.h"

#define FIXTURE                                                                                    \
    APPLIANCE_FIXTURE_SCOPED fixture;                                                              \
    struct appliance_fixture *k = &fixture;                                                        \
    fixture_start(k);                                                                              \
    fixture_pair(k, k->a.admins->root)

static const Ringkeep__AdminReply *ask(struct appliance_fixture *k, const char *command)
{
    Ringkeep__AdminRequest m = RINGKEEP__ADMIN_REQUEST__INIT;
    m.command = (char *)(uintptr_t)command;
    memset(k->calls, 0, sizeof k->calls);
    fixture_send(k, FRAME_ADMIN, &m);
    const Ringkeep__AdminReply *reply = fixture_receive(k, &ringkeep__admin_reply__descriptor, 60);
    cr_assert_not_null(reply, "%s", command);
    return reply;
}

Test(command_records, exactly_the_modifying_commands_get_an_audit_record, .timeout = 60)
{
    FIXTURE;
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    for (size_t i = 0; i < count; i++) {
        (void)ask(k, rows[i].command);
        cr_expect_eq(k->calls[CORE_AUDIT_OUTCOME], rows[i].read_only ? 0 : 1, "%s",
                     rows[i].command);
        k->now_ms += 1000;
    }
}

Test(command_records, a_full_audit_log_blocks_modifying_commands, .timeout = 60)
{
    FIXTURE;
    size_t count = 0;
    const struct admin_row *rows = admin_listener_rows(&count);
    k->answer[CORE_AUDIT_ADMIT] = ERR_AUDIT_FULL;
    for (size_t i = 0; i < count; i++) {
        /* A note is its own record, and the core refuses it by itself. */
        if (!rows[i].read_only && strcmp(rows[i].command, "audit note") != 0) {
            cr_expect_eq(ask(k, rows[i].command)->error, ERR_AUDIT_FULL, "%s", rows[i].command);
        }
    }
    cr_expect_eq(k->proposals, 0);
}

Test(command_records, success_is_reported_only_after_its_audit_record, .timeout = 60)
{
    FIXTURE;
    cr_assert_eq(ask(k, "cluster inherit")->error, ERR_OK);
    k->answer[CORE_AUDIT_OUTCOME] = ERR_CANCELLED;
    const Ringkeep__AdminReply *reply = ask(k, "cluster inherit");
    cr_expect_eq(reply->error, ERR_UNKNOWN_OUTCOME);
    cr_expect_not_null(strstr(reply->text, "the core did not confirm its audit record"));
}

/* -- export files ----------------------------------------------------------------------------- */

static char directory[] = "/tmp/ringkeep-export-XXXXXX";

static void remove_directory(void)
{
    fixture_remove(directory);
}

static void make_file(struct export_file *f, uint64_t begins, uint64_t now_s, const char *text)
{
    *f = (struct export_file){ .fd = -1 };
    cr_assert_eq(export_file_create(f, directory, begins, now_s), ERR_OK);
    cr_assert_eq(export_file_write(f, begins, bytes_of_text(text)), ERR_OK);
}

static void expect_content(const char *path, const char *text)
{
    char found[64] = "";
    FILE *in = fopen(path, "r");
    cr_assert_not_null(in);
    found[fread(found, 1, sizeof found - 1, in)] = '\0';
    (void)fclose(in);
    cr_expect_str_eq(found, text);
}

Test(export_files, existing_audit_exports_are_compared_not_overwritten, .fini = remove_directory)
{
    struct export_file old, f = { .fd = -1 };
    cr_assert_not_null(mkdtemp(directory));
    make_file(&old, 0, 1000, "one\ntw");
    export_file_close(&old);

    const struct audit_status shorter = { .to = 4 }, longer = { .to = 100 };
    cr_expect_eq(export_file_resume(&f, directory, &shorter), ERR_NOTFOUND);
    cr_assert_eq(export_file_resume(&f, directory, &longer), ERR_OK);
    cr_expect_eq(export_file_write(&f, 0, bytes_of_text("another log\n")), ERR_CORRUPT);
    expect_content(old.path, "one\ntw");
    cr_expect_eq(export_file_write(&f, 0, bytes_of_text("one\ntwo\n")), ERR_OK, "a torn write");
    export_file_close(&f);

    make_file(&f, 0, 1000, "the same second and offset\n");
    cr_expect_str_neq(f.path, old.path);
    expect_content(old.path, "one\ntwo\n");
    export_file_close(&f);
}

Test(export_files, export_resumes_by_log_offset_not_by_timestamp, .fini = remove_directory)
{
    struct export_file first, second, f = { .fd = -1 };
    cr_assert_not_null(mkdtemp(directory));
    make_file(&first, 0, 2000000000, "one\n");
    make_file(&second, 4, 1000, "two\n");
    cr_assert_eq(export_file_resume(&f, directory, &(struct audit_status){ .to = 8 }), ERR_OK);
    cr_expect_str_eq(f.path, second.path);
    cr_assert_eq(unlink(second.path), 0);
    cr_expect_eq(export_file_write(&f, 8, bytes_of_text("three\n")), ERR_NOTFOUND);
    export_file_close(&first);
    export_file_close(&second);
    export_file_close(&f);
}

Test(export_space, the_forecast_follows_the_rate_of_the_last_day)
{
    struct export_growth g = { 0 };
    uint64_t offset = 5000, days = 0;
    cr_expect_eq(export_days_left(&g, 0, offset, 48000), EXPORT_UNKNOWN);
    for (uint64_t hour = 1; hour <= 96; hour++) {
        offset += hour <= 48 ? 100 : 1000;
        days = export_days_left(&g, hour * 3600, offset, 48000);
        cr_expect(hour > 48 || days == 20, "hour %u", (unsigned)hour);
    }
    cr_expect_eq(days, 2);
    cr_expect_eq(export_days_left(&g, 400000, 0, 48000), EXPORT_UNKNOWN, "a new audit log");
}
