/* SPDX-License-Identifier: Apache-2.0 */
/* Tests how a path below /tmp is judged. /proc stands for a member's data on another file system.
 * The other locations need mounts, which tests/e2e/setup/setup_locations_long.sh makes. */
#include <criterion/criterion.h>
#include <linux/magic.h>
#include <string.h>
#include <sys/vfs.h>

#include "base/location.h"

TestSuite(location, .timeout = 20);

Test(location, a_path_below_tmp_does_not_survive)
{
    struct statfs fs;
    cr_assert_eq(statfs("/tmp", &fs), 0);
    const enum location found = location_judge("/tmp/missing/mtk", "/proc");
    cr_expect_eq(found, fs.f_type == TMPFS_MAGIC ? LOCATION_MEMORY : LOCATION_TEMPORARY);
    cr_expect(location_is_volatile(found));
    cr_expect_not_null(strstr(location_text(LOCATION_TEMPORARY), "reboot"));
}

Test(location, a_name_that_begins_like_tmp_is_not_temporary)
{
    cr_expect_neq(location_judge("/tmpkeys/mtk", "/proc"), LOCATION_TEMPORARY);
}

Test(location, a_member_below_tmp_shares_the_fate_of_its_files)
{
    cr_expect_eq(location_judge("/tmp/missing/mtk", "/tmp"), LOCATION_WITH_DATA);
}

Test(location, only_a_script_may_stage_a_file_in_tmp)
{
    cr_expect_eq(location_risk("/tmp/missing/kit", "/proc"), LOCATION_TEMPORARY);
    cr_expect_null(location_output_risk("/tmp/missing/kit", "/proc"));
    cr_expect_eq(location_risk("/tmp/missing/kit", "/tmp"), LOCATION_UNKNOWN);
}

Test(location, memory_passes_only_for_data_in_memory)
{
    cr_expect_not_null(location_output_risk("/dev/shm/missing/kit", "/proc"));
    cr_expect_null(location_output_risk("/dev/shm/missing/kit", "/dev/shm"));
    cr_expect_null(location_output_risk("/dev/null", "/proc"));
}
