/* SPDX-License-Identifier: Apache-2.0 */
/* Carries a member's unreported key uses across an orderly stop. The file exists only while the
 * daemon is stopped, so a member that starts without it may have lost uses. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_USES_FILE_H
#define RINGKEEP_APPLIANCE_STATE_USES_FILE_H

#include "appliance/state/uses.h"

enum err uses_file_save(struct uses *u, const char *path) MUST_USE;
/* Adds the file's uses to the table, and durably removes the file. */
enum err uses_file_take(struct uses *u, const char *path) MUST_USE;
/* Adds the uses in a file's content, or returns ERR_CORRUPT and adds none. */
enum err uses_file_decode(struct uses *u, struct bytes file) MUST_USE;

#endif
