/* SPDX-License-Identifier: Apache-2.0 */
/* Collects what a restore left out or changed, for the job's result. Start with {0}. */
#ifndef RINGKEEP_APPLIANCE_BACKUP_REPORT_H
#define RINGKEEP_APPLIANCE_BACKUP_REPORT_H

#include "proto/backup/backup.h"

#define REPORT_TEXT (BACKUP_TEXT / 2u - 256u) /* two reports and a summary fit a result */
#define REPORT_GUARDS_OF_FILE                                                                      \
    "keys have the state, protection and signature records that they had when the file was made: " \
    "repeat any later ringkeep key config"
#define REPORT_PROTECTION_OF_FILE "keys have the protection that they had when the file was made"
#define REPORT_LATER_VERSIONS                                                                      \
    "if a key was rotated after the file was made, restore its later versions before the next "    \
    "rotation reuses their numbers"

struct restore_report {
    char text[REPORT_TEXT]; /* each entry starts with "; " */
    size_t size;
    unsigned omitted; /* entries that did not fit; the text ends with their number */
};
__attribute__((format(printf, 2, 3))) void restore_report_add(struct restore_report *r,
                                                              const char *format,
                                                              ...);

#endif
