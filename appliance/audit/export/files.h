/* SPDX-License-Identifier: Apache-2.0 */
/* The files of the exported audit log. They are only ever created and appended to: nothing here
 * truncates, overwrites or removes one. One thread at a time. */
#ifndef RINGKEEP_APPLIANCE_AUDIT_EXPORT_FILES_H
#define RINGKEEP_APPLIANCE_AUDIT_EXPORT_FILES_H

#include "appliance/task/settings.h"
#include "proto/audit/audit.h"

struct export_file {
    int fd;          /* -1 if no file is open */
    uint64_t begins; /* log offset of the file's first byte */
    uint64_t size;   /* expected size, to detect outside changes */
    uint64_t began_s;
    char path[SETTINGS_PATH + 80];
};

/* Replaces f by a new file for the log from `begins` on; creates the directory if needed. */
enum err export_file_create(struct export_file *f,
                            const char *directory,
                            uint64_t begins,
                            uint64_t now_s) MUST_USE;
/* Opens the file that ends within the records that the core retains, or returns ERR_NOTFOUND. */
enum err export_file_resume(struct export_file *f,
                            const char *directory,
                            const struct audit_status *core) MUST_USE;
/* False if the file was moved, deleted, replaced, truncated or extended by someone else. */
bool export_file_is_intact(const struct export_file *f);
/* Appends and syncs the log text at `offset`, verifying any part that the file already has. Returns
 * ERR_CORRUPT if that part differs or is unreadable, ERR_NOTFOUND if the file is not intact, or
 * ERR_IO. */
enum err export_file_write(struct export_file *f, uint64_t offset, struct bytes text) MUST_USE;
void export_file_close(struct export_file *f);

#endif
