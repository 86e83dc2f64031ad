/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which exported audit file retention may delete. The evidence is a receipt: the JSON
 * output of `ringkeep audit verify` for an archive or a syslog capture, which lists the records
 * that were found intact there. Reads files and changes none. Any thread. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_RECEIPT_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_RECEIPT_H

#include "appliance/task/settings.h"
#include "proto/audit/retention.h"

#define EXPORT_RECEIPT "receipt.json" /* in the audit directory */
#define EXPORT_PATH (SETTINGS_PATH + 80)
#define EXPORT_OBSTACLE 256u

struct export_choice {
    /* The question */
    const char *directory;
    char current[EXPORT_PATH]; /* the file that is being written */
    uint64_t before_s;         /* only files that were last written before this time */
    /* The answer. Both texts are empty if no file is old enough. */
    char path[EXPORT_PATH];         /* the file that may be deleted */
    struct audit_deletion deletion; /* its records */
    char obstacle[EXPORT_OBSTACLE]; /* or why the oldest file must stay, and what to do */
};
/* Considers only the oldest file, so that the remaining ones verify as a whole. */
void export_choose_deletion(struct export_choice *c);

#endif
