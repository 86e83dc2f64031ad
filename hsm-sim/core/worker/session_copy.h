/* SPDX-License-Identifier: Apache-2.0 */
/* Session copies that follow a stored key (proto/key/session_copy.h). As with any stored key, the
 * core relies on the daemon for the current blob. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_SESSION_COPY_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_SESSION_COPY_H

#include "hsm-sim/core/worker/internal.h"

/* Opens a copy for key_use_open, and gives it the stored key's state. ERR_NOTFOUND if another login
 * has destroyed that key. If this login did, the copy opens as an ordinary session key. */
enum err worker_copy_open(struct key_use *u,
                          struct bytes blob,
                          const struct seal_source *source,
                          unsigned sections) MUST_USE;
/* If `u` is a stored private or secret key, sets u->follows and u->origin for a copy of it. */
enum err worker_copy_begin(struct key_use *u) MUST_USE;
/* Does the same for a cloned session key, if it is a copy of DOMAIN_RECEIVE's `stored`. The caller
 * sets only u->worker and u->keys. */
enum err worker_copy_adopt(struct key_use *u,
                           const struct seal_opened *clone,
                           const struct container_header *from) MUST_USE;
/* Does the same for a key that a preview unpacks, whether or not the keyring has that key. */
enum err worker_copy_preview(struct key_use *u, const struct seal_opened *key) MUST_USE;
/* Completes a blob of *size bytes that was just sealed with `follows`, and updates *size. */
enum err worker_copy_link(const struct session_keys *keys,
                          const struct copy_origin *origin,
                          struct bytes attributes,
                          uint8_t *blob,
                          size_t capacity,
                          size_t *size) MUST_USE;
/* Adds a struct copy_destroyer to the reply, if copies can follow this object. */
enum err worker_copy_destroyer(struct key_use *u, struct answer *a) MUST_USE;

#endif
