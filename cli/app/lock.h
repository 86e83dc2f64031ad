/* SPDX-License-Identifier: Apache-2.0 */
/* Makes the `app` commands that write files in one place take turns. Two that both found no
 * password or key would each save one, and only one would be right. */
#ifndef RINGKEEP_CLI_APP_LOCK_H
#define RINGKEEP_CLI_APP_LOCK_H

#include "cli/app/app.h"

#define APP_LOCK_QUEUE_MS 3600000u /* wait while the commands ahead make progress */

struct app_lock {
    int fd[2];
};
#define APP_UNLOCKED                                                                               \
    {                                                                                              \
        {                                                                                          \
            -1, -1                                                                                 \
        }                                                                                          \
    }
void app_lock_drop(struct app_lock *lock);
#define APP_LOCK_SCOPED __attribute__((cleanup(app_lock_drop))) struct app_lock

/* Locks the directories that hold an application's directory and, unless it is NULL, an officer's
 * file, since neither may exist yet. One that cannot be locked does not stop the command. Reports
 * ERR_BUSY if one stays locked and unchanged for LIMIT_APP_LOCK_MS. */
enum err app_lock(struct cli *s,
                  const char *directory,
                  const char *officer_file,
                  struct app_lock *lock) MUST_USE;

#endif
