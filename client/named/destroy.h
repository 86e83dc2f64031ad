/* SPDX-License-Identifier: Apache-2.0 */
/* Destroys an inventory's selected items, checking for refusals before the first change. */
#ifndef RINGKEEP_CLIENT_NAMED_DESTROY_H
#define RINGKEEP_CLIENT_NAMED_DESTROY_H

#include "client/guard.h"
#include "client/named/gather.h"

/* ERR_PROHIBITED for a part of a named key whose deletion is not allowed. */
enum err named_check_deletions(const struct record_store *s, const struct inventory *v) MUST_USE;
/* ERR_PROHIBITED if an item is not destroyable. It first deselects the certificates of a named key
 * that have another label or are not destroyable, since any user can add one. */
enum err named_check_destroyable(struct inventory *v) MUST_USE;
/* Runs named_check_destroyable, then obtains one approval for all keys if a rule requires it. */
enum err named_destroy_prepare(const struct record_store *s,
                               struct inventory *v,
                               struct client_grant *grant) MUST_USE;

/* Marks the revocations of the selected keys, and deselects the KMIP states that must outlast them
 * (client/named/revocation.h). Call it just before the transaction that destroys the items. */
enum err named_spare_revocations(const struct record_store *s, struct inventory *v) MUST_USE;

/* Destroys one item; never called for a key's readable record. ERR_NOTFOUND counts as success. */
typedef enum err (*named_destroy_cb)(void *arg, const struct inventory_item *item);
/* Destroys the selected items, keys first because a role or policy may forbid that. A key's record
 * comes last, and stays if the key has changed meanwhile (ERR_CONFLICT). */
enum err named_destroy_items(const struct record_store *s,
                             const struct inventory *v,
                             named_destroy_cb destroy,
                             void *arg) MUST_USE;

#endif
