/* SPDX-License-Identifier: Apache-2.0 */
/* Waits for disk space in a process that has nothing open but root's socket. Peers and clients
 * therefore treat the member as stopped. */
#include "appliance/full_disk.h"

#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <unistd.h>

#include "appliance/heartbeat.h"
#include "appliance/limits.h"
#include "appliance/listener/server.h"
#include "base/disk_space.h"
#include "base/log.h"
#include "base/syserr.h"

#include <admin.pb-c.h>

#define CHECK_MS 500u

struct wait {
    const struct settings *settings;
    char remedy[SETTINGS_PATH + 128];
    uv_loop_t loop;
    uv_timer_t timer;
    struct heartbeat heartbeat;
};

static const char *find_full(const struct settings *s)
{
    const char *const directories[] = { s->raft, s->store, s->tls };
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        if (disk_is_full(directories[i])) {
            return directories[i];
        }
    }
    return NULL;
}

void full_disk_exec(const struct settings *s, const char *config, int heartbeat_fd)
{
    if (find_full(s) == NULL) {
        return;
    }
    if (heartbeat_fd != 0) {
        (void)fcntl(heartbeat_fd, F_SETFD, 0);
    }
    (void)execl("/proc/self/exe", "ringkeepd", "--config", config, FULL_DISK_OPTION, (char *)NULL);
    log_error("%s", syserr_text(syserr("start the wait for disk space")));
}

/* -- the waiting process -- */

/* Returns false once there is space. */
static bool update_remedy(struct wait *w)
{
    const char *directory = find_full(w->settings);
    if (directory == NULL) {
        return false;
    }
    (void)snprintf(w->remedy, sizeof w->remedy,
                   "the disk of this member's directory %s is full: free disk space there, and the "
                   "member starts by itself",
                   directory);
    return true;
}

static void on_timer(uv_timer_t *timer)
{
    if (!update_remedy(timer->data)) {
        uv_stop(timer->loop);
    }
}

static enum err on_ready(void *arg, struct server_conn *conn)
{
    (void)arg;
    return server_authenticate(conn);
}

static void on_frame(void *arg, struct server_conn *conn, const struct frame *frame)
{
    struct wait *w = arg;
    Ringkeep__AdminReply reply = RINGKEEP__ADMIN_REPLY__INIT;
    reply.error = ERR_FULL;
    reply.text = w->remedy;
    if (server_send(conn, FRAME_ADMIN | FRAME_REPLY, frame->request, &reply) != ERR_OK) {
        server_drop(conn);
    }
}

static enum err open_socket(struct wait *w)
{
    struct server *server = NULL;
    const struct server_options options = {
        .loop = &w->loop,
        .clock = clock_system(),
        .name = "admin listener",
        .connections = LIMIT_ADMIN_CONNECTIONS,
        .max_unauthenticated = LIMIT_ADMIN_CONNECTIONS,
        .frame_limit = LIMIT_FRAME_ADMIN,
        .handlers = { .on_ready = on_ready, .on_frame = on_frame, .arg = w }
    };
    TRY(server_open(&options, &server));
    return server_listen_local(server, w->settings->socket);
}

/* Nothing needs closing, so a request to stop ends the process at once. */
static void on_stop(int number)
{
    (void)number;
    _exit(0);
}

static void take_signals(void)
{
    sigset_t none;
    (void)signal(SIGTERM, on_stop);
    (void)signal(SIGINT, on_stop);
    (void)signal(SIGHUP, SIG_IGN);
    (void)sigemptyset(&none);
    (void)sigprocmask(SIG_SETMASK, &none, NULL); /* the thread that failed may have blocked them */
}

enum err full_disk_await(const struct settings *s)
{
    static struct wait w;
    w.settings = s;
    (void)prctl(PR_SET_NAME, "ringkeepd", 0, 0, 0);
    take_signals();
    if (!update_remedy(&w)) {
        return ERR_OK;
    }
    log_error("%s", w.remedy);
    REQUIRE(uv_loop_init(&w.loop) == 0, syserr("create an event loop"));
    TRY(heartbeat_start(&w.heartbeat, &w.loop, &w.loop));
    const enum err e = open_socket(&w);
    if (e != ERR_OK) {
        log_warn("admin listener: %s", syserr_text(e));
    }
    (void)uv_timer_init(&w.loop, &w.timer); /* does not fail for a new timer */
    w.timer.data = &w;
    (void)uv_timer_start(&w.timer, on_timer, CHECK_MS, CHECK_MS);
    (void)uv_run(&w.loop, UV_RUN_DEFAULT);
    log_info("the disk has space again: restarting");
    return ERR_OK;
}
