/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the report of `ringkeep check` as text or JSON. */
#include "appliance/check/report.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "admin.pb-c.h"
#include "base/utc.h"
#include "proto/answer_json.h"

/* A path or a damaged file may hold bytes that are not UTF-8, which JSON cannot carry. */
static json_t *string_of(const char *text)
{
    char plain[FINDING_TEXT];
    json_t *string = json_string(text);
    (void)snprintf(plain, sizeof plain, "%s", text);
    for (char *at = plain; *at != '\0'; at++) {
        *at = (char)((unsigned char)*at < 0x80 ? *at : '?');
    }
    return string != NULL ? string : json_string(plain);
}

void check_field(struct check_report *r, const char *name, const char *text)
{
    if (r->json != NULL) {
        (void)json_object_set_new(r->json, name, string_of(text));
    } else {
        (void)fprintf(stdout, "%-18s %s\n", name, text);
    }
}

void check_number(struct check_report *r, const char *name, uint64_t value)
{
    if (r->json != NULL) {
        (void)json_object_set_new(r->json, name, json_integer((json_int_t)value));
    } else {
        (void)fprintf(stdout, "%-18s %llu\n", name, (unsigned long long)value);
    }
}

static size_t count_of(const struct check_report *r)
{
    return r->found == NULL ? 0 : r->found->n_findings;
}

static void __attribute__((format(printf, 4, 0))) add(struct check_report *r,
                                                      enum check_result result,
                                                      struct finding f,
                                                      const char *format,
                                                      va_list arguments)
{
    static const char *const kinds[] = { [CHECK_CONSISTENT] = "warning",
                                         [CHECK_DAMAGED] = "damaged",
                                         [CHECK_INVALID] = "invalid",
                                         [CHECK_UNREADABLE] = "unreadable",
                                         [CHECK_ABSENT] = "absent" };
    char id[64];
    (void)snprintf(id, sizeof id, "%s-%s", r->part, kinds[result]);
    f.id = id;
    f.severity = result == CHECK_CONSISTENT ? FINDING_WARNING : FINDING_CRITICAL;
    f.subject = r->part;
    f.ending = FINDING_AS_IS;
    if (r->worst == CHECK_CONSISTENT) {
        r->worst = result;
    }
    if (count_of(r) < CHECK_PROBLEMS) {
        (void)finding_addv(&r->found, f, format, arguments);
    }
}

void check_damage(struct check_report *r, const char *remedy, const char *format, ...)
{
    va_list arguments;
    r->damages++;
    va_start(arguments, format);
    add(r, CHECK_DAMAGED, (struct finding){ .detail = remedy }, format, arguments);
    va_end(arguments);
}

void check_fixable(struct check_report *r,
                   enum check_result result,
                   const char *const *command,
                   const char *format,
                   ...)
{
    va_list arguments;
    va_start(arguments, format);
    add(r, result, (struct finding){ .command = command }, format, arguments);
    va_end(arguments);
}

/* -- the end of the report -- */

/* "remedies" has one entry for each of "troubles", which is empty unless that is damage. */
static void end_json(const struct check_report *r)
{
    json_t *troubles = json_array(), *remedies = json_array(), *history = json_array();
    for (size_t i = 0; i < count_of(r); i++) {
        (void)json_array_append_new(troubles, string_of(r->found->findings[i]->sentence));
        (void)json_array_append_new(remedies, string_of(r->found->findings[i]->detail));
    }
    for (unsigned i = 0; i < r->history.count; i++) {
        const struct repair *p = &r->history.latest[i];
        (void)json_array_append_new(history,
                                    json_pack("{sI sI ss so}", "number", (json_int_t)p->number,
                                              "time", (json_int_t)p->time_s, "kind",
                                              repair_name(p->kind), "cause", string_of(p->cause)));
    }
    (void)json_object_update_new(r->json, json_pack("{so so so so}", "troubles", troubles,
                                                    "remedies", remedies, "repair_history", history,
                                                    "findings", answer_json_findings(r->found)));
    (void)json_dumpf(r->json, stdout, JSON_COMPACT);
    (void)putchar('\n');
}

static void print_repair(const struct repair *p)
{
    char when[32];
    (void)utc_format(p->time_s, UTC_RFC3339, when, sizeof when);
    (void)fprintf(stdout, "  %s %s: %s\n", when, repair_name(p->kind), p->cause);
}

/* Consecutive problems with the same remedy share its line. */
static void end_text(const struct check_report *r)
{
    for (size_t i = 0; i < count_of(r); i++) {
        const Ringkeep__Finding *f = r->found->findings[i];
        const bool shared =
            i + 1 < count_of(r) && strcmp(r->found->findings[i + 1]->detail, f->detail) == 0;
        (void)fprintf(stdout, "  %s\n", f->sentence);
        if (f->detail[0] != '\0' && !shared) {
            (void)fprintf(stdout, "    remedy: %s\n", f->detail);
        }
    }
    if (r->history.count > 0) {
        (void)fputs("Latest repairs:\n", stdout);
    }
    for (unsigned i = 0; i < r->history.count; i++) {
        print_repair(&r->history.latest[i]);
    }
}

static const char *word_of(enum check_result result)
{
    switch (result) {
        case CHECK_CONSISTENT: return "sound";
        case CHECK_DAMAGED: return "DAMAGED";
        case CHECK_INVALID: return "INVALID";
        case CHECK_UNREADABLE:
        case CHECK_ABSENT: break;
    }
    return "not checked";
}

int check_end(struct check_report *r)
{
    const enum check_result result = r->damages > 0 ? CHECK_DAMAGED : r->worst;
    check_number(r, "damages", r->damages);
    check_field(r, "result", word_of(result));
    if (r->json != NULL) {
        end_json(r);
    } else {
        end_text(r);
    }
    if (fflush(stdout) != 0) {
        return CHECK_UNREADABLE;
    }
    return (int)result;
}
