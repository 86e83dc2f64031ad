/* SPDX-License-Identifier: Apache-2.0 */
/* What a policy's rule demands besides a capability. A set of constraints is a JSON object with the
 * names of Vault's notation. Pure functions. */
#ifndef RINGKEEP_GATEWAY_AUTH_CONSTRAINTS_H
#define RINGKEEP_GATEWAY_AUTH_CONSTRAINTS_H

#include <jansson.h>

#include "base/bytes.h"

struct constraint;
const struct constraint *constraint_named(const char *name); /* or NULL */
/* Sets *why if the value is invalid. */
enum err constraint_add(json_t *set,
                        const struct constraint *kind,
                        json_t *value,
                        const char **why) MUST_USE;
/* Merges a rule's set into that of its pattern. Creates *by_pattern when it is first needed. */
enum err constraints_merge(json_t **by_pattern, const char *pattern, const json_t *set) MUST_USE;
bool constraints_are_consistent(const json_t *set);
bool constraints_have_expired(const json_t *set, uint64_t now_s);

/* These return why a request is refused, as a static sentence, or NULL. */
const char *constraints_unsupported(const json_t *set, bool lists);
const char *constraints_check_wrapping(const json_t *set, uint64_t ttl_s);
/* `body` has passed fields_parse. */
const char *constraints_check_parameters(const json_t *set, struct bytes body);
/* `asked` is a list's `limit`, or NULL. Sets the most names that it may return, or 0 for all. */
const char *constraints_check_page(const json_t *set, const char *asked, uint32_t *limit);

#endif
