/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a stopped member's store. A separate process reads it, because a file with corrupt pages
 * can crash its reader. */
#include <fcntl.h>
#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include "appliance/check/report.h"
#include "base/syserr.h"
#include "keyring/store/scan.h"

struct store_result {
    enum err error;
    char cause[SYSERR_TEXT];
    struct store_scan scan;
};

static void show_rows(struct check_report *r, const struct scrub *g)
{
    char text[2 * STORE_KEY_MAX + 32];
    for (unsigned i = 0; i < g->damaged && i < LIMIT_SCRUB_ROWS; i++) {
        scrub_row_text(&g->row[i], text, sizeof text);
        check_damage(r, CHECK_START, "store: damaged row: %s", text);
    }
    if (g->damaged > LIMIT_SCRUB_ROWS) {
        check_damage(r, CHECK_START, "store: %llu damaged rows in total",
                     (unsigned long long)g->damaged);
    }
}

static void print_scan(struct check_report *r, const struct store_scan *s)
{
    char hex[2 * DIGEST_SIZE + 1];
    check_number(r, "applied", s->index);
    check_field(r, "digest", hex_from(bytes_of(s->digest, DIGEST_SIZE), hex));
    check_number(r, "keyrings", s->keyrings);
    check_number(r, "objects", s->objects);
    check_number(r, "rows", s->found.rows);
    if (s->marked) {
        check_damage(
            r, CHECK_START,
            "store: marked as damaged; the member fetches another member's state at its next "
            "start");
    }
    if (s->found.error != ERR_OK) {
        check_damage(r, CHECK_START, "store: unreadable pages: %s", err_text(s->found.error));
    }
    if (s->found.differs) {
        check_damage(r, CHECK_START,
                     "store: the digest of the rows does not match the stored digest");
    }
    show_rows(r, &s->found);
    if (s->relations[0] != '\0') {
        check_damage(r, CHECK_START, "store: %s", s->relations);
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

void check_store(struct check_report *r, const struct settings *settings)
{
    const char *path = settings->store;
    static struct store_result s;
    if (!scan_in_child(path, &s)) {
        check_damage(r, CHECK_START,
                     "store: its page structure is corrupt: the process that read it crashed");
    } else if (s.error == ERR_NOTFOUND) {
        check_problem(r, CHECK_ABSENT, "store: %s contains no store", path);
    } else if (s.error == ERR_CORRUPT || s.error == ERR_VERSION) {
        check_damage(r, CHECK_START, "store: cannot be opened: %s", err_text(s.error));
    } else if (s.error != ERR_OK) {
        check_problem(r, CHECK_UNREADABLE, "store: cannot be opened: %s", s.cause);
    } else if (s.scan.in_use) {
        check_problem(r, CHECK_UNREADABLE,
                      "store: in use by another process: stop the member first");
    } else {
        print_scan(r, &s.scan);
    }
}
