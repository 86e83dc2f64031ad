/* SPDX-License-Identifier: Apache-2.0 */
/* Prepares the member's directory before the launcher starts anything. The caller owns that
 * directory, the core alone owns core/, and the daemon owns store, raft, tls and log. Runs once, on
 * one thread. */
#include "hsm-sim/launcher/run_setup.h"

#include <errno.h>
#include <fcntl.h>
#include <getopt.h>
#include <libgen.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "base/launcher_report.h"
#include "base/limits.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/launcher/run_kernel.h"
#include "hsm-sim/launcher/run_modes.h"
#include "hsm-sim/launcher/run_notify.h"
#include "hsm-sim/launcher/run_resources.h"

#define SPACE_CHECK_NS 500000000

void run_setup_refuse(const char *what, const char *which)
{
    const char *why = "not usable";
    if (errno != 0) {
        why = strerror(errno);
    }
    (void)fprintf(stderr, "ringkeep-run: %s %s: %s\n", what, which, why);
    exit(HSM_CONFIG);
}

/* SIGUSR1 and SIGUSR2 are included only so that they cannot kill the launcher. */
static sigset_t block_signals(void)
{
    static const int watched[] = { SIGTERM, SIGINT, SIGCHLD, SIGHUP, SIGUSR1, SIGUSR2 };
    sigset_t set;
    (void)sigemptyset(&set);
    for (unsigned i = 0; i < sizeof watched / sizeof watched[0]; i++) {
        (void)sigaddset(&set, watched[i]);
    }
    if (sigprocmask(SIG_BLOCK, &set, NULL) != 0) {
        run_setup_refuse("cannot block", "signals");
    }
    return set;
}

int run_setup_signals(void)
{
    const sigset_t set = block_signals();
    const int fd = signalfd(-1, &set, SFD_CLOEXEC | SFD_NONBLOCK);
    if (fd < 0) {
        run_setup_refuse("cannot watch", "signals");
    }
    return fd;
}

static void pause_or_stop(void)
{
    const sigset_t set = block_signals();
    const int got = sigtimedwait(&set, NULL, &(struct timespec){ .tv_nsec = SPACE_CHECK_NS });
    if (got == SIGTERM || got == SIGINT) {
        exit(HSM_STOP);
    }
}

void run_setup_await_space(const char *what, const char *which)
{
    static char last[SYSERR_TEXT];
    char text[sizeof last];
    if (!syserr_is_full(errno)) {
        run_setup_refuse(what, which);
    }
    (void)snprintf(text, sizeof text,
                   "%.64s %.256s: the disk is full: free space or inodes there, and the member "
                   "starts by itself",
                   what, which);
    if (strcmp(text, last) != 0) {
        (void)snprintf(last, sizeof last, "%s", text);
        (void)fprintf(stderr, "ringkeep-run: %s\n", text);
    }
    run_notify_waiting(text);
    pause_or_stop();
}

__attribute__((noreturn)) static void refuse(const char *message)
{
    (void)fprintf(stderr, "ringkeep-run: %s\n", message);
    exit(HSM_CONFIG);
}

static void require(enum err e)
{
    if (e != ERR_OK) {
        refuse(syserr_text(e));
    }
}

static void make_dir(const struct run_setup *s, const char *path, unsigned who)
{
    bool created = false;
    while (file_make_directory(path, 0700, &created) != ERR_OK) {
        run_setup_await_space("cannot create", path);
    }
    if (created && s->isolated && lchown(path, s->uid[who], s->gid[who]) != 0) {
        run_setup_refuse("cannot change the owner of", path);
    }
}

/* Containers use `--log -`, because their engine stores and rotates standard error. */
bool run_setup_logs_to_stderr(const struct run_setup *s)
{
    return strcmp(s->log, "-") == 0;
}

/* The daemon owns the directory, so accept only a regular file that we own. */
static int open_file(const char *path)
{
    struct stat st;
    const int flags =
        O_WRONLY | O_APPEND | O_CREAT | O_NOFOLLOW | O_NONBLOCK | O_NOCTTY | O_CLOEXEC;
    const int fd = open(path, flags, 0640);
    if (fd < 0) {
        return -1;
    }
    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode) || st.st_nlink != 1 || st.st_uid != geteuid()) {
        (void)close(fd);
        errno = EPERM;
        return -1;
    }
    return fd;
}

int run_setup_log_try(const struct run_setup *s, const char *name)
{
    char path[sizeof s->log + 32];
    if (run_setup_logs_to_stderr(s)) {
        return fcntl(STDERR_FILENO, F_DUPFD_CLOEXEC, 3);
    }
    (void)snprintf(path, sizeof path, "%s/%s.log", s->log, name);
    return open_file(path);
}

int run_setup_log(const struct run_setup *s, const char *name)
{
    char which[sizeof s->log + 64];
    (void)snprintf(which, sizeof which, "%s in %s", name, s->log);
    int fd = -1;
    while ((fd = run_setup_log_try(s, name)) < 0) {
        run_setup_await_space("cannot use the log file of", which);
    }
    return fd;
}

__attribute__((noreturn)) static void refuse_user(const char *name, bool core, const char *why)
{
    (void)fprintf(stderr,
                  "ringkeep-run: cannot run the %s as user '%s': %s. Create an unprivileged user "
                  "for it with 'useradd --system NAME', and name it with %s\n",
                  core ? "core" : "daemon", name, why, core ? "--core-user" : "--user");
    exit(HSM_CONFIG);
}

/* The other part's user may be a number, because it need not exist in this container. */
static void find_other_user(struct run_setup *s)
{
    const bool core = s->part == RUN_DAEMON;
    const char *name = core ? s->core_user : s->user;
    const struct passwd *p = getpwnam(name);
    if (p != NULL) {
        s->uid[core] = p->pw_uid;
    } else {
        s->uid[core] = (uid_t)decimal_or(name, UINT32_MAX - 1, 0);
    }
    if (geteuid() == 0) {
        refuse("--only does not run as root: start the daemon and the core as two ordinary users");
    }
    if (s->uid[core] == 0) {
        refuse_user(name, core, "it is root, or there is no such user");
    }
    if (s->uid[core] == geteuid()) {
        refuse_user(name, core, "the daemon and the core need different users");
    }
}

/* No child may keep root's user or group, or be able to return to them. */
static void find_users(struct run_setup *s)
{
    const char *name[2] = { s->user, s->core_user };
    s->isolated = geteuid() == 0;
    if (getuid() != geteuid()) {
        errno = EPERM;
        run_setup_refuse("cannot start with", "different real and effective user IDs");
    }
    if (s->part != RUN_BOTH) {
        find_other_user(s);
    }
    for (unsigned i = 0; i < 2 && s->isolated; i++) {
        const struct passwd *p = getpwnam(name[i]);
        if (p == NULL) {
            refuse_user(name[i], i == 1, "there is no such user");
        }
        if (p->pw_uid == 0 || p->pw_gid == 0) {
            refuse_user(name[i], i == 1, "it has root's user or group ID");
        }
        s->uid[i] = p->pw_uid;
        s->gid[i] = p->pw_gid;
    }
    if (s->isolated && s->uid[0] == s->uid[1]) {
        refuse_user(s->core_user, true, "it has the daemon's user ID");
    }
}

/* Opens ringkeep-module, which is optional, beside the other executables or beside the launcher. */
static int open_module(const struct run_setup *s)
{
    char own[sizeof s->binaries] = "", path[sizeof s->binaries + 32];
    (void)snprintf(path, sizeof path, "%s/ringkeep-module", s->binaries);
    if (access(path, F_OK) != 0 && readlink("/proc/self/exe", own, sizeof own - 1) > 0) {
        (void)snprintf(path, sizeof path, "%s/ringkeep-module", dirname(own));
    }
    return open(path, O_PATH | O_CLOEXEC);
}

static void open_binaries(struct run_setup *s)
{
    static const char *const names[2] = { "ringkeepd", "ringkeep-hsm" };
    s->module_fd = open_module(s);
    for (unsigned i = 0; i < 2; i++) {
        char path[sizeof s->binaries + 32];
        (void)snprintf(path, sizeof path, "%s/%s", s->binaries, names[i]);
        s->bin_fd[i] = open(path, O_PATH | O_CLOEXEC);
        if (s->bin_fd[i] < 0) {
            run_setup_refuse("cannot open", path);
        }
    }
}

/* Debian 12 has no package for the library. Look beside the executables, or among the borrowed
 * packages of a build directory. */
static void open_multibuf(struct run_setup *s)
{
    static const char *const candidates[2] = {
        "libcrypto_mb.so.11",
        "../borrowed/crypto-mb/usr/lib/x86_64-linux-gnu/libcrypto_mb.so.11",
    };
    s->multibuf_fd = -1;
    for (unsigned i = 0; i < 2 && s->multibuf_fd < 0 && strcmp(s->multibuf, "yes") == 0; i++) {
        char path[sizeof s->binaries + 80];
        (void)snprintf(path, sizeof path, "%s/%s", s->binaries, candidates[i]);
        s->multibuf_fd = open(path, O_RDONLY | O_CLOEXEC);
    }
}

void run_setup_write_pid(void)
{
    static bool tried, written;
    if (written) {
        return;
    }
    FD_SCOPED fd = open("run.pid", O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    written = fd >= 0 && dprintf(fd, "%d\n", (int)getpid()) > 0;
    if (!written && !tried && !syserr_is_full(errno)) {
        run_setup_refuse("cannot write", "run.pid");
    }
    tried = true;
}

static void copy_journal_stream(struct run_setup *s)
{
    const char *stream = getenv("JOURNAL_STREAM");
    if (stream != NULL && strlen(stream) < sizeof s->journal - 16) {
        (void)snprintf(s->journal, sizeof s->journal, "JOURNAL_STREAM=%s", stream);
    }
}

/* One option of the command line and where its value goes. */
struct target {
    char *text;
    size_t size;
    bool path; /* must exist; made absolute */
};

/* The options that are interpreted after all have been read. */
struct choices {
    char workers[16], only[16], on_failure[16];
};

/* Returns false if a value or a combination is invalid. */
static bool apply_choices(struct run_setup *s, const struct choices *c)
{
    const struct run_resources resources = run_resources_read("");
    s->small = run_resources_are_small(&resources);
    if (strcmp(c->workers, "auto") == 0) {
        s->workers = run_resources_workers(&resources);
    } else {
        s->workers = (unsigned)decimal_prefix(c->workers, NULL);
    }
    if (strcmp(c->only, "core") == 0) {
        s->part = RUN_CORE;
    } else if (strcmp(c->only, "daemon") == 0) {
        s->part = RUN_DAEMON;
    } else {
        s->part = RUN_BOTH;
    }
    s->exit_on_failure = strcmp(c->on_failure, "exit") == 0;
    return s->workers >= 1 && s->workers <= LIMIT_WORKERS &&
           (s->exit_on_failure || strcmp(c->on_failure, "stay") == 0) &&
           (s->part == RUN_BOTH ? c->only[0] == 0 && s->link[0] == 0 : s->link[0] == '/');
}

static void read_arguments(struct run_setup *s, int argc, char **argv)
{
    static const struct option options[] = {
        { "dir", 1, NULL, 0 },       { "bin", 1, NULL, 1 },          { "user", 1, NULL, 2 },
        { "core-user", 1, NULL, 3 }, { "mtk", 1, NULL, 4 },          { "log", 1, NULL, 5 },
        { "workers", 1, NULL, 6 },   { "multi-buffer", 1, NULL, 7 }, { "only", 1, NULL, 8 },
        { "link", 1, NULL, 9 },      { "on-failure", 1, NULL, 10 },  { "allow-swap", 0, NULL, 's' },
        { NULL, 0, NULL, 0 },
    };
    struct choices c = { .workers = "2", .on_failure = "stay" };
    const size_t variable = strlen("RINGKEEP_MTK=");
    const struct target targets[] = {
        { s->directory, sizeof s->directory, true },
        { s->binaries, sizeof s->binaries, true },
        { s->user, sizeof s->user, false },
        { s->core_user, sizeof s->core_user, false },
        { s->mtk + variable, sizeof s->mtk - variable, true },
        { s->log, sizeof s->log, false },
        { c.workers, sizeof c.workers, false },
        { s->multibuf, sizeof s->multibuf, false },
        { c.only, sizeof c.only, false },
        { s->link, sizeof s->link, false },
        { c.on_failure, sizeof c.on_failure, false },
    };
    int which = 0;
    while ((which = getopt_long(argc, argv, "", options, NULL)) != -1) {
        if (which == '?') {
            errno = EINVAL;
            run_setup_refuse("bad", "option");
        }
        if (which == 's') {
            s->allow_swap = true;
            continue;
        }
        const struct target *t = &targets[which];
        char *real;
        if (t->path) {
            real = realpath(optarg, NULL);
        } else {
            real = strdup(optarg);
        }
        if (real == NULL || snprintf(t->text, t->size, "%s", real) >= (int)t->size) {
            run_setup_refuse("cannot use", optarg);
        }
        free(real);
    }
    if (s->mtk[variable] != 0) {
        memcpy(s->mtk, "RINGKEEP_MTK=", variable);
    }
    if (s->directory[0] == 0 || s->binaries[0] == 0 || !apply_choices(s, &c) || optind != argc ||
        (strcmp(s->multibuf, "yes") != 0 && strcmp(s->multibuf, "no") != 0)) {
        errno = EINVAL;
        run_setup_refuse("usage: ringkeep-run --dir DIR/mN --bin BINDIR [--workers 1..16|auto] "
                         "[--user U] [--core-user U] [--mtk FILE]",
                         "[--log DIR|-] [--multi-buffer yes|no] [--allow-swap] [--on-failure "
                         "stay|exit] [--only core|daemon --link /SOCKET]");
    }
}

/* A relative log directory is resolved against the caller's working directory. */
static void resolve_log_directory(struct run_setup *s)
{
    char given[sizeof s->log];
    char here[1024];
    (void)snprintf(given, sizeof given, "%s", s->log);
    if (run_setup_logs_to_stderr(s)) {
        return;
    }
    if (given[0] == 0) {
        (void)snprintf(s->log, sizeof s->log, "%.4000s/log", s->directory);
    } else if (given[0] != '/' && getcwd(here, sizeof here) != NULL) {
        (void)snprintf(s->log, sizeof s->log, "%s/%.3000s", here, given);
    }
}

/* Keeps a second launcher from taking over the sockets, store and log. The kernel releases the lock
 * when this process ends. */
static void lock_directory(const struct run_setup *s)
{
    const int fd = open(".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        run_setup_refuse("cannot use", s->directory);
    }
    if (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        (void)fprintf(stderr,
                      "ringkeep-run: this member is already running: %s is in use by the launcher "
                      "whose pid is in its run.pid\n",
                      s->directory);
        exit(HSM_CONFIG);
    }
}

/* Enters and locks the directory. It must be ours, because another owner could plant symlinks. */
static void enter_directory(const struct run_setup *s)
{
    struct stat st;
    if (chdir(s->directory) != 0 || stat(".", &st) != 0) {
        run_setup_refuse("cannot use", s->directory);
    }
    if (st.st_uid != geteuid()) {
        errno = EPERM;
        run_setup_refuse("another user owns", s->directory);
    }
    lock_directory(s);
    if ((st.st_mode & S_ISGID) != 0) { /* this mark of fsGroup goes last, in case of a crash */
        (void)chmod(".", S_ISGID | 0711);
        require(run_modes_restore_all());
    }
    if (chmod(".", 0711) != 0) {
        run_setup_refuse("cannot use", s->directory);
    }
}

/* The MTK may be on a volume of its own. */
static void restore_mtk_mode(const struct run_setup *s)
{
    const char *option = strchr(s->mtk, '=');
    struct stat st;
    if (option != NULL && stat(option + 1, &st) == 0 && S_ISREG(st.st_mode) && st.st_uid != 0 &&
        (st.st_mode & S_IWGRP) != 0) {
        require(run_modes_restore(option + 1));
    }
}

static void make_directories(const struct run_setup *s)
{
    static const char *const daemon[] = { "store", "raft", "tls", "ctl", "audit", "backup" };
    const bool marked = access(LAUNCHER_DAEMON_ONLY_FILE, F_OK) == 0;
    if (s->part == RUN_DAEMON && access("core", F_OK) == 0) {
        refuse("this directory holds a core: give --only daemon a directory of its own");
    }
    if (s->part != RUN_DAEMON && marked) {
        refuse("this directory holds a daemon whose core is elsewhere: use --only daemon");
    }
    if (s->part != RUN_DAEMON) {
        make_dir(s, "core", 1);
    } else if (!marked) {
        while (file_replace(LAUNCHER_DAEMON_ONLY_FILE, bytes_of_text(""), 0644) != ERR_OK) {
            run_setup_await_space("cannot create", LAUNCHER_DAEMON_ONLY_FILE);
        }
    }
    for (size_t i = 0; s->part != RUN_CORE && i < sizeof daemon / sizeof daemon[0]; i++) {
        make_dir(s, daemon[i], 0);
    }
}

void run_setup_restore_directories(const struct run_setup *s)
{
    static const char *const names[] = { "store", "raft", "tls" };
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++) {
        struct stat st;
        if (lstat(names[i], &st) != 0 && file_make_directory(names[i], 0700, NULL) == ERR_OK &&
            s->isolated) {
            (void)!lchown(names[i], s->uid[0], s->gid[0]);
        }
    }
}

void run_setup(struct run_setup *s, int argc, char **argv)
{
    (void)snprintf(s->user, sizeof s->user, "ringkeep");
    (void)snprintf(s->core_user, sizeof s->core_user, "ringkeep-core");
    (void)snprintf(s->multibuf, sizeof s->multibuf, "yes");
    read_arguments(s, argc, argv);
    const char *missing = run_kernel_missing(s->part != RUN_CORE);
    if (missing != NULL) {
        run_setup_refuse("a member needs", missing);
    }
    resolve_log_directory(s);
    copy_journal_stream(s);
    find_users(s);
    open_binaries(s);
    open_multibuf(s);
    (void)umask(022);
    enter_directory(s);
    restore_mtk_mode(s);
    make_directories(s);
    if (s->part == RUN_CORE) { /* other processes of this user must not take its descriptors */
        (void)prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
    }
    if (!run_setup_logs_to_stderr(s)) {
        make_dir(s, s->log, 0);
    }
}
