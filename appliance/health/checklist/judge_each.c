/* SPDX-License-Identifier: Apache-2.0 */
/* Combines the remarks of members that each judge themselves into one verdict. */
#include <string.h>

#include "appliance/health/checklist/internal.h"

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

static const char *stated_problem_of(const struct facts *f, enum check_id id)
{
    return f->own[id].problem[0] != '\0' ? problem_of(f, id) : NULL;
}

static const char *examined_of(const struct facts *f, enum check_id id)
{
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
        check_append_name(g->members, &e->member[i]);
        g->text = text;
        g->taken[i] = true;
    }
    return g->text != NULL;
}

/* The fix is that of the first member with a problem. The next report has the next one's. */
static void add_fix(const struct evidence *e, struct verdict *v, remark_part problem)
{
    for (unsigned i = 0; i < e->count; i++) {
        if (e->facts[i] == NULL || problem(e->facts[i], v->id) == NULL) {
            continue;
        }
        const char *stated = e->facts[i]->own[v->id].fix;
        const char *fix = or_usual(stated, check_at(v->id)->fix);
        verdict_member(v, &e->member[i]);
        if (v->fix[0] == '\0') {
            verdict_fix(v, "%s", fix);
            v->fix_is_stated = stated[0] != '\0';
        }
        if (strcmp(v->fix, fix) == 0) {
            check_append_name(v->fix_on, &e->member[i]);
        }
    }
}

static void add_problems(const struct evidence *e, struct verdict *v, remark_part problem)
{
    struct group g = { 0 };
    while (next_group(e, v->id, problem, &g)) {
        verdict_problem(v, "%s%s on %s", v->problem[0] == '\0' ? "" : "; ", g.text, g.members);
    }
    add_fix(e, v, problem);
}

void judge_examined(const struct evidence *e, struct verdict *v)
{
    struct group g = { 0 };
    for (unsigned i = 0; i < e->count; i++) {
        v->incomplete = v->incomplete || (e->facts[i] != NULL && e->facts[i]->own[v->id].unknown);
    }
    while (next_group(e, v->id, examined_of, &g)) {
        verdict_examined(v, "%s%s", v->examined[0] == '\0' ? "" : "; ", g.text);
        if (!g.is_only) {
            verdict_examined(v, " (%s)", g.members);
        }
    }
}

bool judge_any_passes(const struct evidence *e, enum check_id id)
{
    for (unsigned i = 0; i < e->count; i++) {
        if (e->facts[i] != NULL && e->facts[i]->own[id].passes) {
            return true;
        }
    }
    return false;
}

void judge_remarks(const struct evidence *e, struct verdict *v)
{
    if (!v->found) {
        add_problems(e, v, stated_problem_of);
        v->where = v->found ? FIX_THERE : v->where;
    }
}

void judge_each(const struct evidence *e, struct verdict *v)
{
    bool any_lapses = false;
    for (unsigned i = 0; i < e->count; i++) {
        const struct facts *f = verdict_facts(v, e, i);
        any_lapses = any_lapses || (f != NULL && fails(&f->own[v->id]) && !f->own[v->id].early);
    }
    add_problems(e, v, problem_of);
    judge_examined(e, v);
    v->differs = any_lapses && judge_any_passes(e, v->id);
}
