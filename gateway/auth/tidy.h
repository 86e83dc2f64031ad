/* SPDX-License-Identifier: Apache-2.0 */
/* What auth_tidy needs of the credentials' store. Any thread. */
#ifndef RINGKEEP_GATEWAY_AUTH_TIDY_H
#define RINGKEEP_GATEWAY_AUTH_TIDY_H

#include "gateway/auth/auth.h"

#define OWNER_SLOTS 16384u

/* The number of credentials per owner hash. */
struct credential_counts {
    unsigned slot[OWNER_SLOTS];
};
size_t credential_slot(const json_t *record);
unsigned credential_weight(const json_t *record);
void credential_counts_get(struct credential_counts *out);
/* Replaces the counts with those that were found, plus what was issued since `before`. */
void credential_counts_set(const struct credential_counts *before,
                           const struct credential_counts *found);
/* Whether a record of this name in SPACE_TOKEN or SPACE_SECRET_ID is a credential. */
bool credential_is_name(const char *space, const char *name);
/* Like store_read, for a value that is at hand. */
enum err store_parse(struct bytes value, json_t **out) MUST_USE;
/* The name of a login method's record in SPACE_MOUNT (mounts.c). */
void method_record_name(const char *path, char out[RECORD_NAME]);

#endif
