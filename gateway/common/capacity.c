/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers when and how often the limits of capacity.def were reached. Any thread. */
#include "gateway/common/capacity.h"

#include <stdatomic.h>
#include <stdio.h>

#include "base/clock.h"
#include "base/limits.h"
#include "base/log.h"

#define LOG_MS 60000u      /* between two log lines about one limit */
#define SHOWN_MS 86400000u /* how long `check` reports one */

static const struct {
    const char *label, *owner, *things, *remedy;
} limits[GATEWAY_LIMITS] = {
#define CAPACITY(id, ...) { __VA_ARGS__ },
#include "gateway/common/capacity.def"
};

static struct event {
    _Atomic uint64_t count, maximum, reached_ms, quiet_until_ms;
} events[GATEWAY_LIMITS];

const char *gateway_limit_text(enum gateway_limit id)
{
    static _Thread_local char text[LIMIT_ERROR_TEXT];
    (void)snprintf(text, sizeof text, "%s has reached its limit of %" PRIu64 " %s: %s",
                   limits[id].owner, (uint64_t)events[id].maximum, limits[id].things,
                   limits[id].remedy);
    return text;
}

const char *gateway_limit_reached(enum gateway_limit id, uint64_t maximum)
{
    struct event *e = &events[id];
    const uint64_t now_ms = clock_boot_ms(clock_system());
    uint64_t quiet_until_ms = e->quiet_until_ms;
    e->maximum = maximum;
    e->reached_ms = now_ms;
    const uint64_t count = ++e->count;
    const char *text = gateway_limit_text(id);
    if (now_ms >= quiet_until_ms &&
        atomic_compare_exchange_strong(&e->quiet_until_ms, &quiet_until_ms, now_ms + LOG_MS)) {
        log_warn("%s count=%" PRIu64, text, count);
    }
    return text;
}

void gateway_limits_metrics(const char *name, struct writer *w)
{
    for (enum gateway_limit id = 0; id < GATEWAY_LIMITS; id++) {
        writer_format(w, "%s{limit=\"%s\"} %" PRIu64 "\n", name, limits[id].label,
                      (uint64_t)events[id].count);
    }
}

/* The table's texts need no escapes. */
void gateway_limits_findings(struct writer *w)
{
    const char *separator = "";
    writer_text(w, "{\"reached\":[");
    for (enum gateway_limit id = 0; id < GATEWAY_LIMITS; id++) {
        const uint64_t count = events[id].count, reached_ms = events[id].reached_ms;
        const uint64_t age_ms = clock_boot_ms(clock_system()) - reached_ms;
        if (count > 0 && age_ms < SHOWN_MS) {
            writer_format(w, "%s\"", separator);
            writer_text(w, gateway_limit_text(id));
            writer_format(w, " (last seen %" PRIu64 " min ago)\"", age_ms / 60000);
            separator = ",";
        }
    }
    writer_text(w, "]}\n");
}
