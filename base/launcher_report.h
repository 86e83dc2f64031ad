/* SPDX-License-Identifier: Apache-2.0 */
/* What the launcher reports to the daemon, through a file in the member's directory. The file is
 * rewritten in place, so that it works on a full disk. Thread-safe. */
#ifndef RINGKEEP_BASE_LAUNCHER_REPORT_H
#define RINGKEEP_BASE_LAUNCHER_REPORT_H

#include <stdint.h>

#define LAUNCHER_REPORT_FILE "run.status"
#define LAUNCHER_DAEMON_ONLY_FILE "daemon.only" /* marks the directory of `--only daemon` */
#define LAUNCHER_REPORT_TEXT 64u

/* Events in the launcher's log that `ringkeep setup` reads. A line is "TIME EVENT PROCESS NUMBER".
 */
#define LAUNCHER_EVENT_EXITED "exited"
#define LAUNCHER_EVENT_SIGNALED "died by signal"
#define LAUNCHER_EVENT_GIVEN_UP "not restarted, see its log; after"

/* Members send these numbers to each other, so they must not change. */
enum launcher_process { LAUNCHER_DAEMON = 1, LAUNCHER_KEYMGR, LAUNCHER_WORKER, LAUNCHER_ITSELF };

enum launcher_mtk {
    LAUNCHER_MTK_OTHER,            /* on the data's file system, or not known */
    LAUNCHER_MTK_OWN,              /* in core/mtk */
    LAUNCHER_MTK_APART,            /* in the TPM, or on another file system */
    LAUNCHER_MTK_VOLATILE = 0x100, /* plus the enum location of base/location.h */
    LAUNCHER_MTK_LOST = 0x200 /* it was apart; plus the enum core_fault that a start would have */
};

/* The start of the file, in the host's byte order. */
struct launcher_report {
    uint32_t restarting;  /* from launcher_restarting; 0: no process keeps restarting */
    uint32_t tpm_binding; /* enum tpm_binding */
    uint32_t core_fault;  /* enum core_fault: the damage that has stopped the core */
    uint32_t mtk;         /* enum launcher_mtk */
};

/* Reads the file in the working directory. Without one, all fields are zero. */
struct launcher_report launcher_report_read(void);

/* Encodes a process and the wait status of its last exit. */
uint32_t launcher_restarting(enum launcher_process process, int status);
/* Returns "no", or a text such as "daemon (SIGSEGV)". It accepts any number. */
const char *launcher_restarting_text(uint32_t restarting, char out[LAUNCHER_REPORT_TEXT]);

#endif
