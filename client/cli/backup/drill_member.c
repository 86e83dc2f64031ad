/* SPDX-License-Identifier: Apache-2.0 */
/* The temporary member of a restore drill: a private core and store in a new directory, on
 * local-only ports. A separate process starts it, and stops it and removes the directory when the
 * command ends, even after an error, Ctrl-C or a lost terminal. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <ftw.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"

#include <admin.pb-c.h>

#include "base/file.h"
#include "client/cli/backup/backup.h"

#define START_MS 20000u
#define END_MS 20000u
#define POLL_MS 50

/* -- the member's directory --------------------------------------------------------------- */

/* Finds three free loopback ports. All stay bound until the end, so that they differ. */
static enum err find_ports(unsigned port[3])
{
    int fd[3];
    enum err e = ERR_OK;
    for (unsigned i = 0; i < 3; i++) {
        struct sockaddr_in at = { .sin_family = AF_INET,
                                  .sin_addr.s_addr = htonl(INADDR_LOOPBACK) };
        socklen_t size = sizeof(at);
        fd[i] = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
        const bool good = fd[i] >= 0 && bind(fd[i], (const struct sockaddr *)&at, size) == 0 &&
                          getsockname(fd[i], (struct sockaddr *)&at, &size) == 0;
        port[i] = ntohs(at.sin_port);
        e = good ? e : ERR_IO;
    }
    for (unsigned i = 0; i < 3; i++) {
        (void)close(fd[i]);
    }
    return e;
}

static enum err make_directory(struct cli *s, struct drill *d)
{
    const char *where = s->options.dir != NULL ? s->options.dir : "/tmp";
    (void)snprintf(d->dir, sizeof(d->dir), "%s/ringkeep-drill.XXXXXX", where);
    if (mkdtemp(d->dir) == NULL) {
        const int why = errno;
        d->dir[0] = '\0';
        return cli_error(s, ERR_USAGE, "cannot create a directory for the drill in %s: %s", where,
                         strerror(why));
    }
    (void)snprintf(d->socket, sizeof(d->socket), "%s/ctl/admin.sock", d->dir);
    return ERR_OK;
}

static enum err write_settings(struct cli *s, const struct drill *d)
{
    unsigned port[3];
    char text[512], path[PATH_MAX + 32];
    if (chmod(d->dir, 0711) != 0 || find_ports(port) != ERR_OK) {
        return cli_error(s, ERR_IO, "no free port on this machine for the drill");
    }
    (void)snprintf(path, sizeof(path), "%s/ringkeepd.conf", d->dir);
    (void)snprintf(
        text, sizeof(text),
        "[member]\nname = drill\nclient = 127.0.0.1:%u\npeer = 127.0.0.1:%u\nadmin = 127.0.0.1:%u\n"
        "[paths]\nsocket = ctl/admin.sock\n",
        port[0], port[1], port[2]);
    return cli_file_write(s, path, bytes_of_text(text), 0644, false);
}

static int remove_one(const char *path, const struct stat *st, int kind, struct FTW *where)
{
    (void)st, (void)kind, (void)where;
    return remove(path);
}

static void remove_directory(const struct drill *d)
{
    (void)nftw(d->dir, remove_one, 16, FTW_DEPTH | FTW_PHYS | FTW_MOUNT);
}

/* -- the supervisor process -- */

__attribute__((noreturn)) static void exec_launcher(const struct drill *d)
{
    char path[PATH_MAX + 64], log[PATH_MAX + 32];
    (void)snprintf(log, sizeof(log), "%s/start.log", d->dir);
    const int out = open(log, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    const int in = open("/dev/null", O_RDONLY | O_CLOEXEC);
    const bool detached = setsid() >= 0 && out >= 0 && dup2(in, 0) >= 0 && dup2(out, 1) >= 0 &&
                          dup2(out, 2) >= 0 && prctl(PR_SET_PDEATHSIG, SIGTERM, 0, 0, 0) == 0;
    if (detached &&
        program_find_sibling("ringkeep-run", "../libexec/ringkeep", path, sizeof path)) {
        char directory[PATH_MAX + 64];
        (void)snprintf(directory, sizeof(directory), "%.*s", (int)(strrchr(path, '/') - path),
                       path);
        (void)execl(path, "ringkeep-run", "--dir", d->dir, "--bin", directory, "--workers", "1",
                    (char *)NULL);
    }
    _exit(127);
}

/* Runs the supervisor. One byte on `control` starts the member. When the command closes its end,
 * the supervisor stops the member and removes the directory. */
__attribute__((noreturn)) static void supervise(const struct drill *d, int control)
{
    char byte = 0;
    struct pollfd end = { control, POLLIN, 0 };
    const bool wanted = setsid() >= 0 && read(control, &byte, 1) == 1;
    const pid_t launcher = wanted ? fork() : -1;
    if (launcher == 0) {
        exec_launcher(d);
    }
    while (launcher > 0 && waitpid(launcher, NULL, WNOHANG) == 0) {
        if (poll(&end, 1, POLL_MS) != 0) {
            (void)kill(launcher, SIGTERM);
            (void)child_wait(launcher, END_MS, NULL);
            break;
        }
    }
    remove_directory(d);
    _exit(0);
}

enum err drill_begin(struct cli *s, struct drill *d)
{
    int control[2] = { -1, -1 };
    *d = (struct drill){ .control_fd = -1 };
    TRY(make_directory(s, d));
    (void)fflush(NULL);
    d->supervisor = socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, control) == 0 ? fork() : -1;
    if (d->supervisor == 0) {
        (void)close(control[0]);
        supervise(d, control[1]);
    }
    (void)close(control[1]);
    d->control_fd = control[0];
    if (d->supervisor < 0) {
        remove_directory(d);
        drill_end(d);
        return cli_error(s, ERR_NOMEM, "cannot start a process for the drill");
    }
    const enum err e = write_settings(s, d);
    if (e != ERR_OK) {
        drill_end(d);
    }
    return e;
}

void drill_end(struct drill *d)
{
    (void)close(d->control_fd);
    if (d->supervisor > 0) {
        (void)waitpid(d->supervisor, NULL, 0);
    }
    d->supervisor = 0;
    d->control_fd = -1;
}

/* -- starting the member -- */

static bool is_listening(const struct drill *d)
{
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    const size_t size = strlen(d->socket);
    const int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (size < sizeof(at.sun_path)) {
        memcpy(at.sun_path, d->socket, size);
    }
    const bool is = fd >= 0 && size < sizeof(at.sun_path) &&
                    connect(fd, (const struct sockaddr *)&at, sizeof(at)) == 0;
    file_close(&fd);
    return is;
}

enum err drill_start(struct cli *s, struct drill *d)
{
    const uint64_t until = clock_mono_ms(clock_system()) + START_MS;
    bool lives = send(d->control_fd, "s", 1, MSG_NOSIGNAL) == 1;
    while (lives && clock_mono_ms(clock_system()) < until) {
        if (is_listening(d)) {
            return ERR_OK;
        }
        lives = waitpid(d->supervisor, NULL, WNOHANG) == 0;
        d->supervisor = lives ? d->supervisor : 0;
        (void)poll(NULL, 0, POLL_MS);
    }
    return cli_error(
        s, ERR_REFUSED,
        "the temporary member for the drill did not start: run this as root on a member's machine");
}
