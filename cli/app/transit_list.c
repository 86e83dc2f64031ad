/* SPDX-License-Identifier: Apache-2.0 */
/* `app list --transit --keyring`: reads the applications' roles (gateway/setup/application.h) from
 * the gateway's keyring. The console uses this, because a member lacks the gateway's files. */
#include "cli/app/app.h"
#include "client/transit/app_row.h"
#include "client/named/scan.h"
#include "client/named/transit_name.h"
#include "client/include/ringkeep.h"
#include "proto/stored/kind.h"

static enum err take_role(void *rows,
                          const struct ringkeep_record *r,
                          enum err e,
                          struct bytes value)
{
    if (!named_is_transit_name(r->name)) {
        return ERR_OK;
    }
    TRY(e);
    json_auto_t *role = json_loadb((const char *)value.data, value.size, 0, NULL);
    return transit_row_add(rows, r->name, role);
}

enum err app_transit_list(struct cli *s, json_t **reply)
{
    CLIENT_SCOPED *c = NULL;
    uint8_t id[ID_SIZE];
    *reply = json_pack("{sb s[]}", "ok", 1, "rows");
    REQUIRE(*reply != NULL, ERR_NOMEM);
    TRY(client_use_open(s, &c));
    TRY(client_use_keyring(s, c, s->options.keyring, id));
    TRY(client_use_login(s, c, id));
    const struct record_scan scan = { .space = stored_row(STORED_APPROLE)->space,
                                      .flags = RINGKEEP_LINEARIZABLE,
                                      .cb = take_role,
                                      .arg = json_object_get(*reply, "rows") };
    return cli_checked(s, record_scan(&(struct record_store){ c, id }, &scan));
}
