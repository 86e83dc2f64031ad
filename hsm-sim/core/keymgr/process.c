/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager process: reads the MTK, opens the state slots, seals the sandbox, and serves its
 * workers' frames until it is told to stop. Explains startup failures on stderr. One thread besides
 * the scrypt threads. */
#include "hsm-sim/core/keymgr/process.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/boundary/memory.h"
#include "hsm-sim/core/audit/log.h"
#include "hsm-sim/core/sandbox/sandbox.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/core/keymgr/keymgr.h"
#include "hsm-sim/core/keymgr/scrypt.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/mechanism/selftest.h"
#include "hsm-sim/core/state/state.h"
#include "hsm-sim/core/tamper/tamper.h"

#define FIRST_FD 3
#define TICK_MS 5000
#define HEAD CORE_FRAME_HEAD

static int log_failure(int code, const char *what, const char *which)
{
    log_error("%s%s%s", what, which[0] != 0 ? ": " : "", which);
    return code;
}

/* -- files ------------------------------------------------------------------ */

struct files {
    int state_fd[2], audit_fd;
    struct secret mtk;
    bool in_state;
    bool unaudited;
    int control_fd, tpm_fd; /* -1 if not passed */
    const char *control;    /* see process.h */
    bool first, recovers;
};

static int open_state(struct files *f)
{
    static const char *const names[2] = { "core/state.0", "core/state.1" };
    for (unsigned i = 0; i < 2; i++) {
        f->state_fd[i] = open(names[i], O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (f->state_fd[i] < 0) {
            return log_failure(HSM_NO_RESTART, strerror(errno), names[i]);
        }
    }
    if (flock(f->state_fd[0], LOCK_EX | LOCK_NB) != 0) {
        return log_failure(HSM_RESTART, "another key manager is using this state", names[0]);
    }
    return HSM_STOP;
}

static bool state_exists(const struct files *f)
{
    struct stat st[2];
    return fstat(f->state_fd[0], &st[0]) != 0 || fstat(f->state_fd[1], &st[1]) != 0 ||
           st[0].st_size > 0 || st[1].st_size > 0;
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

static int make_key(struct files *f, const char *path, bool prepared)
{
    const int how = prepared ? 0 : O_CREAT | O_EXCL;
    int fd = open(path, O_WRONLY | O_NOFOLLOW | O_CLOEXEC | how, 0600);
    if (fd < 0) {
        return log_failure(HSM_NO_RESTART, strerror(errno), path);
    }
    enum err e = crypt_random(f->mtk.data, f->mtk.size);
    e = e == ERR_OK ? write_key(fd, path, &f->mtk) : e;
    (void)close(fd);
    if (e != ERR_OK) {
        (void)!(prepared ? truncate(path, 0) : unlink(path));
        return log_failure(HSM_NO_RESTART, "the master tamper key could not be written",
                           syserr_text(e));
    }
    (void)!file_sync_directory("core"); /* the MTK file must survive a crash, like the state */
    return HSM_STOP;
}

static int read_key(struct files *f, int fd, const char *path)
{
    struct stat st;
    uint8_t more = 0;
    ssize_t got = read(fd, f->mtk.data, f->mtk.size);
    const bool exact_size = got == (ssize_t)f->mtk.size && read(fd, &more, 1) == 0;
    if (!exact_size || bytes_all_zero(secret_bytes(&f->mtk))) {
        return log_failure(HSM_NO_RESTART, "invalid master tamper key: it must have 32 bytes",
                           path);
    }
    if (fstat(fd, &st) == 0 && !file_is_private(&st)) {
        log_warn("the master tamper key can be read by others: chmod 600 %s", path);
    }
    return HSM_STOP;
}

/* Loads the MTK from the TPM, from $RINGKEEP_MTK, or else from core/mtk, which STATUS reports as a
 * warning. Creates one only if no state exists, so that a state is never overwritten. */
static int open_key(struct files *f)
{
    const char *path = getenv("RINGKEEP_MTK");
    f->in_state = path == NULL || path[0] == 0;
    path = f->in_state ? "core/mtk" : path;
    if (secret_alloc(&f->mtk, CRYPT_KEY) != ERR_OK) {
        return log_failure(HSM_RESTART, "out of memory", "");
    }
    if (f->tpm_fd >= 0) {
        FD_SCOPED from = f->tpm_fd;
        f->in_state = false;
        return read_key(f, from, "the TPM");
    }
    int fd = open(path, O_RDONLY | O_CLOEXEC | O_NOCTTY);
    const bool prepared = is_prepared(fd) && !state_exists(f);
    if (fd >= 0) {
        int code = prepared ? make_key(f, path, true) : read_key(f, fd, path);
        (void)close(fd);
        return code;
    }
    if (errno != ENOENT) {
        return log_failure(HSM_NO_RESTART, strerror(errno), path);
    }
    if (state_exists(f)) {
        return log_failure(
            HSM_NO_RESTART,
            "the master tamper key is missing, but the core has state: restore the key, or "
            "abandon the core by moving core/state.0 and core/state.1 away",
            path);
    }
    return make_key(f, path, false);
}

#define AUDIT "core/audit"

/* Opens the audit log. A corrupt log is renamed for later analysis, and a new one is started. */
static int open_audit(struct files *f)
{
    for (unsigned attempts = 0; attempts < 2; attempts++) {
        f->audit_fd = open(AUDIT, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0600);
        if (f->audit_fd < 0) {
            return log_failure(HSM_NO_RESTART, strerror(errno), AUDIT);
        }
        if (audit_log_check(f->audit_fd, f->mtk.data) != ERR_CORRUPT) {
            return HSM_STOP;
        }
        (void)close(f->audit_fd);
        log_error(
            "the audit log is damaged, or was moved here from another core: it is kept as " AUDIT
            ".damaged, and a new log starts");
        if (rename(AUDIT, AUDIT ".damaged") != 0) {
            return log_failure(HSM_NO_RESTART, strerror(errno), AUDIT);
        }
    }
    return log_failure(HSM_NO_RESTART, "cannot create the audit log", AUDIT);
}

/* -- the loop --------------------------------------------------------------- */

struct loop {
    struct keymgr *keymgr;
    struct keymgr_scrypt *scrypt;
    unsigned workers, open_sockets;
    struct pollfd poll[LIMIT_WORKERS + 3]; /* sockets, scrypt, signals, the launcher */
    uint8_t frame[LIMIT_KEYMGR_FRAME + 1];
};

/* The socket and frame header for a reply. */
struct answer_to {
    int fd;
    uint8_t head[HEAD];
};

static void send_reply(const struct answer_to *to, const struct core_reply *reply)
{
    uint8_t frame[LIMIT_KEYMGR_FRAME];
    const size_t size = HEAD + core_reply_size(reply);
    assert(size <= sizeof frame);
    memcpy(frame, to->head, HEAD);
    core_reply_encode(reply, frame + HEAD);
    if (send(to->fd, frame, size, MSG_DONTWAIT | MSG_NOSIGNAL) != (ssize_t)size) {
        log_warn("a reply to a worker was lost: %s", strerror(errno));
    }
    bytes_wipe(frame, size);
}

static void on_reply(void *arg, const struct core_reply *reply)
{
    struct answer_to *to = arg;
    send_reply(to, reply);
    free(to);
}

/* Handles one frame from a worker. A malformed frame gets an error reply: nothing that a worker
 * sends may stop the key manager. */
static void serve(struct loop *l, int fd, size_t size)
{
    struct core_request request;
    struct answer_to now = { .fd = fd };
    if (size < HEAD) {
        log_warn("a worker's frame of %zu bytes was dropped", size);
        return;
    }
    memcpy(now.head, l->frame, HEAD);
    const uint32_t flags = get_u32(l->frame + 8);
    enum err e =
        size > LIMIT_KEYMGR_FRAME || (flags & ~CORE_FRAME_INTERNAL) != 0 ? ERR_PROTOCOL : ERR_OK;
    if (e == ERR_OK) {
        e = core_request_decode(bytes_of(l->frame + HEAD, size - HEAD), &request);
    }
    struct answer_to *to = e == ERR_OK ? malloc(sizeof *to) : NULL;
    if (to == NULL) {
        struct core_reply refusal = { .error = e != ERR_OK ? e : ERR_NOMEM };
        send_reply(&now, &refusal);
        return;
    }
    *to = now;
    keymgr_answer(l->keymgr, &request, (flags & CORE_FRAME_INTERNAL) != 0, on_reply, to);
}

static void on_socket(struct loop *l, struct pollfd *p)
{
    ssize_t n = recv(p->fd, l->frame, sizeof l->frame, MSG_DONTWAIT);
    if (n > 0) {
        serve(l, p->fd, (size_t)n);
        bytes_wipe(l->frame, (size_t)n);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        p->fd = -1;
        l->open_sockets--;
    }
}

static void on_control(struct loop *l, struct pollfd *p)
{
    CONTROL_SCOPED m = { .op = 0 };
    enum err e = control_receive(p->fd, 0, &m);
    if (e == ERR_OK) {
        tamper_answer(l->keymgr, &m);
        e = control_send(p->fd, &m);
    }
    if (e == ERR_UNREACHABLE) {
        p->fd = -1;
    }
}

static int run_loop(struct loop *l)
{
    struct pollfd *scrypt = &l->poll[l->workers];
    struct pollfd *signals = &l->poll[l->workers + 1];
    while (l->open_sockets > 0 && !keymgr_broken(l->keymgr)) {
        if (poll(l->poll, l->workers + 3, (int)keymgr_tick_timeout_ms(l->keymgr, TICK_MS)) < 0 &&
            errno != EINTR) {
            return log_failure(HSM_RESTART, "poll", strerror(errno));
        }
        if ((signals->revents & POLLIN) != 0) {
            break;
        }
        if (l->poll[l->workers + 2].revents != 0) {
            on_control(l, &l->poll[l->workers + 2]);
            continue;
        }
        if ((scrypt->revents & POLLIN) != 0) {
            keymgr_scrypt_run(l->scrypt);
        }
        for (unsigned i = 0; i < l->workers; i++) {
            if (l->poll[i].fd >= 0 && l->poll[i].revents != 0) {
                on_socket(l, &l->poll[i]);
            }
        }
        keymgr_tick(l->keymgr);
    }
    return keymgr_broken(l->keymgr) ? HSM_RESTART : HSM_STOP;
}

static int open_signals(void)
{
    sigset_t set;
    (void)sigemptyset(&set);
    (void)sigaddset(&set, SIGTERM);
    (void)sigaddset(&set, SIGINT);
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0) {
        return -1;
    }
    return signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
}

static int open_loop(struct loop *l, unsigned workers)
{
    int signals = open_signals();
    const unsigned threads = getenv(MEMORY_SMALL) != NULL ? 1 : LIMIT_SCRYPT_THREADS;
    if (signals < 0 || keymgr_scrypt_open(threads, &l->scrypt) != ERR_OK) {
        return log_failure(HSM_RESTART, "cannot start threads", strerror(errno));
    }
    l->workers = workers;
    l->open_sockets = workers;
    for (unsigned i = 0; i < workers; i++) {
        l->poll[i] = (struct pollfd){ .fd = FIRST_FD + (int)i, .events = POLLIN };
    }
    l->poll[workers] = (struct pollfd){ .fd = keymgr_scrypt_fd(l->scrypt), .events = POLLIN };
    l->poll[workers + 1] = (struct pollfd){ .fd = signals, .events = POLLIN };
    return HSM_STOP;
}

/* -- start ------------------------------------------------------------------ */

/* In test builds, the file core/spoil-selftest makes the first self-test fail. */
static unsigned spoiled_row(void)
{
#ifdef RINGKEEP_TEST_HOOKS
    if (access("core/spoil-selftest", F_OK) == 0) {
        return 0;
    }
#endif
    return SELFTEST_NONE;
}

static int open_keymgr(struct loop *l, struct files *f, bool isolated)
{
    unsigned abilities = 0;
    const bool healthy = selftest_alone(spoiled_row(), &abilities) == ERR_OK;
    struct keymgr_options options = {
        .state_fd = { f->state_fd[0], f->state_fd[1] },
        .audit_fd = f->audit_fd,
        .mtk = secret_take(&f->mtk),
        .mtk_in_state = f->in_state,
        .isolated = isolated,
        .locked = sandbox_locked(),
        .unhealthy = !healthy,
        .abilities = abilities,
        .clock = clock_system(),
        .scrypt = keymgr_scrypt_executor(l->scrypt),
    };
    enum err e = keymgr_open(&options, &l->keymgr);
    if (e == ERR_CORRUPT) {
        return log_failure(
            HSM_NO_RESTART,
            "cannot decrypt the core's state: it is damaged, or the master tamper key is wrong",
            "");
    }
    return e == ERR_OK ? HSM_STOP
                       : log_failure(HSM_RESTART, "cannot start the core", syserr_text(e));
}

/* Parses the --control argument. Returns the first descriptor that the launcher did not pass. */
static int find_descriptors(struct files *f, unsigned workers)
{
    const char *how = f->control;
    int next = FIRST_FD + (int)workers;
    if (how != NULL) {
        f->control_fd = next++;
        f->tpm_fd = strstr(how, ",tpm") != NULL ? next++ : -1;
        f->first = strstr(how, "first") != NULL;
        f->unaudited = strstr(how, "unaudited") != NULL;
        f->recovers = strstr(how, "recover") != NULL;
    }
    return next;
}

/* The launcher's first message has the transport string, without which the state does not open. */
static int recover_keymgr(struct loop *l, struct files *f, bool isolated)
{
    CONTROL_SCOPED m = { .op = 0 };
    struct keymgr_slots slots = { .fd = { f->state_fd[0], f->state_fd[1] } };
    if (control_receive(f->control_fd, LIMIT_CONTROL_CORE_MS, &m) != ERR_OK) {
        return log_failure(HSM_RESTART, "the launcher sent no transport string", "");
    }
    memcpy(slots.mtk, f->mtk.data, CRYPT_KEY);
    enum err e = transport_recover(&slots, &m);
    bytes_wipe(&slots, sizeof slots);
    if (e == ERR_OK) {
        e = open_keymgr(l, f, isolated) == HSM_STOP ? tamper_audit_recovery(l->keymgr, m.text)
                                                    : ERR_IO;
    }
    m.error = e;
    if (control_send(f->control_fd, &m) != ERR_OK || e != ERR_OK) {
        return log_failure(HSM_RESTART, "cannot recover from secure transport mode",
                           syserr_text(e));
    }
    return HSM_STOP;
}

static int start(struct loop *l, struct files *f, unsigned workers, bool isolated)
{
    char why[512] = "";
    if (sandbox_begin(find_descriptors(f, workers)) != ERR_OK) {
        return log_failure(HSM_NO_RESTART, "the sandbox cannot be prepared", "");
    }
    if (sandbox_lock(MEMORY_KEYMGR, why, sizeof why) != ERR_OK) {
        return log_failure(HSM_NO_RESTART, why, "");
    }
    int code = open_state(f);
    code = code == HSM_STOP ? open_key(f) : code;
    code = code == HSM_STOP && !f->unaudited ? open_audit(f) : code;
    code = code == HSM_STOP ? open_loop(l, workers) : code;
    l->poll[workers + 2] = (struct pollfd){ .fd = f->control_fd, .events = POLLIN };
    code = code == HSM_STOP ? (f->recovers ? recover_keymgr : open_keymgr)(l, f, isolated) : code;
    if (code == HSM_STOP && f->first && tamper_member_started(l->keymgr) != ERR_OK) {
        code = log_failure(HSM_RESTART, "cannot clear the tamper event", "");
    }
    if (code == HSM_STOP && sandbox_seal() != ERR_OK) {
        code = log_failure(HSM_NO_RESTART, "the sandbox cannot be sealed", "");
    }
    return code;
}

/* Without an audit log, the key manager serves one decommission request and no workers. */
static int serve_decommission(const struct loop *l, int fd)
{
    CONTROL_SCOPED m = { .op = 0 };
    if (control_receive(fd, LIMIT_CONTROL_CORE_MS, &m) != ERR_OK || m.op != CONTROL_DECOMMISSION) {
        return log_failure(HSM_RESTART, "the launcher sent no request to decommission the core",
                           "");
    }
    tamper_answer(l->keymgr, &m);
    return control_send(fd, &m) == ERR_OK ? HSM_STOP : HSM_RESTART;
}

int hsm_keymgr_run(unsigned workers, bool isolated, const char *control)
{
    static struct loop loop;
    struct files files = {
        .state_fd = { -1, -1 }, .control_fd = -1, .tpm_fd = -1, .control = control
    };
    log_init("keeper", LOG_LEVEL_INFO, false);
    int code = start(&loop, &files, workers, isolated);
    if (code == HSM_STOP && files.unaudited) {
        code = serve_decommission(&loop, files.control_fd);
    } else if (code == HSM_STOP) {
        log_info("key manager ready: %u workers, memory %s, uid %s", workers,
                 sandbox_locked() ? "locked" : "not locked",
                 isolated ? "its own" : "shared with the daemon");
        if (files.in_state) {
            log_warn(
                "the master tamper key is stored next to the state: a stolen disk exposes both");
        }
        code = run_loop(&loop);
    }
    secret_drop(&files.mtk);
    keymgr_scrypt_close(loop.scrypt);
    keymgr_close(loop.keymgr);
    return code;
}
