/* SPDX-License-Identifier: Apache-2.0 */
/* What a daemon does when a disk is too full for it to start: it waits, instead of being restarted
 * in a loop (docs/internals/replication.md 23). */
#ifndef RINGKEEP_APPLIANCE_FULL_DISK_H
#define RINGKEEP_APPLIANCE_FULL_DISK_H

#include "appliance/task/settings.h"

#define FULL_DISK_OPTION "--await-space"

/* If a disk that the daemon needs is full, replaces the process with `ringkeepd --config FILE
 * --await-space`, which closes the listeners and ends the threads. Otherwise it returns. The
 * heartbeat's descriptor stays open, unless it is 0. Any thread. */
void full_disk_exec(const struct settings *s, const char *config, int heartbeat_fd);
/* Answers every command on root's socket with the remedy, until all those disks have space. */
enum err full_disk_await(const struct settings *s) MUST_USE;

#endif
