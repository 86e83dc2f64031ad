/* SPDX-License-Identifier: Apache-2.0 */
/* sys/quotas/rate-limit. A quota is a document in the space `gateway/quota`, with the fields of the
 * API. Each gateway copies them into its own table (gateway/quota/table.h), so a request never
 * waits for the store, and the last known quotas stay in force while that cannot be read. */
#ifndef RINGKEEP_GATEWAY_AUTH_QUOTAS_H
#define RINGKEEP_GATEWAY_AUTH_QUOTAS_H

#include "gateway/auth/auth.h"

#define SPACE_QUOTA "gateway/quota"

extern const struct setting quota_settings[];

/* Creates the gateway's table, and keeps it up to date. Once per process. */
enum err quotas_start(struct api *api) MUST_USE;

enum err quotas_check(struct call *c, json_t *document);
/* Like document_write and document_delete, but the change is in force here when they return. */
enum err quotas_write(struct call *c);
enum err quotas_delete(struct call *c);

/* Charges a request, or fails it with status 429. Call it once the token is known, and before the
 * call's share stops being its address. Does not block. */
enum err quotas_admit(struct call *c) MUST_USE;
/* The same for a login that has proved its role, so that strangers cannot use up a role's quota.
 * Charges a call only once. */
enum err quotas_admit_login(struct call *c, const json_t *role) MUST_USE;

#endif
