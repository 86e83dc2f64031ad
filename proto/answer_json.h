/* SPDX-License-Identifier: Apache-2.0 */
/* Answers of the admin doors as JSON: what `ringkeep --json` prints and what REST sends. */
#ifndef RINGKEEP_PROTO_ANSWER_JSON_H
#define RINGKEEP_PROTO_ANSWER_JSON_H

#include <jansson.h>

#include "base/err.h"

struct Ringkeep__AdminReply;
struct Ringkeep__AdminRequest;

/* {"ok": true, ..} with the fields, typed as the verb's names say, and "rows" where there may be
 * some. NULL: no memory. */
json_t *answer_json(const char *command, const struct Ringkeep__AdminReply *reply);
/* {"ok": false, "error": "NOTFOUND", "code": 8, "text": ..}. text NULL or "": the error's own. */
json_t *answer_json_failure(enum err e, const char *text);
/* The body by which REST takes this request. NULL: no memory. */
json_t *answer_json_request(const struct Ringkeep__AdminRequest *request);
/* An error and what the member says about it, as one sentence. advice may be NULL. */
void answer_sentence(enum err e, const char *advice, char *out, size_t size);

#endif
