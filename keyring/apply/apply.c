/* SPDX-License-Identifier: Apache-2.0 */
/* Applies commands one at a time on the applier's thread. For each, it checks the version and type,
 * deduplicates by request id (docs/internals/replication.md 7), checks the recovery epoch, runs the
 * command's handler and records the outcome.
 *
 * Expiring outcomes is safe: an outcome from index i is dropped only by a command at n > i + W,
 * where W is the outcome window. Its request has a base index <= i, so from n on the base index
 * check always refuses it. */
#include "keyring/apply/internal.h"

#include <assert.h>
#include <string.h>

#include "base/mutant.h"
#include "command.pb-c.h"
#include "base/text.h"
#include "keyring/store/internal.h"
#include "proto/frame.h"

#define OUTCOMES_DROPPED 2u /* per command; each adds at most one, so none accumulate */

typedef enum err (*command_cb)(struct apply *a, const Ringkeep__Command *c);

static const struct {
    Ringkeep__Command__OpCase number;
    command_cb apply;
} commands[] = {
#define OP(name, handler) { RINGKEEP__COMMAND__OP_##name, handler },
#include "command_ops.def"
#undef OP
};

enum err apply_row_forget(struct apply *a, enum store_table table, struct bytes key)
{
    const enum err e = rows_exist(a->v, table, key);
    if (e == ERR_NOTFOUND) {
        return ERR_OK;
    }
    TRY(e);
    return store_txn_delete(a->t, table, key);
}

bool apply_text(const char *text, size_t max)
{
    size_t size = 0;
    if (text != NULL) {
        size = strnlen(text, max + 1);
    }
    return size > 0 && size <= max && !text_has_control(bytes_of(text, size));
}

static command_cb handler_of(const Ringkeep__Command *c)
{
    for (size_t i = 0; i < sizeof(commands) / sizeof(commands[0]); i++) {
        if (commands[i].number == c->op_case) {
            return commands[i].apply;
        }
    }
    return NULL;
}

/* -- request deduplication -- */

static enum err check_request(const Ringkeep__Command *c)
{
    const bool complete = apply_sized(c->request_id, ID_SIZE) && c->has_client &&
                          apply_sized(c->client, 32) && c->has_request_hash &&
                          apply_sized(c->request_hash, 32) && c->has_base_index;
    REQUIRE(complete, ERR_MALFORMED);
    return ERR_OK;
}

static enum err copy_object_ids(const Ringkeep__OutcomeRow *row, struct outcome *out)
{
    if (row->n_object_ids > LIMIT_OBJECTS_PER_COMMAND) {
        return ERR_CORRUPT;
    }
    for (size_t i = 0; i < row->n_object_ids; i++) {
        if (!apply_sized(row->object_ids[i], ID_SIZE)) {
            return ERR_CORRUPT;
        }
        memcpy(out->object_ids[i], row->object_ids[i].data, ID_SIZE);
    }
    out->object_count = (unsigned)row->n_object_ids;
    return ERR_OK;
}

/* Loads the stored outcome of a repeated request, or returns ERR_NOTFOUND. A request id that is
 * reused by another client or with other content is refused. */
static enum err find_remembered(struct apply *a, const Ringkeep__Command *c)
{
    ROW_SCOPED Ringkeep__OutcomeRow *row = NULL;
    TRY(rows_get_outcome(a->v, wire_bytes(c->request_id), &row));
    if (!apply_same(row->client, c->client) || !apply_same(row->request_hash, c->request_hash)) {
        a->out->error = ERR_REFUSED;
        a->out->index = a->index;
        return ERR_OK;
    }
    TRY(copy_object_ids(row, a->out));
    a->out->error = err_from_wire(row->error);
    a->out->index = row->index;
    a->out->number = row->number;
    return ERR_OK;
}

static enum err remember(struct apply *a, const Ringkeep__Command *c)
{
    Ringkeep__OutcomeRow row = RINGKEEP__OUTCOME_ROW__INIT;
    ProtobufCBinaryData ids[LIMIT_OBJECTS_PER_COMMAND];
    const struct bytes id = wire_bytes(c->request_id);
    const struct rows_key order = rows_key_order(a->index, id);
    for (unsigned i = 0; i < a->out->object_count; i++) {
        ids[i] = wire_data(bytes_of(a->out->object_ids[i], ID_SIZE));
    }
    row.client = c->client;
    row.request_hash = c->request_hash;
    row.index = a->index;
    row.error = (uint32_t)a->out->error;
    row.has_number = a->out->number != 0;
    row.number = a->out->number;
    row.n_object_ids = a->out->object_count;
    row.object_ids = ids;
    TRY(rows_put(a->t, STORE_OUTCOMES, id, &row));
    return store_txn_put(a->t, STORE_OUTCOME_ORDER, rows_key_bytes(&order), bytes_of(NULL, 0));
}

/* Whether `index` is older than the outcome window that ends at the current command. */
static bool left_window(const struct apply *a, uint64_t index)
{
    const uint64_t window = a->v->store->window;
    return a->index > window && index < a->index - window;
}

/* Deletes the oldest outcome if it has left the window, and otherwise returns ERR_NOTFOUND. */
static enum err drop_oldest(struct apply *a)
{
    struct bytes key, value;
    TRY(store_seek(a->v, STORE_OUTCOME_ORDER, bytes_of(NULL, 0), bytes_of(NULL, 0), &key, &value));
    if (key.size != 8 + ID_SIZE) {
        return ERR_CORRUPT;
    }
    const uint64_t index = rows_get_be64(key.data);
    if (!left_window(a, mutant(forgets_early) ? index - a->v->store->window / 2 : index)) {
        return ERR_NOTFOUND;
    }
    const struct rows_key order = rows_key_pair(key, bytes_of(NULL, 0));
    const enum err e = store_txn_delete(a->t, STORE_OUTCOMES, bytes_of(order.data + 8, ID_SIZE));
    if (e != ERR_OK) {
        REQUIRE(e != ERR_NOTFOUND, ERR_CORRUPT);
        return e;
    }
    return store_txn_delete(a->t, STORE_OUTCOME_ORDER, rows_key_bytes(&order));
}

/* Deletes a few expired outcomes and purged objects after each command, alike on all members. */
static enum err sweep(struct apply *a)
{
    enum err e = ERR_OK;
    for (unsigned i = 0; i < OUTCOMES_DROPPED && e == ERR_OK; i++) {
        e = drop_oldest(a);
    }
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        return e;
    }
    return apply_keyrings_sweep(a);
}

/* -- applying a command -- */

static enum err check_epoch_and_base(const struct apply *a, const Ringkeep__Command *c)
{
    const bool starts_epoch = c->op_case == RINGKEEP__COMMAND__OP_CLUSTER_INIT ||
                              c->op_case == RINGKEEP__COMMAND__OP_CLUSTER_RECOVER;
    if (!starts_epoch && (a->cluster == NULL || !c->has_recovery_epoch ||
                          !apply_same(c->recovery_epoch, a->cluster->recovery_epoch))) {
        return ERR_INCARNATION;
    }
    if (!c->has_request_id) {
        return ERR_OK;
    }
    const bool old = c->base_index > a->index || left_window(a, c->base_index);
    if (old && !mutant(no_base)) {
        return ERR_TOO_OLD;
    }
    return ERR_OK;
}

/* Runs the command's handler and records its outcome. Returns only local failures. */
static enum err evaluate(struct apply *a, const Ringkeep__Command *c)
{
    const unsigned writes = a->t->writes;
    enum err e = check_epoch_and_base(a, c);
    if (e == ERR_OK) {
        e = handler_of(c)(a, c);
    }
    if (apply_is_local(e) && !mutant(local_failure)) {
        return e;
    }
    assert(e == ERR_OK || a->t->writes == writes); /* a refused command must not have written */
    a->out->error = e;
    a->out->index = a->index;
    a->out->fresh = e == ERR_OK;
    if (e != ERR_OK) {
        a->out->object_count = 0;
    }
    if (c->has_request_id && e != ERR_LAGGING && !mutant(not_remembered)) {
        return remember(a, c);
    }
    return ERR_OK;
}

static enum err apply_once(struct apply *a, const Ringkeep__Command *c)
{
    if (!c->has_request_id) {
        return evaluate(a, c);
    }
    if (check_request(c) != ERR_OK) {
        a->out->error = ERR_MALFORMED;
        a->out->index = a->index;
        return ERR_OK;
    }
    const enum err e = find_remembered(a, c);
    if (e != ERR_NOTFOUND) {
        return e;
    }
    return evaluate(a, c);
}

static enum err run(struct apply *a, const Ringkeep__Command *c)
{
    ROW_SCOPED Ringkeep__ClusterRow *cluster = NULL;
    const enum err e = rows_get_cluster(a->v, bytes_of(NULL, 0), &cluster);
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        return e;
    }
    a->cluster = cluster;
    TRY(apply_once(a, c));
    return sweep(a);
}

/* A command that cannot be unpacked or has unknown fields must come from a newer version, so this
 * member stops. Garbage is never proposed (command_stamp). */
static enum err unpack(struct bytes command,
                       uint32_t max_version,
                       struct message_arena **arena,
                       const Ringkeep__Command **out)
{
    void *message = NULL;
    const enum err e = message_unpack(&ringkeep__command__descriptor, command, arena, &message);
    if (e != ERR_OK) {
        REQUIRE(e != ERR_MALFORMED, ERR_VERSION);
        return e;
    }
    const Ringkeep__Command *c = message;
    if (c->version == 0 || c->version > max_version || handler_of(c) == NULL) {
        return ERR_VERSION;
    }
    *out = c;
    return ERR_OK;
}

enum err apply_command(
    struct store_txn *t, uint64_t index, struct bytes command, struct outcome *out, bool *skipped)
{
    MESSAGE_SCOPED *arena = NULL;
    const Ringkeep__Command *c = NULL;
    struct outcome result = { 0 };
    if (index <= store_txn_index(t) && !mutant(apply_twice)) {
        *out = result;
        *skipped = true;
        return ERR_OK;
    }
    TRY(unpack(command, t->view.store->max_version, &arena, &c));
    TRY(store_txn_mark(t, index));
    struct apply a = { .t = t, .v = store_txn_view(t), .index = index, .out = &result };
    const bool later = c->stamp_s > store_txn_stamp(t) || mutant(stamp_goes_back);
    if (later) {
        a.stamp = c->stamp_s;
    } else {
        a.stamp = store_txn_stamp(t);
    }
    if (mutant(clock_in_apply)) {
        a.stamp = mutant_clock();
    }
    TRY(run(&a, c));
    store_txn_note_index(t, index, a.stamp);
    *out = result;
    *skipped = false;
    return ERR_OK;
}

const char *apply_command_name(struct bytes command)
{
    MESSAGE_SCOPED *arena = NULL;
    const Ringkeep__Command *c = NULL;
    if (unpack(command, UINT32_MAX, &arena, &c) != ERR_OK) {
        return "unknown";
    }
    return protobuf_c_message_descriptor_get_field(&ringkeep__command__descriptor,
                                                   (unsigned)c->op_case)
        ->name;
}
