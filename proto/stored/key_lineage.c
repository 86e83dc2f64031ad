/* SPDX-License-Identifier: Apache-2.0 */
/* Converts between a named key's state and its lineage. */
#include "proto/stored/key_lineage.h"

#include <string.h>

struct key_lineage key_lineage_of(const struct key_state *k)
{
    struct key_lineage l = { .is_pair = (k->flags & KEY_IS_PAIR) != 0 };
    memcpy(l.instance, k->instance, ID_SIZE);
    memcpy(l.adopted, k->adopted, ID_SIZE);
    memcpy(l.adopted_public, k->adopted_public, ID_SIZE);
    put_u32(l.oldest, k->oldest);
    put_u32(l.latest, k->latest);
    return l;
}

enum err key_lineage_decode(struct bytes in, struct key_state *out)
{
    const struct key_lineage *l = (const void *)in.data;
    REQUIRE(in.size == sizeof *l, ERR_MALFORMED);
    *out = (struct key_state){ .flags = l->is_pair != 0 ? KEY_IS_PAIR : 0,
                               .oldest = get_u32(l->oldest),
                               .latest = get_u32(l->latest) };
    memcpy(out->instance, l->instance, ID_SIZE);
    memcpy(out->adopted, l->adopted, ID_SIZE);
    memcpy(out->adopted_public, l->adopted_public, ID_SIZE);
    REQUIRE(out->oldest <= out->latest && out->latest - out->oldest < KEY_VERSIONS_MAX,
            ERR_MALFORMED);
    return ERR_OK;
}
