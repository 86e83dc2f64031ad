/* SPDX-License-Identifier: Apache-2.0 */
/* Opens the MTK, the state files and the audit log, and checks those of a stopped core. */
#include "hsm-sim/core/keymgr/files.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/core/audit/log.h"
#include "hsm-sim/core/keymgr/process.h"
#include "hsm-sim/core/state/state.h"
#include "hsm-sim/exit.h"

#define OWN_MTK "core/mtk"

int keymgr_log_failure(int code, const char *what, const char *which)
{
    log_error("%s%s%s", what, which[0] != 0 ? ": " : "", which);
    return code;
}

static int stop_for(struct keymgr_files *f, enum core_fault fault, const char *path)
{
    f->fault = fault;
    return keymgr_log_failure(HSM_NO_RESTART, path, core_fault_text(fault));
}

static int open_file(struct keymgr_files *f, enum core_file file)
{
    f->fd[file] = open(core_file_path(file), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (f->fd[file] < 0) {
        return keymgr_log_failure(HSM_NO_RESTART, strerror(errno), core_file_path(file));
    }
    return HSM_STOP;
}

bool keymgr_file_is_unlinked(const struct keymgr_files *f, enum core_file file)
{
    struct stat st = { 0 }; /* libc's fstat may use a call that also takes a path */
    return syscall(SYS_fstat, f->fd[file], &st) == 0 && st.st_nlink == 0;
}

/* -- the MTK -- */

static bool state_exists(const struct keymgr_files *f)
{
    struct stat st[2];
    return fstat(f->fd[0], &st[0]) != 0 || fstat(f->fd[1], &st[1]) != 0 || st[0].st_size > 0 ||
           st[1].st_size > 0;
}

static enum err write_key(int fd, const char *path, const struct secret *mtk)
{
    if (file_write(fd, secret_bytes(mtk)) != ERR_OK || fsync(fd) != 0) {
        return syserr("write %s", path);
    }
    return ERR_OK;
}

/* Returns true for an empty MTK file, which `ringkeep setup` creates where the core cannot. */
static bool is_prepared(int fd)
{
    struct stat st;
    return fd >= 0 && fstat(fd, &st) == 0 && S_ISREG(st.st_mode) && st.st_size == 0;
}

static int make_key(struct keymgr_files *f, const char *path, bool prepared)
{
    const int how = prepared ? 0 : O_CREAT | O_EXCL;
    int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | how, 0600);
    if (fd < 0) {
        return keymgr_log_failure(HSM_NO_RESTART, strerror(errno), path);
    }
    enum err e = crypt_random(f->mtk.data, f->mtk.size);
    if (e == ERR_OK) {
        e = write_key(fd, path, &f->mtk);
    }
    (void)close(fd);
    if (e != ERR_OK) {
        (void)!(prepared ? truncate(path, 0) : unlink(path));
        return keymgr_log_failure(HSM_NO_RESTART, "the master tamper key could not be written",
                                  syserr_text(e));
    }
    (void)!file_sync_directory("core"); /* the MTK file must survive a crash, like the state */
    return HSM_STOP;
}

static bool read_mtk(int fd, struct secret *mtk)
{
    uint8_t more = 0;
    return read(fd, mtk->data, mtk->size) == (ssize_t)mtk->size && read(fd, &more, 1) == 0 &&
           !bytes_all_zero(secret_bytes(mtk));
}

static int read_key(struct keymgr_files *f, int fd, const char *path)
{
    struct stat st;
    if (!read_mtk(fd, &f->mtk)) {
        return stop_for(f, CORE_FAULT_MTK_INVALID, path);
    }
    if (fstat(fd, &st) == 0 && !file_is_private(&st)) {
        log_warn("the master tamper key can be read by others: change the mode of %s to 600", path);
    }
    return HSM_STOP;
}

static const char *mtk_path(bool *in_state)
{
    const char *path = getenv("RINGKEEP_MTK");
    *in_state = path == NULL || path[0] == 0;
    return *in_state ? OWN_MTK : path;
}

/* Loads the MTK from the TPM, from $RINGKEEP_MTK, or else from core/mtk, which STATUS reports as a
 * warning. Creates one only if no state exists, so that a state is never overwritten. */
static int open_key(struct keymgr_files *f)
{
    const char *path = mtk_path(&f->in_state);
    if (secret_alloc(&f->mtk, CRYPT_KEY) != ERR_OK) {
        return keymgr_log_failure(HSM_RESTART, "out of memory", "");
    }
    if (f->tpm_fd >= 0) {
        FD_SCOPED from = f->tpm_fd;
        f->in_state = false;
        return read_key(f, from, "the TPM");
    }
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    if (fd < 0 && errno != ENOENT) {
        return keymgr_log_failure(HSM_NO_RESTART, strerror(errno), path);
    }
    if (!state_exists(f) && (fd < 0 || is_prepared(fd))) {
        return make_key(f, path, fd >= 0);
    }
    if (fd < 0) {
        return stop_for(f, CORE_FAULT_MTK_MISSING, path);
    }
    return read_key(f, fd, path);
}

int keymgr_files_open(struct keymgr_files *f)
{
    for (enum core_file file = CORE_FILE_STATE_0; file <= CORE_FILE_STATE_1; file++) {
        const int code = open_file(f, file);
        if (code != HSM_STOP) {
            return code;
        }
    }
    if (flock(f->fd[CORE_FILE_STATE_0], LOCK_EX | LOCK_NB) != 0) {
        return keymgr_log_failure(HSM_RESTART, "another key manager is using this state",
                                  core_file_path(CORE_FILE_STATE_0));
    }
    return open_key(f);
}

/* -- the state and the audit log -- */

static enum err check_state(const struct keymgr_files *f)
{
    struct keymgr_slots slots = { .fd = { f->fd[0], f->fd[1] } };
    memcpy(slots.mtk, f->mtk.data, CRYPT_KEY);
    const enum err e = keymgr_slots_check(&slots);
    bytes_wipe(&slots, sizeof slots);
    return e;
}

/* The audit log is sealed under the same MTK as the state, and is begun after it. So a log that
 * opens shows that the MTK is right, and that the core is not a new one. */
static enum core_fault diagnose(enum err state, enum err log)
{
    if (state != ERR_CORRUPT && state != ERR_NOTFOUND) {
        return CORE_FAULT_NONE;
    }
    if (log == ERR_OK || log == ERR_DAMAGED) {
        return CORE_FAULT_STATE;
    }
    if (state == ERR_CORRUPT) {
        return CORE_FAULT_MTK_WRONG;
    }
    return CORE_FAULT_NONE;
}

int keymgr_files_open_audit(struct keymgr_files *f, bool audited)
{
    const char *path = core_file_path(CORE_FILE_AUDIT);
    enum err log = ERR_NOTFOUND;
    if (audited) {
        const int code = open_file(f, CORE_FILE_AUDIT);
        if (code != HSM_STOP) {
            return code;
        }
        log = audit_log_check(f->fd[CORE_FILE_AUDIT], f->mtk.data);
    }
    const enum err state = check_state(f);
    if (diagnose(state, log) != CORE_FAULT_NONE) {
        return stop_for(f, diagnose(state, log), "core");
    }
    if (state != ERR_OK && state != ERR_NOTFOUND) {
        return keymgr_log_failure(HSM_RESTART, "cannot start the core", syserr_text(state));
    }
    if (log != ERR_CORRUPT) {
        return HSM_STOP;
    }
    (void)close(f->fd[CORE_FILE_AUDIT]);
    log_error("the audit log is damaged, or was moved here from another core: it is kept as "
              "%s.damaged, and a new log starts",
              path);
    if (file_set_aside(path) != ERR_OK) {
        return keymgr_log_failure(HSM_NO_RESTART, syserr_text(ERR_IO), "");
    }
    return open_file(f, CORE_FILE_AUDIT);
}

/* -- checking a stopped core -- */

/* Opens the file for reading. A missing one reads as empty. */
static int open_or_empty(enum core_file file)
{
    const int fd = open(core_file_path(file), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        return open("/dev/null", O_RDONLY | O_CLOEXEC);
    }
    return fd;
}

/* Sets f->fault, or else the repairs that the next start makes. */
static enum err check_files(struct keymgr_files *f, unsigned *repairs)
{
    const enum err log = audit_log_check(f->fd[CORE_FILE_AUDIT], f->mtk.data);
    const enum err state = check_state(f);
    f->fault = diagnose(state, log);
    if (f->fault != CORE_FAULT_NONE || state == ERR_NOTFOUND) {
        return ERR_OK;
    }
    struct keymgr_slots slots = { .fd = { f->fd[0], f->fd[1] } };
    memcpy(slots.mtk, f->mtk.data, CRYPT_KEY);
    const enum err e = keymgr_slots_load(&slots, NULL);
    *repairs = slots.damaged;
    bytes_wipe(&slots, sizeof slots);
    TRY(e);
    if (log == ERR_DAMAGED) {
        *repairs |= CORE_REPAIR_AUDIT;
    } else if (log == ERR_CORRUPT || log == ERR_NOTFOUND) {
        *repairs |= CORE_REPAIR_AUDIT_LOST;
    }
    return ERR_OK;
}

static enum err check_core(struct keymgr_files *f, unsigned *repairs)
{
    for (enum core_file file = 0; file < CORE_FILES; file++) {
        f->fd[file] = open_or_empty(file);
        REQUIRE(f->fd[file] >= 0, ERR_IO);
    }
    FD_SCOPED fd = open(mtk_path(&f->in_state), O_RDONLY | O_NONBLOCK | O_CLOEXEC | O_NOCTTY);
    REQUIRE(fd >= 0, ERR_IO);
    TRY(crypt_init());
    TRY(secret_alloc(&f->mtk, CRYPT_KEY));
    if (read_mtk(fd, &f->mtk)) {
        return check_files(f, repairs);
    }
    f->fault = state_exists(f) ? CORE_FAULT_MTK_INVALID : CORE_FAULT_NONE;
    return ERR_OK;
}

int hsm_keymgr_check(const char *directory)
{
    struct keymgr_files f = { .tpm_fd = -1 };
    unsigned repairs = 0;
    if (prctl(PR_SET_DUMPABLE, 0, 0, 0, 0) != 0 || chdir(directory) != 0) {
        return HSM_NO_RESTART;
    }
    const enum err e = check_core(&f, &repairs);
    secret_drop(&f.mtk);
    if (e != ERR_OK) {
        return HSM_NO_RESTART;
    }
    (void)fprintf(stdout, "%u %u\n", (unsigned)f.fault, repairs);
    return HSM_STOP;
}
