/* SPDX-License-Identifier: Apache-2.0 */
/* Visits a group's keyrings for the layers below, which do not know its structure. */
#include "client/ha/group.h"

enum err ha_visit(struct ha_group *g, enum keyrings_rule rule, keyring_visit_cb cb, void *arg)
{
    struct client_text text = { 0 };
    enum err failure = ERR_OK;
    const bool all = rule == KEYRINGS_ALL || rule == KEYRINGS_PROBED;
    if (rule == KEYRINGS_PROBED && !ha_is_staging(g)) { /* a transaction begins with a probe */
        (void)ha_check(g, g->all & ~ha_reachable(g), LIMIT_CONNECT_MS, HA_PROBE);
    }
    HA_EACH_OF (g, all ? g->all : ha_reachable(g), m) {
        const struct keyring_visit k = { .client = m->client,
                                         .id = m->id,
                                         .name = m->name,
                                         .outage = (enum err)m->error,
                                         .behind = (ha_behind(g) & m->bit) != 0 };
        const enum err e = cb(arg, &k);
        if (e == ERR_OK && rule == KEYRINGS_FIRST) {
            return ERR_OK;
        }
        if (e != ERR_OK && failure == ERR_OK) {
            failure = ha_blame(m, e, "");
            text = client_text_save();
            REQUIRE(!all, failure);
        }
    }
    if (failure != ERR_OK) {
        client_text_restore(&text);
    }
    return failure;
}
