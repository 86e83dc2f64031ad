/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files of a stopped member's core. Only the core's program reads the MTK, so it is run
 * to open them. Without the MTK, their framing and the launcher's last report must do. */
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "base/child.h"
#include "base/control.h"
#include "base/core_damage.h"
#include "base/file.h"
#include "base/launcher_report.h"
#include "base/parse.h"
#include "host/tpm.h"
#include "sks/smk/smk.h"

#define CORE_CHECK_MS 30000u

enum slot { SLOT_UNREADABLE, SLOT_DAMAGED, SLOT_EMPTY, SLOT_INTACT };

struct findings {
    uint32_t fault;   /* enum core_fault */
    unsigned repairs; /* enum core_repair */
};

static const char *path_in(const char *dir, const char *name, char out[PATH_MAX])
{
    (void)snprintf(out, PATH_MAX, "%s/%s", dir, name);
    return out;
}

static bool has_file(const char *dir, const char *name)
{
    char path[PATH_MAX];
    return access(path_in(dir, name, path), F_OK) == 0;
}

static enum slot check_frame(const char *path)
{
    static uint8_t data[SMK_SLOT_MAX];
    uint8_t core_id[ID_SIZE];
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        if (access(path, F_OK) == 0) {
            return SLOT_UNREADABLE;
        }
        return SLOT_EMPTY;
    }
    const ssize_t n = read(fd, data, sizeof data);
    if (n <= 0) {
        return n == 0 ? SLOT_EMPTY : SLOT_UNREADABLE;
    }
    const struct bytes slot = smk_slot_of_file(bytes_of(data, (size_t)n));
    if (smk_slot_core_id(slot, core_id) == ERR_OK) {
        return SLOT_INTACT;
    }
    return SLOT_DAMAGED;
}

/* Runs `ringkeep-hsm check`. Returns false if that cannot open the files. */
static bool ask_core(const char *dir, struct findings *out)
{
    char program[PATH_MAX], text[32] = "", *rest = NULL;
    int ends[2], status = -1;
    pid_t pid = 0;
    if (!program_find_sibling("ringkeep-hsm", ".", program, sizeof program) ||
        pipe2(ends, O_CLOEXEC | O_NONBLOCK) != 0) {
        return false;
    }
    FD_SCOPED from = ends[0];
    FD_SCOPED to = ends[1];
    const char *const argv[] = { program, "check", dir, NULL };
    const struct child_options options = { .argv = argv, .stdio = { -1, to, -1 } };
    if (child_start(&options, &pid) != 0 || !child_wait(pid, CORE_CHECK_MS, &status) ||
        status != 0 || read(from, text, sizeof text - 1) <= 0) {
        return false;
    }
    out->fault = (uint32_t)decimal_prefix(text, &rest);
    out->repairs = (unsigned)decimal_prefix(rest + 1, NULL);
    return true;
}

static struct findings guess(const char *dir, const enum slot slot[2])
{
    struct findings found = { .fault = CORE_FAULT_NONE };
    struct launcher_report last = { 0 };
    char path[PATH_MAX];
    for (unsigned i = 0; i < 2; i++) {
        if (slot[i] == SLOT_DAMAGED || (slot[i] == SLOT_EMPTY && slot[1 - i] != SLOT_EMPTY)) {
            found.repairs |= 1u << i;
        }
    }
    FD_SCOPED fd = open(path_in(dir, LAUNCHER_REPORT_FILE, path), O_RDONLY | O_CLOEXEC);
    if (found.repairs == CORE_REPAIRS_OF_STATE) {
        found.fault = CORE_FAULT_STATE;
    } else if (fd >= 0 && read(fd, &last, sizeof last) == (ssize_t)sizeof last) {
        found.fault = last.core_fault;
    }
    if (last.mtk == LAUNCHER_MTK_OWN && slot[0] == SLOT_INTACT && !has_file(dir, "core/mtk")) {
        found.fault = CORE_FAULT_MTK_MISSING;
    }
    return found;
}

static void report(struct check_report *r, const struct findings *found)
{
    if (core_fault_text(found->fault) != NULL) {
        check_damage(r, core_fault_text(found->fault), "core: it cannot start");
        return;
    }
    for (unsigned i = 0; i < 2; i++) {
        if ((found->repairs & 1u << i) != 0) {
            check_damage(r, CHECK_START, "core: state.%u is damaged, missing or outdated", i);
        }
    }
    if ((found->repairs & CORE_REPAIRS_OF_AUDIT) != 0) {
        check_damage(r, CHECK_START, "core: audit is damaged or missing");
    }
}

void check_core(struct check_report *r, const char *dir)
{
    static const char *const words[] = { "not to be read", "damaged", "empty", "whole" };
    char path[PATH_MAX];
    enum slot slot[2];
    struct findings found;
    for (unsigned i = 0; i < 2; i++) {
        slot[i] = check_frame(path_in(dir, core_file_path((enum core_file)i), path));
    }
    /* The MTK does not open the state in secure transport mode. */
    const bool opened =
        !has_file(dir, CONTROL_HOLD) && !has_file(dir, TPM_FILE) && ask_core(dir, &found);
    if (!opened) {
        found = guess(dir, slot);
    }
    if (!has_file(dir, "audit") && !has_file(dir, core_file_path(CORE_FILE_AUDIT))) {
        found.repairs &= CORE_REPAIRS_OF_STATE; /* release 1 has no audit log */
    }
    for (unsigned i = 0; i < 2; i++) {
        const bool fails = (found.repairs & 1u << i) != 0 || found.fault == CORE_FAULT_STATE;
        check_field(r, i == 0 ? "core_state_0" : "core_state_1",
                    words[slot[i] == SLOT_INTACT && fails ? SLOT_DAMAGED : slot[i]]);
    }
    report(r, &found);
    if (slot[0] == SLOT_UNREADABLE || slot[1] == SLOT_UNREADABLE) {
        check_problem(r, CHECK_UNREADABLE, "core: cannot read its state: run as root");
    } else if (!opened && (slot[0] == SLOT_INTACT || slot[1] == SLOT_INTACT)) {
        check_problem(r, CHECK_CONSISTENT,
                      "warning: only the framing of the core's state was checked; if its MTK is "
                      "in another file than core/mtk, name that in RINGKEEP_MTK");
    }
}
