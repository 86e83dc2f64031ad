/* SPDX-License-Identifier: Apache-2.0 */
/* Plans a copy (proto/stored/plan.h), has it written, and plans again after a conflict. */
#include "client/named/copy.h"

#include <sys/param.h>

#include "base/limits.h"
#include "base/random.h"
#include "client/named/merges.h"
#include "client/named/target.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

#define ATTEMPTS 8u /* plans of one copy, while other writers change the target's records */

static void mark_selection(const struct named_copy *x, struct inventory *v)
{
    for (struct inventory_item *item = v->item; item < v->item + v->count; item++) {
        const bool excluded =
            x->excludes != NULL && !stored_is_record(item->kind) && x->excludes(x->arg, item->id);
        if (!named_is_selected(item) || excluded) {
            item->marks = INVENTORY_UNSELECTED;
        } else {
            item->marks = 0u;
        }
        if ((item->tag & NAMED_GUARDED) != 0) {
            item->marks |= INVENTORY_GUARDED;
        }
    }
}

static void report(struct named_copy *x, const struct copy_plan *p)
{
    COPY_EACH_STEP (p, s) {
        if (s->action == COPY_REPORT ||
            (s->revocation != REVOKED_NEVER && !copy_step_is_refused(s))) {
            named_report_step(x, s);
        } else if (copy_step_stays_disabled(s)) {
            named_report(x, false,
                         "key '%.255s%s' was %s in the target, and stays so; see --state of "
                         "'ringkeep key config'",
                         s->item->name, s->item->version == 1 ? "@1" : "",
                         restriction_use_name(s->restriction.flags));
        }
    }
}

enum err named_copy_filter(struct named_copy *x, struct inventory *v)
{
    COPY_PLAN_SCOPED p = { .operation = x->operation, .source = v };
    mark_selection(x, v);
    TRY(copy_plan_filter(&p));
    report(x, &p);
    for (size_t i = 0; i < v->count; i++) {
        if (!copy_includes(&v->item[i])) {
            v->item[i].tag |= NAMED_IGNORED;
        } else if (inventory_is_shared_claim(&v->item[i])) {
            v->item[i].tag &= ~(unsigned)NAMED_IGNORED;
        }
    }
    return ERR_OK;
}

enum err named_send_unguarded(struct named_copy *x,
                              const struct inventory *v,
                              struct bytes ids,
                              named_send_cb send,
                              void *arg)
{
    struct ringkeep_key keys[LIMIT_CONTAINER_OBJECTS] = { 0 };
    for (size_t batch = LIMIT_CONTAINER_OBJECTS; ids.size > 0;) {
        size_t sent = 0;
        batch = MIN(batch, ids.size / ID_SIZE);
        for (size_t i = 0; i < batch; i++) {
            keys[i].object_id = ids.data + i * ID_SIZE;
        }
        const enum err e = send(arg, keys, batch, &sent);
        REQUIRE(e == ERR_OK || e == ERR_KEY_GUARDED, e);
        if (e == ERR_OK) {
            batch = MIN(2 * batch, LIMIT_CONTAINER_OBJECTS);
        } else if (batch > 1) {
            batch /= 2;
        } else {
            struct inventory_item *item = inventory_find(v, ids.data);
            named_report_step(
                x, &(struct copy_step){ .report = COPY_GUARDED, .item = item, .problem = true });
            item->tag |= NAMED_GUARDED | NAMED_IGNORED;
            sent = 1;
        }
        ids = bytes_of(ids.data + sent * ID_SIZE, ids.size - sent * ID_SIZE);
    }
    return ERR_OK;
}

enum err named_marker_put(const struct record_store *s,
                          struct ringkeep_record *record,
                          struct bytes value)
{
    BUF_SCOPED marked = { 0 };
    TRY(key_state_mark_returning(value, &marked));
    return (enum err)ringkeep_record_put(s->client, s->keyring_id, record, marked.data,
                                         marked.size);
}

/* Objects have handles only once their transaction has taken effect. */
static enum err list_stored(const struct named_copy *x, const struct copy_plan *p)
{
    COPY_EACH_STEP (p, s) {
        uint8_t id[ID_SIZE];
        if ((s->action == COPY_STORE || s->action == COPY_RENAME) && !copy_step_is_refused(s)) {
            copy_step_id(s, id);
            TRY((enum err)ringkeep_find_object(x->to.client, x->to.keyring_id, id, x->stored,
                                               x->arg));
        }
    }
    return ERR_OK;
}

/* The target's rules recognize a key that has not arrived yet by its id and label. */
static enum err add_merge(const struct named_copy *x,
                          const struct copy_step *s,
                          struct state_merges *merges)
{
    BUF_SCOPED attributes = { 0 };
    struct ringkeep_object o;
    uint8_t id[ID_SIZE];
    copy_step_id(s, id);
    if (s->own != NULL) {
        TRY(record_find(&x->to, id, 0, &attributes, &o));
    } else {
        TRY(template_put_u64(&attributes, CKA_CLASS, CKO_SECRET_KEY));
        TRY(template_put(&attributes, CKA_LABEL, bytes_of_text(s->item->name)));
    }
    return state_merges_add(merges, id, buf_bytes(&attributes),
                            &(struct restriction_change){ .state = s->restriction });
}

/* A guarded key is never renamed, so that needs no approval. */
static enum err approve_merges(const struct named_copy *x,
                               const struct copy_plan *p,
                               struct state_merges *merges)
{
    COPY_EACH_STEP (p, s) {
        if (s->restricts && s->action != COPY_RENAME && !copy_step_is_refused(s) &&
            inventory_is_key(s->own != NULL ? s->own : s->item)) {
            TRY(add_merge(x, s, merges));
        }
    }
    TRY(state_merges_check(merges, &x->to));
    return state_merges_begin(merges, &x->to);
}

static enum err attempt(struct named_copy *x,
                        struct inventory *v,
                        struct state_merges *merges,
                        bool again)
{
    INVENTORY_SCOPED target = { 0 };
    COPY_PLAN_SCOPED p = { .operation = x->operation,
                           .source = v,
                           .target = &target,
                           .keeps_labels_unique = x->keeps_labels_unique };
    mark_selection(x, v);
    random_fill(random_system(), x->challenge, sizeof x->challenge);
    TRY(named_plan(x, &p));
    TRY(approve_merges(x, &p, merges));
    TRY(named_write_plan(x, &p, again));
    if (x->stored != NULL) {
        TRY(list_stored(x, &p));
    }
    report(x, &p);
    x->objects += p.objects;
    x->joined = x->joined || p.joins;
    for (const struct copy_alias *a = p.aliases; a != NULL; a = a->next) {
        if (a->refusal == ERR_OK) {
            x->objects += a->objects;
        }
    }
    return ERR_OK;
}

enum err named_copy(struct named_copy *x, struct inventory *v)
{
    STATE_MERGES_SCOPED merges = { 0 };
    TRY(named_check_purged(x, v));
    enum err e = v->count > 0 ? ERR_CONFLICT : ERR_OK;
    for (unsigned i = 0; i < ATTEMPTS && e == ERR_CONFLICT; i++) {
        e = attempt(x, v, &merges, i > 0);
    }
    x->present = x->objects - MIN(x->added, x->objects);
    return e;
}
