/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the recovery shares that a command is given, and judges each one. Include admin.pb-c.h
 * first. */
#ifndef RINGKEEP_CLI_BACKUP_SHARE_INPUT_H
#define RINGKEEP_CLI_BACKUP_SHARE_INPUT_H

#include "cli/backup/backup.h"

enum share_demand {
    SHARES_ENOUGH,         /* to open the backup; further bad ones only cause a warning */
    SHARES_ENOUGH_AND_ALL, /* enough, and all that were given are good */
    SHARES_ALL,            /* any number, all of them good */
};

/* Holds no secret. */
struct share_report {
    struct backup_names good, not_given; /* holders */
    struct backup_names bad;             /* files or prompts */
    bool damaged; /* a file was read, and is not a correct share of this backup */
    bool has_pin; /* a good share's PIN was not tried, because there is no backup */
};

/* Like backup_shares. Each bad share is named on standard error, with the reason. */
enum err backup_shares_judge(struct cli *s,
                             const struct backup_file_info *b,
                             enum share_demand demand,
                             struct cli_password *out,
                             struct share_report *report) MUST_USE;
/* Adds the holders to a command's result. The fields point into *report. */
void backup_shares_show(struct cli_fields *a, const struct share_report *report);

#endif
