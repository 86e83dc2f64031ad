/* SPDX-License-Identifier: Apache-2.0 */
/* `app list --transit --keyring`: reads the applications' roles (gateway/setup/application.h) from
 * the gateway's keyring. The console uses this, because a member lacks the gateway's files. */
#include "cli/app/app.h"
#include "client/transit/app_row.h"
#include "client/named/transit_name.h"
#include "client/include/ringkeep.h"
#include "proto/stored/kind.h"

struct listing {
    struct ringkeep_client *client;
    uint8_t keyring_id[ID_SIZE];
    json_t *rows; /* sorted by name */
    enum err error;
};

static enum err add_row(struct listing *l, struct ringkeep_record record)
{
    __attribute__((cleanup(ringkeep_data_free))) struct ringkeep_data value = { 0 };
    TRY((enum err)ringkeep_record_get(l->client, l->keyring_id, &record, 0, &value));
    json_auto_t *role = json_loadb((const char *)value.data, value.size, 0, NULL);
    return transit_row_add(l->rows, record.name, role);
}

static bool take_role(void *arg, const struct ringkeep_record *record)
{
    struct listing *l = arg;
    if (named_is_transit_name(record->name)) {
        l->error = add_row(l, *record);
    }
    if (l->error == ERR_NOTFOUND) {
        l->error = ERR_OK; /* it was removed in the meantime */
    }
    return l->error == ERR_OK;
}

enum err app_transit_list(struct cli *s, json_t **reply)
{
    CLIENT_SCOPED *c = NULL;
    *reply = json_pack("{sb s[]}", "ok", 1, "rows");
    REQUIRE(*reply != NULL, ERR_NOMEM);
    TRY(client_use_open(s, &c));
    struct listing l = { .client = c, .rows = json_object_get(*reply, "rows") };
    TRY(client_use_keyring(s, c, s->options.keyring, l.keyring_id));
    TRY(client_use_login(s, c, l.keyring_id));
    enum err e = (enum err)ringkeep_record_list(c, l.keyring_id, stored_row(STORED_APPROLE)->space,
                                                RINGKEEP_LINEARIZABLE, take_role, &l);
    if (e == ERR_OK) {
        e = l.error;
    }
    return cli_checked(s, e);
}
