/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the members that differ from the rest and the protections that have lapsed, for plain
 * `status` and the metrics. The store remembers a protection, so that it is still missed after the
 * last member that had it was replaced, and after a restore. */
#include "appliance/health/checklist/internal.h"
#include "appliance/command/step.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct marks {
    bool accepted, passed;
};

static struct marks marks_of(const struct store_view *view, const char *check)
{
    ROW_SCOPED Ringkeep__FindingRow *row = NULL;
    if (rows_get_finding(view, bytes_of_text(check), &row) != ERR_OK) {
        return (struct marks){ .accepted = false };
    }
    return (struct marks){ .accepted = row->account != NULL, .passed = row->passed != 0 };
}

bool checklist_is_accepted(const struct appliance *a, const char *check)
{
    STORE_VIEW_SCOPED *view = NULL;
    return store_view_open(a->store, &view) == ERR_OK && marks_of(view, check).accepted;
}

/* After a failure, the next round tries again. */
static void on_remembered(void *arg, enum err e, const struct outcome *outcome)
{
    struct checklist *c = arg;
    (void)e;
    (void)outcome;
    c->remembering = false;
    (void)checklist_release(c);
}

void lapses_remember(struct checklist *c, const struct facts *own)
{
    const struct appliance *a = c->task.a;
    STORE_VIEW_SCOPED *view = NULL;
    Ringkeep__FindingsMark m = RINGKEEP__FINDINGS_MARK__INIT;
    char *names[CHECK_COUNT];
    if (c->remembering || appliance_state(a) != CORE_AUTHORIZED) {
        return;
    }
    if (store_view_open(a->store, &view) != ERR_OK) {
        return;
    }
    for (enum check_id id = 0; id < CHECK_COUNT; id++) {
        if (check_at(id)->kind == KIND_REMEMBERED && own->own[id].passes &&
            !marks_of(view, check_at(id)->name).passed) {
            names[m.n_checks++] = wire_text(check_at(id)->name);
        }
    }
    if (m.n_checks == 0) {
        return;
    }
    m.checks = names;
    m.passed = 1;
    c->remembering = true;
    c->held++;
    task_extend(&c->task, CHECKLIST_WAIT_MS);
    const enum err e =
        task_send(&c->task, NULL, RINGKEEP__COMMAND__OP_FINDINGS_MARK, &m, on_remembered, c);
    if (e != ERR_OK) {
        c->remembering = false;
        c->held--;
    }
}

static void put_step(struct admin_request *r, const struct verdict *v)
{
    struct finding_words words;
    struct finding f = TODO(check_at(v->id)->name, v->members, finding_split(v->fix, &words));
    const char *contrast = "";
    const bool builds_on_each = v->id == CHECK_MTK || v->id == CHECK_AUTO_UNSEAL;
    if (check_at(v->id)->judge == judge_each || (builds_on_each && !v->imminent)) {
        contrast = v->differs ? ", unlike on other members" : ", so this protection has lapsed";
    }
    if (v->is_advice) {
        f.severity = FINDING_ADVICE;
    }
    f.ending = v->where == FIX_THERE ? FINDING_RUN_THERE : FINDING_RUN;
    admin_step(r, f, "%s%s; accept that with 'ringkeep status --accept %s', %s", v->problem,
               contrast, f.id, v->where == FIX_THERE ? "" : "or ");
}

/* Also adds the steps to the reply, unless r is NULL. */
static unsigned find_lapses(const struct appliance *a, struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct evidence e;
    struct verdict v;
    unsigned count = 0;
    if (a->checklist == NULL || store_view_open(a->store, &view) != ERR_OK) {
        return 0;
    }
    survey_evidence(a, view, 0, &e);
    for (enum check_id id = 0; id < CHECK_COUNT; id++) {
        if (check_at(id)->kind < KIND_COMPARED) {
            continue;
        }
        check_judge(id, &e, &v);
        const struct marks marks = marks_of(view, check_at(id)->name);
        const bool lapsed = v.differs || v.imminent || (v.found && marks.passed);
        if (lapsed && !marks.accepted) {
            count += v.is_advice ? 0 : 1;
            /* A sealed member refuses this check's fix, and has checklist_put_next_sealed. */
            if (r != NULL && (id != CHECK_AUTO_UNSEAL || appliance_state(a) == CORE_AUTHORIZED)) {
                put_step(r, &v);
            }
        }
    }
    if (r != NULL) {
        unsealing_put_advice(r, &e);
    }
    return count;
}

unsigned checklist_lapses(const struct appliance *a)
{
    return find_lapses(a, NULL);
}

void checklist_put_next(struct admin_request *r)
{
    (void)find_lapses(r->a, r);
}
