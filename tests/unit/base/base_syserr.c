/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the recorded cause of a failed system call, and which file modes count as private. */
#include <criterion/criterion.h>

#include <errno.h>
#include <string.h>

#include "base/file.h"
#include "base/syserr.h"

Test(syserr, names_path_and_reason_once, .timeout = 20)
{
    cr_expect_eq(file_replace("/nonexistent/f", bytes_of_text("x"), 0600), ERR_IO);
    cr_expect_eq(errno, ENOENT);
    cr_expect_eq(syserr_classify(ERR_IO), ERR_IO);
    cr_expect_str_eq(syserr_text(ERR_IO), "cannot write /nonexistent/f: No such file or directory");
    cr_expect_str_eq(syserr_text(ERR_IO), err_text(ERR_IO));
}

Test(syserr, the_recorded_cause_is_not_attached_to_unrelated_errors, .timeout = 20)
{
    (void)syserr_code(EACCES, "open f");
    cr_expect_str_eq(syserr_text(ERR_BUSY), err_text(ERR_BUSY));
    (void)syserr_code(EACCES, "open f");
    cr_expect_str_eq(syserr_text(err_from_wire(ERR_IO)), err_text(ERR_IO));
}

Test(syserr, a_long_path_does_not_truncate_the_disk_full_reason, .timeout = 20)
{
    char path[2 * SYSERR_TEXT] = "";
    memset(path, 'a', sizeof path - 1);
    cr_expect_eq(syserr_classify(syserr_code(-ENOSPC, "write %s", path)), ERR_FULL);
    cr_expect_not_null(strstr(syserr_text(ERR_IO), "a: No space left on device"));
}

Test(syserr, a_group_readable_file_is_private_only_if_root_owns_it, .timeout = 20)
{
    static const struct {
        uid_t owner;
        mode_t mode;
        bool private;
    } rows[] = {
        { 7, 0600, true },  { 7, 0640, false }, { 0, 0440, true },  { 0, 0640, true },
        { 0, 0660, false }, { 0, 0650, false }, { 0, 0444, false },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct stat st = { .st_uid = rows[i].owner, .st_mode = S_IFREG | rows[i].mode };
        cr_expect_eq(file_is_private(&st), rows[i].private, "row %zu", i);
    }
}
