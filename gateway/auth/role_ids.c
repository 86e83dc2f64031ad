/* SPDX-License-Identifier: Apache-2.0 */
/* Finds an AppRole role by its role id, for logins with a custom secret id or with none. Only roles
 * that allow such logins have an entry. An entry is written before its role, and counts only while
 * that role has the id, so an interrupted change is harmless. */
#include "gateway/auth/auth.h"

#define PREFIX "role-id/"

struct entry {
    char name[sizeof(PREFIX) + ACCESSOR_TEXT];
    struct ringkeep_record record;
    json_t *value;
};

static void entry_drop(struct entry *e)
{
    json_decref(e->value);
}
#define ENTRY_SCOPED __attribute__((cleanup(entry_drop))) struct entry

/* Leaves out->value NULL if there is no entry. */
static enum err load(struct call *c, const char *role_id, struct entry *out)
{
    uint8_t hash[DIGEST_SIZE];
    const struct bytes parts[] = { bytes_of_text(text_of(c->method, "scope")), bytes_of_text(":"),
                                   without_space(bytes_of_text(role_id)) };
    digest_sha256(parts, sizeof(parts) / sizeof(parts[0]), hash);
    memcpy(out->name, PREFIX, sizeof(PREFIX));
    (void)hex_from(bytes_of(hash, ID_SIZE), out->name + strlen(PREFIX));
    out->record = (struct ringkeep_record){ document_space(DOCUMENT_APPROLE), out->name, 0 };
    const enum err e = store_read(c->api->store, &out->record, RINGKEEP_LINEARIZABLE, &out->value);
    return e == ERR_NOTFOUND ? ERR_OK : e;
}

static bool leads_to(const struct entry *e, const json_t *role)
{
    return e->value != NULL && strcmp(text_of(e->value, "role"), text_of(role, "name")) == 0;
}

bool role_id_matches(const json_t *role, const char *role_id)
{
    return secret_equal(without_space(bytes_of_text(text_of(role, "role_id"))),
                        without_space(bytes_of_text(role_id)));
}

static enum err follow(struct call *c, const struct entry *e, const char *role_id, json_t **role)
{
    TRY(document_get(c, DOCUMENT_APPROLE, text_of(e->value, "role"), role));
    REQUIRE(role_id_matches(*role, role_id), ERR_NOTFOUND);
    return ERR_OK;
}

enum err role_id_find(struct call *c, const char *role_id, json_t **role)
{
    ENTRY_SCOPED entry = { .value = NULL };
    REQUIRE(without_space(bytes_of_text(role_id)).size > 0, ERR_NOTFOUND);
    TRY(load(c, role_id, &entry));
    return follow(c, &entry, role_id, role);
}

enum err role_id_claim(struct call *c, const json_t *role)
{
    ENTRY_SCOPED entry = { .value = NULL };
    json_auto_t *holder = NULL;
    TRY(load(c, text_of(role, "role_id"), &entry));
    if (leads_to(&entry, role)) {
        return ERR_OK;
    }
    const enum err e = follow(c, &entry, text_of(role, "role_id"), &holder);
    if (e != ERR_NOTFOUND) {
        TRY(e);
        return call_fail(c, 400, "another role has this role_id: choose a different one");
    }
    json_auto_t *value = json_pack("{ss}", "role", text_of(role, "name"));
    return store_write(c->api->store, &entry.record, value);
}

enum err role_id_prepare(struct call *c, const json_t *before, const json_t *after)
{
    ENTRY_SCOPED entry = { .value = NULL };
    TRY(load(c, text_of(before, "role_id"), &entry));
    if (leads_to(&entry, before) || !approle_needs_secret(after)) {
        return role_id_claim(c, after);
    }
    return ERR_OK;
}

enum err role_id_release(struct call *c, const json_t *role)
{
    ENTRY_SCOPED entry = { .value = NULL };
    json_auto_t *holder = NULL;
    TRY(load(c, text_of(role, "role_id"), &entry));
    if (!leads_to(&entry, role)) {
        return ERR_OK;
    }
    const enum err e = follow(c, &entry, text_of(role, "role_id"), &holder);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return store_delete(c->api->store, entry.record.space, entry.name);
}
