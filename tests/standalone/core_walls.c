/* SPDX-License-Identifier: Apache-2.0 */
/* Drives the sandboxed core processes over a real ring buffer, without a daemon. Checks what they
 * are forbidden to do, and the effect of a malformed frame and of an aborted operation.
 *
 *   core_walls RINGKEEP_HSM_WITH_HOOKS EMPTY_DIR */
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "proto/core.h"
#include "hsm-sim/boundary/ring.h"
#include "tests/lib/ring_hooks.h"
#include "tests/lib/retried.h"

#define REPLY_TIMEOUT_MS 3000 /* for one reply, or for a process to exit */
#define START_MS 30000
#define COMMAND_PROBE 60u
#define COMMAND_PROBE_KEYMGR 61u

static int failed;
static const char *binary;
static int ring_fds[3], pair[2];
static struct ring *ring;

static void report(bool good, const char *name)
{
    printf("%s core: %s\n", good ? "ok" : "not ok", name);
    (void)fflush(stdout);
    failed |= good ? 0 : 1;
}

/* Runs the binary with these descriptors as 3, 4, .. and an empty environment. */
static pid_t start(const char *const argv[], const int *fds, unsigned count)
{
    const pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    int parked[4];
    for (unsigned i = 0; i < count; i++) {
        parked[i] = fcntl(fds[i], F_DUPFD, 100);
    }
    for (unsigned i = 0; i < count; i++) {
        (void)dup2(parked[i], 3 + (int)i);
        (void)close(parked[i]);
    }
    char *none[] = { NULL };
    char *arguments[6] = { NULL };
    for (unsigned i = 0; i < 5 && argv[i] != NULL; i++) {
        arguments[i] = strdup(argv[i]);
    }
    (void)execve(binary, arguments, none);
    _exit(127);
}

static pid_t start_keymgr(void)
{
    const char *const argv[] = { "ringkeep-hsm", "keeper", "--workers", "1", NULL };
    return start(argv, &pair[0], 1);
}

static pid_t start_worker(void)
{
    const char *const argv[] = { "ringkeep-hsm", "worker", "--index", "0", NULL };
    const int fds[4] = { pair[1], ring_fds[0], ring_fds[1], ring_fds[2] };
    return start(argv, fds, 4);
}

/* Sends raw bytes and waits for the reply. */
static enum err exchange(struct bytes request, struct buf *reply)
{
    unsigned slot = 0;
    unsigned got = 0;
    enum err e = ring_submit(ring, request, &slot);
    for (int waited = 0; e == ERR_OK && waited < REPLY_TIMEOUT_MS; waited += 20) {
        struct pollfd p = { ring_event_fd(ring), POLLIN, 0 };
        (void)poll(&p, 1, 20);
        ring_clear_event(ring);
        if (ring_complete(ring, &got, reply) == ERR_OK) {
            return ERR_OK;
        }
    }
    return e == ERR_OK ? ERR_TIMEOUT : e;
}

static enum err ask(const struct core_request *request, struct buf *reply, struct core_reply *out)
{
    uint8_t bytes[4096];
    const size_t size = core_request_size(request);
    core_request_encode(request, bytes);
    TRY(exchange(bytes_of(bytes, size), reply));
    return core_reply_decode(buf_bytes(reply), out);
}

static void check_probe(unsigned command, const char *who)
{
    static const char *const tried[] = { "socket", "open", "execve", "ptrace", "fork" };
    BUF_SCOPED reply = { 0 };
    struct core_reply out = { 0 };
    char name[128];
    char text[2048] = "";
    const struct core_request request = { .command = command };
    const enum err e = ask(&request, &reply, &out);
    if (e == ERR_OK && out.error == ERR_OK) {
        (void)snprintf(text, sizeof(text), "\n%.*s\n", (int)out.section[0].size,
                       (const char *)out.section[0].data);
    }
    for (size_t i = 0; i < sizeof(tried) / sizeof(tried[0]); i++) {
        char line[64];
        (void)snprintf(line, sizeof(line), "\n%s=EPERM\n", tried[i]);
        (void)snprintf(name, sizeof(name), "the %s's %s fails", who, tried[i]);
        report(strstr(text, line) != NULL, name);
    }
}

static long status_number(pid_t pid, const char *field)
{
    char path[64];
    char line[256];
    long number = -1;
    (void)snprintf(path, sizeof(path), "/proc/%d/status", (int)pid);
    FILE *f = fopen(path, "r");
    while (f != NULL && fgets(line, sizeof(line), f) != NULL) {
        if (strncmp(line, field, strlen(field)) == 0) {
            number = strtol(line + strlen(field), NULL, 10);
        }
    }
    if (f != NULL) {
        (void)fclose(f);
    }
    return number;
}

static void check_process(pid_t pid, const char *who)
{
    char name[128];
    (void)snprintf(name, sizeof(name), "the %s runs under a seccomp filter", who);
    report(status_number(pid, "Seccomp:\t") == 2, name);
    (void)snprintf(name, sizeof(name), "the %s's memory is locked", who);
    report(status_number(pid, "VmLck:\t") > 1000, name);
    (void)snprintf(name, sizeof(name), "the %s can gain no privileges", who);
    report(status_number(pid, "NoNewPrivs:\t") == 1, name);
}

static bool status_works(void)
{
    BUF_SCOPED reply = { 0 };
    struct core_reply out = { 0 };
    const struct core_request request = { .command = CORE_STATUS };
    return ask(&request, &reply, &out) == ERR_OK && out.error == ERR_OK;
}

/* Waits until a newly started worker answers. Its self-test runs first, and can be slow on a busy
 * machine. */
static bool new_worker_serves(void)
{
    bool came = false;
    for (int waited = 0; !came && waited < START_MS; waited += 20) {
        (void)poll(NULL, 0, 20);
        came = ring_worker_changed(ring);
    }
    bool works = false;
    for (int attempts = 0; came && !works && attempts < START_MS / REPLY_TIMEOUT_MS; attempts++) {
        retried_if(attempts > 0, "the new worker did not answer a status request");
        works = status_works();
    }
    return works;
}

static int exit_of(pid_t pid)
{
    int status = 0;
    for (int waited = 0; waited < REPLY_TIMEOUT_MS; waited += 20) {
        if (waitpid(pid, &status, WNOHANG) == pid) {
            return WIFEXITED(status) ? WEXITSTATUS(status) : 256 + WTERMSIG(status);
        }
        (void)poll(NULL, 0, 20);
    }
    return -1;
}

static bool alive(pid_t pid)
{
    return waitpid(pid, NULL, WNOHANG) == 0;
}

/* An oversized section (a client's fault) gets an error; a bad header (the daemon's) ends the
 * worker. */
static pid_t check_frames(pid_t worker)
{
    BUF_SCOPED reply = { 0 };
    struct core_reply out = { 0 };
    static uint8_t large[LIMIT_LABEL + 1];
    const struct core_request request = { .command = CORE_CA_CREATE,
                                          .section = { { large, sizeof(large) } } };
    const enum err e = ask(&request, &reply, &out);
    report(e == ERR_OK && out.error != ERR_OK && alive(worker),
           "an oversized section gets an error reply");
    uint8_t broken[CORE_REQUEST_HEAD] = { 0xff, 0xff };
    report(exchange(bytes_of(broken, sizeof(broken)), &reply) != ERR_OK,
           "a broken frame gets no reply");
    report(exit_of(worker) == 75, "a broken frame ends the worker with exit code 75");
    return start_worker();
}

static bool ring_is_sealed(void)
{
    return ftruncate(ring_fds[0], 0) != 0 && errno == EPERM && ftruncate(ring_fds[0], 1 << 30) != 0;
}

int main(int argc, char **argv)
{
    if (argc != 3 || chdir(argv[2]) != 0 || mkdir("core", 0700) != 0) {
        (void)fprintf(stderr, "usage: core_walls BINARY EMPTY_DIR\n");
        return 2;
    }
    binary = argv[1];
    if (ring_create(ring_fds) != ERR_OK ||
        socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, pair) != 0) {
        return 1;
    }
    const int mine[3] = { dup(ring_fds[0]), dup(ring_fds[1]), dup(ring_fds[2]) };
    if (ring_attach(mine, false, &ring) != ERR_OK) {
        return 1;
    }
    const pid_t keymgr = start_keymgr();
    pid_t worker = start_worker();
    report(new_worker_serves(), "the key manager and the worker answer a status request");
    report(ring_is_sealed(), "the ring's memory can be neither shrunk nor grown");
    check_process(keymgr, "key manager");
    check_process(worker, "worker");
    check_probe(COMMAND_PROBE, "worker");
    check_probe(COMMAND_PROBE_KEYMGR, "key manager");
    worker = check_frames(worker);
    report(new_worker_serves(), "a new worker serves on the same ring and key manager");
    BUF_SCOPED reply = { 0 };
    struct core_reply out = { 0 };
    const struct core_request abort_it = { .command = COMMAND_PROBE, .number = 1 };
    report(ask(&abort_it, &reply, &out) == ERR_TIMEOUT || exit_of(worker) >= 256,
           "an operation that aborts its worker gets no reply");
    worker = start_worker();
    report(new_worker_serves() && alive(keymgr), "the key manager survives an aborted worker");
    (void)kill(worker, SIGKILL);
    (void)kill(keymgr, SIGKILL);
    return failed;
}
