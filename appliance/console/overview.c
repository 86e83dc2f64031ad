/* SPDX-License-Identifier: Apache-2.0 */
/* The console's overview page, built from the `status` and `cluster load` commands. */
#include "appliance/console/internal.h"
#include "proto/answer_json.h"
#include "proto/finding.h"
#include "proto/state.h"
#include "proto/status.h"

#include <admin.pb-c.h>

/* Sorts the findings into problems, of which the critical ones come first, steps and advice. */
static void put_findings(json_t *overview, const Ringkeep__Report *report)
{
    json_t *problems = json_array(), *steps = json_array(), *advice = json_array();
    /* Every problem is critical if the cluster cannot write. */
    const bool outage = state_health_of(report->verdict) != STATE_HEALTH_DEGRADED;
    size_t first = 0;
    for (size_t i = 0; i < report->n_findings; i++) {
        const Ringkeep__Finding *f = report->findings[i];
        const bool critical = outage || f->severity == FINDING_CRITICAL;
        if (f->severity < FINDING_WARNING) {
            (void)json_array_append_new(f->severity == FINDING_TODO ? steps : advice,
                                        answer_json_finding(f));
        } else {
            (void)json_array_insert_new(problems, critical ? first++ : json_array_size(problems),
                                        json_pack("{ss ss ss}", "severity",
                                                  critical ? "critical" : "warning", "text",
                                                  f->sentence, "detail", f->detail));
        }
    }
    console_put(overview, "problems", problems);
    console_put(overview, "steps", steps);
    console_put(overview, "advice", advice);
}

/* Adds `serving`, `self` and `lag` (log entries behind the most advanced member) to each row. */
static void annotate(const json_t *members, const Ringkeep__AdminReply *reply)
{
    json_int_t newest = 0;
    for (size_t i = 0; i < reply->n_rows; i++) {
        const json_int_t applied =
            json_integer_value(json_object_get(json_array_get(members, i), "applied"));
        if (applied > newest) {
            newest = applied;
        }
    }
    for (size_t i = 0; i < reply->n_rows; i++) {
        json_t *member = json_array_get(members, i);
        const json_t *applied = json_object_get(member, "applied");
        console_put(member, "lag",
                    json_is_integer(applied) ? json_integer(newest - json_integer_value(applied))
                                             : json_null());
        console_put(member, "serving", json_boolean(reply->report->members[i]->serves));
        console_put(member, "lacks_core", json_boolean(reply->report->members[i]->lacks_core));
        console_put(member, "self",
                    json_boolean(strcmp(status_row_text(reply->rows[i], "name"),
                                        status_text(reply, "name")) == 0));
    }
}

static void on_load(struct console_task *t, json_t *result)
{
    console_put(t->held, "load", result == NULL ? json_null() : json_incref(result));
    console_reply(t, json_incref(t->held));
}

static void on_status(struct console_task *t, json_t *result)
{
    const Ringkeep__AdminReply *reply = t->reply;
    json_t *members = json_object_get(result, "rows");
    annotate(members, reply);
    t->held = json_pack("{ss ss sO sO}", "level", reply->report->verdict, "verdict",
                        reply->report->summary, "members", members, "status", result);
    (void)json_object_del(result, "rows");
    put_findings(t->held, reply->report);
    if (!console_may(t, "cluster load")) { /* a refusal would be audited at every refresh */
        on_load(t, NULL);
        return;
    }
    t->may_fail = true;
    console_call(t, "cluster load", json_object(), on_load);
}

void console_overview(struct console_task *t)
{
    console_call(t, "status", json_object(), on_status);
}
