/* SPDX-License-Identifier: Apache-2.0 */
/* Relays objects between two keyrings of a cloning domain. The target's offer is valid once, at the
 * core that made it, so an attempt runs all three steps against one member of the target. */
#include <stdio.h>
#include <string.h>

#include "client/base/text.h"
#include "client/link/staging.h"
#include "client/route.h"
#include "client/transfer.h"
#include "proto/policy.h"

struct round {
    struct ringkeep_keyring from, to;
    const struct ringkeep_key *objects; /* NULL when cloning the masking key */
    size_t count;
    const struct key_choice *chosen; /* NULL, or one for each object */
    struct buf choices;
    struct client_transfer source, target;
    size_t sent;
    /* The log indexes seen before the first round. All rounds use them, so that no round waits for
     * the previous round's write to become visible. */
    uint64_t source_index, target_index;
    enum err source_error; /* kept apart, so that it causes no failover at the target */
    char source_text[LIMIT_ERROR_TEXT];
};

static void round_drop(struct round *x)
{
    client_transfer_drop(&x->source);
    client_transfer_drop(&x->target);
    buf_drop(&x->choices);
}
#define ROUND_SCOPED __attribute__((cleanup(round_drop))) struct round

/* Formats the complete message of this thread's latest failure. */
static void describe(enum err e, char out[LIMIT_ERROR_TEXT])
{
    const char *text = client_text_get();
    const bool has_cause = client_text_states_cause(e);
    (void)snprintf(out, LIMIT_ERROR_TEXT, "%.180s%s%.200s", has_cause ? "" : err_text(e),
                   has_cause || text[0] == '\0' ? "" : "; ", text);
}

static enum err ask_source(struct round *x)
{
    struct container_header h;
    const unsigned step = x->objects != NULL ? CONTAINER_SEND : CONTAINER_KEY_SEND;
    TRY(client_transfer_begin(&x->source, x->from.client, x->from.id, step,
                              client_transfer_result(&x->target)));
    client_transfer_since(&x->source, x->source_index);
    TRY(client_transfer_objects(&x->source, x->objects, x->count));
    TRY(client_transfer_run(&x->source));
    const struct bytes b = client_transfer_result(&x->source);
    const size_t front = hybrid_lead(b) + CONTAINER_TRANSFER_HEAD;
    if (b.size < front || container_parse(bytes_of(b.data + front, b.size - front), &h) != ERR_OK ||
        (x->objects != NULL && h.count > x->count)) {
        return ERR_PROTOCOL;
    }
    x->sent = h.count;
    return ERR_OK;
}

static enum err attempt(struct client_call *call, void *arg)
{
    struct round *x = arg;
    TRY(client_transfer_begin(&x->target, x->to.client, x->to.id, CONTAINER_OFFER,
                              bytes_of(NULL, 0)));
    client_transfer_since(&x->target, x->target_index);
    TRY(client_call_ask(call, &x->target.request));
    x->source_error = ask_source(x);
    if (x->source_error != ERR_OK) {
        describe(x->source_error, x->source_text);
        return ERR_OK;
    }
    const unsigned step = x->objects != NULL ? CONTAINER_RECEIVE : CONTAINER_KEY_RECEIVE;
    TRY(client_transfer_begin(&x->target, x->to.client, x->to.id, step,
                              client_transfer_result(&x->source)));
    client_transfer_since(&x->target, x->target_index);
    client_transfer_writes(&x->target);
    buf_clear(&x->choices);
    for (size_t i = 0; x->chosen != NULL && i < x->sent; i++) {
        TRY(key_choices_add(&x->choices, x->chosen[i]));
    }
    client_transfer_choose(&x->target, buf_bytes(&x->choices));
    return client_call_ask(call, &x->target.request);
}

static bool read_policies(const struct ringkeep_keyring *k, uint64_t *bits)
{
    struct ringkeep_policies all;
    struct policy_set set;
    if (ringkeep_policies(k->client, k->id, &all) != ERR_OK) {
        return false;
    }
    memcpy(set.value, all.keyring, sizeof set.value);
    *bits = policy_bits(&set);
    return true;
}

static void explain_looser_policy(const struct round *x)
{
    uint64_t from = 0, to = 0;
    char name[LIMIT_NAME];
    const bool known = read_policies(&x->from, &from) && read_policies(&x->to, &to);
    const struct policy_row *row = NULL;
    if (known) {
        row = policy_looser(from, to);
    }
    const struct policy_row *back = NULL;
    if (known && x->objects == NULL) {
        back = policy_looser(to, from);
    }
    if (row != NULL) {
        policy_name(row, name);
        client_text_set("the target is more permissive than the source in keyring policy %u (%s); "
                        "give it the source's value with ringkeep policy set",
                        (unsigned)row->number, name);
    } else if (back != NULL) {
        policy_name(back, name);
        client_text_set(
            "the source could open the target's blobs, and is more permissive in keyring "
            "policy %u (%s); give it the target's value with ringkeep policy set",
            (unsigned)back->number, name);
    }
}

static enum err run(struct round *x)
{
    struct client_request r = { .attempt = attempt, .arg = x };
    char text[LIMIT_ERROR_TEXT];
    struct ringkeep_client *target = client_route(x->to.client, x->to.id);
    if (x->sent == 0) {
        x->source_index = client_call_index(client_route(x->from.client, x->from.id));
        x->target_index = client_call_index(target);
    }
    r.staging = client_staging_of(target, x->to.id);
    enum err e = client_call_run(target, &r);
    if (e != ERR_OK) {
        describe(e, text);
        client_text_set("target keyring: %s", text);
    } else if (x->source_error != ERR_OK) {
        e = x->source_error;
        client_text_set("source keyring: %s", x->source_text);
    }
    if (e == ERR_CLONE_LOOSER) {
        explain_looser_policy(x);
    }
    return e;
}

int ringkeep_clone(const struct ringkeep_keyring *from,
                   const struct ringkeep_keyring *to,
                   const struct ringkeep_key *objects,
                   size_t count,
                   ringkeep_object_cb cb,
                   void *arg)
{
    ROUND_SCOPED x = { .from = *from, .to = *to, .objects = objects, .count = count };
    if (objects == NULL && count > 0) {
        return ERR_USAGE;
    }
    for (; x.count > 0; x.objects += x.sent, x.count -= x.sent) {
        TRY(run(&x));
        TRY(client_transfer_deliver(&x.target, x.sent, &cb, arg));
    }
    return ERR_OK;
}

enum err client_clone_planned(const struct ringkeep_keyring *from,
                              const struct ringkeep_keyring *to,
                              const struct ringkeep_key *objects,
                              const struct key_choice *choices,
                              size_t count)
{
    ROUND_SCOPED x = { .from = *from, .to = *to, .objects = objects };
    ringkeep_object_cb none = NULL;
    x.target.planned = true;
    for (; count > 0; x.objects += x.sent, count -= x.sent) {
        x.count = count;
        if (choices != NULL) {
            x.chosen = choices + (x.objects - objects);
            x.count = key_choices_batch(x.chosen, count);
        }
        TRY(run(&x));
        TRY(client_transfer_deliver(&x.target, x.sent, &none, NULL));
    }
    return ERR_OK;
}

int ringkeep_clone_masking_key(const struct ringkeep_keyring *from,
                               const struct ringkeep_keyring *to)
{
    ROUND_SCOPED x = { .from = *from, .to = *to };
    const enum err e = run(&x);
    if (e == ERR_EXISTS) {
        client_text_set(
            "the target has a different masking key, which its blobs need; clone into a "
            "keyring without one, or end the target's rollover");
    } else if (e == ERR_MASKING_STATE) {
        client_text_set("the source has no masking key yet; its first extraction creates one");
    }
    return (int)e;
}
