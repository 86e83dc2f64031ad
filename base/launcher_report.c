/* SPDX-License-Identifier: Apache-2.0 */
/* Reads and describes the launcher's report. */
#include "base/launcher_report.h"

#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/file.h"
#include "base/os/linux_spawn.h"

struct launcher_report launcher_report_read(void)
{
    struct launcher_report report;
    FD_SCOPED fd = open(LAUNCHER_REPORT_FILE, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || read(fd, &report, sizeof report) != (ssize_t)sizeof report) {
        return (struct launcher_report){ 0 };
    }
    return report;
}

uint32_t launcher_restarting(enum launcher_process process, int status)
{
    return (uint32_t)process << 16 | (uint16_t)status;
}

const char *launcher_restarting_text(uint32_t restarting, char out[LAUNCHER_REPORT_TEXT])
{
    static const char *const names[] = { "unknown process", "daemon", "key manager", "worker",
                                         "launcher" };
    const uint32_t process = restarting >> 16;
    const int status = (uint16_t)restarting;
    const char *name = names[process <= LAUNCHER_ITSELF ? process : 0];
    const char *signal_name = NULL;
    if (WIFSIGNALED(status)) {
        signal_name = libc_signal_name(WTERMSIG(status));
    }
    if (signal_name != NULL) {
        (void)snprintf(out, LAUNCHER_REPORT_TEXT, "%s (SIG%.16s)", name, signal_name);
    } else if (WEXITSTATUS(status) != 0) {
        (void)snprintf(out, LAUNCHER_REPORT_TEXT, "%s (exit code %d)", name, WEXITSTATUS(status));
    } else {
        return restarting == 0 ? "no" : name;
    }
    return out;
}
