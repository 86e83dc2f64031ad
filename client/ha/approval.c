/* SPDX-License-Identifier: Apache-2.0 */
/* Approval rules and grants on a virtual slot. */
#include <stdlib.h>

#include "client/ha/group.h"

static enum err add_rules(struct bytes list, struct client_guards *out)
{
    while (list.size > 0) {
        struct approval_rule r;
        uint8_t encoded[LIMIT_APPROVAL_RULE];
        TRY(approval_rule_next(&list, &r));
        if (approval_id_is_set(r.target.keyring_id)) {
            memcpy(r.target.keyring_id, out->keyring_id, ID_SIZE);
        }
        TRY(buf_append(&out->rules, bytes_of(encoded, approval_rule_encode(&r, encoded)),
                       (size_t)RINGKEEP_HA_MEMBERS * LIMIT_ANNEX_SECTION));
    }
    return ERR_OK;
}

enum err ha_guards_read(struct ha_group *g, struct client_guards *out)
{
    enum err e = ERR_OK;
    client_lock(g->root);
    HA_EACH (g, m) {
        if (e == ERR_OK) {
            e = add_rules(buf_bytes(&m->guards.rules), out);
        }
    }
    client_unlock(g->root);
    return e;
}

/* Using a key needs approval at the serving member; changing it, at every reachable member. */
enum err ha_grant_begin(struct ha_group *g,
                        struct client_grant *grant,
                        const struct client_intent *intent)
{
    struct client_intent real = *intent;
    unsigned members = ha_reachable(g);
    real.guards = NULL;
    if (intent->action == APPROVAL_TO_ENCRYPT_FILE) {
        const struct ringkeep_key key = { .object_id = intent->ids.data };
        const struct ha_member *m = ha_choose(g, ha_avoid(g, &key), HA_BALANCED);
        if (m != NULL) {
            members &= m->bit;
        } else {
            members &= 0;
        }
    }
    grant->members = calloc(g->count, sizeof *grant->members);
    if (grant->members == NULL) {
        return ERR_NOMEM;
    }
    grant->member_count = g->count;
    GROUP_TIMEOUT(LIMIT_CALL_MS);
    HA_EACH_OF (g, members, m) {
        const enum err e =
            client_grant_begin(&grant->members[ha_index(m)], m->client, m->id, &real);
        if (e != ERR_OK && !ha_failed(g, m, e)) {
            client_grant_end(grant);
            return ha_blame(m, e, "");
        }
    }
    return ERR_OK;
}
