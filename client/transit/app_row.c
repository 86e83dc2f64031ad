/* SPDX-License-Identifier: Apache-2.0 */
/* Describes an application by its role (gateway/setup/application.h). */
#include "client/transit/app_row.h"

#include <string.h>

#include "client/named/scan.h"
#include "client/named/transit_name.h"

static const char *field_of(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text == NULL ? "" : text;
}

static enum err add_row(json_t *rows, const char *name, const json_t *role)
{
    const json_t *application = json_object_get(role, "application");
    if (json_object_size(application) == 0) {
        return ERR_OK;
    }
    size_t at = 0;
    while (at < json_array_size(rows) &&
           strcmp(field_of(json_array_get(rows, at), "name"), name) < 0) {
        at++;
    }
    json_t *row = json_pack("{ss ss ss ss sO*}", "name", name, "mount",
                            field_of(application, "mount"), "key", field_of(application, "key"),
                            "role", name, "policies", json_object_get(role, "token_policies"));
    REQUIRE(json_array_insert_new(rows, at, row) == 0, ERR_NOMEM);
    return ERR_OK;
}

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
    return add_row(rows, r->name, role);
}

enum err transit_rows_read(const struct record_store *s, json_t *rows)
{
    const struct record_scan scan = { .space = stored_row(STORED_APPROLE)->space,
                                      .flags = RINGKEEP_LINEARIZABLE,
                                      .cb = take_role,
                                      .arg = rows };
    return record_scan(s, &scan);
}
