/* SPDX-License-Identifier: Apache-2.0 */
/* Sends the replies to client requests, and runs their calls to the core and the cluster. Loop
 * thread. */
#include "appliance/request/request.h"

#include <assert.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "appliance/limits.h"
#include "appliance/state/approval_obtain.h"
#include "appliance/request/current.h"
#include "appliance/request/dispatch.h"
#include "appliance/request/security.h"
#include "appliance/request/staging.h"
#include "appliance/state/counts.h"
#include "appliance/state/record_edit.h"
#include "appliance/state/uses.h"
#include "base/crypt/digest.h"
#include "keyring/store/last_use.h"
#include "proto/inputs.h"
#include "proto/key/restriction.h"
#include "proto/policy.h"
#include "proto/stc/message.h"
#include "proto/version.h"

#include <client.pb-c.h>
#include <command.pb-c.h>

#include "proto/wire.h"

/* -- replies -- */

static void note_worker_death(struct request *r)
{
    struct appliance *a = r->a;
    uint64_t number;
    if (a->rings != NULL) {
        number = core_rings_stats(a->rings).worker_deaths;
    } else {
        number = a->poison.deaths;
    }
    poison_note(&a->poison, r->client->spki_hash, number, clock_mono_ms(r->a->clock));
}

/* Request types that count as a key use. A multi-part operation counts once, at its final part. */
static const uint64_t counted_types =
    UINT64_C(1) << FRAME_SIGN | UINT64_C(1) << FRAME_VERIFY | UINT64_C(1) << FRAME_ENCRYPT |
    UINT64_C(1) << FRAME_DECRYPT | UINT64_C(1) << FRAME_WRAP | UINT64_C(1) << FRAME_UNWRAP |
    UINT64_C(1) << FRAME_DERIVE | UINT64_C(1) << FRAME_ENCAPSULATE |
    UINT64_C(1) << FRAME_DECAPSULATE | UINT64_C(1) << FRAME_REVEAL |
    UINT64_C(1) << FRAME_MODULE_CALL;
/* These set a key's last use too, but do not count. */
static const uint64_t uncounted_types = UINT64_C(1) << FRAME_PART | UINT64_C(1) << FRAME_DIGEST |
                                        UINT64_C(1) << FRAME_COPY | UINT64_C(1) << FRAME_USES;

void request_uses_key(struct request *r,
                      const uint8_t object_id[ID_SIZE],
                      uint64_t handle,
                      bool has_state)
{
    _Static_assert(LIMIT_MODULE_KEYS <= 32, "`stateless` has a bit for each key");
    if (r->key_count < LIMIT_MODULE_KEYS) {
        r->stateless |= (unsigned)!has_state << r->key_count;
        memcpy(r->key[r->key_count].object_id, object_id, ID_SIZE);
        r->key[r->key_count++].handle = handle;
    }
}

/* Only the first key counts, such as the wrapping key and not the wrapped one. The core does
 * not say which of several keys has refused, but it was none without a state. */
static void record_uses(const struct request *r, unsigned kind, unsigned calls)
{
    if (((counted_types | uncounted_types) >> r->type & 1) == 0 || r->a->uses == NULL) {
        return;
    }
    struct use use = { .last_s = clock_wall_s(r->a->clock) };
    if (r->counts_uses && (counted_types >> r->type & 1) != 0) {
        use.count = calls;
    }
    memcpy(use.keyring_id, r->session.keyring_id, ID_SIZE);
    memcpy(use.client, r->client->spki_hash, sizeof use.client);
    for (unsigned i = 0; i < r->key_count; i++) {
        if (kind == LAST_USE_REFUSED && r->key_count > 1 && (r->stateless >> i & 1) != 0) {
            continue;
        }
        memcpy(use.object_id, r->key[i].object_id, ID_SIZE);
        use.handle = use_handle(r->key[i].handle, kind);
        uses_add(r->a->uses, &use);
        use.count = 0;
    }
}

void request_note(struct request *r, enum err e, unsigned calls)
{
    counts_request(r->a,
                   &(struct counted){ r->type, r->strict, e, r->arrived_ns,
                                      r->session.id != 0 ? r->session.keyring_id : NULL },
                   calls);
    security_note(r, e);
    if (r->inputs > 0 && r->in_partition) {
        rates_add(&r->a->rates, r->partition, calls);
    }
    /* Rejecting a signature uses the key too. A Secure Trusted Channel hides that result. */
    const bool rejected =
        r->type == FRAME_VERIFY && (e == ERR_SIGNATURE_INVALID || e == ERR_STC_PRIVATE);
    if ((e == ERR_OK || rejected) && calls > 0 && r->key_count > 0) {
        record_uses(r, r->use_kind, rejected ? 0 : calls);
    } else if (e == ERR_KEY_DISABLED) {
        record_uses(r, LAST_USE_REFUSED, 0);
    }
}

static void note(struct request *r, enum err e)
{
    if (e == ERR_WORKER_DIED) {
        note_worker_death(r);
    }
    if (r->inputs == 0) {
        request_note(r, e, 1);
    } else if (e != ERR_OK && !inputs_return_singly(e)) {
        request_note(r, e, r->inputs);
    }
}

void request_drop_state(struct request *r)
{
    if (r->state != NULL && r->state_drop != NULL) {
        r->state_drop(r->state);
    }
    free(r->state);
    r->state = NULL;
}

static void end(struct request *r)
{
    if (r->is_attempt) {
        r->a->attempts--;
    }
    request_drop_state(r);
    buf_drop(&r->sealed_reply);
    free(r->advice);
    free(r->destroy_check);
    if (r->edit != NULL) {
        record_edit_free(&r->edit);
    }
    message_drop(&r->arena);
    struct server_conn *conn = r->client->conn;
    free(r);
    server_release(conn);
}

static void fill(struct request *r, Ringkeep__Reply *reply)
{
    cluster_recovery_epoch(r->a->cluster, r->recovery_epoch);
    reply->has_recovery_epoch = 1;
    reply->recovery_epoch = wire_array(r->recovery_epoch, ID_SIZE);
    reply->has_map_epoch = 1;
    reply->map_epoch = current_map_epoch(r->a);
    reply->has_current = reply->error != ERR_OK || (r->flags & FRAME_IF_CURRENT) == 0;
    reply->current = reply->has_current && current_serves(r->a);
    if (r->type == FRAME_HELLO) {
        reply->has_minor = 1;
        reply->minor = PROTOCOL_MINOR;
    }
    if (r->sealed_reply.size > 0 && (reply->error == ERR_OK || reply->error == ERR_STC_PRIVATE)) {
        reply->has_stc = 1;
        reply->stc = wire_data(buf_bytes(&r->sealed_reply));
    }
    if (r->asks_reseal) {
        reply->has_reseal_under = 1;
        reply->reseal_under = wire_array(r->smk_id, ID_SIZE);
    }
    if (r->index > 0) {
        reply->has_index = 1;
        reply->index = r->index;
    }
}

#define PARTITION_FULL                                                                             \
    "the partition is full: destroy objects, or ask the CO to run ringkeep partition resize"

/* The core refuses with one code whatever a key's rules forbid. */
static const char *advice_of(const struct request *r, enum err e)
{
    if (e != ERR_PROHIBITED) {
        return appliance_advice(e);
    }
    if (r->type == FRAME_DESTROY && r->has_state) {
        return "if this is part of a named key, first allow its deletion with 'ringkeep key config "
               "--deletion allow'; a client of 1.0.0 cannot trim it before that";
    }
    if (r->type == FRAME_RESTRICT) {
        return "this version has a stricter state of its own: change that with --key-version of "
               "'ringkeep key config', in release 2.0.0 or later";
    }
    if (r->type == FRAME_IMPORT && r->has_state) {
        return "the cluster enforces this key's deletion setting or minimum versions, so change "
               "them with a client or gateway of release 2.0.0 or later";
    }
    return appliance_advice(e);
}

static enum err send_failure(struct request *r, enum err e)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    reply.error = (uint32_t)e;
    char denial[LIMIT_ERROR_TEXT];
    const bool named = policy_may_cause(e) && policy_denial_text(r->denial, denial);
    reply.text = wire_text(named ? denial : advice_of(r, e));
    if (e == ERR_FULL && r->only_destroys) {
        reply.text =
            wire_text("keys with an approval rule fill the space for deleted keys: erase "
                      "some with ringkeep key purge, or wait until their grace period ends");
    } else if (e == ERR_FULL && r->in_partition && dispatch_writes(r)) {
        reply.text =
            wire_text(cluster_version(r->a->cluster) >= COMMAND_WITH_DELETED_SPACE ? PARTITION_FULL
                                                                                   : PARTITION_FULL
                          "; deleted keys count until ringkeep key purge");
    } else if (e == ERR_FULL && r->session.id != 0) {
        reply.text = wire_text(capacity_explain_request(r->a, r->type, r->session.keyring_id));
    }
    if (r->advice != NULL) {
        reply.text = r->advice;
    }
    reply.has_denial = reply.text == denial;
    reply.denial = r->denial;
    fill(r, &reply);
    return server_send(r->client->conn, r->type | FRAME_REPLY, r->number, &reply);
}

void request_fail(struct request *r, enum err e)
{
    assert(e != ERR_OK);
    if (current_confirms_error(r, e)) {
        return;
    }
    note(r, e);
    if (send_failure(r, e) != ERR_OK) {
        server_drop(r->client->conn);
    }
    end(r);
}

void request_reply(struct request *r, void *reply)
{
    Ringkeep__Reply *message = reply;
    message->error = ERR_OK;
    fill(r, message);
    const enum err e = server_send(r->client->conn, r->type | FRAME_REPLY, r->number, message);
    if (!request_require(r, e)) {
        return;
    }
    note(r, ERR_OK);
    end(r);
}

void request_reply_data(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    if (!request_require(r, e)) {
        return;
    }
    reply.has_data = 1;
    reply.data = wire_data(core->section[CORE_RESULT]);
    request_reply(r, &reply);
}

void request_reply_empty(struct request *r, enum err e, const struct core_reply *core)
{
    Ringkeep__Reply reply = RINGKEEP__REPLY__INIT;
    (void)core;
    if (!request_require(r, e)) {
        return;
    }
    request_reply(r, &reply);
}

void *request_state(struct request *r, size_t size, void (*drop)(void *state))
{
    assert(r->state == NULL);
    r->state = calloc(1, size);
    r->state_drop = drop;
    if (r->state == NULL) {
        request_fail(r, ERR_NOMEM);
        return NULL;
    }
    return r->state;
}

/* -- asynchronous calls -- */

/* Ends the session if the core has lost its handle, for example after a restart. The client then
 * opens a new session with its ticket. */
static void note_lost_handle(struct request *r, enum err e)
{
    if ((e == ERR_LOGIN_REQUIRED || e == ERR_TICKET_EXPIRED || e == ERR_STC_CHANNEL) &&
        r->session.login) {
        sessions_end(r->a->sessions, &r->client->sessions, r->session.id);
    }
}

/* Once the core has the approvers' signatures, reports ERR_APPROVAL_ELSEWHERE, which makes the
 * client resend its request. */
static void on_approval(void *arg, enum err e, const char *text)
{
    struct request *r = arg;
    const struct core_reply reply = { .error = e == ERR_OK ? ERR_APPROVAL_ELSEWHERE : e };
    free(r->advice);
    if (text != NULL) {
        r->advice = strdup(text);
    } else {
        r->advice = NULL;
    }
    r->core_cb(r, reply.error, &reply);
}

static void on_core(void *arg, enum err e, const struct core_reply *reply)
{
    struct request *r = arg;
    if (e == ERR_APPROVAL && reply != NULL) {
        approval_obtain(&r->task, reply->number,
                        bytes_of(r->client->spki_hash, sizeof r->client->spki_hash), on_approval);
        return;
    }
    if (e == ERR_OK && reply == NULL) {
        e = ERR_PROTOCOL;
    }
    if (reply != NULL && reply->sealed.size > 0) {
        buf_clear(&r->sealed_reply);
        if (buf_append(&r->sealed_reply, reply->sealed, LIMIT_RING_LARGE) != ERR_OK) {
            e = ERR_NOMEM;
        }
    }
    r->denial = policy_may_cause(e) && reply != NULL ? reply->number : 0;
    note_lost_handle(r, e);
    r->core_cb(r, e, reply);
}

void request_core(struct request *r, const struct core_request *q, request_core_cb cb)
{
    struct core_request own = *q;
    own.share = r->client->share;
    if (q->command == CORE_CHALLENGE) {
        own.number = own.share; /* the core limits outstanding challenges per client */
    }
    if (stc_command_of(r->sealed) == q->command) {
        own.sealed = r->sealed;
        own.handle = r->session.handle;
    }
    r->core_cb = cb;
    task_core(&r->task, &own, on_core);
}

/* Reports a committed but unsettled command as unknown, so that the client retries and waits. */
static void on_outcome(void *arg, enum err e, const struct outcome *outcome)
{
    struct request *r = arg;
    if (outcome != NULL && e != outcome->error) {
        e = ERR_UNKNOWN_OUTCOME;
        outcome = NULL;
    }
    r->outcome_cb(r, e, outcome);
}

void request_propose(struct request *r,
                     const struct command_origin *origin,
                     unsigned field,
                     const void *op_message,
                     request_outcome_cb cb)
{
    r->outcome_cb = cb;
    /* What the core requires of the keyring's record before a write (trust.c) cannot wait. */
    if (r->transaction != 0 && field != RINGKEEP__COMMAND__OP_KEYRING_PUT) {
        const struct outcome staged = { .error = staging_add(r, field, op_message),
                                        .index = r->index };
        cb(r, staged.error, &staged);
        return;
    }
    task_propose(&r->task, origin, field, op_message, on_outcome);
}

void request_settle_remembered(struct request *r,
                               const struct outcome *outcome,
                               request_outcome_cb cb)
{
    r->outcome_cb = cb;
    task_settle_remembered(&r->task, outcome, r->strict == POLICY_STRICT_LEASE, on_outcome);
}

static void on_index(void *arg, enum err e, uint64_t index)
{
    struct request *r = arg;
    r->index_cb(r, e, index);
}

void request_barrier(struct request *r, unsigned timeout_ms, request_index_cb cb)
{
    r->index_cb = cb;
    task_index(&r->task, cluster_barrier, timeout_ms, on_index);
}

/* A client that asks for a current member must not wait here once this one has ceased to be. */
static unsigned while_current(const struct request *r, unsigned timeout_ms)
{
    if ((r->flags & FRAME_IF_CURRENT) == 0) {
        return timeout_ms;
    }
    const unsigned left_ms = cluster_current_for_ms(r->a->cluster) + 1;
    return left_ms < timeout_ms ? left_ms : timeout_ms;
}

void request_await_confirmed(struct request *r,
                             task_confirm *confirm,
                             uint64_t min_index,
                             request_index_cb cb)
{
    r->index_cb = cb;
    task_await_confirmed(&r->task, confirm, min_index, while_current(r, UINT_MAX), on_index);
}

void request_read_within(struct request *r, unsigned timeout_ms, request_index_cb cb)
{
    r->index_cb = cb;
    task_await_confirmed(&r->task, cluster_read_index, 0, while_current(r, timeout_ms), on_index);
}

void request_visible_within(struct request *r,
                            uint64_t index,
                            unsigned timeout_ms,
                            request_index_cb cb)
{
    r->index_cb = cb;
    task_visible(&r->task, index, timeout_ms, on_index);
}

void request_visible(struct request *r, uint64_t index, request_index_cb cb)
{
    request_visible_within(r, index, UINT_MAX, cb);
}

static void on_later(void *arg)
{
    struct request *r = arg;
    r->later_cb(r);
}

void request_later(struct request *r, unsigned delay_ms, request_cb cb)
{
    r->later_cb = cb;
    if (appliance_later(r->a, delay_ms, on_later, r) != ERR_OK) {
        request_fail(r, ERR_NOMEM);
    }
}

/* -- counted authentication attempts -- */

bool request_again(struct request *r, enum err e, const struct outcome *outcome, request_cb cb)
{
    const bool unknown =
        outcome == NULL && (e == ERR_UNKNOWN_OUTCOME || e == ERR_NOT_LEADER || e == ERR_NO_QUORUM ||
                            e == ERR_BUSY || e == ERR_TIMEOUT || e == ERR_UNREACHABLE);
    if (!unknown || task_expired(&r->task)) {
        return false;
    }
    request_later(r, TASK_RETRY_MS, cb);
    return true;
}

void request_limit_wait(struct request *r)
{
    struct replica_status raft = { 0 };
    cluster_replica_status(r->a->cluster, &raft);
    const bool led = raft.leader_id != 0 && raft.contact_ms < LIMIT_RESERVED_MS;
    const unsigned ms = led ? LIMIT_LOGIN_COMMIT_MS : LIMIT_RESERVED_MS;
    r->task.deadline_ms = clock_mono_ms(r->a->clock) + ms;
}

bool request_not_compared(const struct request *r, enum err e, const struct core_reply *core)
{
    return !r->task.asked || (core != NULL && e != ERR_OK && e != ERR_PIN_INCORRECT);
}

void request_origin(const struct request *r,
                    const uint8_t attempt_id[ID_SIZE],
                    uint64_t reserved_index,
                    struct command_origin *out)
{
    const struct bytes chunk = bytes_of(attempt_id, ID_SIZE);
    out->present = true;
    out->base_index = reserved_index;
    random_fill(r->a->random, out->request_id, ID_SIZE);
    digest_sha256(&chunk, 1, out->request_hash);
}
