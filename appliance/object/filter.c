/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the filter of a FIND request and iterates over the objects that may match it. */
#include "appliance/object/filter.h"

#include "keyring/store/query.h"
#include "proto/key/template.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/stored/owner.h"
#include "proto/wire.h"

static bool is_searchable(struct bytes list)
{
    bool some = false;
    if (list.size > LIMIT_SEARCH_TEMPLATE || template_check(list) != ERR_OK) {
        return false;
    }
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        some = some || search_value(list, i).size > 0;
    }
    return some;
}

enum err find_filter_parse(const struct request *r, struct find_filter *out)
{
    const Ringkeep__Find *m = r->message;
    const int filters = (m->has_template_ != 0) + (m->has_object_id != 0) + (m->has_handle != 0);
    if (filters == 0) {
        out->kind = FILTER_NONE;
        return ERR_OK;
    }
    if (filters > 1 || m->has_known_index || m->has_changes_after) {
        return ERR_MALFORMED;
    }
    if (m->has_handle) {
        out->kind = FILTER_HANDLE;
        out->handle = m->handle;
        return ERR_OK;
    }
    out->kind = m->has_object_id ? FILTER_OBJECT_ID : FILTER_TEMPLATE;
    out->value = wire_bytes(m->has_object_id ? m->object_id : m->template_);
    bool valid;
    if (m->has_object_id) {
        valid = out->value.size == ID_SIZE;
    } else {
        valid = is_searchable(out->value);
    }
    REQUIRE(valid, ERR_MALFORMED);
    return ERR_OK;
}

/* Untagged objects are candidates in every search. With many of them the client is better served
 * by its cached list, which it only has to bring up to date. */
enum err find_filter_indexed(const struct request *r, bool *out)
{
    unsigned backlog = 0;
    TRY(tags_backlog(r->view, r->session.keyring_id, LIMIT_SEARCH_BACKLOG + 1, &backlog));
    *out = backlog <= LIMIT_SEARCH_BACKLOG;
    return ERR_OK;
}

enum err find_filter_take_tags(struct find_filter *f, const struct core_reply *core)
{
    f->tags.by_owner = stored_owner_wanted(f->value).size > 0;
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        const struct bytes tags = core->section[i];
        const bool wanted =
            search_value(f->value, i).size > 0 || (i == SEARCH_ID && f->tags.by_owner);
        if (tags.size % SEARCH_TAG != 0 || tags.size > sizeof f->tags.tag[i] ||
            (tags.size > 0) != wanted) {
            return ERR_PROTOCOL;
        }
        f->tags.count[i] = (unsigned)(tags.size / SEARCH_TAG);
        bytes_copy(f->tags.tag[i], tags);
    }
    return ERR_OK;
}

/* Resolves a filter by id or handle. Returns ERR_NOTFOUND if the object does not exist. */
static enum err handle_of(const struct find_filter *f,
                          const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t *out)
{
    ROW_SCOPED Ringkeep__ObjectRow *row = NULL;
    if (f->kind == FILTER_HANDLE) {
        const struct rows_key key = rows_key_number(bytes_of(keyring_id, ID_SIZE), f->handle);
        *out = f->handle;
        return rows_exist(view, STORE_HANDLES, rows_key_bytes(&key));
    }
    TRY(query_object(view, keyring_id, f->value.data, &row));
    *out = row->handle;
    return ERR_OK;
}

enum err find_filter_next(const struct find_filter *f,
                          const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          uint64_t after,
                          struct tags_step *out)
{
    if (f->kind == FILTER_TEMPLATE) {
        return tags_next(view, keyring_id, &f->tags, after, out);
    }
    TRY(handle_of(f, view, keyring_id, &out->handle));
    out->candidate = true;
    REQUIRE(out->handle > after, ERR_NOTFOUND);
    return ERR_OK;
}

bool find_filter_is_current(const struct request *r, const Ringkeep__KeyringRow *row)
{
    const Ringkeep__Find *m = r->message;
    return m->has_known_index && m->known_index >= row->changed_index &&
           (!m->has_known_record || m->known_record == row->version);
}
