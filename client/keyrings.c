/* SPDX-License-Identifier: Apache-2.0 */
/* Lets code below client/ha do something in each real keyring behind a slot. */
#include "client/link/virtual.h"
#include "client/route.h"

enum err client_each_keyring(struct ringkeep_client *c,
                             const uint8_t *id,
                             enum keyrings_rule rule,
                             keyring_visit_cb cb,
                             void *arg)
{
    if (client_is_virtual(c, id)) {
        return c->groups->visit(c, id, rule, cb, arg);
    }
    return cb(arg, &(struct keyring_visit){ .client = client_route(c, id), .id = id });
}
