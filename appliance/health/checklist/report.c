/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `status --production`. It judges only facts that were read after the request arrived. */
#include "appliance/health/checklist/internal.h"
#include "appliance/command/handlers.h"
#include "appliance/command/step.h"

#include <command.pb-c.h>

#define POLL_MS 5u

struct report {
    uint64_t since_ms;
    struct client_scan clients;
    struct evidence evidence;
};

static enum state_check result_of(const struct verdict *v, bool accepted)
{
    if (!v->found && !v->incomplete) {
        return STATE_CHECK_PASSED;
    }
    if (accepted) {
        return STATE_CHECK_ACCEPTED;
    }
    return v->found ? STATE_CHECK_FINDING : STATE_CHECK_UNCHECKED;
}

static const char *where_to_fix(const struct verdict *v)
{
    if (v->where == FIX_CLIENT && v->found) {
        return "each such client";
    }
    if (v->where != FIX_THERE) {
        return "";
    }
    return v->fix_on[0] != '\0' ? v->fix_on : v->members;
}

/* Every row has one, at the same position. */
static void put_finding(struct admin_request *r, const struct verdict *v, enum state_check result)
{
    static const enum finding_severity severities[] = { [STATE_CHECK_PASSED] = FINDING_OK,
                                                        [STATE_CHECK_ACCEPTED] = FINDING_ADVICE,
                                                        [STATE_CHECK_UNCHECKED] = FINDING_TODO,
                                                        [STATE_CHECK_FINDING] = FINDING_WARNING };
    const struct check *check = check_at(v->id);
    struct finding_words words;
    const struct finding f = { .id = check->name,
                               .severity = severities[result],
                               .subject = v->members,
                               .detail = v->examined,
                               .command = finding_split(v->fix, &words),
                               .ending = FINDING_AS_IS };
    if (finding_add(admin_report(r), f, "%s",
                    v->problem[0] != '\0' ? v->problem : check->requirement) == NULL) {
        r->failed_memory = true;
    }
}

static enum state_check put_check(struct admin_request *r,
                                  const struct evidence *e,
                                  enum check_id id)
{
    const struct check *check = check_at(id);
    ROW_SCOPED Ringkeep__FindingRow *row = NULL;
    struct verdict v;
    check_judge(id, e, &v);
    const bool accepted = rows_get_finding(e->view, bytes_of_text(check->name), &row) == ERR_OK &&
                          row->account != NULL;
    const enum state_check result = result_of(&v, accepted);
    admin_row_begin(r);
    admin_text(r, "check", check->name);
    admin_text(r, "result", state_check_text(result));
    admin_text(r, "requirement", check->requirement);
    admin_text(r, "examined", v.examined);
    admin_text(r, "members", v.members);
    admin_text(r, "problem", v.problem);
    admin_text(r, "fix", v.fix);
    admin_text(r, "fix_on", where_to_fix(&v));
    if (accepted) {
        admin_text(r, "accepted_by", row->account);
        admin_number(r, "accepted_at", row->accepted_s);
        admin_text(r, "reason", row->reason != NULL ? row->reason : "");
    }
    admin_row_end(r);
    put_finding(r, &v, result);
    return result;
}

static void reply(struct admin_request *r)
{
    struct report *p = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    unsigned findings = 0;
    bool ready = true;
    if (!admin_view(r, &view, &cluster)) {
        return;
    }
    survey_evidence(r->a, view, p->since_ms, &p->evidence);
    if (admin_argument(r, "scrape") != NULL) {
        admin_finish(r, scrape_put_targets(r, &p->evidence, cluster));
        return;
    }
    p->evidence.clients = &p->clients;
    for (enum check_id id = 0; id < CHECK_COUNT; id++) {
        const enum state_check result = put_check(r, &p->evidence, id);
        if (result == STATE_CHECK_FINDING) {
            findings++;
        }
        ready = ready && (result == STATE_CHECK_PASSED || result == STATE_CHECK_ACCEPTED);
    }
    admin_text(r, "label", cluster->label);
    admin_number(r, "findings", findings);
    admin_text(r, "ready", ready ? "yes" : "no");
    admin_done(r);
}

static void await_members(struct admin_request *r)
{
    const struct report *p = r->state;
    const uint64_t waited_ms = clock_mono_ms(r->a->clock) - p->since_ms;
    if (r->a->checklist == NULL || survey_refresh(r->a->checklist, p->since_ms) ||
        waited_ms >= CHECKLIST_WAIT_MS) {
        reply(r);
    } else {
        admin_later(r, POLL_MS + (unsigned)waited_ms / 4, await_members);
    }
}

static enum err scan_chunk(const struct appliance *a, struct report *p, bool *ended)
{
    STORE_VIEW_SCOPED *view = NULL;
    TRY(store_view_open(a->store, &view));
    p->clients.now_s = clock_wall_s(a->clock);
    return client_scan_step(&p->clients, view, ended);
}

static void scan_store(struct admin_request *r)
{
    struct report *p = r->state;
    bool ended = false;
    if (!admin_require(r, scan_chunk(r->a, p, &ended))) {
        return;
    }
    if (!ended) {
        admin_later(r, 1, scan_store);
        return;
    }
    p->since_ms = clock_mono_ms(r->a->clock);
    await_members(r);
}

void admin_status_production(struct admin_request *r)
{
    if (admin_state(r, sizeof(struct report), NULL) != NULL) {
        admin_read_barrier(r, scan_store);
    }
}
