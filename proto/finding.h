/* SPDX-License-Identifier: Apache-2.0 */
/* Findings: what `status`, the checklist, `client doctor` and both `check` commands report. They
 * are collected in a Report (proto/table/admin.proto). Programs decide by a finding's id, severity
 * and command; its sentence is only for people. docs/reference/findings.md lists the ids. */
#ifndef RINGKEEP_PROTO_FINDING_H
#define RINGKEEP_PROTO_FINDING_H

#include <stdarg.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

typedef struct Ringkeep__Finding Ringkeep__Finding;
typedef struct Ringkeep__MemberVerdict Ringkeep__MemberVerdict;
typedef struct Ringkeep__Report Ringkeep__Report;

#define FINDING_TEXT 4096u

/* Members send these numbers. */
enum finding_severity {
    FINDING_OK,
    FINDING_ADVICE, /* a step that lowers a risk */
    FINDING_TODO,   /* a step that is due */
    FINDING_WARNING,
    FINDING_CRITICAL,
};

/* What finding_add appends to the sentence of a finding that has a command. */
enum finding_ending { FINDING_RUN, FINDING_RUN_THERE, FINDING_AS_IS };

/* All but the sentence. Only the id is required. */
struct finding {
    const char *id;
    enum finding_severity severity;
    const char *subject, *detail;
    const char *const *command; /* ends with NULL */
    enum finding_ending ending;
};
#define WORDS(...) ((const char *const[]){ __VA_ARGS__, NULL })
#define RINGKEEP(...) WORDS("ringkeep", __VA_ARGS__)

/* Adds a copy to *report, which it creates if that is NULL. Returns NULL if memory runs out. */
Ringkeep__Finding *finding_add(Ringkeep__Report **report, struct finding f, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
Ringkeep__Finding *finding_addv(Ringkeep__Report **report,
                                struct finding f,
                                const char *format,
                                va_list arguments) __attribute__((format(printf, 3, 0)));
/* Add the other parts of a report in the same way. */
bool report_add_note(Ringkeep__Report **report, const char *title, const char *text);
bool report_add_member(Ringkeep__Report **report, const Ringkeep__MemberVerdict *verdict);
bool report_set_verdict(Ringkeep__Report **report, const char *verdict, const char *summary);
void report_free(Ringkeep__Report **report);
#define REPORT_SCOPED __attribute__((cleanup(report_free))) Ringkeep__Report

/* Every sentence passes through this function. It has a file of its own, so that a test program
 * can link another (tests/lib/reworded.h). */
void finding_sentence(char out[FINDING_TEXT], const char *format, va_list arguments)
    __attribute__((format(printf, 2, 0)));

/* Returns a label as a command's word, or the placeholder if it would be read as an option or has
 * a control character. */
const char *finding_word(const char *label, const char *placeholder);
size_t finding_count(const char *const *command); /* 0 for NULL */
/* Writes the words as a line for a POSIX shell, and returns `out`. */
const char *finding_line(const char *const *words, size_t count, char out[FINDING_TEXT]);
/* Continues a text outside a report with "run: " and the command, unless that is NULL. */
void finding_append_run(char *text, size_t capacity, const char *const *command);
/* Splits a line into words, for the checklist, whose members exchange lines. A line that is more
 * than a list of words becomes the argument of `sh -c`. The result points into *out and `line`. */
struct finding_words {
    const char *word[64];
    char text[FINDING_TEXT];
};
const char *const *finding_split(const char *line, struct finding_words *out);

#endif
