/* SPDX-License-Identifier: Apache-2.0 */
/* `app list --transit --keyring`: reads the applications' roles (gateway/setup/application.h) from
 * the gateway's keyring. The console uses this, because a member lacks the gateway's files. */
#include "cli/app/app.h"
#include "client/transit/app_row.h"
#include "client/include/ringkeep.h"

enum err app_transit_list(struct cli *s, json_t **reply)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE];
    *reply = json_pack("{sb s[]}", "ok", 1, "rows");
    REQUIRE(*reply != NULL, ERR_NOMEM);
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->options.keyring, id));
    TRY(client_use_login(s, c, id));
    json_t *rows = json_object_get(*reply, "rows");
    return cli_checked(s, transit_rows_read(&(struct record_store){ c, id }, rows));
}
