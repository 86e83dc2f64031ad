/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a stopped member's configuration and directories (`ringkeepd --check`). A separate process
 * reads the store, because a file with corrupt pages can crash its reader. */
#include "appliance/check.h"

#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <netdb.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "appliance/task/settings.h"
#include "appliance/web/web.h"
#include "base/address.h"
#include "base/file.h"
#include "base/syserr.h"
#include "keyring/store/scan.h"
#include "raft-glue/log_check.h"
#include "sks/smk/smk.h"

enum {
    CONSISTENT = 0,
    DAMAGED = 1,
    INVALID = 2,
    UNREADABLE = 3,
    ABSENT = 5,
    TEXT = 640,
    PATH = 600
};

/* The service's directory; its ringkeepd.conf is a link to the file in /etc. */
#define SERVICE_DIRECTORY "/var/lib/ringkeep"

struct report {
    bool json;
    bool first; /* no field was written yet */
    unsigned damages;
    int worst; /* the first of INVALID, UNREADABLE or ABSENT; otherwise CONSISTENT */
    char problems[64][TEXT];
    unsigned problem_count;
};

struct store_result {
    enum err error;
    char cause[SYSERR_TEXT];
    struct store_scan scan;
};

/* -- output -- */

static void put_text(const char *text)
{
    for (; *text != '\0'; text++) {
        const unsigned char c = (unsigned char)*text;
        if (c == '"' || c == '\\') {
            (void)fprintf(stdout, "\\%c", c);
        } else if (c < 0x20 || c == 0x7f) {
            (void)fprintf(stdout, "\\u%04x", c);
        } else {
            (void)putchar(c);
        }
    }
}

static void field(struct report *r, const char *name, const char *text)
{
    if (!r->json) {
        (void)fprintf(stdout, "%-18s %s\n", name, text);
        return;
    }
    (void)fprintf(stdout, "%s\"%s\":\"", r->first ? "{" : ",", name);
    put_text(text);
    (void)putchar('"');
    r->first = false;
}

static void number(struct report *r, const char *name, uint64_t value)
{
    if (!r->json) {
        (void)fprintf(stdout, "%-18s %llu\n", name, (unsigned long long)value);
        return;
    }
    (void)fprintf(stdout, "%s\"%s\":%llu", r->first ? "{" : ",", name, (unsigned long long)value);
    r->first = false;
}

static void __attribute__((format(printf, 2, 3))) damage(struct report *r, const char *format, ...)
{
    va_list arguments;
    r->damages++;
    if (r->problem_count >= sizeof r->problems / sizeof r->problems[0]) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(r->problems[r->problem_count++], TEXT, format, arguments);
    va_end(arguments);
}

static void __attribute__((format(printf, 3, 4)))
unreadable(struct report *r, int code, const char *format, ...)
{
    va_list arguments;
    r->worst = r->worst == CONSISTENT ? code : r->worst;
    if (r->problem_count >= sizeof r->problems / sizeof r->problems[0]) {
        return;
    }
    va_start(arguments, format);
    (void)vsnprintf(r->problems[r->problem_count++], TEXT, format, arguments);
    va_end(arguments);
}

/* -- the store ------------------------------------------------------------------------------ */

static void show_rows(struct report *r, const struct scrub *g)
{
    char text[2 * STORE_KEY_MAX + 32];
    for (unsigned i = 0; i < g->damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&g->row[i], text, sizeof text);
        damage(r, "store: damaged row: %s", text);
    }
    if (g->damaged > LIMIT_SCRUB_ROWS) {
        damage(r, "store: %llu damaged rows in total", (unsigned long long)g->damaged);
    }
}

static void print_scan(struct report *r, const struct store_scan *s)
{
    char hex[2 * DIGEST_SIZE + 1];
    number(r, "applied", s->index);
    field(r, "digest", hex_from(bytes_of(s->digest, DIGEST_SIZE), hex));
    number(r, "keyrings", s->keyrings);
    number(r, "objects", s->objects);
    number(r, "rows", s->found.rows);
    if (s->marked) {
        damage(r, "store: marked as damaged; the member fetches another member's state at its next "
                  "start");
    }
    if (s->found.error != ERR_OK) {
        damage(r, "store: unreadable pages: %s", err_text(s->found.error));
    }
    if (s->found.differs) {
        damage(r, "store: the digest of the rows does not match the stored digest");
    }
    show_rows(r, &s->found);
    if (s->relations[0] != '\0') {
        damage(r, "store: %s", s->relations);
    }
}

/* Scans the store in a child process. Returns false if the child died or could not start. */
static bool scan_in_child(const char *dir, struct store_result *out)
{
    int fd[2], status = 0;
    if (pipe2(fd, O_CLOEXEC) != 0) {
        return false;
    }
    const pid_t pid = fork();
    if (pid == 0) {
        out->error = store_scan(dir, &out->scan);
        (void)snprintf(out->cause, sizeof out->cause, "%s", syserr_text(out->error));
        const bool reported = write(fd[1], out, sizeof *out) == (ssize_t)sizeof *out;
        _exit(reported ? 0 : 1);
    }
    (void)close(fd[1]);
    size_t got = 0;
    ssize_t n = 0;
    while (pid > 0 && got < sizeof *out &&
           (n = read(fd[0], (char *)out + got, sizeof *out - got)) > 0) {
        got += (size_t)n;
    }
    (void)close(fd[0]);
    return pid > 0 && waitpid(pid, &status, 0) == pid && got == sizeof *out;
}

static void check_store(struct report *r, const char *path)
{
    static struct store_result s;
    if (!scan_in_child(path, &s)) {
        damage(r, "store: its page structure is corrupt: the process that read it crashed");
    } else if (s.error == ERR_NOTFOUND) {
        unreadable(r, ABSENT, "store: %s contains no store", path);
    } else if (s.error == ERR_CORRUPT || s.error == ERR_VERSION) {
        damage(r, "store: cannot be opened: %s", err_text(s.error));
    } else if (s.error != ERR_OK) {
        unreadable(r, UNREADABLE, "store: cannot be opened: %s", s.cause);
    } else if (s.scan.in_use) {
        unreadable(r, UNREADABLE, "store: in use by another process: stop the member first");
    } else {
        print_scan(r, &s.scan);
    }
}

/* -- the log ----------------------------------------------------------------------------------- */

static void check_log(struct report *r, const char *path)
{
    static struct log_check c;
    if (log_check(path, &c) != ERR_OK) {
        unreadable(r, ABSENT, "raft: %s", syserr_text(ERR_IO));
        return;
    }
    number(r, "term", c.term);
    number(r, "snapshots", c.snapshots);
    number(r, "snapshot", c.snapshot);
    number(r, "segments", c.segments);
    number(r, "log_first", c.first);
    number(r, "log_last", c.last);
    number(r, "log_entries", c.entries);
    for (unsigned i = 0; i < c.problems && i < LIMIT_CHECK_PROBLEMS; i++) {
        damage(r, "raft: %s: %s", c.problem[i].file, c.problem[i].what);
    }
    if (c.problems > LIMIT_CHECK_PROBLEMS) {
        damage(r, "raft: %u problems in total", c.problems);
    }
}

/* -- the core's state --------------------------------------------------------------------- */

/* Checks a core state file. Returns 1 if intact, 0 if empty or missing, -1 if damaged, -2 if
 * unreadable. */
static int check_slot(const char *path)
{
    static uint8_t data[SMK_SLOT_MAX];
    uint8_t core_id[ID_SIZE];
    const int fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        return access(path, F_OK) == 0 ? -2 : 0;
    }
    const ssize_t n = read(fd, data, sizeof data);
    (void)close(fd);
    if (n <= 0) {
        return n == 0 ? 0 : -2;
    }
    return smk_slot_core_id(smk_slot_of_file(bytes_of(data, (size_t)n)), core_id) == ERR_OK ? 1
                                                                                            : -1;
}

/* Checks the framing of the core's two state files, which are written alternately. Only the core
 * can open their sealed content. */
static void check_core(struct report *r, const char *dir)
{
    static const char *const words[] = { "not to be read", "damaged", "empty", "whole" };
    char path[PATH];
    int slot[2];
    for (unsigned i = 0; i < 2; i++) {
        (void)snprintf(path, sizeof path, "%s/core/state.%u", dir, i);
        slot[i] = check_slot(path);
        field(r, i == 0 ? "core_state_0" : "core_state_1", words[slot[i] + 2]);
        if (slot[i] == -1) {
            damage(r, "core: state.%u has a corrupt frame", i);
        }
    }
    if (slot[0] == -2 || slot[1] == -2) {
        unreadable(r, UNREADABLE, "core: cannot read its state: run as root");
    }
}

/* -- the configuration -------------------------------------------------------------------- */

bool check_is_world_writable(const char *path)
{
    struct stat s;
    return stat(path, &s) == 0 && (s.st_mode & S_IWOTH) != 0 &&
           !(S_ISDIR(s.st_mode) && (s.st_mode & S_ISVTX) != 0);
}

/* Resolves a relative path from the configuration against dir, where the daemon would run. */
static void resolve(const char *dir, char path[SETTINGS_PATH])
{
    char joined[SETTINGS_PATH];
    if (path[0] != '\0' && path[0] != '/' &&
        snprintf(joined, sizeof joined, "%s/%s", dir, path) < (int)sizeof joined) {
        memcpy(path, joined, sizeof joined);
    }
}

/* Warns if this machine cannot bind the address; the file may be meant for another machine. The
 * port is not tried, because a running member holds it. */
static void check_address(struct report *r, const char *address)
{
    char host[LIMIT_ADDRESS];
    unsigned port = 0;
    struct addrinfo *found = NULL;
    const struct addrinfo hints = { .ai_flags = AI_NUMERICHOST, .ai_socktype = SOCK_STREAM };
    if (address_split(address, host, sizeof host, &port) != ERR_OK ||
        getaddrinfo(host, NULL, &hints, &found) != 0) {
        return;
    }
    FD_SCOPED fd = socket(found->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || bind(fd, found->ai_addr, found->ai_addrlen) != 0) {
        unreadable(r, CONSISTENT, "warning: %s", syserr_text(syserr("listen at %s", address)));
    }
    freeaddrinfo(found);
}

/* Repeats the daemon's startup checks. *s is unchanged if the file cannot be parsed. */
static void check_settings(struct report *r, const char *dir, const char *file, struct settings *s)
{
    char text[512] = "";
    enum err e = settings_read(file, s, text, sizeof text);
    if (e == ERR_OK) {
        resolve(dir, s->store);
        resolve(dir, s->raft);
        resolve(dir, s->tls);
        resolve(dir, s->monitoring_token);
        e = web_check(s, text, sizeof text);
    }
    const char *const paths[] = { file, s->store, s->raft, s->tls };
    for (size_t i = 0; e == ERR_OK && i < sizeof paths / sizeof paths[0]; i++) {
        if (check_is_world_writable(paths[i])) {
            (void)snprintf(text, sizeof text, "%.400s: " CHECK_WRITABLE, paths[i]);
            e = ERR_CONFIG;
        }
    }
    field(r, "configuration", e == ERR_OK ? "valid" : "not valid");
    if (e != ERR_OK) {
        unreadable(r, INVALID, "configuration: %s", text);
    }
}

static void check_file(struct report *r, const char *file, const struct stat *st)
{
    static struct settings s;
    char dir[PATH_MAX];
    struct stat service;
    const bool of_service = stat(SERVICE_DIRECTORY "/ringkeepd.conf", &service) == 0 &&
                            service.st_dev == st->st_dev && service.st_ino == st->st_ino;
    (void)snprintf(dir, sizeof dir, "%s", file);
    check_settings(r, of_service ? SERVICE_DIRECTORY : dirname(dir), file, &s);
    const char *const addresses[] = { s.bind_client, s.bind_peer, s.bind_admin, s.monitoring_listen,
                                      s.rest_listen };
    for (size_t i = 0; i < sizeof addresses / sizeof addresses[0]; i++) {
        check_address(r, addresses[i]);
    }
}

/* Checks a member's directory. The configuration is optional, since a copy may lack it. */
static void check_directory(struct report *r, const char *dir)
{
    static struct settings s = { .store = "store", .raft = "raft" };
    char file[PATH_MAX];
    resolve(dir, s.store);
    resolve(dir, s.raft);
    (void)snprintf(file, sizeof file, "%s/ringkeepd.conf", dir);
    if (access(file, F_OK) == 0) {
        check_settings(r, dir, file, &s);
    }
    check_store(r, s.store);
    check_log(r, s.raft);
    check_core(r, dir);
}

/* -- the result -- */

static int end(struct report *r)
{
    const int code = r->damages > 0 ? DAMAGED : r->worst;
    number(r, "damages", r->damages);
    field(r, "result",
          code == CONSISTENT ? "sound"
          : code == DAMAGED  ? "DAMAGED"
          : code == INVALID  ? "INVALID"
                             : "not checked");
    if (r->json) {
        (void)fprintf(stdout, ",\"troubles\":[");
    }
    for (unsigned i = 0; i < r->problem_count; i++) {
        if (r->json) {
            (void)fprintf(stdout, "%s\"", i == 0 ? "" : ",");
            put_text(r->problems[i]);
            (void)putchar('"');
        } else {
            (void)fprintf(stdout, "  %s\n", r->problems[i]);
        }
    }
    (void)fprintf(stdout, "%s", r->json ? "]}\n" : "");
    if (!r->json && code == DAMAGED) {
        (void)fprintf(
            stdout,
            "If the Raft log is damaged, remove this member and join it again under a new id.\n"
            "If only the store is damaged, start the member; it fetches another member's state.\n");
    }
    return fflush(stdout) == 0 ? code : UNREADABLE;
}

int check_main(const char *path, bool json)
{
    static struct report r;
    struct stat st;
    r.json = json;
    r.first = true;
    if (stat(path, &st) != 0) {
        unreadable(&r, ABSENT, "%s", syserr_text(syserr("access %s", path)));
    } else if (S_ISDIR(st.st_mode)) {
        check_directory(&r, path);
    } else {
        check_file(&r, path, &st);
    }
    return end(&r);
}
