/* SPDX-License-Identifier: Apache-2.0 */
/* Handles FIND: returns one page of a keyring's objects in handle order, or of the changes since a
 * log index in index order. Objects are listed from views of the store, one chunk at a time
 * (searches.h). Their attributes come from the catalogue, or from the core with up to
 * LIMIT_FIND_IN_FLIGHT concurrent calls. A filter (filter.h) narrows the candidates. Private
 * objects require a session with a ticket. Loop thread. */
#include <limits.h>
#include <p11-kit/pkcs11.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/object/authorize.h"
#include "appliance/object/filter.h"
#include "appliance/object/find_purged.h"
#include "appliance/object/find_tombstones.h"
#include "appliance/state/catalogue.h"
#include "appliance/request/current.h"
#include "appliance/request/ops.h"
#include "appliance/request/searches.h"
#include "appliance/request/security.h"
#include "base/log.h"
#include "keyring/store/changes.h"
#include "keyring/store/query.h"
#include "keyring/store/tombstones.h"
#include "proto/key/template.h"
#include "proto/module.h"
#include "sks/blob.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

#define RETRY_MS 20u

struct find_row {
    uint8_t object_id[ID_SIZE];
    uint64_t handle, generation, stamp, returned;
    uint32_t failed;
    uint64_t changed; /* log index of the change, when listing changes */
    bool is_private, known, gone, unreadable;
    struct buf attributes;
};
struct find_op {
    struct find_row row[LIMIT_FIND_ROWS];
    unsigned count;
    unsigned next; /* next row whose attributes must be fetched */
    unsigned in_flight;
    unsigned scanned; /* rows read in this chunk, returned or not */
    uint64_t last;    /* cursor: the last handle, or log index, examined */
    bool full, more;
    enum err error;
    unsigned unreadable;                /* objects of this page that the core cannot open */
    uint64_t index;                     /* log index of the first view read for this page */
    bool by_change;                     /* list the changes after log index `last` */
    uint64_t at;                        /* the log index whose changes are being read */
    uint64_t gone[2 * LIMIT_FIND_ROWS]; /* handles of destroyed or unreadable objects */
    uint8_t gone_id[2 * LIMIT_FIND_ROWS][ID_SIZE];
    unsigned gone_count;
    bool paused;                   /* the chunk ended before the page was full */
    const struct store_view *view; /* set only while changes are being read */
    struct search search;
    uint64_t record_version;
    struct buf trusted; /* ids of the keys that the KRSO trusts */
    struct find_filter filter;
    uint64_t changed_index; /* the keyring's last change when the search began */
};
struct asked {
    struct request *r;
    unsigned i;
};

static void drop_find(void *state)
{
    struct find_op *op = state;
    for (unsigned i = 0; i < op->count; i++) {
        buf_drop(&op->row[i].attributes);
    }
    buf_drop(&op->trusted);
}

static bool is_trusted(const struct find_op *op, const uint8_t object_id[ID_SIZE])
{
    for (size_t at = 0; at + ID_SIZE <= op->trusted.size; at += ID_SIZE) {
        if (memcmp(op->trusted.data + at, object_id, ID_SIZE) == 0) {
            return true;
        }
    }
    return false;
}

/* Adds CKA_TRUSTED to a trusted key. Trust is stored in the keyring's record, not in the blob. */
static enum err mark_row(const struct find_op *op, struct find_row *row)
{
    const bool trusted = row->known && is_trusted(op, row->object_id);
    if (!trusted) {
        return ERR_OK;
    }
    return template_put_bool(&row->attributes, CKA_TRUSTED, true);
}

static enum err mark_trusted(struct find_op *op)
{
    for (unsigned i = 0; i < op->count; i++) {
        TRY(mark_row(op, &op->row[i]));
    }
    return ERR_OK;
}

/* -- the reply -- */

/* Ends the page after `count` rows. The client resumes after the last row or, when listing changes,
 * after the last log index that the page covers completely. */
static void cut_short(struct find_op *op, unsigned count)
{
    op->more = true;
    if (op->by_change) {
        op->last = op->row[count].changed - 1;
    }
}

static void wait_for_turn(struct request *r);

static void drop_rows(struct find_op *op)
{
    for (unsigned i = 0; i < op->count; i++) {
        buf_drop(&op->row[i].attributes);
    }
    memset(op->row, 0, sizeof op->row);
    op->count = op->next = op->gone_count = 0;
    op->full = op->more = false;
}

/* Restarts at the first handle, as when the changes of a single log index do not fit in a page. */
static void start_over(struct request *r)
{
    struct find_op *op = r->state;
    drop_rows(op);
    op->by_change = false;
    op->last = op->index = 0;
    wait_for_turn(r);
}

/* Detects an empty page that is not the last: the client would have no handle to resume from. */
static bool is_dead_end(const struct find_op *op)
{
    unsigned gone = 0;
    while (gone < op->count && op->row[gone].gone) {
        gone++;
    }
    return op->more && !op->by_change && gone == op->count;
}

static void skip_empty_page(struct request *r)
{
    if (task_expired(&r->task)) {
        request_fail(r, ERR_TIMEOUT);
        return;
    }
    drop_rows(r->state);
    wait_for_turn(r);
}

static void add_gone(struct find_op *op, uint64_t handle, const uint8_t object_id[ID_SIZE])
{
    memcpy(op->gone_id[op->gone_count], object_id, ID_SIZE);
    op->gone[op->gone_count++] = handle;
}

/* Withdraws the destruction of an undeleted object, because clients apply destructions last. */
static void withdraw_gone(struct find_op *op, uint64_t handle)
{
    unsigned kept = 0;
    for (unsigned i = 0; i < op->gone_count; i++) {
        if (op->gone[i] != handle) {
            memmove(op->gone_id[kept], op->gone_id[i], ID_SIZE);
            op->gone[kept++] = op->gone[i];
        }
    }
    op->gone_count = kept;
}

static enum err read_changed_index(struct request *r, uint64_t *out)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    TRY(op_view(r, r->session.keyring_id, &view));
    TRY(query_keyring(view, r->session.keyring_id, &row));
    *out = row->changed_index;
    return ERR_OK;
}

/* Scans again with the same tags, because a secure channel accepts the request for them only once.
 */
static void look_up_again(struct request *r)
{
    struct find_op *op = r->state;
    if (request_require(r, read_changed_index(r, &op->changed_index))) {
        start_over(r);
    }
}

static void answer(struct request *r)
{
    struct find_op *op = r->state;
    Ringkeep__ObjectInfo info[LIMIT_FIND_ROWS], *pointers[LIMIT_FIND_ROWS];
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    reply.has_gone_ids = ((const Ringkeep__Find *)r->message)->with_ids;
    size_t size = 1024 + (reply.has_gone_ids ? sizeof op->gone_id : 0), count = 0;
    for (unsigned i = 0; i < op->count; i++) {
        const struct find_row *row = &op->row[i];
        if (row->gone) {
            /* Report the object as destroyed, or the client would keep its stale copy. A look-up
             * by id learns that the object exists although it is not listed. */
            if (op->by_change || (row->unreadable && op->filter.kind == FILTER_OBJECT_ID)) {
                add_gone(op, row->handle, row->object_id);
            }
            continue;
        }
        size += row->attributes.size + 64;
        if (size > LIMIT_FRAME_CLIENT && op->by_change && row->changed == op->row[0].changed) {
            start_over(r);
            return;
        }
        if (size > LIMIT_FRAME_CLIENT) {
            cut_short(op, i);
            break;
        }
        ringkeep__object_info__init(&info[count]);
        info[count].object_id = wire_array(row->object_id, ID_SIZE);
        info[count].handle = row->handle;
        info[count].generation = row->generation;
        info[count].has_returned = row->returned != 0;
        info[count].returned = row->returned;
        op_key_describe_failures(r, row->failed, &info[count]);
        info[count].attributes = wire_data(buf_bytes(&row->attributes));
        info[count].is_private = row->is_private;
        info[count].has_trusted = info[count].trusted =
            r->session.stc && is_trusted(op, row->object_id);
        pointers[count] = &info[count];
        count++;
    }
    if (count == 0 && op->filter.kind != FILTER_NONE &&
        !((const Ringkeep__Find *)r->message)->has_after_handle &&
        current_confirms(r, look_up_again)) {
        return;
    }
    reply.n_objects = count;
    reply.objects = pointers;
    reply.has_more = 1;
    reply.more = op->more;
    reply.has_record_version = 1;
    reply.record_version = op->record_version;
    reply.has_changes_until = op->by_change;
    reply.changes_until = op->last;
    reply.n_gone = op->gone_count;
    reply.gone = op->gone;
    reply.gone_ids = wire_data(bytes_of(op->gone_id, (size_t)op->gone_count * ID_SIZE));
    reply.has_changed_index = op->filter.kind != FILTER_NONE;
    reply.changed_index = op->changed_index;
    r->index = op->index;
    request_reply(r, &reply);
}

/* -- attributes ------------------------------------------------------------------------ */

static void ask_more(struct request *r);

/* An id and a generation can recur with another key, as when a named key is restored and rotated.
 * The random nonce tells the two blobs apart. */
static uint64_t stamp_of(const struct blob_header *h)
{
    return h->generation ^ get_u64(h->nonce);
}

static enum err keep(struct request *r, struct find_row *row, struct bytes attributes)
{
    TRY(buf_append(&row->attributes, attributes, LIMIT_BLOB));
    if (!r->session.stc) {
        TRY(template_shorten(&row->attributes));
    }
    attributes = buf_bytes(&row->attributes);
    row->known = true;
    if (((const Ringkeep__Find *)r->message)->uncached || r->session.stc) {
        return ERR_OK;
    }
    /* Failing to cache the attributes only slows the next search, so it is not an error. */
    const enum err cached = catalogue_put(r->a->catalogue, r->session.keyring_id, row->object_id,
                                          row->stamp, attributes, clock_mono_ms(r->a->clock));
    if (cached == ERR_NOMEM || cached == ERR_TOO_LARGE) {
        return ERR_OK;
    }
    return cached;
}

/* Skips an object that the core cannot open, so that it does not hide the others. A verified row is
 * the same on every member. A row of a damaged store may be intact on another one. */
static enum err skip_unreadable(struct request *r, struct find_row *row)
{
    struct find_op *op = r->state;
    char hex[2 * ID_SIZE + 1];
    struct cluster_member members[LIMIT_MEMBERS];
    const bool damaged = scrub_reads_are_unchecked(r->a->store);
    REQUIRE(!damaged || cluster_members(r->a->cluster, members, LIMIT_MEMBERS) == 1, ERR_DAMAGED);
    if (op->unreadable++ == 0) { /* log once per page, to avoid a flood */
        security_log(r, "stored object cannot be opened", ERR_REFUSED);
        log_warn("object %s cannot be opened and is skipped: %s",
                 hex_from(bytes_of(row->object_id, ID_SIZE), hex),
                 damaged ? "the store is damaged, so restore the latest backup"
                         : "remove it with ringkeep key destroy");
    }
    row->gone = row->unreadable = true;
    return ERR_OK;
}

static void on_attributes(void *arg, enum err e, const struct core_reply *reply)
{
    struct asked at = *(struct asked *)arg;
    struct find_op *op = at.r->state;
    struct find_row *row = &op->row[at.i];
    free(arg);
    op->in_flight--;
    if (e == ERR_OK && reply != NULL) {
        e = keep(at.r, row, reply->section[CORE_OUT(ATTRIBUTES, attributes)]);
    } else if (e == ERR_REFUSED) {
        e = skip_unreadable(at.r, row); /* the core reports every fault in a blob so */
    }
    if (e != ERR_OK && op->error == ERR_OK) {
        op->error = e;
    }
    ask_more(at.r);
}

/* Requests row i's attributes from the core. Rereads the blob, since pages do not keep blobs. */
static enum err ask_row(struct request *r, const struct store_view *view, unsigned i)
{
    struct find_op *op = r->state;
    struct find_row *row = &op->row[i];
    struct blob_header h = { 0 };
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    const enum err e = query_object(view, r->session.keyring_id, row->object_id, &object);
    if (e == ERR_NOTFOUND) {
        row->gone = true;
        return ERR_OK;
    }
    TRY(e);
    struct asked *asked = malloc(sizeof *asked);
    enum err result = ERR_NOMEM;
    if (asked != NULL) {
        result = blob_parse(wire_bytes(object->blob), &h);
    }
    if (result == ERR_OK) {
        row->generation = h.generation;
        row->stamp = stamp_of(&h);
        *asked = (struct asked){ r, i };
        const struct core_request q = { .command = CORE_ATTRIBUTES,
                                        .handle = r->session.handle,
                                        .section = { wire_bytes(object->blob) },
                                        .share = r->client->share };
        result = task_ask(&r->task, &q, on_attributes, asked);
    }
    if (result == ERR_OK) {
        op->in_flight++;
    } else {
        free(asked);
    }
    return result;
}

static enum err ask_rows(struct request *r)
{
    struct find_op *op = r->state;
    STORE_VIEW_SCOPED *view = NULL;
    if (op->error != ERR_OK || op->next == op->count) {
        return op->error;
    }
    enum err e = store_view_open(r->a->store, &view);
    while (e == ERR_OK && op->next < op->count && op->in_flight < LIMIT_FIND_IN_FLIGHT) {
        if (op->row[op->next].known) {
            e = ERR_OK;
        } else {
            e = ask_row(r, view, op->next);
        }
        if (e == ERR_OK) {
            op->next++;
        }
    }
    /* ERR_BUSY means that the core's ring is full. The next reply resumes the requests. */
    if (e == ERR_BUSY && op->in_flight > 0) {
        return ERR_OK;
    }
    return e;
}

static void ask_more(struct request *r)
{
    struct find_op *op = r->state;
    const enum err e = ask_rows(r);
    if (e != ERR_OK) {
        op->error = e;
    }
    if (op->in_flight > 0) {
        return;
    }
    if (op->error == ERR_OK && !r->session.stc) {
        op->error = mark_trusted(op);
    }
    if (op->error != ERR_OK) {
        request_fail(r, op->error);
        return;
    }
    (is_dead_end(op) ? skip_empty_page : answer)(r);
}

/* -- rows ---------------------------------------------------------------------------------- */

static bool is_hidden(const struct request *r, bool is_private)
{
    return is_private && !session_sees_private(&r->session);
}

/* Adds an object to the page, with cached attributes if any. The caller ensures that it fits. */
static enum err add_row(struct request *r,
                        const uint8_t object_id[ID_SIZE],
                        uint64_t handle,
                        const struct blob_header *h)
{
    struct find_op *op = r->state;
    struct bytes attributes;
    struct find_row *row = &op->row[op->count++];
    memcpy(row->object_id, object_id, ID_SIZE);
    row->handle = handle;
    row->generation = h->generation;
    row->changed = op->at;
    row->is_private = h->kind != BLOB_PUBLIC;
    if (!r->session.stc &&
        catalogue_get(r->a->catalogue, r->session.keyring_id, object_id, stamp_of(h),
                      clock_mono_ms(r->a->clock), &attributes) == ERR_OK) {
        row->known = true;
        return buf_append(&row->attributes, attributes, LIMIT_BLOB);
    }
    return ERR_OK;
}

/* Returns ERR_NOTFOUND to stop the scan when the chunk is over, after at least one row. */
static enum err count_row(struct request *r)
{
    struct find_op *op = r->state;
    op->scanned++;
    const bool over = op->scanned >= LIMIT_FIND_SCAN || searches_slice_expired(r->client->searches);
    op->paused = over && !op->full;
    REQUIRE(!over, ERR_NOTFOUND);
    return ERR_OK;
}

static enum err take_row(void *arg,
                         const uint8_t object_id[ID_SIZE],
                         uint64_t handle,
                         struct bytes blob)
{
    struct request *r = arg;
    struct find_op *op = r->state;
    struct blob_header h;
    if (blob_parse(blob, &h) != ERR_OK) {
        return ERR_CORRUPT;
    }
    const bool hidden = is_hidden(r, h.kind != BLOB_PUBLIC) || module_owns_id(h.object_id);
    if (!hidden && op->count == LIMIT_FIND_ROWS) {
        op->full = op->more = true;
        return ERR_NOTFOUND;
    }
    op->last = handle;
    if (!hidden) {
        TRY(add_row(r, object_id, handle, &h));
    }
    return count_row(r);
}

/* Adds a changed object to the page, unless a later change supersedes this one. */
static enum err take_changed(struct request *r, const struct change *c)
{
    struct find_op *op = r->state;
    struct blob_header h;
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    enum err e = query_object(op->view, r->session.keyring_id, c->object_id, &object);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    e = blob_parse(wire_bytes(object->blob), &h);
    if (e == ERR_OK && h.generation == c->generation) {
        withdraw_gone(op, c->handle);
        e = add_row(r, c->object_id, c->handle, &h);
    }
    return e;
}

/* Adds one change to the page. Chunks end only between log indexes, and so do pages if possible. */
static enum err take_change(void *arg, const struct change *c)
{
    struct request *r = arg;
    struct find_op *op = r->state;
    if (c->index != op->at) {
        op->last = op->at;
        op->full = op->more = op->count + LIMIT_OBJECTS_PER_COMMAND > LIMIT_FIND_ROWS ||
                              op->gone_count + LIMIT_OBJECTS_PER_COMMAND > LIMIT_FIND_ROWS;
        if (op->full || (op->scanned > 0 && count_row(r) != ERR_OK)) {
            return ERR_NOTFOUND;
        }
        op->at = c->index;
    }
    op->scanned++;
    if (is_hidden(r, c->is_private) || module_owns_id(c->object_id)) {
        return ERR_OK;
    }
    if (op->count == LIMIT_FIND_ROWS || op->gone_count == LIMIT_FIND_ROWS) {
        op->full = op->more = true; /* a large insertion: the next page repeats this index */
        return ERR_NOTFOUND;
    }
    if (c->generation == 0) {
        add_gone(op, c->handle, c->object_id);
        return ERR_OK;
    }
    return take_changed(r, c);
}

/* Scans the changes after log index op->last. Returns ERR_TOO_OLD if they have been pruned. */
static enum err scan_changes(struct request *r, const struct store_view *view)
{
    struct find_op *op = r->state;
    op->view = view;
    op->at = op->last;
    const enum err e = changes_each(view, r->session.keyring_id, op->last, take_change, r);
    op->view = NULL;
    if (e == ERR_OK && !op->paused && !op->full) {
        const uint64_t index = store_view_index(view);
        op->last = index > op->at ? index : op->at;
    }
    return e;
}

/* A look-up by id that sets with_ids also asks for the id's tombstone, which is listed as gone with
 * the handle 0. It may be that of a private object. */
static enum err add_tombstone(struct request *r, const struct store_view *view)
{
    const Ringkeep__Find *m = r->message;
    struct find_op *op = r->state;
    struct tombstone_index index;
    if (op->filter.kind != FILTER_OBJECT_ID || !m->with_ids || is_hidden(r, true) ||
        op->gone_count > 0) {
        return ERR_OK;
    }
    const struct rows_key key =
        rows_key_pair(bytes_of(r->session.keyring_id, ID_SIZE), op->filter.value);
    TRY(tombstones_find(view, rows_key_bytes(&key), &index));
    if (index.position != 0) {
        add_gone(op, 0, op->filter.value.data);
    }
    return ERR_OK;
}

/* A look-up by id also reports when its object was undeleted, and its failed authorizations. */
static enum err add_returned(struct request *r, const struct store_view *view)
{
    ROW_SCOPED Ringkeep__ObjectRow *object = NULL;
    struct find_op *op = r->state;
    if (op->filter.kind != FILTER_OBJECT_ID || op->count == 0 || op->row[0].generation == 1) {
        return ERR_OK;
    }
    TRY(query_object(view, r->session.keyring_id, op->row[0].object_id, &object));
    op->row[0].returned = object->returned;
    op->row[0].failed = object->failed;
    return ERR_OK;
}

/* Scans the filter's candidates whose handles are above op->last. */
static enum err scan_candidates(struct request *r, const struct store_view *view)
{
    struct find_op *op = r->state;
    const uint8_t *keyring_id = r->session.keyring_id;
    struct tags_step step;
    TRY(add_tombstone(r, view));
    while (!op->full && !op->paused) {
        TRY(find_filter_next(&op->filter, view, keyring_id, op->last, &step));
        if (step.candidate) {
            TRY(query_objects_by_handle(view, keyring_id, step.handle - 1, 1, take_row, r));
            TRY(add_returned(r, view));
        }
        if (op->full || op->last >= step.handle) {
            continue; /* take_row has already handled this step */
        }
        op->last = step.handle;
        TRY(count_row(r));
    }
    return ERR_OK;
}

static void scan_next_chunk(struct request *r);

static void on_turn(void *arg)
{
    scan_next_chunk(arg);
}

static void wait_for_turn(struct request *r)
{
    struct find_op *op = r->state;
    const enum err e =
        searches_wait(r->client->searches, &op->search, r->client->share, on_turn, r);
    if (e != ERR_OK) {
        request_fail(r, e);
    }
}

/* Scans one chunk. Then fetches the page's attributes, or waits for another time slice. */
static void scan_chunk(struct request *r, const struct store_view *view)
{
    struct find_op *op = r->state;
    enum err e = ERR_OK;
    op->scanned = 0;
    op->paused = false;
    if (op->index == 0) {
        op->index = store_view_index(view);
    }
    if (op->by_change) {
        e = scan_changes(r, view);
    }
    if (e == ERR_TOO_OLD && op->count + op->gone_count > 0) {
        op->more = true; /* changes were pruned mid-page; the next request detects that */
        e = ERR_OK;
    } else if (e == ERR_TOO_OLD) {
        op->by_change = false;
        op->last = 0;
    }
    if (op->filter.kind != FILTER_NONE) {
        e = scan_candidates(r, view);
    } else if (!op->by_change) {
        e = query_objects_by_handle(view, r->session.keyring_id, op->last, UINT_MAX, take_row, r);
    }
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        request_fail(r, e);
    } else if (op->by_change && op->full &&
               op->last == ((const Ringkeep__Find *)r->message)->changes_after) {
        start_over(r);
    } else if (!op->paused || task_expired(&r->task)) {
        op->more = op->more || op->paused;
        ask_more(r);
    } else {
        wait_for_turn(r);
    }
}

static void scan_next_chunk(struct request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (!request_require(r, op_view(r, r->session.keyring_id, &view))) {
        return;
    }
    scan_chunk(r, view);
}

static void ask_trusted(struct request *r, const Ringkeep__KeyringRow *row);

static void ask_again(struct request *r)
{
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    enum err e = op_view(r, r->session.keyring_id, &view);
    if (e == ERR_OK) {
        e = query_keyring(view, r->session.keyring_id, &row);
    }
    if (!request_require(r, e)) {
        return;
    }
    ask_trusted(r, row);
}

static void on_tags(struct request *r, enum err e, const struct core_reply *core)
{
    struct find_op *op = r->state;
    if (e == ERR_OK) {
        e = find_filter_take_tags(&op->filter, core);
    }
    if (!request_require(r, e)) {
        return;
    }
    wait_for_turn(r);
}

static void ask_tags(struct request *r)
{
    const struct find_op *op = r->state;
    const struct core_request q = { .command = CORE_SEARCH_TAGS,
                                    .handle = r->session.handle,
                                    .section = { op->filter.value } };
    request_core(r, &q, on_tags);
}

static void on_trusted(struct request *r, enum err e, const struct core_reply *core)
{
    struct find_op *op = r->state;
    if ((e == ERR_REFUSED || e == ERR_LAGGING) && !task_expired(&r->task)) {
        request_later(r, RETRY_MS, ask_again); /* the core has a newer record than our view */
        return;
    }
    if (e == ERR_OK) {
        e = buf_append(&op->trusted, core->section[CORE_OUT(TRUSTED_LIST, ids)], LIMIT_RECORD);
    }
    if (!request_require(r, e)) {
        return;
    }
    if (op->trusted.size == 0) {
        memcpy(r->client->no_trust.keyring_id, r->session.keyring_id, ID_SIZE);
        r->client->no_trust.version = op->record_version;
    }
    if (op->filter.kind == FILTER_TEMPLATE) {
        ask_tags(r);
    } else {
        wait_for_turn(r);
    }
}

static void begin(struct request *r, const Ringkeep__KeyringRow *row, const struct find_filter *f)
{
    const Ringkeep__Find *m = r->message;
    struct find_op *op = request_state(r, sizeof *op, drop_find);
    if (op == NULL) {
        return;
    }
    op->filter = *f;
    op->changed_index = row->changed_index;
    op->last = m->has_after_handle ? m->after_handle : 0;
    /* Trust changes are not in the change log, so a changed record forces a full listing. */
    if (m->has_changes_after && m->has_known_record && m->known_record == row->version) {
        op->by_change = true;
        op->last = m->changes_after;
    }
    ask_trusted(r, row);
}

static void ask_trusted(struct request *r, const Ringkeep__KeyringRow *row)
{
    struct find_op *op = r->state;
    op->record_version = row->version;
    /* Other searches must ask even so, because no other call would check their login. */
    if (op->filter.kind == FILTER_TEMPLATE && r->client->no_trust.version == row->version &&
        id_equal(r->client->no_trust.keyring_id, r->session.keyring_id)) {
        ask_tags(r);
        return;
    }
    const struct core_request q = { .command = CORE_TRUSTED_LIST,
                                    .handle = r->session.handle,
                                    .section = { wire_bytes(row->record) } };
    request_core(r, &q, on_trusted);
}

void op_find(struct request *r)
{
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    struct find_filter filter = { .kind = FILTER_NONE };
    bool indexed = true;
    if (((const Ringkeep__Find *)r->message)->has_tombstone_ids) {
        find_tombstones(r);
        return;
    }
    if (((const Ringkeep__Find *)r->message)->has_purged_id) {
        find_purged(r);
        return;
    }
    enum err e = find_filter_parse(r, &filter);
    if (e == ERR_OK) {
        e = query_keyring(r->view, r->session.keyring_id, &row);
    }
    if (e == ERR_OK && filter.kind == FILTER_TEMPLATE) {
        e = find_filter_indexed(r, &indexed);
    }
    if (!request_require(r, e)) {
        return;
    }
    if (find_filter_is_current(r, row)) {
        reply.has_unchanged = 1;
        reply.unchanged = 1;
        request_reply(r, &reply);
        return;
    }
    if (r->a->wake_resealer != NULL) {
        r->a->wake_resealer(r->a->resealer, r->view, r->session.keyring_id);
    }
    if (indexed) {
        begin(r, row, &filter);
    } else {
        request_reply(r, &reply); /* omitting changed_index makes the client list everything */
    }
}
