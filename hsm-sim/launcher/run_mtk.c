/* SPDX-License-Identifier: Apache-2.0 */
/* Runs `ringkeep-hsm check` as the core's user, because the launcher reads no keys and must not
 * wait for the MTK's medium. The launcher reaps that process like an orphan. Single-threaded. */
#include "hsm-sim/launcher/run_mtk.h"

#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/parse.h"
#include "hsm-sim/launcher/run_child.h"
#include "hsm-sim/launcher/run_health.h"

#define EVERY_MS 10000u
#define CONFIRM_MS 1000u /* a failure counts once it repeats: the core may have been writing */
#define ANSWER_MS 30000u /* after this, the medium counts as gone */

static struct {
    enum run_mtk_source source;
    uint64_t due_ms; /* of the next trial, or of the running one's answer */
    int output;      /* of the running trial, or -1 */
    char text[32];
    bool failed;
} watch = { .output = -1 };

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static void end_trial(void)
{
    file_close(&watch.output);
    watch.output = -1;
    watch.due_ms = now_ms() + EVERY_MS;
}

void run_mtk_watch(enum run_mtk_source source)
{
    end_trial();
    watch.source = source;
    watch.failed = false;
}

static void conclude(uint32_t fault)
{
    if (fault == CORE_FAULT_NONE) {
        run_health_set_mtk(LAUNCHER_MTK_APART);
    } else if (watch.failed) {
        run_health_set_mtk((enum launcher_mtk)(LAUNCHER_MTK_LOST + fault));
    } else {
        watch.due_ms = now_ms() + CONFIRM_MS;
    }
    watch.failed = fault != CORE_FAULT_NONE;
}

static void start_trial(const struct run_setup *s)
{
    char program[] = "ringkeep-hsm", check[] = "check", here[] = ".", mtk[sizeof s->mtk];
    char *const argv[] = { program, check, here, NULL }, *const environment[] = { mtk, NULL };
    int ends[2];
    watch.due_ms = now_ms() + EVERY_MS;
    if (pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        return;
    }
    FD_SCOPED to = ends[1];
    const struct run_child child = { .name = program,
                                     .bin_fd = s->bin_fd[1],
                                     .log_fd = to,
                                     .core = true,
                                     .drop_privileges = s->isolated,
                                     .uid = s->uid[1],
                                     .gid = s->gid[1],
                                     .argv = argv,
                                     .environment = environment };
    memcpy(mtk, s->mtk, sizeof mtk);
    watch.output = ends[0];
    watch.text[0] = '\0';
    watch.due_ms = now_ms() + ANSWER_MS;
    if (run_child_start(&child) < 0) {
        end_trial();
    }
}

/* The check prints nothing if it cannot read the MTK. Damage to the state is not the MTK's fault,
 * and a running core repairs it. */
static uint32_t fault_of(const char *line)
{
    if (line[0] == '\0') {
        return CORE_FAULT_MTK_MISSING;
    }
    const uint64_t fault = decimal_prefix(line, NULL);
    if (fault == CORE_FAULT_MTK_INVALID || fault == CORE_FAULT_MTK_WRONG) {
        return (uint32_t)fault;
    }
    return CORE_FAULT_NONE;
}

static void read_trial(void)
{
    char text[sizeof watch.text];
    const ssize_t size = read(watch.output, text, sizeof text - 1);
    if (size > 0) { /* the result is the last thing that it writes */
        memcpy(watch.text, text, (size_t)size);
        watch.text[size] = '\0';
    } else if (size == 0) {
        end_trial();
        conclude(fault_of(watch.text));
    } else if (now_ms() >= watch.due_ms) { /* no other trial starts while this one hangs */
        conclude(CORE_FAULT_MTK_MISSING);
        watch.due_ms = now_ms() + ANSWER_MS;
    }
}

void run_mtk_serve(const struct run_setup *s)
{
    struct tpm_index index;
    if (watch.output >= 0) {
        read_trial();
    } else if (watch.source == RUN_MTK_FILE && now_ms() >= watch.due_ms) {
        start_trial(s);
    } else if (watch.source == RUN_MTK_TPM && now_ms() >= watch.due_ms) {
        end_trial();
        conclude(tpm_index_load(TPM_FILE, &index) == ERR_OK ? CORE_FAULT_NONE : CORE_FAULT_TPM);
    }
}
