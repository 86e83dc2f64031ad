/* SPDX-License-Identifier: Apache-2.0 */
/* `cluster load`: asks every member for its load history and sums them. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/handlers.h"
#include "appliance/command/request.h"
#include "appliance/limits.h"
#include "appliance/audit/export/query.h"
#include "appliance/state/load.h"

#include <peer.pb-c.h>

struct survey {
    struct load_sum sum;
    unsigned waiting;
    char missing[LIMIT_MEMBERS * (LIMIT_NAME + 2) + 1];
    struct cluster_member member[LIMIT_MEMBERS];
    struct question {
        struct admin_request *r;
        const char *name;
    } question[LIMIT_MEMBERS];
};

static void release(struct admin_request *r)
{
    struct survey *s = r->state;
    if (--s->waiting > 0) {
        return;
    }
    admin_number(r, "step_s", LIMIT_LOAD_STEP_S);
    admin_text(r, "missing", s->missing);
    for (unsigned i = 0; i < LIMIT_LOAD_STEPS; i++) {
        const struct load_step *step = &s->sum.step[i];
        if (s->sum.members[i] == 0) {
            continue;
        }
        admin_row_begin(r);
        admin_number(r, "time", (s->sum.first + i) * LIMIT_LOAD_STEP_S);
        admin_number(r, "operations", step->operations);
        admin_number(r, "errors", step->errors);
        admin_number(r, "latency_us",
                     step->operations == 0 ? 0 : step->time_ns / step->operations / 1000);
        admin_number(r, "members", s->sum.members[i]);
        admin_row_end(r);
    }
    admin_done(r);
}

static void on_answer(void *arg, enum err e, struct bytes answer)
{
    const struct question *q = arg;
    struct survey *s = q->r->state;
    const size_t used = strlen(s->missing);
    if (e != ERR_OK || load_add(&s->sum, answer) != ERR_OK) {
        (void)snprintf(s->missing + used, sizeof s->missing - used, "%s%s", used == 0 ? "" : ", ",
                       q->name);
    }
    release(q->r);
}

void admin_cluster_load(struct admin_request *r)
{
    Ringkeep__AuditQuery q = RINGKEEP__AUDIT_QUERY__INIT;
    struct survey *s = admin_state(r, sizeof *s, NULL);
    if (s == NULL) {
        return;
    }
    const unsigned count = cluster_members(r->a->cluster, s->member, LIMIT_MEMBERS);
    q.has_load = q.load = 1;
    s->sum.first = clock_wall_s(r->a->clock) / LIMIT_LOAD_STEP_S + 1 - LIMIT_LOAD_STEPS;
    s->waiting = count + 1;
    for (unsigned i = 0; i < count; i++) {
        const struct cluster_member *m = &s->member[i];
        s->question[i] = (struct question){ r, m->name };
        if (m->self || m->alive) {
            audit_query_send(r->a, m->self ? 0 : m->raft_id, &q, on_answer, &s->question[i]);
        } else {
            on_answer(&s->question[i], ERR_UNREACHABLE, bytes_of(NULL, 0));
        }
    }
    release(r);
}
