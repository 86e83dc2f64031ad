/* SPDX-License-Identifier: Apache-2.0 */
/* The KMIP commands of ringkeep-gateway, and its periodic tasks. They block, and log why they
 * fail. `certificate` is the path of the owner's client certificate, or NULL. */
#ifndef RINGKEEP_GATEWAY_KMIP_ADMIN_H
#define RINGKEEP_GATEWAY_KMIP_ADMIN_H

#include "gateway/gateway.h"
#include "gateway/kmip/owners.h"

/* Imports all objects of a file, or none. The path "-" is standard input. */
enum err kmip_admin_import(struct gateway *g, const char *path, const char *certificate) MUST_USE;
/* `which` is a Unique Identifier, an earlier owner's subject or certificate, or "unowned". */
enum err kmip_admin_assign(struct gateway *g, const char *which, const char *certificate) MUST_USE;
/* Find the objects of owners, and give one owner's to another. These two do not log, and `why`
 * explains an ERR_REFUSED. */
enum err kmip_admin_find(const struct gateway *g,
                         const struct gateway_mount *m,
                         struct kmip_owned *owned,
                         size_t count) MUST_USE;
enum err kmip_admin_move(const struct gateway *g,
                         const struct gateway_mount *m,
                         const char *from,
                         const char *to,
                         char why[KMIP_TEXT]) MUST_USE;
/* Builds the index, and warns of objects that isolation hides from every client. Returns ERR_CONFIG
 * if clients may share keys, and isolate_clients is not stated. */
enum err kmip_admin_survey(const struct gateway *g, const struct gateway_mount *m);
/* Updates the index so that Locate has little to load. Returns the milliseconds until the next
 * call. */
unsigned kmip_admin_refresh(const struct gateway *g, const struct gateway_mount *m);

#endif
