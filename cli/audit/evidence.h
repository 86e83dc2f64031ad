/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the verified records of all of a cluster's logs, and finds the gaps: every reason why an
 * event may have happened although none of those records shows it. */
#ifndef RINGKEEP_CLI_AUDIT_EVIDENCE_H
#define RINGKEEP_CLI_AUDIT_EVIDENCE_H

#include <jansson.h>

#include "cli/audit/source.h"

#define AUDIT_EVIDENCE_TIME 24u

struct audit_evidence {
    struct audit_source *from;
    /* Receives each record decrypted, with the further fields "member" and "log". The order is
     * arbitrary, and damaged input can repeat a record. */
    enum err (*record)(void *arg, json_t *record);
    void *arg;
    const char *after; /* gaps that ended before this time are left out; "" keeps all */
    json_t *gaps;      /* the caller's array, which receives {reason, member, until, text} */
    char as_of[AUDIT_EVIDENCE_TIME]; /* receives the time of the newest head */
};
enum err audit_evidence_read(struct audit_evidence *v) MUST_USE;

/* Adds a gap. `member` may be NULL, and `until` is "" if the gap has no known end. */
__attribute__((format(printf, 5, 6))) enum err audit_evidence_gap(struct audit_evidence *v,
                                                                  const char *reason,
                                                                  const char *member,
                                                                  const char *until,
                                                                  const char *format,
                                                                  ...) MUST_USE;

#endif
