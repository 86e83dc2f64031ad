/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks each process's recent exits, and stores them in the report file. Single-threaded. */
#include "hsm-sim/launcher/run_health.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "hsm-sim/limits.h"

#define OWN_ROW (LIMIT_WORKERS + 2u) /* the launcher's row follows those of its children */

struct exit_history {
    uint64_t time_s[LIMIT_RESTARTS]; /* newest first; 0 if unused */
    uint32_t last;                   /* the last exit, encoded by launcher_restarting */
};

static struct {
    struct launcher_report report;
    struct exit_history ends[OWN_ROW + 1];
} health;
static bool changed;
static uint32_t core_restarting;

void run_health_open(bool after_crash, uint64_t now_s)
{
    FD_SCOPED fd = -1;
    if (after_crash) {
        fd = open(LAUNCHER_REPORT_FILE, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    }
    if (fd < 0 || read(fd, &health, sizeof health) != (ssize_t)sizeof health) {
        memset(&health, 0, sizeof health);
    }
    if (after_crash) {
        run_health_count(LAUNCHER_ITSELF, OWN_ROW, 0, now_s);
    }
    run_health_set_fault(CORE_FAULT_NONE);
    run_health_set_binding(TPM_BOUND);
    run_health_publish(now_s);
}

void run_health_count(enum launcher_process process, unsigned child, int status, uint64_t now_s)
{
    struct exit_history *e = &health.ends[child];
    memmove(e->time_s + 1, e->time_s, sizeof e->time_s - sizeof e->time_s[0]);
    e->time_s[0] = now_s;
    e->last = launcher_restarting(process, status);
    changed = true;
}

void run_health_set_binding(enum tpm_binding binding)
{
    health.report.tpm_binding = binding;
    changed = true;
}

void run_health_set_fault(uint32_t fault)
{
    health.report.core_fault = fault;
    changed = true;
}

void run_health_set_mtk(enum launcher_mtk location)
{
    health.report.mtk = location;
    changed = true;
}

void run_health_set_core(struct launcher_report report)
{
    run_health_set_fault(report.core_fault);
    core_restarting = report.restarting;
    run_health_set_mtk((enum launcher_mtk)report.mtk);
    run_health_set_binding((enum tpm_binding)report.tpm_binding);
}

struct launcher_report run_health_report(void)
{
    return health.report;
}

/* Returns the latest exit among the processes that keep restarting, or 0 if none does. */
static uint32_t find_restarting(uint64_t now_s)
{
    const struct exit_history *found = NULL;
    for (unsigned i = 0; i <= OWN_ROW; i++) {
        const struct exit_history *e = &health.ends[i];
        const uint64_t oldest_s = e->time_s[LIMIT_RESTARTS - 1];
        if (oldest_s != 0 && oldest_s <= now_s && now_s - oldest_s < LIMIT_RESTARTS_S &&
            (found == NULL || e->time_s[0] > found->time_s[0])) {
            found = e;
        }
    }
    if (found == NULL) {
        return core_restarting;
    }
    return found->last;
}

/* Compares the file with what it should hold, once in each second. */
static bool is_damaged(uint64_t now_s)
{
    static uint64_t compared_s;
    uint8_t stored[sizeof health];
    if (now_s == compared_s) {
        return false;
    }
    compared_s = now_s;
    FD_SCOPED fd = open(LAUNCHER_REPORT_FILE, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    return fd < 0 || read(fd, stored, sizeof stored) != (ssize_t)sizeof stored ||
           !memory_equal(stored, &health, sizeof stored);
}

void run_health_publish(uint64_t now_s)
{
    const uint32_t restarting = find_restarting(now_s);
    if (changed || restarting != health.report.restarting || is_damaged(now_s)) {
        FD_SCOPED fd =
            open(LAUNCHER_REPORT_FILE, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0644);
        health.report.restarting = restarting;
        changed = fd < 0 || write(fd, &health, sizeof health) != (ssize_t)sizeof health;
    }
}
