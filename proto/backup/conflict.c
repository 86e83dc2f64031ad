/* SPDX-License-Identifier: Apache-2.0 */
/* Derives a restore's conflict copy. */
#include "proto/backup/conflict.h"

#include <string.h>

_Static_assert(sizeof(struct restore_conflict) == 289 && STORED_VALUE_MAX == 40960,
               "as in core.def");

enum err restore_conflict_derive(struct bytes encoded,
                                 struct key_state state,
                                 struct key_conflict *out)
{
    const struct restore_conflict *c = (const void *)encoded.data;
    if (encoded.size != sizeof *c || c->name[STORED_NAME_MAX] != '\0') {
        return ERR_MALFORMED;
    }
    memcpy(state.instance, c->instance, ID_SIZE);
    key_conflict_init(c->name, &state, c->has_fingerprint != 0 ? c->fingerprint : NULL, out);
    return ERR_OK;
}
