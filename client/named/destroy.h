/* SPDX-License-Identifier: Apache-2.0 */
/* Destroys the selected items of an inventory, so that a refusal comes before the first change. */
#ifndef RINGKEEP_CLIENT_NAMED_DESTROY_H
#define RINGKEEP_CLIENT_NAMED_DESTROY_H

#include "client/guard.h"
#include "client/named/gather.h"

/* ERR_PROHIBITED for a part of a named key whose deletion is not allowed. */
enum err named_check_deletions(const struct record_store *s, const struct inventory *v) MUST_USE;
/* ERR_PROHIBITED if an item is not destroyable. It first deselects the certificates of a named key
 * that have another label or are not destroyable, since any user can add one. */
enum err named_check_destroyable(struct inventory *v) MUST_USE;
/* The same, and then obtains one approval for all items if a rule requires it. */
enum err named_destroy_prepare(const struct record_store *s,
                               struct inventory *v,
                               struct client_grant *grant) MUST_USE;

/* Destroys one item, except a key's record. ERR_NOTFOUND is ignored. */
typedef enum err (*named_destroy_cb)(void *arg, const struct inventory_item *item);
/* Starts with the items that a role or policy may forbid. A key's record comes last, and stays if
 * the key has changed meanwhile (ERR_CONFLICT). */
enum err named_destroy_items(const struct record_store *s,
                             const struct inventory *v,
                             named_destroy_cb destroy,
                             void *arg) MUST_USE;

#endif
