/* SPDX-License-Identifier: Apache-2.0 */
/* Records what a private key with SEAL_RECORDED signs. A request collects its rows in the worker,
 * and worker_answer reports them before it returns a result. */
#ifndef RINGKEEP_HSM_SIM_CORE_WORKER_SIGNING_H
#define RINGKEEP_HSM_SIM_CORE_WORKER_SIGNING_H

#include "hsm-sim/core/worker/internal.h"

static inline bool signing_is_recorded(const struct key_info *key)
{
    return (key->flags & SEAL_RECORDED) != 0 && key->class == SEAL_CLASS_PRIVATE;
}
/* Whether the key is recorded, or can derive keys that are. */
static inline bool signing_is_marked(const struct key_info *key)
{
    return signing_is_recorded(key) ||
           ((key->flags & SEAL_RECORDED) != 0 && key->class == SEAL_CLASS_SECRET &&
            (key->usage & SEAL_DERIVE) != 0);
}
/* Whether an opened key's records need its attributes, because those may name a base key. */
static inline bool signing_may_be_derived(const struct key_use *u)
{
    return signing_is_recorded(&u->opened.info) && u->opened.info.type == SEAL_KEY_EDWARDS &&
           u->opened.header.kind != BLOB_TOKEN && !u->follows;
}
/* For a recorded key. ERR_MECHANISM if the act could yield a signature without a record. */
enum err signing_check_use(const struct key_act *act) MUST_USE;
/* Like mech_run with MECH_SIGN, and adds the signature's row. */
enum err signing_run(const struct key_use *u,
                     const struct key_act *act,
                     struct mech_call *call) MUST_USE;
/* Adds the row of another event of a marked key. */
enum err signing_note(const struct key_use *u, enum signing_event event) MUST_USE;
/* Ends a request that has rows, and returns its final result. Only a success is reported. */
enum err signing_finish(struct worker *w, enum err e) MUST_USE;

#endif
