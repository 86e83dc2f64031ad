/* SPDX-License-Identifier: Apache-2.0 */
/* Stores wrapped responses. Functions block.
 *
 * A wrapping token is a credential for one use, so its record is `wrapped/ACCESSOR` among the
 * secret ids. Members and clients therefore keep it out of clones, archives and
 * synchronization. A restore of the entire cluster
 * cannot know which tokens were used, so a record is valid only in its recovery `epoch`.
 *
 * The other fields are `hash`, `owner`, `created`, `ttl`, `expires`, `path`, `status` and
 * `response`: the base64 of AES-256-GCM with a zero IV, under HK(token, "", "gateway/wrapped", "",
 * 32). */
#ifndef RINGKEEP_GATEWAY_AUTH_WRAPPED_H
#define RINGKEEP_GATEWAY_AUTH_WRAPPED_H

#include "gateway/auth/auth.h"

struct wrapped {
    json_t *record;
    char name[RECORD_NAME];
    uint64_t revision;
};
void wrapped_drop(struct wrapped *w);
#define WRAPPED_SCOPED __attribute__((cleanup(wrapped_drop))) struct wrapped

/* Completes a record that has `owner`, `ttl`, `path` and `status`, and stores it. */
enum err wrapped_issue(struct gateway_mount *m,
                       json_t *record,
                       struct bytes response,
                       struct credential *out) MUST_USE;
/* Returns ERR_NOTFOUND unless the token is valid. */
enum err wrapped_find(struct gateway_mount *m, const char *accessor, struct wrapped *out) MUST_USE;
enum err wrapped_decrypt(const struct wrapped *w, const char *token, struct buf *out) MUST_USE;
/* Deletes the record. All but one of the callers that have found it get ERR_NOTFOUND. */
enum err wrapped_spend(struct gateway_mount *m, const struct wrapped *w) MUST_USE;
enum err wrapped_revoke(struct gateway_mount *m, const char *accessor) MUST_USE; /* idempotent */

#endif
