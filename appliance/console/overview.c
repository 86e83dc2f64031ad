/* SPDX-License-Identifier: Apache-2.0 */
/* The console's overview page, built from the `status` and `cluster load` commands. */
#include "appliance/console/internal.h"
#include "proto/state.h"
#include "proto/status.h"

#include <admin.pb-c.h>

struct problems {
    json_t *list; /* critical problems come first */
    size_t critical;
    bool outage; /* the cluster cannot write, which makes every problem critical */
};

static void add_problem(void *arg, const char *problem, const char *detail, bool critical)
{
    struct problems *p = arg;
    critical = critical || p->outage;
    (void)json_array_insert_new(p->list, critical ? p->critical++ : json_array_size(p->list),
                                json_pack("{ss ss ss}", "severity",
                                          critical ? "critical" : "warning", "text", problem,
                                          "detail", detail));
}

static void put_steps(json_t *overview, const Ringkeep__AdminReply *reply)
{
    json_t *steps = json_array(), *advice = json_array(), *into = steps;
    for (size_t i = 0; i < reply->n_fields; i++) {
        const Ringkeep__AdminField *f = reply->fields[i];
        if (strcmp(f->name, "advice") == 0) {
            into = advice;
        } else if (strcmp(f->name, "next") == 0) {
            (void)json_array_append_new(into, json_string(f->text));
        }
    }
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
        console_put(member, "serving", json_boolean(status_serves(reply, reply->rows[i])));
        console_put(member, "lacks_core", json_boolean(status_lacks_core(reply->rows[i])));
        console_put(member, "self", json_boolean(status_is_self(reply, reply->rows[i])));
    }
}

static void on_load(struct console_task *t, json_t *result)
{
    console_put(t->held, "load", result == NULL ? json_null() : json_incref(result));
    console_reply(t, json_incref(t->held));
}

static void on_status(struct console_task *t, json_t *result)
{
    char verdict[STATUS_LINE];
    const enum state_health level = status_verdict(t->reply, verdict);
    struct problems p = { .list = json_array(), .outage = level != STATE_HEALTH_DEGRADED };
    json_t *members = json_object_get(result, "rows");
    (void)status_problems(&p, t->reply, add_problem);
    annotate(members, t->reply);
    t->held = json_pack("{ss ss so sO sO}", "level", state_health_text(level), "verdict", verdict,
                        "problems", p.list, "members", members, "status", result);
    (void)json_object_del(result, "rows");
    put_steps(t->held, t->reply);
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
