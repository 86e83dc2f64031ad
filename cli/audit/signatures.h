/* SPDX-License-Identifier: Apache-2.0 */
/* The part of `audit search` that compares documents with the signatures of marked keys. */
#ifndef RINGKEEP_CLI_AUDIT_SIGNATURES_H
#define RINGKEEP_CLI_AUDIT_SIGNATURES_H

#include <jansson.h>

#include "cli/audit/source.h"

struct audit_question {
    struct audit_source *from;
    const char *after, *before; /* the period; "" leaves that end open */
    const char *digest;         /* in hexadecimal, in place of --signed; or NULL */
    /* Whether the record names a wanted key. All copies of that key are then wanted too. */
    bool (*selects)(const void *arg, const json_t *record);
    const void *arg;
};
/* Answers --signed or --known, and sets the exit code. */
enum err audit_signatures_answer(const struct audit_question *q) MUST_USE;

/* Prints the answer, which has the fields of --json, and adds the names behind its ids
 * (audit_signatures_report.c). */
void audit_signatures_report(struct cli *s, json_t *answer);

#endif
