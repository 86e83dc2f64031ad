/* SPDX-License-Identifier: Apache-2.0 */
/* Tells Ringkeep's files in the log directory from foreign ones, such as the lost+found of a
 * mount point. Foreign files are ignored and never removed. Any thread. */
#ifndef RINGKEEP_RAFT_GLUE_LOG_NAMES_H
#define RINGKEEP_RAFT_GLUE_LOG_NAMES_H

#include "base/err.h"

#define LOG_NAME_SIZE 256u

/* Finds any one of Ringkeep's files in dir. Returns ERR_NOTFOUND if there is none, or ERR_IO. */
enum err log_find_file(const char *dir, char name[LOG_NAME_SIZE]) MUST_USE;

#endif
