/* SPDX-License-Identifier: Apache-2.0 */
/* The previews that need nothing from their command's own file. */
#include "appliance/command/preview.h"

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"

#include <command.pb-c.h>

/* -- clients ---------------------------------------------------------------------------------- */

static enum err count_assignment(void *arg, struct bytes key, const Ringkeep__AssignmentRow *row)
{
    (void)key;
    (void)row;
    ++*(unsigned *)arg;
    return ERR_OK;
}

void admin_client_revoke_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t client[32];
    unsigned count = 0;
    if (!admin_view(r, &view, NULL) || !admin_find_client(r, view, client)) {
        return;
    }
    const enum err e =
        query_each_assignment(view, bytes_of(client, sizeof client), count_assignment, &count);
    if (!admin_require(r, e)) {
        return;
    }
    admin_preview(r, "revoke client %s permanently; keyrings assigned to it: %u",
                  admin_argument(r, "client"), count);
}

void admin_keyring_unassign_preview(struct admin_request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    uint8_t client[32], keyring[ID_SIZE];
    if (!admin_view(r, &view, NULL) || !admin_find_keyring(r, view, keyring) ||
        !admin_find_client(r, view, client)) {
        return;
    }
    if (!admin_require(r, query_assigned(view, client, keyring))) {
        return;
    }
    admin_preview(r, "stop client %s from using keyring %s", admin_argument(r, "client"),
                  admin_argument(r, "keyring"));
}
