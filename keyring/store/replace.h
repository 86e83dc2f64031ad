/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a member a new store directory when its own is damaged or has been deleted
 * (docs/internals/replication.md 10). */
#ifndef RINGKEEP_KEYRING_STORE_REPLACE_H
#define RINGKEEP_KEYRING_STORE_REPLACE_H

#include "keyring/store/store.h"

/* Creates and opens a placeholder in dir/number, and names it in CURRENT. That is a store without
 * rows that is marked as damaged, so that only a state of at least `index` replaces it. `dir` must
 * hold no other store that is still needed. */
enum err store_placeholder_open(
    const char *dir, unsigned number, uint64_t index, uint64_t now_s, struct store **out) MUST_USE;
bool store_view_is_placeholder(const struct store_view *v);

/* Whether the open file has been deleted, or another has taken its name. Any thread. */
bool store_is_unlinked(struct store *s);
/* Copies the open file into a new directory and names that in CURRENT, because the file ends with
 * the process and may be the only copy. Nothing can be written afterward: the process must exit.
 * Any thread but the writer's. */
enum err store_rescue(struct store *s) MUST_USE;

/* A number that changes whenever store_adopt replaces the state. Never 0. Any thread. */
unsigned store_generation(struct store *s);
unsigned store_view_generation(const struct store_view *v);
/* Makes store_adopt refuse until the store is closed, so that this generation can be marked as
 * damaged. Waits for an adoption in progress, and returns false if the generation has been
 * replaced. Any thread. */
bool store_pin(struct store *s, unsigned generation);

#endif
