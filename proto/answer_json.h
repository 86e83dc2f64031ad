/* SPDX-License-Identifier: Apache-2.0 */
/* Converts admin replies to JSON, as `ringkeep --json` prints and the REST API returns them. */
#ifndef RINGKEEP_PROTO_ANSWER_JSON_H
#define RINGKEEP_PROTO_ANSWER_JSON_H

#include <jansson.h>

#include "base/err.h"

struct Ringkeep__AdminReply;
struct Ringkeep__AdminRequest;

/* Builds {"ok": true, ..} with the fields typed as admin.def declares, and "rows" if the command
 * can return rows. Returns NULL if out of memory. */
json_t *answer_json(const char *command, const struct Ringkeep__AdminReply *reply);
/* Builds {"ok": false, "error": "NOTFOUND", "code": 8, "text": ..}. If text is NULL or empty, the
 * error's own text is used. */
json_t *answer_json_failure(enum err e, const char *text);
/* Builds the REST body for this request. Returns NULL if out of memory. */
json_t *answer_json_request(const struct Ringkeep__AdminRequest *request);
/* Returns the member's message, which is complete, or the error's general text if `text` is NULL
 * or empty. */
const char *answer_error_text(enum err e, const char *text);
/* Converts a finding, or those of a report that may be NULL (proto/finding.h). */
struct Ringkeep__Finding;
struct Ringkeep__Report;
json_t *answer_json_finding(const struct Ringkeep__Finding *f);
json_t *answer_json_findings(const struct Ringkeep__Report *report);

#endif
