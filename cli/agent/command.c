/* SPDX-License-Identifier: Apache-2.0 */
/* `ringkeep agent`: its user, its socket and its signals. */
#include "cli/agent/agent.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <jansson.h>
#include <pwd.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "base/file.h"
#include "base/minimum.h"
#include "base/os/os.h"
#include "base/syserr.h"
#include "cli/apply/step.h"
#include "cli/internal.h"

#define OWN_DESCRIPTORS 512u /* for the connections to the members, and all else but peers */
#define TURN_MS 5000u        /* the longest wait for another agent that is starting */

struct place {
    char path[CLIENT_PATH]; /* of the configuration */
    struct client_config config;
    struct sockaddr_un socket;
    char directory[CLIENT_PATH];
};

static enum err find_place(struct cli *s, struct place *out)
{
    char why[2 * CLIENT_PATH], socket[CLIENT_PATH];
    if (client_config_find(s->options.config, out->path, why, sizeof why) != ERR_OK ||
        client_config_read(out->path, 0, &out->config, why, sizeof why) != ERR_OK) {
        return cli_error(s, ERR_CONFIG, "%s", why);
    }
    REQUIRE(out->config.agent,
            cli_error(s, ERR_CONFIG,
                      "no process would use the agent: add 'agent = yes' to [client] in %s",
                      out->path));
    if (client_agent_socket(&out->config, socket) != ERR_OK ||
        strlen(socket) >= sizeof out->socket.sun_path) {
        return cli_error(s, ERR_CONFIG,
                         "the directory of %s has too long a path for the agent's socket; move it",
                         out->path);
    }
    out->socket.sun_family = AF_UNIX;
    memcpy(out->socket.sun_path, socket, strlen(socket) + 1);
    (void)snprintf(out->directory, sizeof out->directory, "%.*s.",
                   (int)os_path_directory_size(socket), socket);
    return ERR_OK;
}

/* `chown USER` leaves a directory in root's group, which the application does not have. */
static gid_t group_of(const struct stat *directory)
{
    const struct passwd *owner = directory->st_gid == 0 ? getpwuid(directory->st_uid) : NULL;
    return owner != NULL ? owner->pw_gid : directory->st_gid;
}

/* The agent needs no more rights than the application. A process trusts only root, its own user
 * and the directory's owner, who could as well replace the configuration. */
static enum err become_owner(struct cli *s, const struct place *at)
{
    const char *directory = at->directory, *socket = at->socket.sun_path;
    struct stat st;
    REQUIRE(stat(directory, &st) == 0, syserr("read %s", directory));
    if (st.st_uid == geteuid()) {
        return ERR_OK;
    }
    REQUIRE(geteuid() == 0,
            cli_error(s, ERR_CONFIG,
                      "run the agent as root, or as the owner of the directory of %s", socket));
    const int dumpable = prctl(PR_GET_DUMPABLE);
    REQUIRE(setgroups(0, NULL) == 0 && setgid(group_of(&st)) == 0 && setuid(st.st_uid) == 0 &&
                prctl(PR_SET_DUMPABLE, dumpable == 1) == 0,
            syserr("become the owner of %s", directory));
    return ERR_OK;
}

/* A socket that the directory's owner may not use is left from an earlier owner. */
static enum err remove_stale(struct cli *s, const struct sockaddr_un *at)
{
    struct stat st;
    if (lstat(at->sun_path, &st) != 0) {
        return ERR_OK;
    }
    REQUIRE(S_ISSOCK(st.st_mode),
            cli_error(s, ERR_EXISTS, "%s is not a socket; remove it", at->sun_path));
    FD_SCOPED fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (connect(fd, (const struct sockaddr *)at, sizeof *at) == 0 || errno == EAGAIN) {
        return cli_error(s, ERR_EXISTS, "another agent listens at %s; stop it first", at->sun_path);
    }
    REQUIRE((errno == ECONNREFUSED || errno == EACCES) && unlink(at->sun_path) == 0,
            syserr("replace %s", at->sun_path));
    return ERR_OK;
}

/* Whoever may read the client's key may connect. Others could not use a ticket on their own. */
static enum err listen_at(struct agent *a, const struct place *at)
{
    const char *path = at->socket.sun_path;
    struct stat key;
    REQUIRE(stat(at->config.key, &key) == 0, syserr("read %s", at->config.key));
    a->listener = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    const mode_t mask = umask(0177);
    const int bound = bind(a->listener, (const struct sockaddr *)&at->socket, sizeof at->socket);
    (void)umask(mask);
    REQUIRE(bound == 0, syserr("create %s", path));
    const bool same_owners = lchown(path, geteuid() == 0 ? key.st_uid : geteuid(), key.st_gid) == 0;
    const mode_t readers = key.st_mode & (same_owners ? S_IRGRP | S_IROTH : 0);
    REQUIRE(chmod(path, 0600 | readers | readers >> 1) == 0 && listen(a->listener, SOMAXCONN) == 0,
            syserr("listen at %s", path));
    return ERR_OK;
}

/* Agents that start together take turns, so that none removes the new socket of another. */
static enum err claim_socket(struct cli *s, struct agent *a, const struct place *at)
{
    uint64_t since_ms = 0;
    FD_SCOPED lock = open(at->directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    while (lock >= 0 && !os_file_try_lock(lock) && errno == EWOULDBLOCK &&
           step_pause(&since_ms, TURN_MS)) {
    }
    TRY(remove_stale(s, &at->socket));
    return listen_at(a, at);
}

static unsigned raise_peer_limit(void)
{
    struct rlimit files = { 0, 0 };
    if (getrlimit(RLIMIT_NOFILE, &files) == 0) {
        const struct rlimit most = { files.rlim_max, files.rlim_max };
        files = setrlimit(RLIMIT_NOFILE, &most) == 0 ? most : files;
    }
    const uint64_t own = minimum(OWN_DESCRIPTORS, files.rlim_cur / 2);
    return (unsigned)minimum(files.rlim_cur - own, AGENT_PEERS);
}

static enum err open_descriptors(struct agent *a)
{
    sigset_t ends;
    struct sigaction hangup;
    (void)sigemptyset(&ends);
    (void)sigaddset(&ends, SIGTERM);
    (void)sigaddset(&ends, SIGINT);
    /* A blocked signal arrives even if it is ignored, as this one is under nohup. */
    if (sigaction(SIGHUP, NULL, &hangup) != 0 || hangup.sa_handler != SIG_IGN) {
        (void)sigaddset(&ends, SIGHUP);
    }
    (void)sigprocmask(SIG_BLOCK, &ends, NULL);
    a->peer_limit = raise_peer_limit();
    a->signals = signalfd(-1, &ends, SFD_CLOEXEC | SFD_NONBLOCK);
    a->poller = epoll_create1(EPOLL_CLOEXEC);
    REQUIRE(a->signals >= 0 && a->poller >= 0, syserr("create the agent's descriptors"));
    return agent_board_open(a);
}

static void close_descriptors(struct agent *a)
{
    if (a->board != NULL) {
        os_pages_unmap(a->board, sizeof *a->board);
    }
    file_close(&a->board_fd);
    file_close(&a->poller);
    file_close(&a->signals);
    file_close(&a->listener);
}

static enum err serve(struct cli *s, struct agent *a, const struct place *at)
{
    const char *why = "", *socket = at->socket.sun_path;
    TRY(become_owner(s, at));
    TRY(open_descriptors(a));
    enum err e = agent_checker_start(&a->checker, at->path, &why);
    REQUIRE(e != ERR_CONFIG, cli_error(s, e, "%s", why));
    TRY(e);
    e = claim_socket(s, a, at);
    if (e != ERR_OK) {
        agent_checker_stop(&a->checker);
        return e;
    }
    cli_remark(s, "the agent listens at %s", socket);
    e = agent_run(a, socket);
    REQUIRE(
        e != ERR_NOTFOUND,
        cli_error(s, e, "the agent's socket %s was removed or replaced; start it again", socket));
    (void)unlink(socket);
    return e;
}

enum err cli_agent(struct cli *s)
{
    struct place at = { 0 };
    struct agent a = { .listener = -1, .signals = -1, .poller = -1, .board_fd = -1 };
    TRY(find_place(s, &at));
    const enum err e = serve(s, &a, &at);
    close_descriptors(&a);
    REQUIRE(e != ERR_IO, cli_error(s, e, "%s", syserr_text(e)));
    TRY(e);
    return output_result(s, json_pack("{sI}", "carried", (json_int_t)a.carried),
                         "calls carried: %llu\n", (unsigned long long)a.carried);
}
