/* SPDX-License-Identifier: Apache-2.0 */
/* Gives the core what it needs to make a session copy follow its stored key
 * (proto/key/session_copy.h). The core decides. Requires an open r->view. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_SESSION_COPY_H
#define RINGKEEP_APPLIANCE_OBJECT_SESSION_COPY_H

#include "appliance/object/ref.h"

/* Resolves a client's copy. out->row is its stored key, if that exists. */
enum err op_copy_resolve(struct request *r,
                         struct bytes blob,
                         bool rolled_over,
                         struct op_ref *out) MUST_USE;
/* Resolves an application's blob that is used as a key. The stored key may have a newer state. */
enum err op_copy_resolve_masked(struct request *r, struct bytes blob, struct op_ref *out) MUST_USE;
/* Finds the stored key that the one object of a cloning transfer may be a copy of. Leaves `out`
 * empty if there is none. */
enum err op_copy_find_cloned(const struct request *r,
                             struct bytes transfer,
                             struct op_ref *out) MUST_USE;

#endif
