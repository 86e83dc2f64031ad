/* SPDX-License-Identifier: Apache-2.0 */
/* The parts of `audit search` that concern keys: it finds a key by its name, and explains why a log
 * has no record of a use. */
#ifndef RINGKEEP_CLI_AUDIT_USES_H
#define RINGKEEP_CLI_AUDIT_USES_H

#include <jansson.h>

#include "cli/cli.h"

/* Sets *ids to a new JSON object whose keys are the object ids of the live and deleted keys of this
 * name, and says on standard error which keys that leaves out. Labels are sealed, so this logs in
 * to the keyring. *ids stays NULL if `keyring` is NULL or no password can be had, and is empty if
 * there is no such key. */
enum err audit_uses_find_key(struct cli *s,
                             const char *keyring,
                             const char *name,
                             json_t **ids) MUST_USE;
/* Whether the record concerns one of those objects, or a named key of this name. */
bool audit_uses_is_of_key(const json_t *record, const char *name, const json_t *ids);
/* Fails, and says what is needed, unless the key's objects were found. */
enum err audit_uses_require_key(struct cli *s, const char *name, const json_t *ids) MUST_USE;

/* When the searched logs recorded every successful use. Initialize it to zero. */
#define AUDIT_USES_TIME 32u
struct audit_coverage {
    json_int_t n;                  /* the last record's number */
    bool on;                       /* at that record */
    bool ended_off;                /* an earlier log ended without recording */
    char began[AUDIT_USES_TIME];   /* when recording last began in any log, or "" */
    char stopped[AUDIT_USES_TIME]; /* when it last stopped */
};
/* Call it for each record, in the order of its log. */
void audit_coverage_add(struct audit_coverage *c, const json_t *record);
/* Explains an empty result on standard error. `after` is the start of the searched period, or "".
 */
void audit_coverage_explain(struct cli *s, const struct audit_coverage *c, const char *after);

#endif
