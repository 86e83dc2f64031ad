/* SPDX-License-Identifier: Apache-2.0 */
/* Starts a gateway through systemd or, without that, in the background. */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <poll.h>
#include <pwd.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/wait.h>
#include <unistd.h>

#include "base/child.h"
#include "base/clock.h"
#include "base/file.h"
#include "host/kit.h"
#include "base/log.h"
#include "base/parse.h"
#include "base/syserr.h"
#include "gateway/gateway.h"
#include "gateway/setup/setup.h"
#include "http/fetch.h"

#define POLL_MS 100
#define RESTART_MARK "gateway.restart" /* exists while a gateway may run with earlier settings */

struct start {
    struct gateway gateway; /* only its configuration */
    bool service;
    char program[PATH_MAX], log[PATH_MAX], pid_file[PATH_MAX];
    char config[2 * PATH_MAX]; /* absolute */
    pid_t pid;                 /* of the gateway, if this process has started it */
};

bool setup_run(const char *const *argv)
{
    FD_SCOPED nothing = open("/dev/null", O_WRONLY | O_CLOEXEC);
    const struct child_options child = { .argv = argv, .stdio = { -1, nothing, -1 } };
    pid_t pid = 0;
    int status = -1;
    const int error = child_start(&child, &pid);
    if (error != 0) {
        log_error("cannot run %s: %s", argv[0], strerror(error));
    }
    /* The program may be waiting for a password. */
    return error == 0 && child_wait(pid, CHILD_NO_TIMEOUT, &status) && status == 0;
}

bool setup_can_start(const char *config_path)
{
    char program[PATH_MAX];
    (void)program_find_sibling(SERVICE_NAME, ".", program, sizeof program);
    return setup_run((const char *const[]){ program, "--config", config_path, "check", "--startup",
                                            "--quiet", NULL });
}

enum err setup_become_service(const char *config_path)
{
    struct stat st;
    const bool applies = geteuid() == 0 && strcmp(config_path, SERVICE_CONFIG) == 0;
    const struct passwd *user = NULL;
    if (applies) {
        user = getpwnam(SERVICE_NAME);
    }
    if (user == NULL || stat(SERVICE_STATE, &st) != 0 || st.st_uid != user->pw_uid) {
        return ERR_OK;
    }
    const gid_t group = user->pw_gid;
    if (setenv("HOME", user->pw_dir, 1) != 0 || initgroups(SERVICE_NAME, group) != 0 ||
        setgid(group) != 0 || setuid(st.st_uid) != 0) {
        log_error("cannot become the user " SERVICE_NAME ": %s", strerror(errno));
        return ERR_REFUSED;
    }
    return ERR_OK;
}

/* The gateway must not inherit the caller's pipes and locks. Linux 5.10 lacks CLOSE_RANGE_CLOEXEC.
 */
static enum err withhold_descriptors(void)
{
    DIR *all = opendir("/proc/self/fd");
    REQUIRE(all != NULL, syserr("list /proc/self/fd"));
    for (const struct dirent *d = readdir(all); d != NULL; d = readdir(all)) {
        const int fd = (int)decimal_prefix(d->d_name, NULL);
        if (fd > STDERR_FILENO) {
            (void)fcntl(fd, F_SETFD, FD_CLOEXEC);
        }
    }
    (void)closedir(all);
    return ERR_OK;
}

static enum err find_paths(struct start *x)
{
    const char *config = x->gateway.config_path;
    char relative[PATH_MAX], directory[PATH_MAX];
    (void)program_find_sibling(SERVICE_NAME, ".", x->program, sizeof x->program);
    (void)gateway_beside(x->service ? SERVICE_LOGS "/" : config, "gateway.log", x->log);
    (void)gateway_beside(x->service ? SERVICE_RUN "/" : config, "gateway.pid", x->pid_file);
    if (realpath(gateway_beside(config, ".", relative), directory) == NULL) {
        log_error("cannot find %s: %s", config, strerror(errno));
        return ERR_IO;
    }
    (void)snprintf(x->config, sizeof x->config, "%s/%s", directory, basename(config));
    return ERR_OK;
}

static enum err spawn(struct start *x)
{
    char text[24];
    char *const no_variables[] = { NULL }; /* root's are not for the service */
    FD_SCOPED nothing = open("/dev/null", O_RDONLY | O_CLOEXEC);
    FD_SCOPED log = open(x->log, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    REQUIRE(log >= 0, syserr("open %s", x->log));
    const char *const argv[] = { "setsid", x->program, "--config", x->config, NULL };
    const struct child_options child = { .argv = argv,
                                         .environment = x->service ? no_variables : NULL,
                                         .directory = "/",
                                         .stdio = { nothing, log, log } };
    TRY(withhold_descriptors());
    const int error = child_start(&child, &x->pid);
    REQUIRE(error == 0, syserr_code(error, "run setsid"));
    (void)snprintf(text, sizeof text, "%d\n", (int)x->pid);
    TRY(file_replace(x->pid_file, bytes_of_text(text), 0644));
    (void)printf("Started the gateway in the background; after a reboot, run setup again.\n"
                 "Its process id is in %s, and its log is %s.\n",
                 x->pid_file, x->log);
    return ERR_OK;
}

/* Asks /ready if that listens on this machine's loopback address. Otherwise, listening must
 * suffice. */
static bool is_ready(const struct start *x)
{
    char url[GATEWAY_MONITORING_URL];
    const struct gateway_config *c = x->gateway.config;
    struct fetch f = { .url = url, .ca_pem = "", .bearer = "" };
    if (!gateway_monitoring_url(c, c->kmip.applications ? "/ready?protocol=kmip" : "/ready", url)) {
        return gateway_is_running(&x->gateway);
    }
    json_decref(fetch_json(&f));
    return f.status == 200;
}

static bool await_ready(const struct start *x)
{
    const uint64_t end_ms = clock_mono_ms(clock_system()) + LIMIT_SETUP_START_MS;
    while (!is_ready(x)) {
        if (clock_mono_ms(clock_system()) >= end_ms ||
            (x->pid != 0 && waitpid(x->pid, NULL, WNOHANG) != 0)) {
            return false;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return true;
}

/* -- restarting -- */

enum err setup_request_restart(const struct setup_plan *p)
{
    char mark[PATH_MAX];
    if (p->o->no_start) {
        (void)puts("If the gateway runs, restart it afterward.");
        return ERR_OK;
    }
    return file_replace(gateway_beside(p->config_path, RESTART_MARK, mark), bytes_of_text("\n"),
                        0644);
}

/* Returns the process that `spawn` has started, or 0. A stale file may name any other. */
static pid_t find_spawned(const struct start *x)
{
    BUF_SCOPED text = { 0 }, words = { 0 };
    char path[48];
    if (kit_read(x->pid_file, &text) != ERR_OK ||
        buf_append(&text, bytes_of("", 1), KIT_FILE_MAX) != ERR_OK) {
        return 0;
    }
    const pid_t pid = (pid_t)decimal_prefix((const char *)text.data, NULL);
    const struct bytes last = bytes_of(x->config, strlen(x->config) + 1);
    (void)snprintf(path, sizeof path, "/proc/%d/cmdline", (int)pid);
    if (pid <= 0 || kit_read(path, &words) != ERR_OK || words.size < last.size ||
        memmem(words.data, words.size - last.size, SERVICE_NAME "\0--config",
               sizeof SERVICE_NAME "\0--config") == NULL ||
        !bytes_equal(bytes_of(words.data + words.size - last.size, last.size), last)) {
        return 0;
    }
    return pid;
}

static bool stop_spawned(const struct start *x)
{
    const uint64_t end_ms = clock_mono_ms(clock_system()) + LIMIT_SETUP_START_MS;
    const pid_t pid = find_spawned(x);
    if (pid == 0 || kill(pid, SIGTERM) != 0) {
        return !gateway_is_running(&x->gateway);
    }
    while (find_spawned(x) != 0 || gateway_is_running(&x->gateway)) {
        if (clock_mono_ms(clock_system()) >= end_ms) {
            return false;
        }
        (void)poll(NULL, 0, POLL_MS);
    }
    return true;
}

static enum err stop_if_requested(const struct start *x, bool systemd)
{
    static const char *const stop[] = { "systemctl", "stop", SERVICE_NAME, NULL };
    char mark[PATH_MAX];
    if (!setup_exists(gateway_beside(x->gateway.config_path, RESTART_MARK, mark))) {
        return ERR_OK;
    }
    const bool stopped = systemd ? setup_run(stop) : stop_spawned(x);
    (void)unlink(mark);
    if (!stopped) {
        log_error(
            "the gateway runs with its earlier settings, and setup cannot stop it; restart it");
        return ERR_REFUSED;
    }
    return ERR_OK;
}

enum err setup_start(const char *config_path, const struct gateway_config *config)
{
    static const char *const reload[] = { "systemctl", "daemon-reload", NULL };
    static const char *const enable[] = { "systemctl", "enable",     "--quiet",
                                          "--now",     SERVICE_NAME, NULL };
    struct start x = {
        .gateway = { .config = config, .config_path = config_path, .checking = true },
        .service = strcmp(config_path, SERVICE_CONFIG) == 0
    };
    const bool systemd = x.service && access("/run/systemd/system", F_OK) == 0;
    char url[GATEWAY_URL];
    TRY(find_paths(&x));
    if (!setup_can_start(config_path)) {
        log_error("the gateway cannot serve; correct the problem above, and run setup again");
        return ERR_REFUSED;
    }
    TRY(stop_if_requested(&x, systemd));
    if (!systemd && !gateway_is_running(&x.gateway)) {
        TRY(setup_become_service(config_path));
        const enum err e = spawn(&x);
        if (e != ERR_OK) {
            log_error("%s", syserr_text(e));
            return e;
        }
    }
    if ((systemd && !(setup_run(reload) && setup_run(enable))) || !await_ready(&x)) {
        log_error("the gateway does not serve; see %s, and run setup again",
                  systemd ? "'journalctl -u " SERVICE_NAME "'" : x.log);
        return ERR_UNREACHABLE;
    }
    if (config->transit.listen[0] == '\0') {
        (void)puts("The gateway serves.");
    } else {
        (void)printf("The gateway serves at %s.\nAdd an application with: ringkeep app add NAME "
                     "--transit%s\n",
                     gateway_url(config, url), x.service ? "" : " --gateway CONFIGURATION");
    }
    if (config->kmip.applications) {
        (void)printf(
            "It serves KMIP at %s.\nAdd a KMIP client with: ringkeep app add NAME --kmip%s\n",
            config->kmip.address, x.service ? "" : " --gateway CONFIGURATION");
    }
    return ERR_OK;
}
