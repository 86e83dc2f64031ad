/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a client's registration. Loop thread. */
#include "appliance/request/client.h"

#include <stdio.h>

#include <command.pb-c.h>

enum err client_check(struct client *c, const struct store_view *view)
{
    const uint64_t index = store_view_index(view) + 1;
    ROW_SCOPED Ringkeep__ClientRow *client = NULL;
    if (c->checked_index == index) {
        return c->standing;
    }
    enum err e = query_client(view, c->spki_hash, &client);
    if (e == ERR_OK) {
        if (client->revoked) {
            e = ERR_IDENTITY;
        } else {
            e = ERR_OK;
        }
        (void)snprintf(c->name, sizeof c->name, "%s", client->name);
    } else if (e == ERR_NOTFOUND) {
        e = ERR_IDENTITY;
    }
    c->standing = e;
    c->checked_index = index;
    return e;
}

enum err client_admit(struct appliance *a, struct client *c, const char **why)
{
    const enum err e = server_authenticate(c->conn);
    const struct server_limit met = server_limit_met(c->conn);
    if (met.connections != 0 && met.of_key) {
        *why = capacity_reached(a, CAPACITY_CLIENT_CONNECTIONS, c->name, met.connections);
    } else if (met.connections != 0) {
        *why = capacity_reached(a, CAPACITY_CONNECTIONS, NULL, met.connections);
    }
    return e;
}
