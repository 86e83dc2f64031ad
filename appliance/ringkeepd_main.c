/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeepd, a member's daemon. ringkeep-run starts it with the workers' ring descriptors from 3 on
 * (three per worker). One event loop serves clients and administrators. Another, on its own thread,
 * talks to the peers (cluster/consensus_thread.h). A third thread applies commands.
 *
 * With --check PATH [--json] it checks a configuration file or a stopped member's directories
 * (check.h), and exits. With --await-space it waits for a full disk (full_disk.h).
 *
 * Exit codes: 0 orderly stop (SIGTERM, SIGINT); 2 configuration or usage error; 75 restart needed;
 * 74 the same, during a stall of the disk, which the next daemon records;
 * 78 do not restart (the last message says what to do). */
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#include "appliance/admin_listener/listener.h"
#include "appliance/backup/backup.h"
#include "appliance/full_disk.h"
#include "appliance/heartbeat.h"
#include "appliance/limits.h"
#include "appliance/task/appliance.h"
#include "appliance/state/catalogue.h"
#include "appliance/check.h"
#include "appliance/health/status.h"
#include "appliance/health/checklist/checklist.h"
#include "appliance/client_listener/listener.h"
#include "appliance/task/core_port.h"
#include "appliance/periodic/periodic.h"
#include "appliance/periodic/use_reports.h"
#include "appliance/state/logins.h"
#include "appliance/recover.h"
#include "appliance/reload.h"
#include "appliance/stalls.h"
#include "appliance/state/sessions.h"
#include "appliance/state/stopping.h"
#include "appliance/state/uses.h"
#include "appliance/store_watch.h"
#include "appliance/state/tls_files.h"
#include "appliance/web/web.h"
#include "base/about.h"
#include "base/crypt/crypt.h"
#include "base/executor_thread.h"
#include "base/file.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/repair.h"
#include "base/stall.h"
#include "base/syserr.h"
#include "cluster/store_repair.h"

#define EXIT_CONFIG 2
#define EXIT_STALLED 74
#define EXIT_RESTART 75
#define EXIT_STAY_DOWN 78
#define FIRST_RING_FD 3
#define FDS_PER_WORKER 3u
#define APPLIER_QUEUE 8192u
#define LEAVE_CHECK_MS 10u
#define EARLY_FAILURE_MS 30000u /* a failure this soon after the start would repeat */

struct daemon {
    const char *config;
    unsigned workers;
    struct settings settings;
    struct store_verdict verdict;
    struct appliance a;
    uv_loop_t consensus;
    struct executor_thread *applier;
    uv_signal_t term, interrupt, hangup;
    uv_timer_t leave;
    struct heartbeat heartbeat;
    struct stalls stalls;
    uint64_t leave_until_ms; /* 0 until the login attempts have finished */
    uint64_t started_ms;
};

static struct daemon this_daemon;

/* -- failures and shutdown -- */

/* The configuration file's base name, since the daemon runs in its directory. */
static const char *config_name(const struct daemon *d)
{
    const char *slash = strrchr(d->config, '/');
    if (slash == NULL) {
        return d->config;
    }
    return slash + 1;
}

/* Exits so that the launcher restarts us. A local failure must never become a command's outcome.
 * A restart frees what a restore or a transfer has left, so only an early failure awaits space. */
static void fatal(void *arg, const char *reason)
{
    const struct daemon *d = &this_daemon;
    (void)arg;
    log_error("this member is stopping: %s", reason);
    if (stall_now() != STALL_NONE) {
        _exit(EXIT_STALLED);
    }
    if (clock_mono_ms(d->a.clock) - d->started_ms < EARLY_FAILURE_MS && !d->a.restoring) {
        full_disk_exec(&d->settings, config_name(d), d->heartbeat.fd);
    }
    _exit(EXIT_RESTART);
}

/* Exits after a failure that a restart would not fix; the launcher leaves the member down. */
static void stay_down(void *arg, const char *reason)
{
    (void)arg;
    log_error("this member is stopping and will not be restarted: %s", reason);
    _exit(EXIT_STAY_DOWN);
}

/* Logs an error and returns `code`. A system error may name a relative path, so the user and
 * working directory are added. */
static int fail(int code, const char *what, enum err e, const char *text)
{
    char here[PATH_MAX];
    const char *cause = syserr_text(e);
    if (cause != err_text(e)) {
        log_error("%s: %s (running as user %u in %s)", what, cause, (unsigned)geteuid(),
                  getcwd(here, sizeof here) != NULL ? here : ".");
    } else if (text != NULL && text[0] != '\0') {
        log_error("%s: %s (%s)", what, text, cause);
    } else if (e == ERR_NOMEM) {
        log_error("%s: %s; check the free memory and ulimit -v", what, cause);
    } else {
        log_error("%s: %s", what, cause);
    }
    return code;
}

/* Maps an error to an exit code. A restart cannot fix damage, a newer format or bad settings. */
static int code_of(enum err e)
{
    if (e == ERR_CONFIG) {
        return EXIT_CONFIG;
    }
    if (e == ERR_CORRUPT || e == ERR_VERSION) {
        return EXIT_STAY_DOWN;
    }
    return EXIT_RESTART;
}

static void stop(struct daemon *d)
{
    (void)uv_timer_stop(&d->leave);
    web_close(d->a.web);
    client_listener_close(d->a.clients);
    admin_listener_close(d->a.admins);
    checklist_close(&d->a);
    backups_close(d->a.backups);
    d->a.backups = NULL;
    periodic_close(d->a.periodic);
    d->a.clients = NULL; /* commands applied from now on notify no client */
    d->a.periodic = NULL;
    use_reports_save(d->a.use_reports);
    cluster_stop(d->a.cluster);
    uv_stop(d->a.loop);
}

static void on_leave(uv_timer_t *timer)
{
    struct daemon *d = timer->data;
    if (d->leave_until_ms == 0) {
        const bool reported = use_reports_flush(d->a.use_reports);
        if (!stopping_is_done(&d->a) || !reported) {
            return;
        }
        cluster_leave(d->a.cluster);
        d->leave_until_ms = clock_mono_ms(d->a.clock) + LIMIT_HAND_OVER_MS;
        return;
    }
    if (cluster_left(d->a.cluster) || clock_mono_ms(d->a.clock) >= d->leave_until_ms) {
        stop(d);
    }
}

/* Begins an orderly stop. Login attempts finish first. A leader then keeps serving while it hands
 * over, up to LIMIT_HAND_OVER_MS. */
static void on_stop(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;
    if (d->a.stopping.begun) {
        return;
    }
    log_info("stopping on signal %d", number);
    stopping_begin(&d->a);
    if (uv_timer_start(&d->leave, on_leave, 0, LEAVE_CHECK_MS) != 0) {
        stop(d);
    }
}

static int check_writers(const char *path)
{
    if (!check_is_world_writable(path)) {
        return 0;
    }
    return fail(EXIT_CONFIG, path, ERR_CONFIG, CHECK_WRITABLE);
}

static void on_hangup(uv_signal_t *handle, int number)
{
    struct daemon *d = handle->data;
    const char *file = config_name(d);
    (void)number;
    if (d->a.stopping.begun) {
        return;
    }
    d->a.reload_error[0] = '\0';
    if (check_writers(file) == 0) {
        reload_settings(&d->a, &d->settings, file);
    } else {
        (void)snprintf(d->a.reload_error, sizeof d->a.reload_error, "%s: " CHECK_WRITABLE, file);
    }
}

/* -- start ------------------------------------------------------------------------------ */

static bool parse_number(const char *text, unsigned *out)
{
    const unsigned long n = decimal_or(text, LIMIT_WORKERS, 0);
    if (n == 0) {
        return false;
    }
    *out = (unsigned)n;
    return true;
}

/* Recognizes `ringkeepd --config FILE --recover [CODE]`. */
static bool asks_for_recovery(int argc, char **argv, struct daemon *d)
{
    const bool asks = (argc == 4 || argc == 5) && strcmp(argv[1], "--config") == 0 &&
                      strcmp(argv[3], "--recover") == 0;
    if (asks) {
        d->config = argv[2];
    }
    return asks;
}

static int parse_arguments(int argc, char **argv, struct daemon *d)
{
    for (int i = 1; i + 1 < argc; i += 2) {
        if (strcmp(argv[i], "--config") == 0) {
            d->config = argv[i + 1];
        } else if (strcmp(argv[i], "--workers") != 0 || !parse_number(argv[i + 1], &d->workers)) {
            d->config = NULL;
            break;
        }
    }
    if (d->config == NULL || d->workers == 0 || argc != 5) {
        log_error("usage: ringkeepd --config FILE --workers N (started by ringkeep-run)");
        return EXIT_CONFIG;
    }
    return 0;
}

/* Raises the descriptor limit to the hard limit; the usual soft limit is only 1,024. */
static void raise_file_limit(void)
{
    struct rlimit files;
    if (getrlimit(RLIMIT_NOFILE, &files) == 0 && files.rlim_cur < files.rlim_max) {
        files.rlim_cur = files.rlim_max;
        (void)setrlimit(RLIMIT_NOFILE, &files);
    }
}

static void harden(void)
{
    const struct rlimit none = { 0, 0 };
    (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    (void)setrlimit(RLIMIT_CORE, &none);
    raise_file_limit();
    (void)signal(SIGPIPE, SIG_IGN);
    (void)umask(0077);
    (void)setenv("UV_THREADPOOL_SIZE", "16", 1); /* Raft's disk writes share this pool */
}

static int check_key(const char *path)
{
    struct stat s;
    if (lstat(path, &s) != 0) {
        return 0;
    }
    if (!S_ISREG(s.st_mode)) {
        return fail(EXIT_CONFIG, path, ERR_CONFIG, "the key must be a file, not a link");
    }
    if (file_is_private(&s)) {
        return 0;
    }
    return fail(EXIT_CONFIG, path, ERR_CONFIG, "other users can read this key: run chmod 600");
}

/* Reads the configuration file and enters its directory, to which its paths are relative. */
static int read_settings(struct daemon *d)
{
    char error[512] = "", directory[SETTINGS_PATH];
    const char *slash = strrchr(d->config, '/');
    const int open = check_writers(d->config);
    if (open != 0) {
        return open;
    }
    const enum err e = settings_read(d->config, &d->settings, error, sizeof error);
    if (e != ERR_OK) {
        return fail(EXIT_CONFIG, "configuration", e, error);
    }
    if (slash == NULL) {
        return 0;
    }
    const size_t size = slash == d->config ? 1 : (size_t)(slash - d->config);
    if (size >= sizeof directory) {
        return fail(EXIT_CONFIG, "configuration", ERR_TOO_LARGE, "the path is too long");
    }
    memcpy(directory, d->config, size);
    directory[size] = '\0';
    if (chdir(directory) == 0) {
        return check_writers(".");
    }
    return fail(EXIT_CONFIG, "configuration", syserr("enter %s", directory), NULL);
}

static int make_directories(const struct settings *s)
{
    const char *const directories[] = { s->store, s->raft, s->tls };
    for (size_t i = 0; i < sizeof directories / sizeof directories[0]; i++) {
        if (file_make_directory(directories[i], 0700, NULL) != ERR_OK) {
            const bool full = syserr_classify(ERR_IO) == ERR_FULL;
            return fail(full ? EXIT_RESTART : EXIT_CONFIG, "start", ERR_IO, NULL);
        }
        const int open = check_writers(directories[i]);
        if (open != 0) {
            return open;
        }
    }
    return 0;
}

static int start_log(const struct settings *s)
{
    enum log_level level = LOG_LEVEL_INFO;
    (void)log_level_find(s->level, &level);
    log_init("ringkeepd", level, s->json);
    return 0;
}

static int open_store(struct daemon *d)
{
    const struct identity_dirs dirs = { d->settings.store, d->settings.raft };
    char text[768] = "";
    store_watch_signals(d->settings.store);
    enum err e = backups_clear_partial_restore(&d->settings);
    if (e != ERR_OK) {
        return fail(code_of(e), "store", e,
                    "cannot remove the partial data of an interrupted restore");
    }
    e = store_repair_open(dirs, clock_wall_s(d->a.clock), &d->verdict, &d->a.store, text,
                          sizeof text);
    if (e == ERR_OK) {
        return 0;
    }
    if (text[0] != '\0') {
        log_error("this member is stopping and will not be restarted: its store is damaged: %s",
                  text);
        return EXIT_STAY_DOWN;
    }
    return fail(code_of(e), "store", e,
                e == ERR_VERSION ? "install a newer release here (make install)"
                                 : "cannot be opened");
}

static int repair_tls_files(const struct daemon *d)
{
    const struct store_verdict *v = &d->verdict;
    const struct tls_owner owner = { .pinned = v->member ? v->id.spki_hash : NULL,
                                     .alone = !store_verdict_has_others(v) };
    for (unsigned file = TLS_MEMBER_KEY; file <= TLS_MEMBER_SPARE; file++) {
        char key[SETTINGS_PATH + 64];
        settings_tls_path(&d->settings, tls_file_name(file), key, sizeof key);
        const int open = check_key(key);
        if (open != 0) {
            return open;
        }
    }
    const enum err e = tls_files_repair(&d->settings, &owner);
    if (e == ERR_CORRUPT) {
        log_error("this member is stopping and will not be restarted: tls/member.key and its "
                  "spare are lost: " STORE_REMEDY_KEY);
        return EXIT_STAY_DOWN;
    }
    if (e == ERR_OK) {
        return 0;
    }
    return fail(EXIT_RESTART, "tls", e, NULL);
}

/* Opens the core's ring buffers, which the launcher passes as descriptors from 3 on. */
static enum err open_core(struct daemon *d)
{
    int fds[LIMIT_WORKERS * FDS_PER_WORKER];
    const unsigned count = d->workers * FDS_PER_WORKER;
    for (unsigned i = 0; i < count; i++) {
        fds[i] = FIRST_RING_FD + (int)i;
    }
    TRY(core_rings_open(d->a.loop, fds, d->workers, &d->a.rings));
    TRY(core_port_open(core_rings_core(d->a.rings), &d->a.port));
    d->a.core = core_port_core(d->a.port);
    return ERR_OK;
}

static void on_restart(void *arg)
{
    struct appliance *a = arg;
    log_warn("a core worker was replaced");
    core_port_refresh(a->port, NULL, NULL);
}

static void on_authorized(void *arg)
{
    struct appliance *a = arg;
    core_port_refresh(a->port, NULL, NULL);
}

static void on_core_change(void *arg)
{
    struct appliance *a = arg;
    if (a->periodic != NULL) {
        log_info("core state is now %u", (unsigned)core_port_status(a->port)->state);
    }
}

static void on_applied(void *arg, uint64_t index)
{
    const struct appliance *a = arg;
    (void)index;
    if (a->periodic != NULL) {
        periodic_applied(a->periodic);
    }
}

static enum err open_cluster(struct daemon *d)
{
    const struct settings *s = &d->settings;
    const struct cluster_options options = { .loop = &d->consensus,
                                             .callers = d->a.loop,
                                             .clock = d->a.clock,
                                             .random = d->a.random,
                                             .core = core_port_cluster(d->a.port),
                                             .store = d->a.store,
                                             .applier = executor_thread_executor(d->applier),
                                             .raft_dir = s->raft,
                                             .tls_dir = s->tls,
                                             .name = s->name,
                                             .client_address = s->client,
                                             .peer_address = s->peer,
                                             .join_address = s->admin,
                                             .peer_bind = s->bind_peer,
                                             .join_bind = s->bind_admin,
                                             .election_ms = (unsigned)s->election_ms,
                                             .heartbeat_ms = (unsigned)s->heartbeat_ms,
                                             .snapshot_threshold = (unsigned)s->snapshot_threshold,
                                             .snapshot_trailing = (unsigned)s->snapshot_trailing,
                                             .transfer_rate = s->transfer_rate,
                                             .disk_floor = s->disk_floor,
                                             .fatal = fatal,
                                             .stay_down = stay_down,
                                             .on_authorized = on_authorized,
                                             .on_applied = on_applied,
                                             .on_query = checklist_serve,
                                             .arg = &d->a };
    return cluster_open(&options, &d->a.cluster);
}

static enum err open_parts(struct daemon *d)
{
    struct appliance *a = &d->a;
    random_fill(a->random, a->run, sizeof a->run);
    TRY(executor_thread_open(&d->consensus, APPLIER_QUEUE, &d->applier));
    executor_thread_watch(d->applier, STALL_STORE);
    TRY(stalls_start(&d->stalls, a, &d->consensus));
    TRY(open_core(d));
    TRY(catalogue_open((size_t)LIMIT_CATALOGUE, &a->catalogue));
    TRY(sessions_open(a->core, a->random, a->catalogue, &a->sessions));
    TRY(logins_open(&a->logins));
    TRY(uses_open(a->random, &a->uses));
    TRY(store_watch_start(a->store, a->loop, &d->consensus, fatal));
    TRY(open_cluster(d));
    core_port_hold(a->port, cluster_needs_renewal(a->cluster));
    TRY(client_listener_open(a, &a->clients));
    TRY(backups_open(a, &a->backups));
    TRY(checklist_open(a, status_first_problem));
    TRY(admin_listener_open(a, d->settings.socket, &a->admins));
    core_rings_on_restart(a->rings, on_restart, a);
    core_port_on_change(a->port, on_core_change, a);
    return ERR_OK;
}

static int start_cluster(struct daemon *d)
{
    char text[512] = "";
    const enum err e = cluster_start(d->a.cluster, text, sizeof text);
    if (e != ERR_OK) {
        return fail(code_of(e), "cluster", e, text);
    }
    const enum err began = periodic_open(&d->a, &d->a.periodic);
    if (began != ERR_OK) {
        return fail(EXIT_RESTART, "timers", began, NULL);
    }
    const enum err web_error = web_open(&d->a, &d->a.web, text, sizeof text);
    if (web_error != ERR_OK) {
        return fail(web_error == ERR_CONFIG ? EXIT_CONFIG : EXIT_RESTART, "monitoring", web_error,
                    text);
    }
    /* This comes last, so that a failed start keeps the uses that the last daemon has saved. */
    if (use_reports_open(&d->a, &d->a.use_reports) != ERR_OK) {
        return fail(EXIT_RESTART, "start", ERR_NOMEM, NULL);
    }
    return 0;
}

static int watch_signals(struct daemon *d)
{
    uv_signal_t *const handles[] = { &d->term, &d->interrupt, &d->hangup };
    const int numbers[] = { SIGTERM, SIGINT, SIGHUP };
    d->leave.data = d;
    int code = uv_timer_init(d->a.loop, &d->leave);
    if (code != 0) {
        return fail(EXIT_RESTART, "timers", syserr_code(code, "create a timer"), NULL);
    }
    for (unsigned i = 0; i < 3; i++) {
        handles[i]->data = d;
        const uv_signal_cb handler = numbers[i] == SIGHUP ? on_hangup : on_stop;
        code = uv_signal_init(d->a.loop, handles[i]);
        if (code == 0) {
            code = uv_signal_start(handles[i], handler, numbers[i]);
        }
        if (code != 0) {
            return fail(EXIT_RESTART, "signals", syserr_code(code, "handle signal %d", numbers[i]),
                        NULL);
        }
    }
    return 0;
}

static int start(struct daemon *d, uv_loop_t *loop)
{
    enum err e = crypt_init();
    if (e != ERR_OK) {
        return fail(EXIT_RESTART, "cryptographic library", e, NULL);
    }
    d->a.loop = loop;
    d->a.clock = clock_system();
    d->started_ms = clock_mono_ms(d->a.clock);
    d->a.random = random_system();
    d->a.settings = &d->settings;
    d->a.find_at = cluster_override_address;
    d->a.fetch_keys = cluster_fetch_keys;
    d->a.restart = fatal;
    if (uv_loop_init(loop) != 0 || uv_loop_init(&d->consensus) != 0) {
        return fail(EXIT_RESTART, "start", syserr("create an event loop"), NULL);
    }
    repair_open(d->settings.store, d->a.clock);
    int code = open_store(d);
    if (code == 0) {
        code = repair_tls_files(d);
    }
    if (code != 0) {
        return code;
    }
    e = heartbeat_start(&d->heartbeat, loop, &d->consensus);
    if (e == ERR_OK) {
        e = open_parts(d);
    }
    if (e != ERR_OK) {
        return fail(code_of(e), "start", e, NULL);
    }
    code = watch_signals(d);
    if (code != 0) {
        return code;
    }
    return start_cluster(d);
}

static bool wants_check(int argc, char **argv)
{
    return (argc == 3 || (argc == 4 && strcmp(argv[3], "--json") == 0)) &&
           strcmp(argv[1], "--check") == 0;
}

static int await_space(struct daemon *d)
{
    const int code = read_settings(d);
    if (code != 0) {
        return code;
    }
    (void)start_log(&d->settings);
    const enum err e = full_disk_await(&d->settings);
    if (e != ERR_OK) {
        return fail(EXIT_RESTART, "waiting for disk space", e, NULL);
    }
    return EXIT_RESTART;
}

static const char help[] =
    "--config FILE --workers N\n"
    "A member's daemon. Only ringkeep-run starts it: see ringkeep-run --help.\n"
    "To check a configuration or a stopped member, use ringkeep check.\n";

int main(int argc, char **argv)
{
    struct daemon *d = &this_daemon;
    static uv_loop_t loop;
    about_answer(argc, argv, "ringkeepd", help);
    harden();
    if (wants_check(argc, argv)) {
        return check_main(argv[2], argc == 4);
    }
    log_init("ringkeepd", LOG_LEVEL_INFO, false);
    if (argc == 4 && strcmp(argv[1], "--config") == 0 && strcmp(argv[3], FULL_DISK_OPTION) == 0) {
        d->config = argv[2];
        return await_space(d);
    }
    const bool json = argc > 1 && strcmp(argv[argc - 1], "--json") == 0;
    const int words = json ? argc - 1 : argc;
    if (asks_for_recovery(words, argv, d)) {
        if (read_settings(d) != 0) {
            return EXIT_CONFIG;
        }
        recover_main(&d->settings, words == 5 ? argv[4] : NULL, json);
    }
    int code = parse_arguments(argc, argv, d);
    if (code == 0) {
        code = read_settings(d);
    }
    if (code == 0) {
        code = start_log(&d->settings);
    }
    if (code == 0) {
        code = make_directories(&d->settings);
    }
    if (code == 0) {
        code = start(d, &loop);
    }
    if (code == EXIT_RESTART) {
        full_disk_exec(&d->settings, config_name(d), d->heartbeat.fd);
    }
    if (code != 0) {
        return code;
    }
    log_info("ringkeepd %s started as member %s", RINGKEEP_VERSION, d->settings.name);
    (void)uv_run(&loop, UV_RUN_DEFAULT);
    /* Nothing else needs closing: the store's last commit is done, and the Raft log is crash-safe
     * (replica.h). */
    executor_thread_close(d->applier);
    log_info("stopped");
    return 0;
}
