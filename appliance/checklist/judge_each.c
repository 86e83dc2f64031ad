/* SPDX-License-Identifier: Apache-2.0 */
/* Combines the remarks of members that each judge themselves into one verdict. */
#include <string.h>

#include "appliance/checklist/internal.h"

/* Returns one text of a member's remark, or NULL if it has none to contribute. */
typedef const char *(*remark_part)(const struct facts *f, enum check_id id);

static bool fails(const struct remark *r)
{
    return !r->passes && !r->unknown;
}

static const char *or_usual(const char *text, const char *usual)
{
    return text[0] != '\0' ? text : usual;
}

static const char *problem_of(const struct facts *f, enum check_id id)
{
    return fails(&f->own[id]) ? or_usual(f->own[id].problem, check_at(id)->problem) : NULL;
}

static const char *fix_of(const struct facts *f, enum check_id id)
{
    return fails(&f->own[id]) ? or_usual(f->own[id].fix, check_at(id)->fix) : NULL;
}

static const char *examined_of(const struct facts *f, enum check_id id)
{
    if (!f->has_remarks) {
        return "an older release looked only at its configuration";
    }
    return or_usual(f->own[id].examined, check_at(id)->examined);
}

/* The members that have the same text. */
struct group {
    const char *text;
    char members[CHECKLIST_NAMES];
    bool taken[LIMIT_MEMBERS]; /* by this group or an earlier one */
    bool is_only;
};

/* Advances to the next group, and returns false after the last. */
static bool next_group(const struct evidence *e,
                       enum check_id id,
                       remark_part part,
                       struct group *g)
{
    g->is_only = g->text == NULL;
    g->text = NULL;
    g->members[0] = '\0';
    for (unsigned i = 0; i < e->count; i++) {
        const char *text = e->facts[i] == NULL || g->taken[i] ? NULL : part(e->facts[i], id);
        if (text == NULL) {
            continue;
        }
        if (g->text != NULL && strcmp(text, g->text) != 0) {
            g->is_only = false;
            continue;
        }
        CHECK_APPEND(g->members, "%s%s", g->text == NULL ? "" : ", ", e->member[i].name);
        g->text = text;
        g->taken[i] = true;
    }
    return g->text != NULL;
}

void judge_each(const struct evidence *e, struct verdict *v)
{
    struct group problem = { 0 }, fix = { 0 }, examined = { 0 };
    bool any_passes = false, any_lapses = false;
    for (unsigned i = 0; i < e->count; i++) {
        const struct facts *f = verdict_facts(v, e, i);
        if (f == NULL) {
            continue;
        }
        any_passes = any_passes || f->own[v->id].passes;
        v->incomplete = v->incomplete || f->own[v->id].unknown;
        if (fails(&f->own[v->id])) {
            verdict_member(v, &e->member[i]);
            any_lapses = any_lapses || !f->own[v->id].early;
        }
    }
    v->differs = any_lapses && any_passes;
    while (next_group(e, v->id, problem_of, &problem)) {
        verdict_problem(v, "%s%s on %s", v->problem[0] == '\0' ? "" : "; ", problem.text,
                        problem.members);
    }
    if (next_group(e, v->id, fix_of, &fix)) { /* the next report has the next group's */
        verdict_fix(v, "%s", fix.text);
        CHECK_APPEND(v->fix_on, "%s", fix.members);
    }
    while (next_group(e, v->id, examined_of, &examined)) {
        verdict_examined(v, "%s%s", v->examined[0] == '\0' ? "" : "; ", examined.text);
        if (!examined.is_only) {
            verdict_examined(v, " (%s)", examined.members);
        }
    }
}
