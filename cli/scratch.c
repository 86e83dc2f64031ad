/* SPDX-License-Identifier: Apache-2.0 */
/* The supervisor of temporary programs. Each byte that it receives starts the next program, and it
 * sends one when a program ends. */
#include "cli/scratch.h"

#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/os/libc.h"

#define START_MS 60000u
#define END_MS 20000u
#define WATCH_MS 200
#define POLL_MS 20
#define PAIR_ATTEMPTS 256u

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *where)
{
    (void)st, (void)kind, (void)where;
    (void)remove(path);
    return 0;
}

static void remove_directory(const char *directory)
{
    if (directory != NULL) {
        (void)nftw(directory, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
    }
}

/* -- the supervisor process -- */

static pid_t start_program(const struct scratch_program *p)
{
    sigset_t none;
    const pid_t pid = fork();
    if (pid != 0) {
        return pid;
    }
    const int out =
        open(p->log, O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_NOFOLLOW | O_CLOEXEC, 0600);
    const int in = open("/dev/null", O_RDONLY | O_CLOEXEC);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL);
    if (setsid() >= 0 && out >= 0 && in >= 0 && dup2(in, 0) >= 0 && dup2(out, 1) >= 0 &&
        dup2(out, 2) >= 0 && prctl(PR_SET_PDEATHSIG, SIGTERM, 0, 0, 0) == 0) {
        (void)execv(p->argv[0], (char *const *)(uintptr_t)p->argv);
        perror(p->argv[0]);
    }
    _exit(127);
}

static void supervise(int control, const struct scratch_program *programs)
{
    pid_t pid[SCRATCH_PROGRAMS] = { 0 };
    size_t count = 0;
    for (char byte = 0;;) {
        struct pollfd request = { control, POLLIN, 0 };
        if (poll(&request, 1, WATCH_MS) > 0) {
            if (read(control, &byte, 1) != 1 || count == SCRATCH_PROGRAMS) {
                break;
            }
            pid[count] = start_program(&programs[count]);
            count++;
        }
        for (size_t i = 0; i < count; i++) {
            if (pid[i] < 0 || (pid[i] > 0 && waitpid(pid[i], NULL, WNOHANG) != 0)) {
                pid[i] = 0;
                (void)send(control, "e", 1, MSG_NOSIGNAL);
            }
        }
    }
    for (; count > 0; count--) {
        if (pid[count - 1] > 0) {
            (void)kill(pid[count - 1], SIGTERM);
            (void)child_wait(pid[count - 1], END_MS, NULL);
        }
    }
}

/* -- the command's side -- */

enum err scratch_begin(struct cli *s,
                       struct scratch *x,
                       const char *directory,
                       const struct scratch_program programs[SCRATCH_PROGRAMS])
{
    int control[2] = { -1, -1 };
    sigset_t all;
    (void)fflush(NULL);
    (void)signal(SIGCHLD, SIG_DFL); /* if it is ignored, there is no exit status to wait for */
    pid_t pid = -1;
    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) == 0) {
        pid = fork();
    }
    if (pid == 0) {
        (void)sigfillset(
            &all); /* a signal to every process of a job must not prevent cleaning up */
        (void)sigprocmask(SIG_SETMASK, &all, NULL);
        (void)setsid();
        (void)close(control[0]);
        supervise(control[1], programs);
        remove_directory(directory);
        _exit(0);
    }
    file_close(&control[1]);
    *x = (struct scratch){ .control_fd = control[0], .supervisor = pid };
    if (pid < 0) {
        file_close(&control[0]);
        remove_directory(directory);
        return cli_error(s, ERR_NOMEM, "cannot start a process; check this user's limits");
    }
    return ERR_OK;
}

void scratch_end(struct scratch *x)
{
    if (x->supervisor > 0) {
        (void)shutdown(x->control_fd, SHUT_WR);
        (void)TEMP_FAILURE_RETRY(waitpid(x->supervisor, NULL, 0));
        x->supervisor = 0;
        (void)close(x->control_fd);
    }
    while (x->port_count > 0) {
        (void)close(x->port_fd[--x->port_count]);
    }
}

void scratch_start_next(struct scratch *x)
{
    (void)send(x->control_fd, "s", 1, MSG_NOSIGNAL); /* a failure shows in scratch_has_ended */
}

bool scratch_has_ended(const struct scratch *x, int timeout_ms)
{
    struct pollfd ended = { x->control_fd, POLLIN, 0 };
    return TEMP_FAILURE_RETRY(poll(&ended, 1, timeout_ms)) != 0;
}

bool scratch_await_socket(const struct scratch *x, const char *path)
{
    const uint64_t until = clock_mono_ms(clock_system()) + START_MS;
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    if (strlen(path) >= sizeof at.sun_path) {
        return false;
    }
    memcpy(at.sun_path, path, strlen(path));
    while (!scratch_has_ended(x, POLL_MS) && clock_mono_ms(clock_system()) < until) {
        FD_SCOPED fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (fd >= 0 && connect(fd, (const struct sockaddr *)&at, sizeof at) == 0) {
            return true;
        }
    }
    return false;
}

static enum err report_no_port(struct cli *s, int why)
{
    return cli_error(s, ERR_IO, "cannot get a port on 127.0.0.1: %s", strerror(why));
}

/* The socket is bound but never listens. The kernel then assigns its port to nobody else, while a
 * server that names it and sets SO_REUSEADDR can still use it. */
enum err scratch_port(struct cli *s, struct scratch *x, uint16_t *port)
{
    const int on = 1;
    struct sockaddr_in any = { .sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
    struct sockaddr_in at = any;
    socklen_t size = sizeof at;
    assert(x->port_count < SCRATCH_PORTS);
    at.sin_port = htons(*port);
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on) != 0 ||
        (bind(fd, (const struct sockaddr *)&at, size) != 0 &&
         bind(fd, (const struct sockaddr *)&any, size) != 0) ||
        getsockname(fd, (struct sockaddr *)&at, &size) != 0) {
        file_close(&fd);
        return report_no_port(s, errno);
    }
    x->port_fd[x->port_count++] = fd;
    *port = ntohs(at.sin_port);
    return ERR_OK;
}

/* A member also listens one above its peer port, for state transfers. Linux prefers just such ports
 * for outgoing connections, so that one is often taken. */
static enum err reserve_pair(struct cli *s, struct scratch *x, uint16_t *port)
{
    for (unsigned i = 0; i < PAIR_ATTEMPTS; i++) {
        TRY(scratch_port(s, x, port));
        uint16_t next = (uint16_t)(*port + 1);
        TRY(scratch_port(s, x, &next));
        if (next == *port + 1) {
            return ERR_OK;
        }
        (void)close(x->port_fd[--x->port_count]);
        (void)close(x->port_fd[--x->port_count]);
        *port = 0;
    }
    return report_no_port(s, EADDRINUSE);
}

enum err scratch_member(
    struct cli *s, struct scratch *x, const char *path, const char *name, uint16_t port[3])
{
    char text[512];
    TRY(reserve_pair(s, x, &port[1]));
    TRY(scratch_port(s, x, &port[0]));
    TRY(scratch_port(s, x, &port[2]));
    (void)snprintf(text, sizeof text,
                   "[member]\nname = %s\nclient = 127.0.0.1:%u\npeer = 127.0.0.1:%u\n"
                   "admin = 127.0.0.1:%u\n[paths]\nsocket = ctl/admin.sock\n",
                   name, port[0], port[1], port[2]);
    return file_replace(path, bytes_of_text(text), 0644);
}
