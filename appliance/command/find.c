/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves the names of keyrings, clients, members and affinity groups, and pages lists. Loop
 * thread. */
#include "appliance/command/find.h"

#include <string.h>

#include "base/crypt/x509.h"
#include "base/parse.h"
#include "keyring/store/query.h"
#include "proto/policy.h"
#include "proto/short_id.h"

static bool keyring_exists(const struct store_view *view, const uint8_t id[ID_SIZE])
{
    ROW_SCOPED struct Ringkeep__KeyringRow *row = NULL;
    return query_keyring(view, id, &row) == ERR_OK;
}

static bool client_exists(const struct store_view *view, const uint8_t spki_hash[32])
{
    ROW_SCOPED struct Ringkeep__ClientRow *row = NULL;
    return query_client(view, spki_hash, &row) == ERR_OK;
}

unsigned admin_find_short(const struct store_view *view,
                          enum store_table table,
                          struct bytes scope,
                          const char *text,
                          uint8_t *id,
                          size_t size)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    uint8_t prefix[ID_SIZE + SHORT_ID_DIGITS / 2];
    char digits[SHORT_ID_DIGITS + 1] = "";
    struct bytes key, value;
    unsigned count = 0;
    if (!short_id_is(text, size) || scope.size > ID_SIZE) {
        return 0;
    }
    bytes_copy(prefix, scope);
    memcpy(digits, text, SHORT_ID_DIGITS);
    const struct bytes start = bytes_of(prefix, scope.size + SHORT_ID_DIGITS / 2);
    if (hex_to(digits, prefix + scope.size, SHORT_ID_DIGITS / 2) != ERR_OK ||
        store_cursor_open(view, table, start, start, &cursor) != ERR_OK) {
        return 0;
    }
    while (count < 2 && store_cursor_next(cursor, &key, &value) == ERR_OK) {
        if (key.size == scope.size + size &&
            short_id_matches(text, bytes_of(key.data + scope.size, size))) {
            memcpy(id, key.data + scope.size, size);
            count++;
        }
    }
    return count;
}

unsigned admin_find_short_keyring(const struct store_view *view,
                                  const char *text,
                                  uint8_t id[ID_SIZE])
{
    const struct bytes all = { NULL, 0 };
    const unsigned live = admin_find_short(view, STORE_KEYRINGS, all, text, id, ID_SIZE);
    return live + admin_find_short(view, STORE_SOFT_DELETED, all, text, id, ID_SIZE);
}

bool admin_find_is_keyring(const struct store_view *view, const char *text, uint8_t id[ID_SIZE])
{
    if (text == NULL) {
        return false;
    }
    return query_keyring_by_label(view, text, id) == ERR_OK ||
           ((hex_to(text, id, ID_SIZE) == ERR_OK ||
             admin_find_short_keyring(view, text, id) == 1) &&
            keyring_exists(view, id));
}

bool admin_find_is_client(const struct store_view *view, const char *text, uint8_t spki_hash[32])
{
    return query_client_by_name(view, text, spki_hash) == ERR_OK ||
           (hex_to(text, spki_hash, 32) == ERR_OK && client_exists(view, spki_hash)) ||
           admin_find_short(view, STORE_CLIENTS, bytes_of(NULL, 0), text, spki_hash, 32) == 1;
}

bool admin_find_keyring(struct admin_request *r, const struct store_view *view, uint8_t id[ID_SIZE])
{
    const char *text = admin_argument(r, "keyring");
    if (text == NULL || text[0] == '\0') {
        admin_fail(r, ERR_USAGE, "give the keyring's label or id");
        return false;
    }
    if (admin_find_is_keyring(view, text, id)) {
        return true;
    }
    if (admin_find_short_keyring(view, text, id) > 1) {
        admin_fail(r, ERR_USAGE,
                   "the ids of several keyrings begin like this: give more digits from ringkeep "
                   "keyring list");
        return false;
    }
    admin_fail(r, ERR_NOTFOUND, "no such keyring: see ringkeep keyring list");
    return false;
}

bool admin_find_app_role(struct admin_request *r, unsigned *role)
{
    const char *name = admin_argument(r, "role");
    *role = name != NULL ? role_find(name) : 0;
    if (name != NULL && (*role < ROLE_KRCO || *role > ROLE_CU)) {
        admin_fail(r, ERR_USAGE, "an application's role is cu, lco or krco");
        return false;
    }
    return true;
}

bool admin_find_client(struct admin_request *r,
                       const struct store_view *view,
                       uint8_t spki_hash[32])
{
    const char *text = admin_argument(r, "client");
    if (text == NULL || text[0] == '\0') {
        admin_fail(r, ERR_USAGE, "give the client's name or key hash");
        return false;
    }
    if (admin_find_is_client(view, text, spki_hash)) {
        return true;
    }
    if (bytes_start_with(bytes_of_text(r->row->command), "app ")) {
        admin_fail(r, ERR_NOTFOUND,
                   "no such client: see ringkeep app list; for a KMIP or transit application, "
                   "repeat the command with --kmip or --transit on a gateway's machine");
    } else {
        admin_fail(r, ERR_NOTFOUND, "no such client: see ringkeep client list");
    }
    return false;
}

bool admin_find_affinity(struct admin_request *r,
                         const struct store_view *view,
                         const char *name,
                         uint64_t *out)
{
    *out = 0;
    if (name == NULL || query_affinity_by_name(view, name, out) == ERR_OK) {
        return true;
    }
    admin_fail(r, ERR_NOTFOUND, "no such affinity group: see ringkeep affinity list");
    return false;
}

bool admin_find_member(struct admin_request *r, struct cluster_member *out)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const char *text = admin_argument(r, "member");
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    char hex[2 * ID_SIZE + 1];
    for (unsigned i = 0; text != NULL && i < count; i++) {
        if (strcmp(members[i].name, text) == 0 ||
            strcmp(hex_from(bytes_of(members[i].member_id, ID_SIZE), hex), text) == 0) {
            *out = members[i];
            return true;
        }
    }
    admin_fail(r, ERR_NOTFOUND, "no member has this name or id: see ringkeep member list");
    return false;
}

bool admin_find_last_voter(const struct admin_request *r, const struct cluster_member *m)
{
    struct cluster_member members[LIMIT_MEMBERS];
    const unsigned count = cluster_members(r->a->cluster, members, LIMIT_MEMBERS);
    unsigned others = 0;
    for (unsigned i = 0; i < count; i++) {
        if (!members[i].non_voting && members[i].raft_id != m->raft_id) {
            others++;
        }
    }
    return others == 0;
}

enum err admin_find_own_spki(const struct admin_request *r, uint8_t hash[32])
{
    char path[SETTINGS_PATH + 64];
    BUF_SCOPED spki = { 0 };
    settings_tls_path(r->a->settings, "member.key", path, sizeof path);
    return x509_key_spki(path, &spki, hash);
}

struct bytes admin_find_after(const struct admin_request *r, uint8_t *key, size_t size)
{
    const char *text = admin_argument(r, "after");
    if (text == NULL || hex_to(text, key, size) != ERR_OK) {
        memset(key, 0, size);
    }
    return bytes_of(key, size);
}

bool admin_find_page(struct admin_request *r, struct bytes key, bool *stop)
{
    uint8_t after[64];
    const char *text = admin_argument(r, "after");
    *stop = false;
    if (text != NULL && key.size <= sizeof after && hex_to(text, after, key.size) == ERR_OK &&
        memcmp(key.data, after, key.size) <= 0) {
        return false;
    }
    if (admin_row_count(r) == ADMIN_ROWS) {
        admin_row_end(r);
        admin_number(r, "more", 1);
        *stop = true;
        return false;
    }
    return true;
}

void admin_find_rows(struct admin_request *r, admin_walk walk)
{
    STORE_VIEW_SCOPED *view = NULL;
    enum err e = store_view_open(r->a->store, &view);
    if (e == ERR_OK) {
        e = walk(r, view);
    }
    admin_finish(r, e);
}

uint64_t admin_find_duration_s(const char *text, uint64_t max_s)
{
    uint64_t seconds = 0;
    if (duration_parse_simple(text, "mhd", &seconds) && seconds <= max_s) {
        return seconds;
    }
    return 0;
}

bool admin_find_resets(const struct core_reply *policies)
{
    struct policy_set set;
    return policy_change_decode_set(policies->section[CORE_OUT(POLICIES, core)], &set) == ERR_OK &&
           set.value[POLICY_HSM_SO_RESET] != 0;
}
