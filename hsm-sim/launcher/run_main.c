/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-run, the launcher. It creates the rings and sockets, starts the key manager, workers and
 * daemon, and restarts any that die. Each runs under its own uid with an empty environment and only
 * the descriptors that it needs. The launcher never reads keys or serves clients, and signals only
 * the pids that it has recorded. It runs in the member's directory, which only it may write. One
 * thread.
 *
 * With --only, two unprivileged launchers share this work (run_link.h). */
#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/about.h"
#include "base/clock.h"
#include "base/disk_space.h"
#include "base/limits.h"
#include "base/syserr.h"
#include "hsm-sim/boundary/memory.h"
#include "hsm-sim/boundary/ring.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/launcher/run_modules.h"
#include "hsm-sim/launcher/run_child.h"
#include "hsm-sim/launcher/run_deaths.h"
#include "hsm-sim/launcher/run_health.h"
#include "hsm-sim/launcher/run_link.h"
#include "hsm-sim/launcher/run_log.h"
#include "hsm-sim/launcher/run_notify.h"
#include "hsm-sim/launcher/run_resources.h"
#include "hsm-sim/launcher/run_setup.h"
#include "hsm-sim/launcher/run_tamper.h"

#define KEYMGR 0u
#define BACKOFF_MIN_MS 100u
#define BACKOFF_MAX_MS 5000u
#define STABLE_UPTIME_MS 30000u
#define CORE_STOP_MS 3000u
#define DAEMON_STOP_MS 15000u
#define MAX_FDS (3u * LIMIT_WORKERS + 1u)
#define MAX_VARIABLES 4u
#define TICK_MS 100

struct child {
    char name[24];
    pid_t pid;    /* 0: not running */
    bool down;    /* will not be restarted */
    bool core;    /* key manager or worker */
    bool stalled; /* it last exited during a stall of its disk, and could not record that */
    bool full;    /* the key manager waits for disk space */
    uint64_t started_ms, next_start_ms, backoff_ms;
    struct run_log log;
    struct module_launcher modules; /* a worker's module processes */
    unsigned stop_ms;               /* time between SIGTERM and SIGKILL */
};

static struct {
    struct run_setup setup;
    unsigned count; /* children: key manager, workers, daemon; or only the daemon */
    int ring[LIMIT_WORKERS][3], pair[LIMIT_WORKERS][2]; /* pair[i][0] is the key manager's end */
    struct child child[LIMIT_WORKERS + 2];
    FILE *log_file;
    bool managed; /* running under a service manager */
    int end;      /* exit code */
    struct run_heartbeat heartbeat;
    struct run_tamper tamper;
    struct run_link link;
    bool unlocked; /* the core runs without locked memory */
    int failure;   /* the exit code of the last child that gave up */
} run;

static char unlocked_variable[] = MEMORY_UNLOCKED "=1", small_variable[] = MEMORY_SMALL "=1";

/* With --only core this child never runs, but its back-off paces the connections. */
static struct child *daemon_child(void)
{
    return &run.child[run.count - 1];
}

static bool is_keymgr(unsigned index)
{
    return index == KEYMGR && run.child[index].core;
}

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

static uint64_t now_s(void)
{
    return clock_wall_s(clock_system());
}

static void write_log(const char *what, const char *who, int number)
{
    (void)fprintf(run.log_file, "%llu %s %s %d\n", (unsigned long long)now_s(), what, who, number);
    (void)fflush(run.log_file);
}

static void drain_logs(void)
{
    for (unsigned i = 0; i < run.count; i++) {
        run_log_drain(&run.child[i].log);
    }
}

static void close_rings(void)
{
    for (unsigned i = 0; i < LIMIT_WORKERS; i++) {
        for (unsigned j = 0; j < 3; j++) {
            if (run.ring[i][j] > 0) {
                (void)close(run.ring[i][j]);
            }
            run.ring[i][j] = -1;
        }
    }
}

static void make_rings(void)
{
    close_rings();
    for (unsigned i = 0; i < run.setup.workers; i++) {
        if (ring_create(run.ring[i]) != ERR_OK) {
            run_setup_refuse("cannot create", "a ring");
        }
    }
}

static void make_pairs(void)
{
    for (unsigned i = 0; i < run.setup.workers; i++) {
        for (unsigned j = 0; j < 2; j++) {
            if (run.pair[i][j] > 0) {
                (void)close(run.pair[i][j]);
            }
        }
        if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, run.pair[i]) != 0) {
            run_setup_refuse("cannot create", "a socket pair");
        }
    }
}

/* -- child processes -- */

/* Collects the descriptors that the child inherits, and returns their number. */
static unsigned choose_fds(unsigned index, int *fds)
{
    unsigned count = 0;
    if (index != KEYMGR && run.child[index].core) {
        fds[0] = run.pair[index - 1][1];
        memcpy(&fds[1], run.ring[index - 1], sizeof run.ring[0]);
        fds[4] = run.setup.multibuf_fd;
        count = run.setup.multibuf_fd < 0 ? 4 : 5;
        if (module_launcher_open(&run.child[index].modules)) {
            fds[count++] = run.child[index].modules.given;
        }
        return count;
    }
    for (unsigned i = 0; i < run.setup.workers; i++) {
        unsigned each = is_keymgr(index) ? 1 : 3;
        memcpy(&fds[count], is_keymgr(index) ? run.pair[i] : run.ring[i], each * sizeof fds[0]);
        count += each;
    }
    for (unsigned i = 0; is_keymgr(index) && i < 2 && run.tamper.given[i] >= 0; i++) {
        fds[count++] = run.tamper.given[i];
    }
    if (!is_keymgr(index) && run.managed) {
        fds[count++] = run.heartbeat.pipe[1];
    }
    return count;
}

static void choose_environment(unsigned index, char **variables)
{
    if (run.setup.journal[0] != 0) {
        *variables++ = run.setup.journal;
    }
    if (is_keymgr(index) && run.setup.mtk[0] != 0) {
        *variables++ = run.setup.mtk;
    }
    if (is_keymgr(index) && run.setup.small) {
        *variables++ = small_variable;
    }
    if (run.child[index].stalled) {
        static char stalled[] = "RINGKEEP_STALLED=1";
        *variables++ = stalled;
    }
    if (run.child[index].core && run.unlocked) {
        *variables = unlocked_variable;
    } else if (!run.child[index].core && run.managed) {
        *variables = run.heartbeat.variable;
    }
}

static bool is_isolated(void)
{
    return run.setup.isolated || run.setup.part != RUN_BOTH;
}

static void start(unsigned index)
{
    struct child *c = &run.child[index];
    int fds[MAX_FDS];
    char number[16], hsm[] = "ringkeep-hsm", keymgr[] = "keeper", worker[] = "worker",
                     at[] = "--index";
    char workers[] = "--workers", isolated[] = "--isolated", daemon[] = "ringkeepd",
         config[] = "--config", file[] = "ringkeepd.conf", multibuf[] = "--lanes",
         given[] = "given", control[] = "--control";
    char *const keymgr_argv[] = {
        hsm, keymgr, workers, number, control, run.tamper.argument, is_isolated() ? isolated : NULL,
        NULL
    };
    char *const worker_argv[] = { hsm,      worker,
                                  at,       number,
                                  multibuf, run.setup.multibuf_fd < 0 ? run.setup.multibuf : given,
                                  NULL };
    char *const daemon_argv[] = { daemon, config, file, workers, number, NULL };
    char *environment[MAX_VARIABLES + 1] = { NULL };
    choose_environment(index, environment);
    const struct run_child child = {
        .name = c->name,
        .bin_fd = run.setup.bin_fd[c->core],
        .log_fd = c->log.to,
        .fds = fds,
        .count = choose_fds(index, fds),
        .core = c->core,
        .drop_privileges = run.setup.isolated,
        .uid = run.setup.uid[c->core],
        .gid = run.setup.gid[c->core],
        .argv = is_keymgr(index) ? keymgr_argv
                : c->core        ? worker_argv
                                 : daemon_argv,
        .environment = environment,
    };
    (void)snprintf(number, sizeof number, "%u",
                   index != KEYMGR && c->core ? index - 1 : run.setup.workers);
    pid_t pid = run_child_start(&child);
    if (pid < 0) {
        write_log(strerror(errno), c->name, errno);
    }
    c->started_ms = now_ms();
    c->full = false;
    c->pid = pid > 0 ? pid : 0;
    c->next_start_ms = c->started_ms + BACKOFF_MAX_MS; /* the retry time if fork failed */
    write_log(pid > 0 ? "started" : "cannot fork", c->name, (int)pid);
}

/* Sends SIGTERM to a child and waits for it. Sends SIGKILL after stop_ms. */
static void stop_child(struct child *c)
{
    if (c->pid == 0) {
        return;
    }
    module_launcher_close(&c->modules);
    uint64_t until = now_ms() + c->stop_ms;
    int status = 0;
    bool killed = false;
    (void)kill(c->pid, SIGTERM);
    while (waitpid(c->pid, &status, WNOHANG) == 0) {
        if (now_ms() >= until) {
            killed = kill(c->pid, SIGKILL) == 0;
            (void)waitpid(c->pid, &status, 0);
            break;
        }
        drain_logs();
        (void)usleep(5000);
    }
    run_log_drain(&c->log);
    int number = 0;
    if (WIFSIGNALED(status)) {
        number = WTERMSIG(status);
    }
    if (number != 0 && number != SIGTERM && !(killed && number == SIGKILL)) {
        run_deaths_note(c->name, c->pid, status);
        write_log(LAUNCHER_EVENT_SIGNALED, c->name, number);
    }
    write_log("ended", c->name, (int)c->pid);
    c->pid = 0;
}

static void end_workers(uint64_t due_ms)
{
    for (unsigned i = 1; i <= run.setup.workers; i++) {
        stop_child(&run.child[i]);
        run.child[i].next_start_ms = due_ms;
    }
}

/* Returns true if a request may have caused the exit. An external kill, such as by the OOM killer,
 * does not count as a crash. */
static bool has_crashed(int code)
{
    return code != -SIGKILL && code != -SIGTERM && code != HSM_STOP && code != HSM_RESTART;
}

/* Tells the daemon how a core process ended. The key manager's end affects every worker's ring. */
static void report_end(unsigned index, int code)
{
    const bool crashed = has_crashed(code);
    if (index != KEYMGR) {
        ring_report_end(run.ring[index - 1], crashed ? RING_END_CRASH : RING_END_OTHERWISE);
        return;
    }
    for (unsigned i = 0; i < run.setup.workers; i++) {
        ring_report_end(run.ring[i], crashed ? RING_END_KEYMGR_CRASH : RING_END_KEYMGR_OTHERWISE);
    }
}

static void report_down(const struct child *c, int code)
{
    char state[128];
    run.failure = code;
    write_log(LAUNCHER_EVENT_GIVEN_UP, c->name, code);
    (void)snprintf(state, sizeof state, "STATUS=%s was not restarted: see its log", c->name);
    run_notify(state);
}

/* Schedules the next start. The delay doubles while the child keeps exiting early. */
static void back_off(struct child *c)
{
    if (now_ms() - c->started_ms >= STABLE_UPTIME_MS || c->backoff_ms == 0) {
        c->backoff_ms = BACKOFF_MIN_MS;
    } else {
        c->backoff_ms = c->backoff_ms * 2;
    }
    if (c->backoff_ms > BACKOFF_MAX_MS) {
        c->backoff_ms = BACKOFF_MAX_MS;
    }
    c->next_start_ms = now_ms() + c->backoff_ms;
}

/* No ring serves a second daemon. */
static void retire_rings(void)
{
    run_link_disconnect(&run.link);
    if (run.setup.part == RUN_DAEMON) {
        close_rings();
    } else {
        end_workers(daemon_child()->next_start_ms);
        make_rings();
    }
}

/* Whether a full disk may be why the key manager gave up, or failed again right after a start. */
static bool lacks_space(const struct child *c, int code)
{
    return (code == HSM_NO_RESTART || (code == HSM_RESTART && c->backoff_ms > BACKOFF_MIN_MS)) &&
           disk_is_full("core");
}

/* Handles a child's exit. Returns true if the member must stop: the daemon exited cleanly, or it
 * failed permanently and a service manager can show the failure. */
static bool on_exit_of(unsigned index, int status)
{
    struct child *c = &run.child[index];
    int code;
    if (WIFEXITED(status)) {
        code = WEXITSTATUS(status);
    } else {
        code = -WTERMSIG(status);
    }
    bool daemon = index == run.count - 1;
    run_deaths_note(c->name, c->pid, status);
    c->pid = 0;
    module_launcher_close(&c->modules);
    write_log(code < 0 ? LAUNCHER_EVENT_SIGNALED : LAUNCHER_EVENT_EXITED, c->name,
              code < 0 ? -code : code);
    if (daemon && run.managed) {
        run_heartbeat_reset(&run.heartbeat);
    }
    if (daemon && code == 0) {
        return true;
    }
    c->stalled = daemon && code == HSM_STALLED;
    back_off(c);
    c->full = is_keymgr(index) && lacks_space(c, code);
    c->down = !c->full && (code == HSM_CONFIG || code == HSM_NO_RESTART);
    if (c->full) {
        write_log("the disk of core/ is full; waiting for space after", c->name, code);
    } else if (!c->down) {
        enum launcher_process core = LAUNCHER_WORKER;
        if (index == KEYMGR) {
            core = LAUNCHER_KEYMGR;
        }
        run_health_count(daemon ? LAUNCHER_DAEMON : core, index, status, now_s());
    }
    if (c->down) {
        report_down(c, code);
    }
    if (c->down && daemon && run.managed) {
        run.end = code;
        return true;
    }
    if (is_keymgr(index)) {
        end_workers(c->next_start_ms);
        make_pairs();
    } else if (daemon && !c->down) {
        retire_rings();
    }
    if (c->core) {
        report_end(index, code);
    }
    return false;
}

static bool is_recorded(pid_t pid)
{
    bool found = false;
    for (unsigned i = 0; i < run.count; i++) {
        found = found || run.child[i].pid == pid;
        for (unsigned j = 0; j < LIMIT_MODULE_PROCESSES; j++) {
            found = found || run.child[i].modules.pid[j] == pid;
        }
    }
    return found;
}

/* The first process of a container inherits the orphans of probes and of a dead daemon. */
static void reap_orphan(void)
{
    siginfo_t ended = { 0 };
    if (waitid(P_ALL, 0, &ended, WEXITED | WNOHANG | WNOWAIT) == 0 && ended.si_pid != 0 &&
        !is_recorded(ended.si_pid)) {
        (void)waitpid(ended.si_pid, NULL, WNOHANG);
    }
}

/* The launcher stays for a pending tamper event, which the cluster must learn, and for a core on
 * hold, which only its socket can recover. */
static bool gives_up(void)
{
    bool down = false;
    for (unsigned i = 0; i < run.count; i++) {
        down = down || run.child[i].down;
    }
    return down && run.setup.exit_on_failure && run.tamper.hold == 0 && run.tamper.pending.op == 0;
}

static bool reap(void)
{
    bool stop = false;
    for (unsigned i = 0; i < run.count; i++) {
        int status = 0;
        if (run.child[i].pid != 0 &&
            waitpid(run.child[i].pid, &status, WNOHANG) == run.child[i].pid) {
            stop = on_exit_of(i, status) || stop;
        }
    }
    reap_orphan();
    if (gives_up()) {
        run.end = run.failure;
        return true;
    }
    return stop;
}

/* A core that can neither lock its memory nor do without refuses to start, and explains why. */
static void choose_locking(void)
{
    const bool can_swap = run_resources_can_swap();
    run.unlocked = (run.setup.allow_swap || !can_swap) && !run_resources_can_lock();
    if (run.unlocked) {
        write_log(can_swap ? "memory NOT locked: keys may be written to swap;"
                           : "memory not locked, but there is no swap;",
                  "workers", (int)run.setup.workers);
    }
}

static void start_keymgr(void)
{
    struct child *c = &run.child[KEYMGR];
    bool transient = false;
    const enum err e = run_tamper_before_start(&run.tamper, &transient);
    c->down = e != ERR_OK && !transient;
    if (e != ERR_OK && transient) {
        (void)dprintf(c->log.to, "ringkeep-run: error: %s. Trying again\n", syserr_text(e));
        c->started_ms = now_ms();
        back_off(c);
        report_end(KEYMGR, HSM_STOP);
        return;
    }
    if (c->down) {
        (void)dprintf(c->log.to,
                      "ringkeep-run: error: %s. Then restart the member, or delete it from its "
                      "cluster and join again\n",
                      syserr_text(e));
        report_down(c, HSM_NO_RESTART);
        report_end(KEYMGR, HSM_STOP);
        return;
    }
    choose_locking();
    start(KEYMGR);
    run_tamper_after_start(&run.tamper);
}

static void end_workers_now(void)
{
    end_workers(0);
}

static void end_core(void)
{
    end_workers(0);
    stop_child(&run.child[KEYMGR]);
    run.child[KEYMGR].next_start_ms = 0;
    make_pairs();
    report_end(KEYMGR, HSM_STOP);
}

static void watch_swap(void)
{
    if (run.unlocked && !run.setup.allow_swap && run_resources_can_swap()) {
        write_log("swap was turned on, so the unlocked core is stopped;", "workers",
                  (int)run.setup.workers);
        run.unlocked = false;
        end_core();
    }
}

/* -- the other launcher -- */

/* Logs a cause once, although the attempt repeats at every tick. */
static void note_link(enum err e)
{
    static char last[SYSERR_TEXT];
    const char *text = "connected to the other launcher";
    if (e != ERR_OK) {
        text = syserr_text(e);
    }
    if (e != ERR_NOTFOUND && strcmp(text, last) != 0) {
        (void)snprintf(last, sizeof last, "%s", text);
        write_log(text, e == ERR_OK ? "- workers" : "- waiting after error",
                  e == ERR_OK ? (int)run.link.state.workers : (int)e);
    }
}

static void serve_daemon(void)
{
    struct child *daemon = daemon_child();
    if (run_link_is_lost(&run.link, 0)) {
        note_link(syserr_code(0, "serve the daemon: its launcher closed the connection"));
        back_off(daemon);
        retire_rings();
    }
    if (run.link.peer < 0 && daemon->next_start_ms <= now_ms()) {
        daemon->started_ms = now_ms();
        note_link(run_link_accept(&run.link, run.ring));
    }
    run_link_publish(&run.link);
}

/* The daemon runs only while the core's launcher does. */
static void follow_core(void)
{
    const enum err e = run_link_receive(&run.link, run.ring);
    note_link(e);
    run.setup.workers = run.link.state.workers;
    if (e == ERR_IO) {
        if (run_link_is_lost(&run.link, 0)) {
            report_end(KEYMGR, HSM_STOP);
        }
        stop_child(daemon_child());
        retire_rings();
    }
}

/* Keeps the core serving while the daemon hands over. */
static void wait_for_daemon(void)
{
    const uint64_t until_ms = now_ms() + DAEMON_STOP_MS;
    run_link_announce_stop(&run.link);
    while (run.link.peer >= 0 && !run_link_is_lost(&run.link, TICK_MS) && now_ms() < until_ms) {
        drain_logs();
    }
}

/* -- the loop -- */

static bool may_start_daemon(void)
{
    return run.setup.part == RUN_BOTH ||
           (run.setup.part == RUN_DAEMON && run.link.state.workers != 0);
}

static void start_due(void)
{
    for (unsigned i = 0; i < run.count; i++) {
        const struct child *c = &run.child[i];
        bool worker = c->core && i != KEYMGR;
        if (!c->core && !c->down) {
            run_setup_restore_directories(&run.setup);
        }
        if (c->pid != 0 || c->down || c->next_start_ms > now_ms() ||
            (c->full && disk_is_full("core")) ||
            (c->core ? run.tamper.hold != 0 : !may_start_daemon())) {
            continue;
        }
        if (is_keymgr(i)) {
            start_keymgr();
        } else if (!worker || (run.child[KEYMGR].pid != 0 && run.tamper.pending.op == 0)) {
            start(i);
        }
    }
}

/* Reopens all log files after log rotation. */
static void reopen_logs(void)
{
    bool all = true;
    for (unsigned i = 0; i < run.count; i++) {
        all = run_log_reopen(&run.setup, &run.child[i].log) && all;
    }
    const int fd = run_setup_log_try(&run.setup, "run");
    FILE *file = NULL;
    if (fd >= 0) {
        file = fdopen(fd, "a");
    }
    if (file != NULL) {
        (void)fclose(run.log_file);
        run.log_file = file;
        run_deaths_open(fd, run.setup.directory);
    }
    write_log(all && file != NULL ? "reopened its logs on"
                                  : "cannot reopen every log, so some continue in the old file, on",
              "signal", SIGHUP);
}

/* Reopens the logs and tells the daemon to reload its configuration. */
static void reload(void)
{
    const struct child *daemon = daemon_child();
    reopen_logs();
    if (daemon->pid != 0) {
        (void)kill(daemon->pid, SIGHUP);
    }
}

/* Waits up to one tick for an event and drains the logs. Returns the signal received, or 0. */
static int next_signal(int signals)
{
    struct pollfd waits[3 + 2 * (LIMIT_WORKERS + 2)] = {
        { signals, POLLIN, 0 },
        { run.tamper.listener, POLLIN, 0 },
        /* A refused connection must not wake the loop, which would then connect without pause. */
        { run.link.state.workers != 0 ? run.link.peer : -1,
          run.setup.part == RUN_DAEMON ? POLLIN : 0, 0 },
    };
    struct signalfd_siginfo got = { 0 };
    nfds_t count = 3;
    for (unsigned i = 0; i < run.count; i++) {
        const int modules = run.child[i].modules.own;
        waits[count++] = (struct pollfd){ run.child[i].log.from, POLLIN, 0 };
        waits[count++] = (struct pollfd){ modules > 0 ? modules : -1, POLLIN, 0 };
    }
    (void)poll(waits, count, TICK_MS);
    drain_logs();
    if (read(signals, &got, sizeof got) != (ssize_t)sizeof got) {
        return 0;
    }
    return (int)got.ssi_signo;
}

/* Reports readiness at a daemon's first heartbeat. If a child is down, its status text is kept. */
static void report_ready(void)
{
    bool all_up = true;
    if (!run.managed || !run_heartbeat_poll(&run.heartbeat)) {
        return;
    }
    for (unsigned i = 0; i < run.count; i++) {
        all_up = all_up && !run.child[i].down;
    }
    run_notify(all_up ? "READY=1\nSTATUS=running; see 'ringkeep status'" : "READY=1");
}

static void serve_modules(void)
{
    char *const environment[] = { run.unlocked ? unlocked_variable : NULL, NULL };
    for (unsigned i = 1; i <= run.setup.workers; i++) {
        const struct run_child child = { .bin_fd = run.setup.module_fd,
                                         .log_fd = run.child[i].log.to,
                                         .core = true,
                                         .drop_privileges = run.setup.isolated,
                                         .uid = run.setup.uid[1],
                                         .gid = run.setup.gid[1],
                                         .environment = environment };
        module_launcher_serve(&run.child[i].modules, child);
    }
}

static void supervise(void)
{
    const int signals = run_setup_signals();
    int got = 0;
    do {
        if (got == SIGHUP) {
            reload();
        }
        if (run.setup.part == RUN_DAEMON) {
            follow_core();
        }
        run_setup_write_pid();
        watch_swap();
        start_due();
        run_health_publish(now_s());
        if (run.setup.part != RUN_DAEMON) {
            run_tamper_serve(&run.tamper);
            serve_modules();
        }
        if (run.setup.part == RUN_CORE) {
            serve_daemon();
        }
        report_ready();
        got = next_signal(signals);
    } while (got != SIGTERM && got != SIGINT && !reap());
    (void)unlink(CONTROL_SOCKET);
    (void)close(run.tamper.listener);
    run_notify("STOPPING=1");
    write_log("stopping, daemon first, on", "signal", got);
    if (run.setup.part == RUN_CORE) {
        wait_for_daemon();
    }
    for (unsigned i = run.count; i-- > 0;) {
        stop_child(&run.child[i]);
    }
    (void)unlink("run.pid");
}

static void open_core(void)
{
    make_rings();
    make_pairs();
    run_tamper_open(
        &run.tamper, &run.setup,
        &(struct run_tamper_hooks){ end_workers_now, end_core, start_keymgr, write_log });
    write_log(is_isolated() ? "core isolated" : "core NOT isolated: it runs as the daemon's user",
              "workers", (int)run.setup.workers);
}

static const char help[] =
    "--dir DIR --bin DIR [OPTION ..]\n"
    "Starts a member's core and daemon, and restarts them when they fail.\n"
    "  --dir DIR               The member's directory\n"
    "  --bin DIR               The directory of ringkeepd and ringkeep-hsm\n"
    "  --workers 1..16|auto    Number of the core's workers\n"
    "  --user USER             User of the daemon\n"
    "  --core-user USER        User of the core\n"
    "  --mtk FILE              File of the master tamper key (MTK)\n"
    "  --log DIR|-             Directory of the logs, or - for standard error\n"
    "  --multi-buffer yes|no   Whether to batch RSA and EC operations\n"
    "  --allow-swap            Start even if keys could be swapped to disk\n"
    "  --on-failure stay|exit  What to do when a process cannot be restarted\n"
    "  --only core|daemon      Start only one part, as in two containers\n"
    "  --link /SOCKET          With --only, the socket between the two launchers\n";

int main(int argc, char **argv)
{
    about_answer(argc, argv, "ringkeep-run", help);
    const bool has_manager = run_notify_open();
    run_setup(&run.setup, argc, argv);
    run.managed = has_manager && run.setup.part == RUN_BOTH;
    run.count = run.setup.part == RUN_DAEMON ? 1 : run.setup.workers + 2;
    for (unsigned i = 0; i < run.count; i++) {
        struct child *c = &run.child[i];
        c->core = i + 1 < run.count;
        c->modules.on_end = run_deaths_note;
        c->stop_ms = c->core ? CORE_STOP_MS : DAEMON_STOP_MS;
        const char *name = is_keymgr(i) ? "keeper" : "ringkeepd";
        if (c->core && i != KEYMGR) {
            (void)snprintf(c->name, sizeof c->name, "worker-%u", i - 1);
        } else {
            (void)snprintf(c->name, sizeof c->name, "%s", name);
        }
        run_log_open(&run.setup, c->name, &c->log);
    }
    run.log_file = fdopen(run_setup_log(&run.setup, "run"), "a");
    run_deaths_open(fileno(run.log_file), run.setup.directory);
    run_health_open(access("run.pid", F_OK) == 0, now_s());
    if (run.managed) {
        run_heartbeat_open(&run.heartbeat, 3 + 3 * (int)run.setup.workers);
    }
    run_link_open(&run.link, &run.setup);
    run.tamper.listener = -1;
    if (run.setup.part != RUN_DAEMON) {
        open_core();
    }
    supervise();
    return run.end;
}
