/* SPDX-License-Identifier: Apache-2.0 */
/* Prints the report of `ringkeep check` as text or JSON. */
#include "appliance/check/report.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/utc.h"

static void put_string(const char *text)
{
    (void)putchar('"');
    for (; *text != '\0'; text++) {
        const unsigned char c = (unsigned char)*text;
        if (c == '"' || c == '\\') {
            (void)fprintf(stdout, "\\%c", c);
        } else if (c < 0x20 || c == 0x7f) {
            (void)fprintf(stdout, "\\u%04x", c);
        } else {
            (void)putchar(c);
        }
    }
    (void)putchar('"');
}

static void put_name(struct check_report *r, const char *name)
{
    if (r->json) {
        (void)fprintf(stdout, "%s\"%s\":", r->begun ? "," : "{", name);
    } else {
        (void)fprintf(stdout, "%-18s ", name);
    }
    r->begun = true;
}

void check_field(struct check_report *r, const char *name, const char *text)
{
    put_name(r, name);
    if (r->json) {
        put_string(text);
    } else {
        (void)fprintf(stdout, "%s\n", text);
    }
}

void check_number(struct check_report *r, const char *name, uint64_t value)
{
    put_name(r, name);
    (void)fprintf(stdout, "%llu%s", (unsigned long long)value, r->json ? "" : "\n");
}

static void __attribute__((format(printf, 3, 0)))
add(struct check_report *r, const char *remedy, const char *format, va_list arguments)
{
    if (r->problem_count < CHECK_PROBLEMS) {
        struct check_finding *f = &r->problems[r->problem_count++];
        f->remedy = remedy;
        (void)vsnprintf(f->text, sizeof f->text, format, arguments);
    }
}

void check_damage(struct check_report *r, const char *remedy, const char *format, ...)
{
    va_list arguments;
    r->damages++;
    va_start(arguments, format);
    add(r, remedy, format, arguments);
    va_end(arguments);
}

void check_problem(struct check_report *r, enum check_result result, const char *format, ...)
{
    va_list arguments;
    if (r->worst == CHECK_CONSISTENT) {
        r->worst = result;
    }
    va_start(arguments, format);
    add(r, NULL, format, arguments);
    va_end(arguments);
}

/* -- the end of the report -- */

/* "remedies" has one entry for each of "troubles", which is empty unless that is damage. */
static void end_json(const struct check_report *r)
{
    (void)fputs(",\"troubles\":[", stdout);
    for (unsigned i = 0; i < r->problem_count; i++) {
        (void)fputs(i == 0 ? "" : ",", stdout);
        put_string(r->problems[i].text);
    }
    (void)fputs("],\"remedies\":[", stdout);
    for (unsigned i = 0; i < r->problem_count; i++) {
        (void)fputs(i == 0 ? "" : ",", stdout);
        put_string(r->problems[i].remedy != NULL ? r->problems[i].remedy : "");
    }
    (void)fputs("],\"repair_history\":[", stdout);
    for (unsigned i = 0; i < r->history.count; i++) {
        const struct repair *p = &r->history.latest[i];
        (void)fprintf(stdout, "%s{\"number\":%llu,\"time\":%llu,\"kind\":\"%s\",\"cause\":",
                      i == 0 ? "" : ",", (unsigned long long)p->number,
                      (unsigned long long)p->time_s, repair_name(p->kind));
        put_string(p->cause);
        (void)putchar('}');
    }
    (void)fputs("]}\n", stdout);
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
    for (unsigned i = 0; i < r->problem_count; i++) {
        const struct check_finding *f = &r->problems[i];
        const bool shared = i + 1 < r->problem_count && f[1].remedy == f->remedy;
        (void)fprintf(stdout, "  %s\n", f->text);
        if (f->remedy != NULL && !shared) {
            (void)fprintf(stdout, "    remedy: %s\n", f->remedy);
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
    if (r->json) {
        end_json(r);
    } else {
        end_text(r);
    }
    if (fflush(stdout) != 0) {
        return CHECK_UNREADABLE;
    }
    return (int)result;
}
