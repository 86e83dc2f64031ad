/* SPDX-License-Identifier: Apache-2.0 */
/* Lines are collected, and written once per loop iteration. Lines that cannot be written are kept
 * and retried. */
#include "gateway/common/access_log.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/file.h"
#include "base/histogram.h"
#include "base/log.h"
#include "gateway/limits.h"
#include "gateway/common/writer.h"

#define LABELS "protocol=\"%s\",operation=\"%s\",status=\"%u\""

struct counter {
    const char *protocol, *operation;
    unsigned status;
    uint64_t requests, items;
    struct histogram durations;
};

struct access_log {
    const char *path;
    int fd;
    bool broken;
    struct writer pending;
    uint64_t second;
    char time[TIME_TEXT]; /* `second` as text */
    struct counter counters[LIMIT_GATEWAY_COUNTERS];
    size_t counter_count;
};

void access_log_reopen(struct access_log *l)
{
    int fd;
    if (l->path[0] == '\0') {
        fd = fcntl(STDOUT_FILENO, F_DUPFD_CLOEXEC, 0);
    } else {
        fd = open(l->path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    }
    if (fd < 0) {
        log_error("cannot open the access log %s: %s", l->path, strerror(errno));
        return;
    }
    file_close(&l->fd);
    l->fd = fd;
}

enum err access_log_open(const char *path, struct access_log **out)
{
    struct access_log *l = calloc(1, sizeof(*l));
    if (l == NULL) {
        return ERR_NOMEM;
    }
    l->path = path;
    l->fd = -1;
    access_log_reopen(l);
    if (l->fd < 0) {
        free(l);
        return ERR_CONFIG;
    }
    *out = l;
    return ERR_OK;
}

struct access_measures access_begin(void)
{
    const struct clock *clock = clock_system();
    return (struct access_measures){ .begun_ns = clock->mono_ns(clock->impl) };
}

void access_note_version(struct access_measures *m, uint32_t version)
{
    if (version != 0 && (m->lowest_version == 0 || version < m->lowest_version)) {
        m->lowest_version = version;
    }
    if (version > m->highest_version) {
        m->highest_version = version;
    }
}

static void count(struct access_log *l, const struct access_entry *e, uint64_t duration_us)
{
    struct counter *c = l->counters, *end = c + l->counter_count;
    while (c < end && (c->status != e->status || strcmp(c->operation, e->operation) != 0 ||
                       strcmp(c->protocol, e->protocol) != 0)) {
        c++;
    }
    if (c == l->counters + LIMIT_GATEWAY_COUNTERS) {
        return;
    }
    if (c == end) {
        *c = (struct counter){ .protocol = e->protocol,
                               .operation = e->operation,
                               .status = e->status };
        l->counter_count++;
    }
    c->requests++;
    c->items += e->items;
    histogram_add(&c->durations, duration_us * 1000, 1);
}

static void write_field(struct writer *w, const char *start, const char *value)
{
    if (value != NULL && value[0] != '\0') {
        writer_text(w, start);
        writer_string(w, value);
    }
}

static void write_measures(struct writer *w, const struct access_measures *m, uint64_t us)
{
    const char fraction[] = { '.', (char)('0' + us / 100 % 10), (char)('0' + us / 10 % 10),
                              (char)('0' + us % 10) };
    if (m->highest_version != 0) {
        writer_text(w, ",\"key_version\":");
        writer_number(w, m->highest_version);
    }
    if (m->lowest_version != m->highest_version) {
        writer_text(w, ",\"lowest_key_version\":");
        writer_number(w, m->lowest_version);
    }
    writer_text(w, ",\"duration_ms\":");
    writer_number(w, us / 1000);
    writer_bytes(w, bytes_of(fraction, sizeof(fraction)));
}

void access_log_add(struct access_log *l, const struct access_entry *entry)
{
    struct writer *w = &l->pending;
    const uint64_t now = clock_wall_s(clock_system());
    const uint64_t duration_us = (access_begin().begun_ns - entry->measures.begun_ns) / 1000;
    count(l, entry, duration_us);
    if (l->broken && entry->failed && entry->items == 0) {
        return; /* refused requests must not grow the unwritten backlog */
    }
    if (now != l->second) {
        l->second = now;
        (void)time_text(now, l->time);
    }
    write_field(w, "{\"time\":", l->time);
    write_field(w, ",\"protocol\":", entry->protocol);
    write_field(w, ",\"operation\":", entry->operation);
    write_field(w, ",\"request_id\":", entry->request_id);
    write_field(w, ",\"peer\":", entry->peer);
    write_field(w, ",\"accessor\":", entry->accessor);
    write_field(w, ",\"name\":", entry->name);
    write_field(w, ",\"mount\":", entry->mount);
    write_field(w, ",\"key\":", entry->key);
    write_field(w, ",\"subject\":", entry->subject);
    write_measures(w, &entry->measures, duration_us);
    writer_text(w, ",\"items\":");
    writer_number(w, entry->items);
    writer_text(w, ",\"status\":");
    writer_number(w, entry->status);
    writer_text(w, entry->failed ? ",\"ok\":false}\n" : ",\"ok\":true}\n");
}

void access_log_flush(struct access_log *l)
{
    struct buf *text = &l->pending.text;
    while (text->size > 0) {
        const ssize_t written = write(l->fd, text->data, text->size);
        if (written > 0) {
            buf_consume(text, (size_t)written);
        } else if (written == 0 || errno != EINTR) {
            if (!l->broken) {
                log_error("cannot write the access log, so requests are refused: %s",
                          strerror(errno));
            }
            l->broken = true;
            return;
        }
    }
    if (l->pending.failed) {
        log_error("access log lines were lost for lack of memory");
    }
    l->broken = l->pending.failed = false;
}

bool access_log_works(const struct access_log *l)
{
    return !l->broken;
}

void access_log_metrics(const struct access_log *l,
                        const char *name,
                        bool items,
                        struct writer *out)
{
    for (const struct counter *c = l->counters; c < l->counters + l->counter_count; c++) {
        writer_format(out, "%s{" LABELS "} %" PRIu64 "\n", name, c->protocol, c->operation,
                      c->status, items ? c->items : c->requests);
    }
}

void access_log_durations(const struct access_log *l, const char *name, struct writer *out)
{
    for (const struct counter *c = l->counters; c < l->counters + l->counter_count; c++) {
        char labels[160];
        (void)snprintf(labels, sizeof(labels), LABELS, c->protocol, c->operation, c->status);
        out->failed = out->failed || histogram_print(&c->durations, name, labels, &out->text,
                                                     LIMIT_GATEWAY_RESPONSE) != ERR_OK;
    }
}
