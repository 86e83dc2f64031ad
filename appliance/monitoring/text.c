/* SPDX-License-Identifier: Apache-2.0 */
/* Formats the rows of metric.def as Prometheus text:
 * https://prometheus.io/docs/instrumenting/exposition_formats */
#include <math.h>
#include <stdio.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/monitoring/internal.h"
#include "base/text.h"

/* -- helpers for the `source` column of metric.def -- */

/* Returns NAN, which omits the metric, if the value is unavailable. A zero could raise an alert. */
static double monitoring_if(bool available, int value)
{
    if (available) {
        return (double)value;
    }
    return (double)NAN;
}

static double monitoring_age(uint64_t s)
{
    if (s == UINT64_MAX) {
        return (double)INFINITY;
    }
    return (double)s;
}

static uint64_t monitoring_lag(const struct monitoring_reported *t)
{
    if (!(t->raft.commit_index > t->raft.visible_index)) {
        return 0;
    }
    return t->raft.commit_index - t->raft.visible_index;
}

static bool monitoring_is_wrong(const struct monitoring_reported *t)
{
    const struct cluster_member *self = monitoring_self(t);
    const bool scrubbed = t->scrub.differs || t->scrub.damaged > 0 || t->scrub.error != ERR_OK;
    return t->damaged || t->raft.stuck_index != 0 || scrubbed || (self != NULL && self->differs);
}

static unsigned monitoring_shortage(const struct monitoring_reported *t)
{
    const struct cluster_member *self = monitoring_self(t);
    if (self == NULL) {
        return 0;
    }
    return (unsigned)self->space;
}

/* -- formatting lines -- */

static enum err put(struct buf *out, const char *text, int size)
{
    REQUIRE(!(size < 0), ERR_TOO_LARGE);
    return buf_append(out, bytes_of(text, (size_t)size), LIMIT_METRICS);
}

/* Formats a sample value. Integers are written in full, without a fraction or exponent. */
static int number(double value, char *out, size_t size)
{
    if (isinf(value)) {
        return snprintf(out, size, value > 0 ? "+Inf" : "-Inf");
    }
    const bool is_integer = value > -1e15 && value < 1e15 && trunc(value) == value;
    return snprintf(out, size, is_integer ? "%.0f" : "%.9g", value);
}

enum err monitoring_sample(struct buf *out, const char *name, const char *labels, double value)
{
    char line[MONITORING_LABEL + 256], text[40];
    if (isnan(value)) {
        return ERR_OK;
    }
    (void)number(value, text, sizeof text);
    const bool bare = labels[0] == '\0';
    const int n = snprintf(line, sizeof line, "%s%s%s%s %s\n", name, bare ? "" : "{", labels,
                           bare ? "" : "}", text);
    return put(out, line, n < (int)sizeof line ? n : -1);
}

static enum err head(struct buf *out, const char *name, const char *type, const char *help)
{
    char text[512];
    const int n =
        snprintf(text, sizeof text, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
    return put(out, text, n < (int)sizeof text ? n : -1);
}

void monitoring_label(const char *text, char out[MONITORING_LABEL])
{
    const unsigned char *at = (const unsigned char *)text;
    size_t used = 0;
    while (*at != '\0' && used + 6 < MONITORING_LABEL) {
        uint32_t code = 0;
        const size_t size = text_character(bytes_of_text((const char *)at), 0, &code);
        if (size == 0 || *at < ' ' || *at == 0x7f) {
            used += (size_t)snprintf(out + used, MONITORING_LABEL - used, "\\\\x%02x", *at++);
            continue;
        }
        if (*at == '\\' || *at == '"') {
            out[used++] = '\\';
        }
        memcpy(out + used, at, size);
        used += size;
        at += size;
    }
    out[used] = '\0';
}

/* -- expanding metric.def -- */

static enum err put_value(
    struct buf *out, const char *name, const char *type, const char *help, double value)
{
    if (isnan(value)) {
        return ERR_OK;
    }
    TRY(head(out, name, type, help));
    return monitoring_sample(out, name, "", value);
}

static enum err put_values(const struct monitoring_snapshot *f, struct buf *out)
{
    const struct monitoring_reported *t = &f->reported;
    const struct monitoring_seen *s = &f->seen;
    const struct {
        const char *name, *type, *help;
        double value;
    } rows[] = {
#define GAUGE "gauge"
#define COUNTER "counter"
#define BALANCE "gauge"
#define HISTOGRAM "histogram"
#define VALUE(name, type, object, source, help) { #name, type, help, (double)(source) },
#define SERIES(name, type, labels, writer, help)
#define ALERT(name, severity, metric, test, bound, seconds, text)
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        TRY(put_value(out, rows[i].name, rows[i].type, rows[i].help, rows[i].value));
    }
    return ERR_OK;
}

enum err monitoring_text(struct monitoring *w, const struct monitoring_snapshot *f, struct buf *out)
{
    static const struct {
        const char *name, *type, *help;
        monitoring_series *write;
    } rows[] = {
#define VALUE(name, type, object, source, help)
#define SERIES(name, type, labels, writer, help) { #name, type, help, monitoring_series_##writer },
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
#undef ALERT
    };
    TRY(put_values(f, out));
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const size_t before = out->size;
        TRY(head(out, rows[i].name, rows[i].type, rows[i].help));
        const size_t headed = out->size;
        TRY(rows[i].write(w, f, rows[i].name, out));
        if (out->size == headed) {
            out->size = before;
        }
    }
    return ERR_OK;
}
