/* SPDX-License-Identifier: Apache-2.0 */
/* Reads rsyslog's configuration, and the statistics that it writes. */
#include "base/rsyslog/rsyslog.h"

#include <ctype.h>
#include <fcntl.h>
#include <glob.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <unistd.h>

#include "base/file.h"
#include "base/parse.h"

#define MAX_FILES 64u   /* of rsyslog's configuration */
#define MAX_LINES 1024u /* of each file */
#define TAIL 4096       /* bytes of the statistics that are read */

/* -- the configuration -- */

struct config_file {
    bool reads, stream, names_peer, loads_statistics, has_own_statistics, has_certificate;
    unsigned servers;
    struct rsyslog_server server;
    char statistics[PATH_MAX];
};

/* Copies the value of NAME="VALUE", if the line has that parameter and the value fits. */
static bool get_parameter(const char *line, const char *name, char *out, size_t capacity)
{
    for (const char *at = strcasestr(line, name); at != NULL; at = strcasestr(at + 1, name)) {
        const char *value = at + strlen(name);
        if ((at == line || !isalnum((unsigned char)at[-1])) && strncmp(value, "=\"", 2) == 0) {
            const size_t size = strcspn(value + 2, "\"");
            return size < capacity && snprintf(out, capacity, "%.*s", (int)size, value + 2) >= 0;
        }
    }
    return false;
}

static bool has_value(const char *line, const char *name, const char *wanted)
{
    char value[LIMIT_NAME];
    return get_parameter(line, name, value, sizeof value) && strcasecmp(value, wanted) == 0;
}

/* Whether the line has file="DIRECTORY/PATTERN". */
static bool reads_directory(const char *line, const char *directory)
{
    char path[PATH_MAX];
    struct stat one, other;
    char *pattern = get_parameter(line, "file", path, sizeof path) ? strrchr(path, '/') : NULL;
    if (pattern == NULL) {
        return false;
    }
    *pattern = '\0';
    return stat(path, &one) == 0 && stat(directory, &other) == 0 && one.st_dev == other.st_dev &&
           one.st_ino == other.st_ino;
}

static void read_line(const char *line, const char *audit_directory, struct config_file *f)
{
    struct rsyslog_server *s = &f->server;
    f->reads |= reads_directory(line, audit_directory);
    f->stream |= has_value(line, "protocol", "tcp") || has_value(line, "type", "omrelp");
    f->names_peer |= has_value(line, "streamDriverAuthMode", "x509/name");
    f->loads_statistics |= strcasestr(line, "impstats") != NULL;
    f->has_certificate |= strcasestr(line, "CertFile") != NULL;
    if (get_parameter(line, "target", s->host, sizeof s->host)) {
        f->servers++;
    }
    (void)get_parameter(line, "port", s->port, sizeof s->port);
    (void)get_parameter(line, "streamDriverPermittedPeers", s->name, sizeof s->name);
    (void)get_parameter(line, "streamDriver.CAFile", s->ca, sizeof s->ca);
    if (has_value(line, "name", RSYSLOG_STATISTICS)) {
        f->has_own_statistics = true;
        (void)get_parameter(line, "file", f->statistics, sizeof f->statistics);
    }
}

static void read_file(const char *path, const char *audit_directory, struct config_file *f)
{
    char line[PATH_MAX];
    struct stat st;
    memset(f, 0, sizeof *f);
    FILE *file = stat(path, &st) == 0 && S_ISREG(st.st_mode) ? fopen(path, "re") : NULL;
    if (file == NULL) {
        return;
    }
    for (unsigned n = 0; n < MAX_LINES && fgets(line, sizeof line, file) != NULL; n++) {
        line[strcspn(line, "#")] = '\0';
        read_line(line, audit_directory, f);
    }
    (void)fclose(file);
}

static enum rsyslog_trial trial_of(const struct config_file *f)
{
    const struct rsyslog_server *s = &f->server;
    if (f->servers != 1 || !f->stream || s->port[0] == '\0') {
        return RSYSLOG_TRY_NOTHING;
    }
    const bool one_name = f->names_peer && s->name[0] != '\0' && strpbrk(s->name, "*,") == NULL;
    return one_name && s->ca[0] != '\0' ? RSYSLOG_TRY_TLS : RSYSLOG_TRY_TCP;
}

void rsyslog_read_config(const char *etc, const char *audit_directory, struct rsyslog_config *out)
{
    char path[PATH_MAX];
    struct config_file f;
    struct stat unit;
    glob_t files = { 0 };
    bool has_certificate = false;
    memset(out, 0, sizeof *out);
    (void)snprintf(path, sizeof path, "%s/systemd/system/multi-user.target.wants/rsyslog.service",
                   etc);
    out->enabled = stat(path, &unit) == 0 && S_ISREG(unit.st_mode); /* not a dangling link */
    (void)snprintf(path, sizeof path, "%s/rsyslog.d/*.conf", etc);
    (void)glob(path, 0, NULL, &files);
    (void)snprintf(path, sizeof path, "%s/rsyslog.conf", etc);
    for (size_t i = 0; i <= files.gl_pathc && i <= MAX_FILES; i++) {
        read_file(i == 0 ? path : files.gl_pathv[i - 1], audit_directory, &f);
        has_certificate |= f.has_certificate;
        out->other_statistics |= f.loads_statistics && !f.has_own_statistics;
        if (f.reads && f.servers > 0 && out->statistics[0] == '\0') {
            out->forwards = true;
            out->server = f.server;
            out->server.trial = trial_of(&f);
            memcpy(out->statistics, f.statistics, sizeof out->statistics);
        }
    }
    globfree(&files);
    /* The server may demand rsyslog's client certificate, whose key only root can read. */
    if (has_certificate && out->server.trial == RSYSLOG_TRY_TLS) {
        out->server.trial = RSYSLOG_TRY_TCP;
    }
}

/* -- the statistics -- */

static uint64_t counter(const char *line, const char *name)
{
    const char *at = strstr(line, name);
    return at == NULL ? 0 : decimal_prefix(at + strlen(name), NULL);
}

/* A sample is "TIME ringkeep-audit queue: .. size=N enqueued=N ..", after such a line for the part
 * of the queue that is on disk. */
static void take_line(const char *line, uint64_t *on_disk, struct rsyslog_queue *q)
{
    static const char memory[] = " " RSYSLOG_ACTION " queue: ";
    static const char disk[] = " " RSYSLOG_ACTION " queue[DA]: ";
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
    struct stat st;
    uint64_t on_disk = 0;
    *out = (struct rsyslog_queue){ .samples = 0 };
    FD_SCOPED fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &st) != 0) {
        return;
    }
    const ssize_t got = pread(fd, text, TAIL, st.st_size > TAIL ? st.st_size - TAIL : 0);
    text[got > 0 ? got : 0] = '\0';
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
