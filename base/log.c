/* SPDX-License-Identifier: Apache-2.0 */
/* Formats each log line on the stack and emits it with one write(2), so that lines from different
 * threads do not interleave. Any thread reads the settings of log_init, of which only the level
 * changes later. A line that cannot be written is dropped, because logging must never make the
 * caller fail or wait. */
#include "base/log.h"

#include <errno.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "base/utc.h"

#define MESSAGE_SIZE 1024u
#define LINE_SIZE 4096u /* PIPE_BUF: a write of this size to a pipe is not torn */
#define CUT "..."

static const char *log_component = "ringkeep";
static _Atomic enum log_level log_threshold = LOG_LEVEL_INFO;
static bool log_json;
static bool log_journal; /* standard error is systemd's journal */

/* A line under construction. It is truncated if too long, leaving space for `"}` and a newline. */
struct line {
    char text[LINE_SIZE];
    size_t size;
    bool full;
};

static void put_raw(struct line *l, const char *text)
{
    const size_t size = strlen(text);
    if (l->full || size > LINE_SIZE - 16 - l->size) {
        l->full = true;
        return;
    }
    memcpy(l->text + l->size, text, size);
    l->size += size;
}

/* Escapes control characters, the backslash and everything that is not ASCII
 * as \xNN; within quotes also the quote. JSON doubles the backslash, so the
 * escaped text is the same in both forms. */
static void put_escaped(struct line *l, const char *text, bool quoted)
{
    const char *slash = log_json ? "\\\\" : "\\";
    char chunk[16];
    for (const char *at = text; *at != '\0' && !l->full; at++) {
        const unsigned char c = (unsigned char)*at;
        if (c == '\\') {
            snprintf(chunk, sizeof(chunk), "%s%s", slash, slash);
        } else if (c < 0x20 || c > 0x7e) {
            snprintf(chunk, sizeof(chunk), "%sx%02x", slash, (unsigned)c);
        } else if (c == '"' && (quoted || log_json)) {
            snprintf(chunk, sizeof(chunk), "\\\"");
        } else {
            snprintf(chunk, sizeof(chunk), "%c", c);
        }
        put_raw(l, chunk);
    }
}

static void put_time(struct line *l)
{
    struct timespec now = { 0 };
    char date[32] = "";
    char text[48];
    (void)clock_gettime(CLOCK_REALTIME, &now);
    (void)utc_format((uint64_t)now.tv_sec, "%Y-%m-%dT%H:%M:%S", date, sizeof(date));
    snprintf(text, sizeof(text), "%s.%03ldZ", date, now.tv_nsec / 1000000);
    put_raw(l, text);
}

/* Starts the line with its syslog priority, such as <3>, if it goes to systemd's journal. */
static void put_priority(struct line *l, const char *level)
{
    static const char *const names[] = { "error", "warn", "security", "info", "debug" };
    static const char *const marks[] = { "<3>", "<4>", "<5>", "<6>", "<7>" };
    for (size_t i = 0; log_journal && i < sizeof(names) / sizeof(names[0]); i++) {
        put_raw(l, strcmp(level, names[i]) == 0 ? marks[i] : "");
    }
}

/* Writes the time, level and component, as text or as JSON members. */
static void put_head(struct line *l, const char *level)
{
    put_priority(l, level);
    put_raw(l, log_json ? "{\"time\":\"" : "");
    put_time(l);
    put_raw(l, log_json ? "\",\"level\":\"" : " ");
    put_raw(l, level);
    put_raw(l, log_json ? "\",\"component\":\"" : " ");
    put_escaped(l, log_component, false);
    put_raw(l, log_json ? "\"" : "");
}

static void put_member(struct line *l, const char *name, const char *value)
{
    put_raw(l, log_json ? ",\"" : " ");
    put_raw(l, name);
    put_raw(l, log_json ? "\":\"" : "=\"");
    put_escaped(l, value == NULL ? "" : value, true);
    put_raw(l, "\"");
}

/* Terminates and writes the line. Truncation happens inside a value, so a quote closes it. */
static void emit(struct line *l, bool in_value)
{
    if (l->full) {
        l->full = false;
        if (l->size > LINE_SIZE - 16) {
            l->size = LINE_SIZE - 16;
        }
        memcpy(l->text + l->size, CUT, sizeof(CUT) - 1);
        l->size += sizeof(CUT) - 1;
        if (log_json || in_value) {
            l->text[l->size++] = '"';
        }
    }
    if (log_json) {
        l->text[l->size++] = '}';
    }
    l->text[l->size++] = '\n';
    size_t done = 0;
    while (done < l->size) {
        const ssize_t n = write(STDERR_FILENO, l->text + done, l->size - done);
        if (n < 0 && errno != EINTR) {
            return;
        }
        if (n > 0) {
            done += (size_t)n;
        }
    }
}

/* JOURNAL_STREAM identifies the journal's file, since stderr may have been redirected elsewhere. */
static bool is_journal(void)
{
    const char *stream = getenv("JOURNAL_STREAM");
    char ours[64];
    struct stat s;
    if (stream == NULL || fstat(STDERR_FILENO, &s) != 0) {
        return false;
    }
    (void)snprintf(ours, sizeof ours, "%llu:%llu", (unsigned long long)s.st_dev,
                   (unsigned long long)s.st_ino);
    return strcmp(stream, ours) == 0;
}

void log_init(const char *component, enum log_level level, bool json)
{
    log_journal = is_journal();
    log_component = component;
    log_threshold = level;
    log_json = json;
}

static const char *const level_names[] = { "error", "warn", "info", "debug" };

void log_set_level(enum log_level level)
{
    log_threshold = level;
}

bool log_level_find(const char *name, enum log_level *out)
{
    for (unsigned i = 0; i < sizeof(level_names) / sizeof(level_names[0]); i++) {
        if (strcmp(name, level_names[i]) == 0) {
            *out = (enum log_level)i;
            return true;
        }
    }
    return false;
}

static void put_operation(struct line *l, uint64_t op)
{
    char text[40];
    if (op != 0) {
        (void)snprintf(text, sizeof text,
                       log_json ? ",\"op\":\"" LOG_OPERATION "\"" : " op=" LOG_OPERATION, op);
        put_raw(l, text);
    }
}

void log_line(enum log_level level, uint64_t op, const char *format, ...)
{
    char message[MESSAGE_SIZE];
    struct line l;
    const int saved = errno;
    va_list arguments;
    if (level > log_threshold) {
        return;
    }
    va_start(arguments, format);
    const int n = vsnprintf(message, sizeof(message), format, arguments);
    va_end(arguments);
    if (n < 0) {
        snprintf(message, sizeof(message), "cannot format a log message");
    } else if ((size_t)n >= sizeof(message)) {
        memcpy(message + sizeof(message) - sizeof(CUT), CUT, sizeof(CUT));
    }
    l.size = 0;
    l.full = false;
    put_head(&l, level_names[level]);
    put_operation(&l, op);
    put_raw(&l, log_json ? ",\"message\":\"" : " ");
    put_escaped(&l, message, false);
    if (!l.full) {
        put_raw(&l, log_json ? "\"" : "");
    }
    emit(&l, false);
    errno = saved;
}

static void put_optional(struct line *l, const char *name, const char *value)
{
    if (value != NULL) {
        put_member(l, name, value);
    }
}

void log_event(const struct log_event *event)
{
    struct line l;
    char unreported[24];
    const int saved = errno;
    l.size = 0;
    l.full = false;
    (void)snprintf(unreported, sizeof unreported, "%" PRIu64, event->unreported);
    put_head(&l, "security");
    put_operation(&l, event->op);
    put_member(&l, "note", "not the audit");
    put_member(&l, "class", event->class_name);
    put_member(&l, "who", event->who);
    put_optional(&l, "client", event->client);
    put_optional(&l, "keyring", event->keyring);
    put_optional(&l, "key", event->key);
    put_optional(&l, "unsaid", event->unreported == 0 ? NULL : unreported);
    put_member(&l, "code", event->code);
    put_member(&l, "what", event->what); /* last, because it may be truncated */
    emit(&l, true);
    errno = saved;
}

void log_security(const char *class_name, const char *who, const char *what, const char *code)
{
    log_event(
        &(struct log_event){ .class_name = class_name, .who = who, .what = what, .code = code });
}
