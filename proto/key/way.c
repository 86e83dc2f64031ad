/* SPDX-License-Identifier: Apache-2.0 */
/* Looks up the rows of proto/table/way.def. */
#include "proto/key/way.h"

#define GUARDS 4u
static const uint32_t columns[GUARDS] = { RESTRICTION_PROTECTED, RESTRICTION_DECRYPT_ONLY,
                                          RESTRICTION_DISABLED, RESTRICTION_RECORDED };
static const struct {
    enum way_rule rule[GUARDS], later;
    unsigned keys;
    const char *unreached;
} rows[WAYS] = {
#define WAY(name, protected, decrypt_only, disabled, recorded, later, keys, way, unreached, ...)   \
    { { WAY_IS_##protected, WAY_IS_##decrypt_only, WAY_IS_##disabled, WAY_IS_##recorded },         \
      WAY_IS_##later,                                                                              \
      WAY_FOR_##keys,                                                                              \
      unreached },
#include "proto/table/way.def"
};

uint32_t way_guards(enum way way, enum way_rule rule)
{
    uint32_t guards = 0;
    for (unsigned i = 0; i < GUARDS; i++) {
        if (rows[way].rule[i] == rule) {
            guards |= columns[i];
        }
    }
    return guards;
}

bool way_refuses(enum way way, uint32_t guards)
{
    return (guards & way_guards(way, WAY_IS_REFUSED)) != 0;
}

struct restriction way_inherit(enum way way, struct restriction state)
{
    const uint32_t passed = way_guards(way, WAY_IS_INHERITED);
    return (struct restriction){
        .flags = state.flags & passed,
        .use_counter = (passed & RESTRICTION_USE) != 0 ? state.use_counter : 0,
        .protection_counter = (passed & RESTRICTION_PROTECTED) != 0 ? state.protection_counter : 0,
        .recording_counter = (passed & RESTRICTION_RECORDED) != 0 ? state.recording_counter : 0,
    };
}

const char *way_unreached(enum way way, uint32_t guards, unsigned keys)
{
    if (rows[way].later != WAY_IS_NAMED || (rows[way].keys & (keys | WAY_FOR_ANY)) == 0 ||
        (guards & ~way_guards(way, WAY_IS_EXEMPT)) == 0) {
        return NULL;
    }
    return rows[way].unreached;
}
