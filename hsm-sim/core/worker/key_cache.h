/* SPDX-License-Identifier: Apache-2.0 */
/* The table of a worker's logins, by handle and in the order of their use. It grows to
 * LIMIT_KEY_CACHE entries while that many logins are busy, and shrinks again. keys.c fills the
 * entries. An entry's memory stays valid until key_cache_trim or key_cache_close. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_KEY_CACHE_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_KEY_CACHE_H

#include "base/bytes.h"

struct key_cache;
struct session_keys;

enum err key_cache_open(struct key_cache **out) MUST_USE;
void key_cache_close(struct key_cache *c); /* wipes all entries; accepts NULL */

/* Returns the handle's entry, or NULL. */
struct session_keys *key_cache_find(struct key_cache *c, uint64_t handle);
/* Returns an empty entry for a handle that has none, at the cost of the oldest entry if the table
 * is full. NULL if there is no memory. */
struct session_keys *key_cache_add(struct key_cache *c, uint64_t handle);
/* Makes an entry the most recently used one. */
void key_cache_touch(struct key_cache *c, struct session_keys *k);
/* Wipes an entry, which then belongs to no handle. */
void key_cache_remove(struct key_cache *c, struct session_keys *k);
/* Frees the entries beyond LIMIT_KEY_CACHE_IDLE that have not been used lately. */
void key_cache_trim(struct key_cache *c, uint64_t now_ms);

#endif
