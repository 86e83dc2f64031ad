/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `backup drill`. Include admin.pb-c.h first. */
#ifndef RINGKEEP_CLI_BACKUP_DRILL_H
#define RINGKEEP_CLI_BACKUP_DRILL_H

#include "cli/backup/backup.h"

/* Copies the temporary member's logs to a file beside its directory, and says where. */
void drill_keep_log(struct cli *s, const struct drill *d);

/* -- the recovery kit: drill_kit.c -------------------------------------------------------- */
struct drill_kit {
    struct backup_names proved, failed;
    struct backup_names missing;  /* secrets of the cluster that the secrets file lacks */
    struct backup_names skipped;  /* roles at which no password logs in after a restore */
    struct backup_names keyrings; /* keyrings whose KRCO password the kit lacks */
    bool tried;
};
/* Tries the secrets of --secrets, and the keyrings' password files beside it. The options must name
 * the temporary member, whose own HSM SO password is `so`. Start with {0}. */
enum err drill_try_kit(struct cli *s,
                       const struct cli_password *so,
                       struct drill_kit *out) MUST_USE;

#endif
