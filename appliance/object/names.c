/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the records of named keys by the object id of their version 1, which is their tag for
 * CKA_ID in the search index. */
#include "appliance/object/names.h"

#include "appliance/request/staging.h"
#include "keyring/store/tags.h"

#include <client.pb-c.h>

#include "proto/wire.h"

static enum err add_record(void *records, const uint8_t object_id[ID_SIZE], uint64_t handle)
{
    (void)handle;
    return buf_append(records, bytes_of(object_id, ID_SIZE), (size_t)SEARCH_CLAIM_IDS * ID_SIZE);
}

static enum err guard(struct request *r, const uint8_t *tag, struct bytes records)
{
    struct open_transaction *t = NULL;
    struct staged_object *o = NULL;
    uint8_t tags[SEARCH_ATTRIBUTES][SEARCH_TAG] = { 0 };
    TRY(staging_find(r, &t));
    for (size_t at = 0; at < records.size; at += ID_SIZE) {
        TRY(staging_guard(t, r->view, bytes_of(records.data + at, ID_SIZE), &o));
    }
    bytes_copy(tags[SEARCH_ID], bytes_of(tag, SEARCH_TAG));
    return staging_claim(t, bytes_of(tags, sizeof tags), SEARCH_ID, records);
}

static enum err find(struct request *r, struct buf *out)
{
    const Ringkeep__Transaction *m = r->message;
    REQUIRE(session_sees_private(&r->session), ERR_ROLE);
    REQUIRE(m->object_id.len == ID_SIZE && m->claim != NULL &&
                search_claim_is_valid(SEARCH_ID, m->claim->known.len),
            ERR_MALFORMED);
    for (size_t at = 0; at < m->claim->known.len; at += ID_SIZE) {
        BUF_SCOPED records = { 0 };
        const uint8_t *tag = m->claim->known.data + at;
        TRY(tags_each_holder(r->view, r->session.keyring_id, tag, 0, add_record, &records));
        if (m->number != 0) {
            TRY(guard(r, tag, buf_bytes(&records)));
        }
        TRY(buf_append(out, buf_bytes(&records), (size_t)SEARCH_CLAIM_IDS * ID_SIZE));
    }
    return ERR_OK;
}

void names_answer(struct request *r)
{
    BUF_SCOPED records = { 0 };
    const Ringkeep__Transaction *m = r->message;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (!request_require(r, find(r, &records))) {
        return;
    }
    reply.has_data = reply.has_more = 1;
    reply.data = wire_data(buf_bytes(&records));
    reply.more =
        r->a->index_names == NULL ||
        !r->a->index_names(r->a->resealer, r->view, r->session.keyring_id, m->object_id.data);
    request_reply(r, &reply);
}
