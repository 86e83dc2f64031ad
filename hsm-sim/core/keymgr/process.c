/* SPDX-License-Identifier: Apache-2.0 */
/* The key manager process: reads the MTK, opens the state slots, seals the sandbox, and serves its
 * workers' frames until it is told to stop. Explains startup failures on stderr. One thread besides
 * the scrypt threads. */
#include "hsm-sim/core/keymgr/process.h"

#include <assert.h>
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/codec.h"
#include "base/crypt/crypt.h"
#include "base/file.h"
#include "base/log.h"
#include "base/syserr.h"
#include "hsm-sim/boundary/memory.h"
#include "hsm-sim/core/sandbox/sandbox.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/core/keymgr/files.h"
#include "hsm-sim/core/keymgr/keymgr.h"
#include "hsm-sim/core/keymgr/scrypt.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/core/mechanism/selftest.h"
#include "hsm-sim/core/state/repairs.h"
#include "hsm-sim/core/state/signings.h"
#include "hsm-sim/core/state/state.h"
#include "hsm-sim/core/tamper/tamper.h"

#define FIRST_FD 3
#define HEAD CORE_FRAME_HEAD

/* How the launcher has started this process. */
struct start {
    struct keymgr_files files;
    int control_fd;      /* -1 if not passed */
    const char *control; /* see process.h */
    bool first, recovers, unaudited;
    unsigned repaired; /* enum core_repair: by a recovery from secure transport mode */
};

/* -- the loop --------------------------------------------------------------- */

struct loop {
    struct keymgr *keymgr;
    struct keymgr_scrypt *scrypt;
    struct keymgr_files *files;
    uint64_t scrub_ms; /* when the files are next read back; boot clock */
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
    struct byte_reader head = reader_of(bytes_of(now.head, HEAD));
    read_u64(&head); /* the sequence number, which the reply repeats */
    const uint32_t flags = read_u32(&head);
    enum err e = ERR_OK;
    if (size > LIMIT_KEYMGR_FRAME || (flags & ~CORE_FRAME_INTERNAL) != 0) {
        e = ERR_PROTOCOL;
    }
    if (e == ERR_OK) {
        e = core_request_decode(bytes_of(l->frame + HEAD, size - HEAD), &request);
    }
    struct answer_to *to = NULL;
    if (e == ERR_OK) {
        to = malloc(sizeof *to);
    }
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

/* Continues in the file that the launcher has opened in place of a deleted or replaced one. */
static void take_file(struct loop *l, uint32_t file, int *fd)
{
    if (file >= CORE_FILES || *fd < 0 || keymgr_broken(l->keymgr) ||
        !keymgr_file_is_unlinked(l->files, (enum core_file)file)) {
        return;
    }
    const int given = *fd;
    (void)!keymgr_move_file(l->keymgr, (enum core_file)file, given);
    *fd = l->files->fd[file];
    l->files->fd[file] = given;
}

static void on_control(struct loop *l, struct pollfd *p)
{
    CONTROL_SCOPED m = { .op = 0 };
    FD_SCOPED fd = -1;
    enum err e = control_receive_file(p->fd, &m, &fd);
    if (e == ERR_OK && m.op == CONTROL_FILE) {
        take_file(l, m.tag, &fd);
    } else if (e == ERR_OK) {
        tamper_answer(l->keymgr, &m);
        e = control_send(p->fd, &m);
    }
    if (e == ERR_UNREACHABLE) {
        p->fd = -1;
    }
}

/* The sandbox opens no file, so the launcher is asked for those that have lost their names. A large
 * state is read less often, so that it delays no more logins than a small one. */
static void scrub(struct loop *l)
{
    const uint64_t began_ms = clock_boot_ms(clock_system());
    for (enum core_file file = 0; file < CORE_FILES; file++) {
        if (keymgr_file_is_unlinked(l->files, file)) {
            const struct control m = { .op = CONTROL_FILE, .tag = file };
            (void)!control_send(l->poll[l->workers + 2].fd, &m);
        }
    }
    (void)!keymgr_scrub(l->keymgr);
    l->scrub_ms =
        began_ms + LIMIT_CORE_SCRUB_MS + keymgr_scrub_bytes(l->keymgr) / LIMIT_CORE_SCRUB_RATE;
}

static int run_loop(struct loop *l)
{
    struct pollfd *scrypt = &l->poll[l->workers];
    struct pollfd *signals = &l->poll[l->workers + 1];
    while (l->open_sockets > 0 && !keymgr_broken(l->keymgr)) {
        if (poll(l->poll, l->workers + 3,
                 (int)keymgr_tick_timeout_ms(l->keymgr, LIMIT_CORE_SCRUB_MS)) < 0 &&
            errno != EINTR) {
            return keymgr_log_failure(HSM_RESTART, "poll", strerror(errno));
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
        keymgr_signings_sync(l->keymgr);
        keymgr_tick(l->keymgr);
        if (clock_boot_ms(clock_system()) >= l->scrub_ms) {
            scrub(l);
        }
    }
    (void)!keymgr_scrub(l->keymgr); /* the last chance to repair from memory */
    if (keymgr_broken(l->keymgr)) {
        return HSM_RESTART;
    }
    return HSM_STOP;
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
    unsigned threads = LIMIT_SCRYPT_THREADS;
    if (getenv(MEMORY_SMALL) != NULL) {
        threads = 1;
    }
    if (signals < 0 || keymgr_scrypt_open(threads, &l->scrypt) != ERR_OK) {
        return keymgr_log_failure(HSM_RESTART, "cannot start threads", strerror(errno));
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

static int open_keymgr(struct loop *l, struct start *f, bool isolated)
{
    unsigned abilities = 0;
    const int code = keymgr_files_open_audit(&f->files, !f->unaudited);
    if (code != HSM_STOP) {
        return code;
    }
    const bool healthy = selftest_alone(spoiled_row(), &abilities) == ERR_OK;
    struct keymgr_options options = {
        .state_fd = { f->files.fd[0], f->files.fd[1] },
        .audit_fd = f->files.fd[CORE_FILE_AUDIT],
        .mtk = secret_take(&f->files.mtk),
        .mtk_in_state = f->files.in_state,
        .repaired = f->repaired,
        .isolated = isolated,
        .locked = sandbox_locked(),
        .groups_syncs = true,
        .unhealthy = !healthy,
        .abilities = abilities,
        .clock = clock_system(),
        .scrypt = keymgr_scrypt_executor(l->scrypt),
    };
    enum err e = keymgr_open(&options, &l->keymgr);
    if (e == ERR_CORRUPT) {
        return keymgr_log_failure(
            HSM_NO_RESTART,
            "cannot read the core's state: if a newer release wrote it, install that release", "");
    }
    if (e == ERR_OK) {
        return HSM_STOP;
    }
    return keymgr_log_failure(HSM_RESTART, "cannot start the core", syserr_text(e));
}

/* Parses the --control argument. Returns the first descriptor that the launcher did not pass. */
static int find_descriptors(struct start *f, unsigned workers)
{
    const char *how = f->control;
    int next = FIRST_FD + (int)workers;
    if (how != NULL) {
        f->control_fd = next++;
        f->files.tpm_fd = strstr(how, ",tpm") != NULL ? next++ : -1;
        f->first = strstr(how, "first") != NULL;
        f->unaudited = strstr(how, "unaudited") != NULL;
        f->recovers = strstr(how, "recover") != NULL;
    }
    return next;
}

/* The launcher's first message has the transport string, without which the state does not open. */
static int recover_keymgr(struct loop *l, struct start *f, bool isolated)
{
    CONTROL_SCOPED m = { .op = 0 };
    struct keymgr_slots slots = { .fd = { f->files.fd[0], f->files.fd[1] } };
    if (control_receive(f->control_fd, LIMIT_CONTROL_CORE_MS, &m) != ERR_OK) {
        return keymgr_log_failure(HSM_RESTART, "the launcher sent no transport string", "");
    }
    memcpy(slots.mtk, f->files.mtk.data, CRYPT_KEY);
    enum err e = transport_recover(&slots, &m);
    f->repaired = slots.repaired;
    bytes_wipe(&slots, sizeof slots);
    if (e == ERR_OK) {
        if (open_keymgr(l, f, isolated) == HSM_STOP) {
            e = tamper_audit_recovery(l->keymgr, m.text);
        } else {
            e = ERR_IO;
        }
    }
    m.error = e;
    if (control_send(f->control_fd, &m) != ERR_OK || e != ERR_OK) {
        return keymgr_log_failure(HSM_RESTART, "cannot recover from secure transport mode",
                                  syserr_text(e));
    }
    return HSM_STOP;
}

static int start(struct loop *l, struct start *f, unsigned workers, bool isolated)
{
    char why[512] = "";
    if (sandbox_begin(find_descriptors(f, workers)) != ERR_OK) {
        return keymgr_log_failure(HSM_NO_RESTART, "the sandbox cannot be prepared", "");
    }
    if (sandbox_lock(MEMORY_KEYMGR, why, sizeof why) != ERR_OK) {
        return keymgr_log_failure(HSM_NO_RESTART, why, "");
    }
    l->files = &f->files;
    int code = keymgr_files_open(&f->files);
    if (code == HSM_STOP) {
        code = open_loop(l, workers);
    }
    l->poll[workers + 2] = (struct pollfd){ .fd = f->control_fd, .events = POLLIN };
    if (code == HSM_STOP) {
        code = (f->recovers ? recover_keymgr : open_keymgr)(l, f, isolated);
    }
    if (code == HSM_STOP && f->first && tamper_member_started(l->keymgr) != ERR_OK) {
        code = keymgr_log_failure(HSM_RESTART, "cannot clear the tamper event", "");
    }
    if (code == HSM_STOP && sandbox_seal() != ERR_OK) {
        code = keymgr_log_failure(HSM_NO_RESTART, "the sandbox cannot be sealed", "");
    }
    return code;
}

/* Without an audit log, the key manager serves one decommission request and no workers. */
static int serve_decommission(const struct loop *l, int fd)
{
    CONTROL_SCOPED m = { .op = 0 };
    if (control_receive(fd, LIMIT_CONTROL_CORE_MS, &m) != ERR_OK || m.op != CONTROL_DECOMMISSION) {
        return keymgr_log_failure(HSM_RESTART,
                                  "the launcher sent no request to decommission the core", "");
    }
    tamper_answer(l->keymgr, &m);
    if (control_send(fd, &m) == ERR_OK) {
        return HSM_STOP;
    }
    return HSM_RESTART;
}

int hsm_keymgr_run(unsigned workers, bool isolated, const char *control)
{
    static struct loop loop;
    static struct start how;
    how = (struct start){ .files = { .fd = { -1, -1 }, .tpm_fd = -1 },
                          .control_fd = -1,
                          .control = control };
    log_init("keeper", LOG_LEVEL_INFO, false);
    int code = start(&loop, &how, workers, isolated);
    if (code == HSM_STOP && how.unaudited) {
        code = serve_decommission(&loop, how.control_fd);
    } else if (code == HSM_STOP) {
        log_info("key manager ready: %u workers, memory %s, uid %s", workers,
                 sandbox_locked() ? "locked" : "not locked",
                 isolated ? "its own" : "shared with the daemon");
        if (how.files.in_state) {
            log_warn(
                "the master tamper key is stored next to the state: a stolen disk exposes both");
        }
        code = run_loop(&loop);
    }
    if (how.files.fault != CORE_FAULT_NONE) {
        const struct control m = { .op = CONTROL_FAULT, .tag = how.files.fault };
        (void)!control_send(how.control_fd, &m);
    }
    secret_drop(&how.files.mtk);
    keymgr_scrypt_close(loop.scrypt);
    keymgr_close(loop.keymgr);
    return code;
}
