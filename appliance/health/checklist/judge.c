/* SPDX-License-Identifier: Apache-2.0 */
/* The table of checks, and the functions with which a judge writes its verdict. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "appliance/health/checklist/internal.h"
#include "base/location.h"
#include "base/shell_word.h"

static const struct check checks[CHECK_COUNT] = {
#define CHECK(id, name, kind, judge, where, requirement, problem, fix, examined)                   \
    { name, KIND_##kind, FIX_##where, judge_##judge, requirement, problem, fix, examined },
#include "appliance/health/checklist/checks.def"
};

const struct check *check_at(enum check_id id)
{
    return &checks[id];
}

enum check_id check_named(struct bytes name)
{
    enum check_id id = 0;
    while (id < CHECK_COUNT && !bytes_equal(name, bytes_of_text(checks[id].name))) {
        id++;
    }
    return id;
}

void check_judge(enum check_id id, const struct evidence *e, struct verdict *out)
{
    const struct check *check = &checks[id];
    *out = (struct verdict){ .id = id, .where = check->where };
    check->judge(e, out);
    if (out->found && out->problem[0] == '\0') {
        verdict_problem(out, "%s%s%s", check->problem, out->members[0] == '\0' ? "" : " on ",
                        out->members);
    }
    if (out->found && out->fix[0] == '\0') {
        verdict_fix(out, "%s", check->fix);
    }
    if (out->examined[0] == '\0') {
        verdict_examined(out, "%s", check->examined);
    }
}

void check_append(char *text, size_t capacity, const char *format, ...)
{
    const size_t used = strlen(text);
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(text + used, capacity - used, format, arguments);
    va_end(arguments);
}

void check_append_name(char list[CHECKLIST_NAMES], const struct cluster_member *m)
{
    check_append(list, (size_t)CHECKLIST_NAMES, "%s%s", list[0] == '\0' ? "" : ", ", m->name);
}

const struct facts *verdict_facts(struct verdict *v, const struct evidence *e, unsigned i)
{
    v->incomplete = v->incomplete || e->facts[i] == NULL;
    return e->facts[i];
}

void verdict_member(struct verdict *v, const struct cluster_member *m)
{
    check_append_name(v->members, m);
    v->found = true;
}

void verdict_location(struct verdict *v,
                      const struct cluster_member *m,
                      const char *what,
                      uint32_t location)
{
    if (location_is_volatile(location)) {
        verdict_problem(v, "%s%s of %s is %s", v->found ? "; " : "", what, m->name,
                        location_text(location));
        verdict_member(v, m);
        v->imminent = true;
        v->where = FIX_THERE;
    }
}

void verdict_fix_word(struct verdict *v, const char *before, const char *word)
{
    char quoted[SHELL_WORD_SIZE(LIMIT_NAME)];
    verdict_fix(v, "%s%s", before,
                shell_word_or(word, "NAME", SHELL_QUOTES_IF_NEEDED, quoted, sizeof quoted));
}
