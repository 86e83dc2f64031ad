/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of the members, their hosts and their cores. */
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "base/address.h"
#include "cluster/health/tolerance.h"
#include "proto/audit/audit.h"

#define VOTERS_WANTED 3u
#define CLOCKS_APART_S 5

void judge_mtk(const struct evidence *e, struct verdict *v)
{
    for (unsigned i = 0; i < e->count; i++) {
        if (e->facts[i] != NULL) {
            verdict_location(v, &e->member[i], "the MTK", e->facts[i]->mtk_location);
        }
    }
    if (v->found) {
        verdict_fix(v, MOVE_OTHER_MTK);
        verdict_examined(v, "looked at where each MTK was at its core's start");
        return;
    }
    judge_remarks(e, v);
    if (v->found) {
        verdict_problem(v, ": attach its medium or put a copy back, or else replace the member "
                           "before it stops");
        judge_examined(e, v);
        v->imminent = true;
    } else {
        judge_each(e, v);
    }
}

void judge_auditor(const struct evidence *e, struct verdict *v)
{
    judge_each(e, v);
    if (v->fix_is_stated) {
        v->where = FIX_THERE;
    }
}

void judge_core_user(const struct evidence *e, struct verdict *v)
{
    judge_each(e, v);
    if (v->found) {
        v->problem[0] = '\0';
        verdict_problem(v,
                        "the core shares the daemon's user on %s: replace each such member "
                        "with one that root sets up",
                        v->members);
    }
}

void judge_cluster_auditor(const struct evidence *e, struct verdict *v)
{
    judge_each(e, v);
    v->differs = false;
    for (unsigned i = 0; i < e->count && v->found; i++) {
        const struct facts *f = e->facts[i];
        v->differs |=
            f != NULL && f->own[CHECK_AUDITOR].is_set_up && f->own[CHECK_CLUSTER_AUDITOR].passes;
    }
    if (v->differs) {
        v->problem[0] = v->fix[0] = '\0';
        verdict_problem(v,
                        "%s %s not have the cluster's Auditor: the Auditor there must change to "
                        "that one's password",
                        v->members, strchr(v->members, ',') == NULL ? "does" : "do");
        verdict_fix(v, "ringkeep auditor password");
        v->where = FIX_THERE;
    }
}

void judge_answers(const struct evidence *e, struct verdict *v)
{
    for (unsigned i = 0; i < e->count; i++) {
        const struct cluster_member *m = &e->member[i];
        if (e->facts[i] == NULL) {
            verdict_problem(v, "%s%s does not answer", v->found ? "; " : "", m->name);
            verdict_member(v, m);
        }
    }
}

void judge_health(const struct evidence *e, struct verdict *v)
{
    for (unsigned i = 0; i < e->count; i++) {
        const struct facts *f = verdict_facts(v, e, i);
        if (f == NULL || f->problem[0] == '\0') {
            continue;
        }
        bool repeated = false;
        for (unsigned before = 0; before < i; before++) {
            repeated = repeated || (e->facts[before] != NULL &&
                                    strcmp(e->facts[before]->problem, f->problem) == 0);
        }
        if (!repeated) {
            verdict_problem(v, "%s%s reports that %s", v->found ? "; " : "", e->member[i].name,
                            f->problem);
        }
        verdict_member(v, &e->member[i]);
    }
}

/* Stopped members are the usual cause. For any other, `status` has the remedy. */
static void judge_tolerance(const struct evidence *e, struct verdict *v)
{
    if (tolerance_of(e->member, e->count) > 0) {
        return;
    }
    for (unsigned i = 0; i < e->count; i++) {
        const struct cluster_member *m = &e->member[i];
        if (m->vote == REPLICA_VOTER && !m->self && !m->alive) {
            verdict_member(v, m);
        }
    }
    if (v->found) {
        verdict_problem(v, "without %s, the cluster cannot afford another failure", v->members);
        verdict_fix(v, "%s", check_at(CHECK_UNCHECKED)->fix);
        v->where = FIX_THERE;
    } else {
        verdict_problem(v, "a disk or the network keeps voters from working, so the cluster cannot "
                           "afford another failure");
        verdict_fix(v, "%s", check_at(CHECK_HEALTH)->fix);
    }
}

void judge_voters(const struct evidence *e, struct verdict *v)
{
    const struct cluster_member *non_voting = NULL;
    unsigned voters = 0;
    for (unsigned i = 0; i < e->count; i++) {
        if (e->member[i].vote == REPLICA_VOTER) {
            voters++;
        } else if (e->member[i].non_voting) {
            non_voting = &e->member[i];
        }
    }
    v->found = voters < VOTERS_WANTED;
    if (v->found && non_voting != NULL) {
        verdict_fix_word(v, "ringkeep member promote ", non_voting->name);
    } else if (!v->found) {
        judge_tolerance(e, v);
    }
}

static bool share_host(const char *one, const char *other)
{
    char host[2][LIMIT_ADDRESS];
    unsigned port = 0;
    if (settings_is_local(one) && settings_is_local(other)) {
        return true;
    }
    return address_split(one, host[0], sizeof host[0], &port) == ERR_OK &&
           address_split(other, host[1], sizeof host[1], &port) == ERR_OK &&
           strcasecmp(host[0], host[1]) == 0;
}

void judge_hosts(const struct evidence *e, struct verdict *v)
{
    for (unsigned i = 0; i < e->count; i++) {
        const struct facts *f = e->facts[i];
        bool shares = f != NULL && !f->own[v->id].passes;
        for (unsigned k = 0; k < e->count && !shares; k++) {
            shares = k != i && share_host(e->member[i].peer_address, e->member[k].peer_address);
        }
        if (shares) {
            verdict_member(v, &e->member[i]);
        }
        if (f == NULL && v->examined[0] == '\0') {
            verdict_examined(v, "only compared the addresses of members that did not answer");
        }
    }
    if (v->examined[0] == '\0') {
        judge_examined(e, v);
    }
    if (v->found) {
        verdict_problem(v, "%s share a host: replace them with members on separate machines",
                        v->members);
    }
}

/* Nothing shows which of two clocks is wrong, so the finding names both. */
void judge_clocks(const struct evidence *e, struct verdict *v)
{
    for (unsigned i = 0; i < e->count; i++) {
        const struct facts *f = verdict_facts(v, e, i);
        for (unsigned k = 0; f != NULL && k < e->count; k++) {
            const struct facts *other = e->facts[k];
            if (other != NULL && (f->ahead_min_s > other->ahead_max_s + CLOCKS_APART_S ||
                                  other->ahead_min_s > f->ahead_max_s + CLOCKS_APART_S)) {
                verdict_member(v, &e->member[i]);
                break;
            }
        }
    }
}

/* -- settings that all cores should share -- */

typedef bool (*facts_alike)(const struct facts *one, const struct facts *other);

/* Names the members outside the largest group of alike ones, and returns a member of that group.
 * In a tie, this member's group wins. */
static unsigned find_minority(const struct evidence *e, struct verdict *v, facts_alike alike)
{
    unsigned model = 0, largest = 0;
    for (unsigned i = 0; i < e->count; i++) {
        unsigned size = 0;
        const struct facts *f = verdict_facts(v, e, i);
        if (f == NULL) {
            continue;
        }
        for (unsigned k = 0; k < e->count; k++) {
            if (e->facts[k] != NULL && alike(f, e->facts[k])) {
                size++;
            }
        }
        if (size > largest || (size == largest && e->member[i].self)) {
            largest = size;
            model = i;
        }
    }
    for (unsigned i = 0; i < e->count && e->facts[model] != NULL; i++) {
        if (e->facts[i] != NULL && !alike(e->facts[i], e->facts[model])) {
            verdict_member(v, &e->member[i]);
        }
    }
    v->differs = v->found;
    return model;
}

static bool policies_alike(const struct facts *one, const struct facts *other)
{
    return memcmp(&one->policies, &other->policies, sizeof one->policies) == 0;
}

/* Adds the policy to the verdict if a member has another value. Returns whether setting the wanted
 * one is destructive. */
static bool note_policy(const struct evidence *e,
                        struct verdict *v,
                        const struct policy_row *row,
                        uint32_t wanted)
{
    char name[LIMIT_NAME];
    bool differs = false, destroys = false;
    for (unsigned i = 0; i < e->count; i++) {
        if (e->facts[i] != NULL && e->facts[i]->policies.value[row->number] != wanted) {
            differs = true;
            destroys |= policy_destroys(row, e->facts[i]->policies.value[row->number], wanted);
        }
    }
    if (differs) {
        policy_name(row, name);
        verdict_problem(v, " %s=%u", name, wanted);
        verdict_fix(v, " --policy %s=%u", name, wanted);
    }
    return destroys;
}

void judge_policies(const struct evidence *e, struct verdict *v)
{
    const unsigned model = find_minority(e, v, policies_alike);
    bool destroys = false;
    if (!v->found) {
        return;
    }
    verdict_problem(v, "the HSM policies of %s differ from those of %s, which has", v->members,
                    e->member[model].name);
    verdict_fix(v, "ringkeep policy set");
    for (unsigned number = 0; number < POLICY_NUMBERS; number++) {
        const struct policy_row *row = policy_find(POLICY_OF_HSM, number);
        if (row != NULL) {
            destroys |= note_policy(e, v, row, e->facts[model]->policies.value[number]);
        }
    }
    if (destroys) {
        verdict_problem(v, "; a member must be removed for that change, and then join again");
        verdict_fix(v, " --dry-run");
    }
}

/* `hold` is set for each member, and `logmanage` is always on. */
static unsigned shared_classes(const struct facts *f)
{
    return f->classes & AUDIT_CHOICES & ~((unsigned)AUDIT_HOLD | AUDIT_LOGMANAGE);
}

/* A core that has just joined gets the class `first` a moment later, with the cluster's version. */
static unsigned awaited_classes(const struct facts *f)
{
    const bool is_new =
        !f->own[CHECK_AUDITOR].is_set_up && (f->classes & AUDIT_CHOICES) == AUDIT_INITIAL;
    return is_new ? AUDIT_FIRST : 0;
}

static bool classes_alike(const struct facts *one, const struct facts *other)
{
    const unsigned awaited = awaited_classes(one) | awaited_classes(other);
    return (shared_classes(one) | awaited) == (shared_classes(other) | awaited);
}

/* The fix selects whatever any member records, because each core lets any Auditor add classes. */
void judge_classes(const struct evidence *e, struct verdict *v)
{
    const unsigned model = find_minority(e, v, classes_alike);
    char text[AUDIT_CHOICE_TEXT];
    unsigned all = 0;
    if (!v->found) {
        judge_remarks(e, v);
        return;
    }
    for (unsigned i = 0; i < e->count; i++) {
        if (e->facts[i] != NULL) {
            all |= shared_classes(e->facts[i]);
        }
        if (e->facts[i] != NULL && e->member[i].self) {
            all |= e->facts[i]->classes & AUDIT_HOLD;
        }
    }
    audit_choice_text(all, text);
    verdict_problem(v, "the audit classes of %s differ from those of %s", v->members,
                    e->member[model].name);
    verdict_fix(v, "ringkeep audit classes %s", text);
}
