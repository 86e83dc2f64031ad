/* SPDX-License-Identifier: Apache-2.0 */
/* The launcher's setup before it starts the first child: command line, users, directories,
 * executables and log files. On error it prints a message and exits with 2. Only run_main.c uses
 * it. */
#ifndef RINGKEEP_HSM_SIM_LAUNCHER_RUN_SETUP_H
#define RINGKEEP_HSM_SIM_LAUNCHER_RUN_SETUP_H

#include <stdbool.h>
#include <sys/types.h>

enum run_part { RUN_BOTH, RUN_DAEMON, RUN_CORE };

struct run_setup {
    enum run_part part;
    char link[108]; /* the socket between the two parts */
    bool allow_swap, exit_on_failure;
    bool small; /* see run_resources_are_small */
    unsigned workers;
    char directory[4096], log[4096], binaries[4096], user[64], core_user[64];
    char mtk[4096 + 16]; /* "RINGKEEP_MTK=path" or "" */
    char journal[64];    /* the inherited "JOURNAL_STREAM=..", or ""; see base/log.c */
    bool isolated;       /* started by root, so the children get their own users */
    uid_t uid[2];        /* index 0 is the daemon, 1 the core */
    gid_t gid[2];
    int bin_fd[2];    /* O_PATH, so the children's users need no access to the directory */
    int module_fd;    /* ringkeep-module, or -1 */
    char multibuf[4]; /* "yes" or "no" */
    int multibuf_fd;  /* the multi-buffer library if it is beside the executables, or -1 */
};
/* Parses the arguments, changes to the member's directory and creates its subdirectories. */
void run_setup(struct run_setup *s, int argc, char **argv);
/* Creates store/, raft/ and tls/ again if they were deleted, which the daemon's user may not do.
 * After a failure the daemon reports the missing directory. */
void run_setup_restore_directories(const struct run_setup *s);
/* Opens a log file in s->log for appending. The _try variant returns -1 and sets errno instead of
 * exiting. */
int run_setup_log(const struct run_setup *s, const char *name);
int run_setup_log_try(const struct run_setup *s, const char *name);
bool run_setup_logs_to_stderr(const struct run_setup *s);
/* Blocks the signals that the launcher handles, and returns a signalfd for them. */
int run_setup_signals(void);
/* Writes run.pid once. On a full disk it returns, and a later call tries again. */
void run_setup_write_pid(void);
/* Call after a failed step, and then repeat the step. Pauses if errno means a full disk, and
 * otherwise refuses. A request to stop ends the process, so no child may be running. */
void run_setup_await_space(const char *what, const char *which);
__attribute__((noreturn)) void run_setup_refuse(const char *what, const char *which);

#endif
