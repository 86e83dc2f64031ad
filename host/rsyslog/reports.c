/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what rsyslog writes about forwarding: its statistics and its receipt. */
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "base/file.h"
#include "base/parse.h"
#include "host/rsyslog/rsyslog.h"

#define TAIL 4096 /* bytes of a file that are read */

static void read_tail(const char *path, char text[TAIL + 1])
{
    struct stat st;
    ssize_t got = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd >= 0 && fstat(fd, &st) == 0) {
        got = pread(fd, text, TAIL, st.st_size > TAIL ? st.st_size - TAIL : 0);
    }
    text[got > 0 ? got : 0] = '\0';
}

static uint64_t counter(const char *line, const char *name)
{
    const char *at = strstr(line, name);
    return at == NULL ? 0 : decimal_prefix(at + strlen(name), NULL);
}

/* A sample is "TIME ringkeep-audit queue: .. size=N enqueued=N ..", after such a line for the part
 * of the queue that is on disk. */
static void take_line(const char *line, uint64_t *on_disk, struct rsyslog_queue *q)
{
    static const char memory[] = " " RSYSLOG_QUEUE ": ";
    static const char disk[] = " " RSYSLOG_QUEUE "[DA]: ";
    char *rest = NULL;
    const uint64_t at_s = decimal_prefix(line, &rest), size = counter(line, " size=");
    const uint64_t taken = counter(line, " enqueued=");
    if (strncmp(rest, disk, sizeof disk - 1) == 0) {
        *on_disk = size;
    } else if (rest != line && strncmp(rest, memory, sizeof memory - 1) == 0) {
        const uint64_t fresh = q->samples > 0 && taken > q->taken ? taken - q->taken : 0;
        q->stuck = *on_disk > 0 || size > fresh;
        q->samples++;
        q->at_s = at_s;
        q->taken = taken;
    }
}

void rsyslog_read_queue(const char *path, struct rsyslog_queue *out)
{
    char text[TAIL + 1];
    uint64_t on_disk = 0;
    *out = (struct rsyslog_queue){ .samples = 0 };
    read_tail(path, text);
    for (char *line = text, *end = NULL; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        *end = '\0';
        take_line(line, &on_disk, out);
    }
}

bool rsyslog_queue_is_current(const struct rsyslog_queue *q, uint64_t now_s)
{
    const uint64_t apart_s = now_s > q->at_s ? now_s - q->at_s : q->at_s - now_s;
    return q->samples > 0 && apart_s <= RSYSLOG_SILENT_S;
}

/* A receipt is "TIME HOST PORT". */
bool rsyslog_has_receipt(const char *path, const struct rsyslog_server *server, uint64_t since_s)
{
    char text[TAIL + 1], wanted[sizeof server->host + sizeof server->port + 2];
    (void)snprintf(wanted, sizeof wanted, " %s %s", server->host, server->port);
    read_tail(path, text);
    for (char *line = text, *end = NULL; (end = strchr(line, '\n')) != NULL; line = end + 1) {
        char *rest = NULL;
        *end = '\0';
        if (decimal_prefix(line, &rest) >= since_s && strcmp(rest, wanted) == 0) {
            return true;
        }
    }
    return false;
}
