/* SPDX-License-Identifier: Apache-2.0 */
/* Finds, stops and starts this machine's member. While it starts, its log is watched, because the
 * launcher restarts a failing daemon for as long as anybody waits. */
#include <fcntl.h>
#include <libgen.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/child.h"
#include "base/clock.h"
#include "base/file.h"
#include "base/launcher_report.h"
#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/member/machine.h"
#include "cli/setup/setup.h"
#include "proto/status.h"

#define SERVICE "ringkeep.service"
#define START_MS 120000u
#define STOP_MS 60000u
#define CORE_MS 10000u /* for the core to answer or fail, once the daemon answers */
#define PROGRAM_MS 30000u
#define POLL_MS 100
#define JOURNAL_POLLS 5u /* the journal is read at every such poll */
#define FIRST_NOTE_MS 3000u
#define NOTE_MS 10000u
#define LOG_MAX 65536u
#define DAEMON_DEATHS 2u /* a daemon may exit once to repair its store */

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

void setup_wait_note(const struct setup *x, struct setup_wait *w)
{
    if (w->since_ms == 0) {
        w->since_ms = now_ms();
        w->note_ms = FIRST_NOTE_MS;
    }
    const uint64_t waited_ms = now_ms() - w->since_ms;
    if (waited_ms >= w->note_ms) {
        w->note_ms = waited_ms + NOTE_MS;
        cli_remark(x->s, "still waiting for %s, after %u seconds", w->what,
                   (unsigned)(waited_ms / 1000));
        (void)fflush(x->s->err);
    }
}

bool setup_wait_pause(const struct setup *x, struct setup_wait *w, uint64_t limit_ms)
{
    setup_wait_note(x, w);
    if (now_ms() - w->since_ms >= limit_ms) {
        return false;
    }
    (void)poll(NULL, 0, POLL_MS);
    return true;
}

/* -- other programs -- */

bool setup_has_systemd(const struct setup *x)
{
    return x->s->options.dir == NULL && access("/run/systemd/system", F_OK) == 0;
}

bool setup_systemctl(const char *first, const char *second, const char *third)
{
    return child_run((const char *const[]){ "systemctl", first, second, third, NULL }, NULL, 0);
}

/* Appends what follows `offset`, but only the end of a long text. */
static void append_tail(int fd, off_t offset, struct buf *text)
{
    BUF_SCOPED tail = { 0 };
    const off_t size = lseek(fd, 0, SEEK_END), first = size - (off_t)LOG_MAX / 2;
    if (size > offset && lseek(fd, first > offset ? first : offset, SEEK_SET) >= 0 &&
        buf_read(&tail, fd, LOG_MAX) == ERR_OK) {
        (void)!buf_append(text, buf_bytes(&tail), SIZE_MAX);
    }
}

bool setup_capture(const char *const *argv, struct buf *text)
{
    FD_SCOPED fd = memfd_create("output", MFD_CLOEXEC);
    const struct child_options options = { .argv = argv, .stdio = { -1, fd, fd } };
    pid_t pid = 0;
    int status = -1;
    if (fd < 0 || child_start(&options, &pid) != 0 || !child_wait(pid, PROGRAM_MS, &status)) {
        return false;
    }
    append_tail(fd, 0, text);
    return status == 0;
}

/* -- finding the member -- */

/* Selects the admin socket below --dir. It is in ctl/ if root started the member. */
static void choose_socket(struct setup *x)
{
    static char path[PATH_MAX];
    const char *dir = x->s->options.dir, *given = x->s->options.socket;
    if (dir == NULL || (given != NULL && given != path)) {
        return;
    }
    (void)snprintf(path, sizeof(path), "%s/ctl/admin.sock", dir);
    if (access(path, F_OK) != 0) {
        (void)snprintf(path, sizeof(path), "%s/admin.sock", dir);
    }
    x->s->options.socket = path;
}

/* A failing daemon has its socket for a moment, so only a reply counts. */
bool setup_find_member(struct setup *x)
{
    REPLY_SCOPED r = { 0 };
    choose_socket(x);
    struct admin_link link = cli_link(x->s);
    const enum err e = admin_call_pages(&link, &(struct admin_call){ .command = "status" }, &r);
    x->state = STATE_MEMBER_SILENT;
    if (e == ERR_OK) {
        x->state = state_member_of(status_text(r.reply, "state"));
    }
    x->answers = r.reply != NULL;
    return x->answers;
}

/* run.pid may be left from before a reboot, or come from another process namespace. */
static bool is_launcher(const struct setup *x, pid_t pid)
{
    char path[CLI_PATH], name[32] = "";
    struct stat its, ours;
    (void)snprintf(path, sizeof path, "/proc/%d/comm", (int)pid);
    FD_SCOPED fd = open(path, O_RDONLY | O_CLOEXEC);
    (void)snprintf(path, sizeof path, "/proc/%d/cwd", (int)pid);
    return fd >= 0 && read(fd, name, sizeof name - 1) > 0 && strcmp(name, "ringkeep-run\n") == 0 &&
           stat(path, &its) == 0 && stat(machine_path(x->s, ".", path), &ours) == 0 &&
           its.st_dev == ours.st_dev && its.st_ino == ours.st_ino;
}

pid_t setup_find_launcher(const struct setup *x)
{
    char path[CLI_PATH], text[16] = "";
    FD_SCOPED fd = open(machine_path(x->s, "run.pid", path), O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || read(fd, text, sizeof text - 1) <= 0) {
        return 0;
    }
    text[strcspn(text, "\n")] = '\0';
    const pid_t pid = (pid_t)decimal_or(text, INT_MAX, 0);
    return pid > 1 && is_launcher(x, pid) ? pid : 0; /* a container ends with its process 1 */
}

/* -- stopping -- */

enum err setup_stop_failed(struct setup *x)
{
    return cli_error(x->s, ERR_REFUSED,
                     "setup: cannot stop the member; stop it, and repeat the command");
}

enum err setup_stop_begin(struct setup *x)
{
    if (!x->correctable || x->stopped || (!x->answers && x->launcher == 0)) {
        return ERR_OK;
    }
    x->stopped = true;
    cli_remark(x->s, "stopping the member, which must start again with the new options");
    const bool asked = setup_has_systemd(x)
                           ? setup_systemctl("stop", SERVICE, NULL)
                           : !is_launcher(x, x->launcher) || kill(x->launcher, SIGTERM) == 0;
    REQUIRE(asked, setup_stop_failed(x));
    return ERR_OK;
}

static enum err await_stop(struct setup *x)
{
    struct setup_wait w = { .what = "the member to stop" };
    while (x->stopped && is_launcher(x, x->launcher)) {
        REQUIRE(setup_wait_pause(x, &w, STOP_MS), setup_stop_failed(x));
    }
    return ERR_OK;
}

enum err setup_stop(struct setup *x)
{
    TRY(setup_stop_begin(x));
    return await_stop(x);
}

/* -- the log of a member that starts -- */

static const char *const logs[] = { "log/run.log", "log/keeper.log", "log/ringkeepd.log" };
#define LOGS (sizeof logs / sizeof logs[0])

struct start {
    off_t offset[LOGS];
    char since[64];   /* an option of journalctl */
    pid_t systemctl;  /* 0 once it has ended */
    bool refused;     /* it has failed */
    char reason[512]; /* the last error in the log */
};

static void mark_logs(const struct setup *x, struct start *w)
{
    struct timespec now = { 0 };
    for (size_t i = 0; i < LOGS; i++) {
        char path[CLI_PATH];
        struct stat st;
        w->offset[i] = stat(machine_path(x->s, logs[i], path), &st) == 0 ? st.st_size : 0;
    }
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)snprintf(w->since, sizeof w->since, "--since=@%lld.%06ld", (long long)now.tv_sec,
                   now.tv_nsec / 1000);
}

static void read_logs(const struct setup *x, const struct start *w, struct buf *text)
{
    if (setup_has_systemd(x)) {
        (void)setup_capture((const char *const[]){ "journalctl", "--unit", SERVICE, w->since,
                                                   "--output=cat", "--no-pager", NULL },
                            text);
        return;
    }
    for (size_t i = 0; i < LOGS; i++) {
        char path[CLI_PATH];
        FD_SCOPED fd =
            open(machine_path(x->s, logs[i], path), O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC);
        append_tail(fd, w->offset[i], text);
    }
}

/* Recognizes the launcher's lines (hsm-sim/launcher/run_main.c), and notes the reason. */
static bool has_died(const struct setup *x, struct start *w)
{
    BUF_SCOPED text = { 0 };
    unsigned deaths = 0;
    read_logs(x, w, &text);
    if (buf_append(&text, bytes_of("", 1), SIZE_MAX) != ERR_OK) {
        return false;
    }
    for (char *rest = (char *)text.data; rest != NULL;) {
        const char *line = strsep(&rest, "\n"), *error = strstr(line, "error ");
        const bool exited = strstr(line, " " LAUNCHER_EVENT_EXITED " ringkeepd ") != NULL ||
                            strstr(line, " " LAUNCHER_EVENT_SIGNALED " ringkeepd ") != NULL;
        deaths += exited ? 1 : 0;
        deaths += strstr(line, " " LAUNCHER_EVENT_GIVEN_UP " ") != NULL ? DAEMON_DEATHS : 0;
        if (error != NULL || strstr(line, "ringkeep-run: ") == line ||
            (exited && w->reason[0] == '\0')) {
            (void)snprintf(w->reason, sizeof w->reason, "%s",
                           error != NULL ? error + strlen("error ") : line);
        }
    }
    output_clean(w->reason);
    return deaths >= DAEMON_DEATHS;
}

/* -- starting -- */

static void put_word(FILE *out, const char *before, const char *word)
{
    (void)fputs(before, out);
    shell_word_put(out, word);
}

/* Prints the command that starts the member, with absolute paths so that it works in any directory
 * and with any PATH. */
static enum err print_start_command(struct setup *x)
{
    char launcher[PATH_MAX], given[CLI_PATH], dir[PATH_MAX];
    FILE *out = x->s->err;
    TRY(cli_find_program(x->s, "ringkeep-run", launcher));
    cli_remark(x->s, "no service manager starts this member. Run the following command in another "
                     "terminal or from your init system; setup waits for it.");
    put_word(out, "  ", launcher);
    put_word(out, " --dir ", realpath(machine_path(x->s, ".", given), dir) != NULL ? dir : given);
    put_word(out, " --bin ", dirname(launcher));
    if (x->mtk[0] != '\0') {
        put_word(out, " --mtk ", x->mtk);
    }
    (void)fputc('\n', out);
    (void)fflush(out);
    return ERR_OK;
}

static void start_service(struct start *w)
{
    const struct child_options options = { .argv = (const char *const[]){ "systemctl", "enable",
                                                                          "--now", SERVICE, NULL },
                                           .stdio = { -1, -1, -1 } };
    (void)setup_systemctl("daemon-reload", NULL, NULL);
    if (child_start(&options, &w->systemctl) != 0) {
        w->systemctl = 0;
        w->refused = true;
    }
}

static void reap_systemctl(struct start *w)
{
    int status = -1;
    if (w->systemctl != 0 && waitpid(w->systemctl, &status, WNOHANG) != 0) {
        w->systemctl = 0;
        w->refused = status != 0;
    }
}

/* A stopped service starts afresh when the command is repeated. */
static enum err report_death(struct setup *x, const struct start *w)
{
    char log[CLI_PATH];
    const char *reason = w->reason[0] != '\0' ? w->reason : "none found";
    x->failed = true;
    if (!setup_has_systemd(x)) {
        return cli_error(x->s, ERR_UNREACHABLE,
                         "setup: the member cannot start: %s. Its logs are in %s; stop it, and "
                         "repeat the command with that corrected",
                         reason, machine_path(x->s, "log", log));
    }
    (void)setup_systemctl("stop", SERVICE, NULL);
    if (w->systemctl != 0) {
        (void)child_wait(w->systemctl, PROGRAM_MS, NULL);
    }
    return cli_error(x->s, ERR_UNREACHABLE,
                     "setup: the service failed to start; see 'journalctl -u ringkeep', then run "
                     "setup again. Its last error: %s",
                     reason);
}

/* systemd has its own limit for the start, which the launcher extends while the disk is full. */
static enum err await_start(struct setup *x, struct start *w)
{
    struct setup_wait wait = { .what = "the member to start" };
    const unsigned polls = setup_has_systemd(x) ? JOURNAL_POLLS : 1;
    uint64_t answered_ms = 0, limit_ms = START_MS;
    for (unsigned n = 1;; n++) {
        reap_systemctl(w);
        if (w->systemctl == 0 && !w->refused && setup_find_member(x)) {
            answered_ms = answered_ms == 0 ? now_ms() : answered_ms;
            if (x->state != STATE_MEMBER_SILENT) {
                return ERR_OK;
            }
        }
        /* A daemon without a core takes seconds to answer, so each such poll reads the log. */
        if ((w->refused || answered_ms != 0 || n % polls == 0) && (has_died(x, w) || w->refused)) {
            return report_death(x, w);
        }
        if (x->answers && answered_ms != 0 && now_ms() - answered_ms >= CORE_MS) {
            return ERR_OK;
        }
        if (w->systemctl != 0 && wait.since_ms != 0) {
            limit_ms = now_ms() - wait.since_ms + START_MS;
        }
        REQUIRE(setup_wait_pause(x, &wait, limit_ms),
                cli_error(x->s, ERR_UNREACHABLE,
                          "setup: no member answers at %s; start the member and run setup again",
                          admin_socket_path(x->s)));
    }
}

enum err setup_start_member(struct setup *x)
{
    struct start w = { .systemctl = 0 };
    TRY(await_stop(x));
    mark_logs(x, &w);
    if (setup_has_systemd(x)) {
        start_service(&w);
    } else {
        TRY(print_start_command(x));
    }
    x->stopped = false;
    TRY(await_start(x, &w));
    x->launcher = setup_find_launcher(x);
    return ERR_OK;
}
