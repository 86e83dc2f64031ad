/* SPDX-License-Identifier: Apache-2.0 */
/* The report of `ringkeep check`, and the parts that fill it: one for each of a member's
 * directories. As text, fields are printed at once, problems at the end. */
#ifndef RINGKEEP_APPLIANCE_CHECK_REPORT_H
#define RINGKEEP_APPLIANCE_CHECK_REPORT_H

#include <jansson.h>

#include "appliance/task/settings.h"
#include "base/repair.h"
#include "proto/finding.h"

/* The service's directory; its ringkeepd.conf is a link to the file in /etc. */
#define SERVICE_DIRECTORY "/var/lib/ringkeep"

/* The exit codes. */
enum check_result {
    CHECK_CONSISTENT = 0,
    CHECK_DAMAGED = 1,
    CHECK_INVALID = 2,
    CHECK_UNREADABLE = 3,
    CHECK_ABSENT = 5,
};

#define CHECK_PROBLEMS 64u /* listed; all are counted */

/* The remedy for damage that needs no operator. */
#define CHECK_START "start the member: it repairs this itself"

struct check_report {
    json_t *json; /* the object that check_end prints; NULL for text */
    const char
        *part; /* what is being checked: the subject of findings, and the start of their ids */
    unsigned damages;
    enum check_result worst; /* the result of the first problem */
    Ringkeep__Report *found; /* a finding's detail is the remedy for damage */
    struct repair_history history;
    uint64_t store_logged; /* from check_store: the index that the log must reach, or 0 */
};

void check_field(struct check_report *r, const char *name, const char *text);
void check_number(struct check_report *r, const char *name, uint64_t value);
/* Reports damage. `remedy` is CHECK_START or another constant that says what to do. */
void check_damage(struct check_report *r, const char *remedy, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Reports something that could not be checked or, with CHECK_CONSISTENT, a warning. */
#define check_problem(r, result, ...) check_fixable(r, result, NULL, __VA_ARGS__)
/* The same for a problem that the command resolves, which the sentence names. */
void check_fixable(struct check_report *r,
                   enum check_result result,
                   const char *const *command,
                   const char *format,
                   ...) __attribute__((format(printf, 4, 5)));
/* Prints the result, the problems and the repair history. Returns the exit code. */
int check_end(struct check_report *r);

/* The parts. The paths in `s` are resolved, and `dir` is the member's directory. */
struct store_verdict;
void check_store(struct check_report *r, const struct settings *s, struct store_verdict *out);
void check_tls(struct check_report *r, const struct settings *s, const struct store_verdict *v);
void check_log(struct check_report *r, const struct settings *s, const struct store_verdict *v);
void check_audit(struct check_report *r, const struct settings *s);
void check_core(struct check_report *r, const char *dir);
void check_owners(struct check_report *r, const char *dir, const struct settings *s);
/* Whether the directory was copied to its place, and no member has been started there since. */
bool check_is_copy(const char *dir, const struct settings *s);
/* Warns about a file that should hold a time, and whose loss is harmless. */
void check_time_file(struct check_report *r, const char *dir, const char *name);

#endif
