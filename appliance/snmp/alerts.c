/* SPDX-License-Identifier: Apache-2.0 */
/* Evaluates the alerts of metric.def for SNMP, as deploy/monitoring/alerts.yml does for
 * Prometheus. */
#include "appliance/snmp/snmp.h"

#define MINUTE_MS 60000u
#define MINUTES 10u

enum test { ABOVE, BELOW, RISES };

struct rule {
    const char *metric;
    enum test test;
    double bound;
    uint64_t lasts_ms;
    uint64_t since_ms; /* when the condition became true; 0 while it is false */
    /* For RISES: a ring of one sample per minute. Once it is full, the oldest is at `next`. */
    double minute[MINUTES];
    unsigned next, minutes;
    uint64_t minute_ms;
};

static struct snmp_alert alerts[] = {
#define CRITICAL "critical"
#define WARNING "warning"
#define VALUE(name, type, object, source, help)
#define SERIES(name, type, labels, writer, help)
#define ALERT(name, severity, metric, test, bound, seconds, text) { #name, severity, text, false },
#include "appliance/monitoring/metric.def"
#undef ALERT
};
#define ALERTS (sizeof alerts / sizeof alerts[0])

static struct rule rules[ALERTS] = {
#define ALERT(name, severity, metric, test, bound, seconds, text)                                  \
    { #metric, test, bound, UINT64_C(1000) * (seconds), 0, { 0 }, 0, 0, 0 },
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
#undef ALERT
};

const struct snmp_alert *snmp_alerts(unsigned *count)
{
    if (count != NULL) {
        *count = ALERTS;
    }
    return alerts;
}

/* Returns a counter's increase over ten minutes. A lower value means that it restarted from 0. */
static double risen(struct rule *r, double value, uint64_t now_ms)
{
    const unsigned oldest = r->minutes < MINUTES ? 0 : r->next;
    const double before = r->minutes == 0 ? value : r->minute[oldest];
    if (r->minutes == 0 || now_ms - r->minute_ms >= MINUTE_MS) {
        r->minute[r->next] = value;
        r->next = (r->next + 1) % MINUTES;
        if (r->minutes < MINUTES) {
            r->minutes++;
        }
        r->minute_ms = now_ms;
    }
    if (value < before) {
        return value;
    }
    return value - before;
}

static bool holds(struct rule *r, double value, uint64_t now_ms)
{
    if (r->test == RISES) {
        return risen(r, value, now_ms) > r->bound;
    }
    if (r->test == ABOVE) {
        return value > r->bound;
    }
    return value < r->bound;
}

/* An alert keeps its state while its metric is unknown. */
void snmp_alerts_check(const struct snmp_numbers *n,
                       uint64_t now_ms,
                       void (*on_change)(const struct snmp_alert *a))
{
    for (unsigned i = 0; i < ALERTS; i++) {
        double value = 0;
        if (!snmp_numbers_find(n, rules[i].metric, &value)) {
            continue;
        }
        const bool active = holds(&rules[i], value, now_ms);
        if (!active) {
            rules[i].since_ms = 0;
        } else if (rules[i].since_ms == 0) {
            rules[i].since_ms = now_ms;
        }
        const bool raised = active && now_ms - rules[i].since_ms >= rules[i].lasts_ms;
        if (raised != alerts[i].raised) {
            alerts[i].raised = raised;
            on_change(&alerts[i]);
        }
    }
}
