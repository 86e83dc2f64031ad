/* SPDX-License-Identifier: Apache-2.0 */
/* Plans the rules of bound keys (proto/stored/key_limits.h). A key that is bound on either side is
 * bound after a copy, and a copy does not loosen a rule that was set later than its own. */
#include <sys/param.h>

#include "base/limits.h"
#include "proto/stored/key_limits.h"
#include "proto/stored/planner.h"

/* -- the settings -- */

enum choice { AS_MERGED, OWN, INCOMING, STRICTER };

/* An unbound copy has no time for a rule, so only its last change of any setting can show that it
 * may be the newer one. Settings that changed apart from each other are merged to the stricter. */
static enum choice choose(const struct key_state *own,
                          uint64_t own_us,
                          const struct key_state *incoming,
                          uint64_t incoming_us,
                          enum stored_operation operation)
{
    if (operation == STORED_CLONE) {
        return own_us > incoming_us ? STRICTER : AS_MERGED;
    }
    if (operation != STORED_SYNCHRONIZE || own_us == incoming_us ||
        own->configured == incoming->configured) {
        return AS_MERGED;
    }
    if (own_us > incoming_us) {
        return incoming_us == 0 && incoming->configured > own->configured ? STRICTER : OWN;
    }
    return own_us == 0 && own->configured > incoming->configured ? STRICTER : INCOMING;
}

static void take_minimums(struct key_state *k, const struct key_state *a, const struct key_state *b)
{
    k->min_decryption = MAX(a->min_decryption, b->min_decryption);
    k->min_encryption = MAX(a->min_encryption, b->min_encryption);
    key_state_fit_minimums(k);
}

static void take_deletion(struct key_state *k, const struct key_state *a, const struct key_state *b)
{
    k->flags &= ~(unsigned)KEY_DELETION_ALLOWED;
    k->flags |= a->flags & b->flags & KEY_DELETION_ALLOWED;
}

enum err planner_merge_limits(const struct inventory_item *own,
                              const struct key_state *incoming,
                              struct restriction incoming_record,
                              enum stored_operation operation,
                              struct buf *value)
{
    BUF_SCOPED corrected = { 0 };
    struct key_state before, merged;
    TRY(key_state_decode(buf_bytes(&own->value), &before));
    TRY(key_state_decode(buf_bytes(value), &merged));
    if (!key_state_is_usable(incoming)) {
        return ERR_OK;
    }
    const struct key_state *const from[][2] = { [OWN] = { &before, &before },
                                                [INCOMING] = { incoming, incoming },
                                                [STRICTER] = { &before, incoming } };
    const enum choice minimums = choose(&before, own->restriction.retirement_counter, incoming,
                                        incoming_record.retirement_counter, operation);
    const enum choice deletion = choose(&before, own->restriction.deletion_counter, incoming,
                                        incoming_record.deletion_counter, operation);
    struct key_state k = merged;
    if (minimums != AS_MERGED) {
        take_minimums(&k, from[minimums][0], from[minimums][1]);
    }
    if (deletion != AS_MERGED) {
        take_deletion(&k, from[deletion][0], from[deletion][1]);
    }
    /* Making a returning version usable must not revive the retired ones above it. */
    if (operation != STORED_CLONE && operation != STORED_SYNCHRONIZE &&
        own->restriction.retirement_counter != 0 &&
        before.min_decryption > MAX(before.min_available, 1)) {
        take_minimums(&k, &before, &before);
    }
    if (key_limits_changed(&k, &merged) == 0) {
        return ERR_OK;
    }
    if (operation == STORED_SYNCHRONIZE) { /* so that the other keyring takes this result */
        k.configured = MAX(before.configured, incoming->configured) + 1;
    }
    TRY(key_state_encode(&k, &corrected));
    buf_clear(value);
    return buf_append(value, buf_bytes(&corrected), STORED_VALUE_MAX);
}

/* -- the versions -- */

struct bound_key {
    struct inventory_item *head; /* the incoming record, or the ordinary key that is version 1 */
    struct copy_alias *alias;
    struct restriction record;
    struct buf value;
    bool changes; /* the target's rules */
};

void planner_limits_drop(struct copy_plan *p)
{
    struct bound_key *keys = (void *)p->bound_keys.data;
    for (size_t i = 0; i < p->bound_keys.size / sizeof *keys; i++) {
        buf_drop(&keys[i].value);
    }
    buf_drop(&p->bound_keys);
}

/* A rule that keeps the target's value keeps its time, or it would later pass for the newer one.
 * The keyrings of a group end with the same settings, and need the same times. */
static struct restriction merge_times(const struct copy_plan *p,
                                      const struct copy_step *s,
                                      const struct key_state *before,
                                      const struct key_state *after)
{
    struct key_state incoming;
    struct restriction given = s->item->restriction;
    if (s->item->kind != STORED_KEY_STATE ||
        key_state_decode(buf_bytes(&s->item->value), &incoming) != ERR_OK) {
        return s->own->restriction;
    }
    const uint32_t kept = p->operation == STORED_SYNCHRONIZE
                              ? 0
                              : key_limits_changed(&incoming, after) & key_limits_bound(given);
    if ((kept & RESTRICTION_RETIRED) != 0) {
        given.retirement_counter = key_limits_time(s->own->restriction.retirement_counter, before);
    }
    if ((kept & RESTRICTION_DENIED) != 0) {
        given.deletion_counter = key_limits_time(s->own->restriction.deletion_counter, before);
    }
    return restriction_merge(s->own->restriction, given);
}

void planner_note_limits(struct copy_plan *p, struct copy_step *s, struct bytes value)
{
    struct bound_key key = { .head = s->item, .alias = s->alias, .record = s->item->restriction };
    struct key_state before, after;
    if ((s->own != NULL ? s->own : s->item)->kind != STORED_KEY_STATE || p->holds_only_guards ||
        key_state_decode(value, &after) != ERR_OK) {
        return;
    }
    if (s->own != NULL && key_state_decode(buf_bytes(&s->own->value), &before) == ERR_OK) {
        key.record = merge_times(p, s, &before, &after);
        key.changes = key_limits_changed(&before, &after) != 0 ||
                      key_limits_bound(key.record) != key_limits_bound(s->own->restriction);
    }
    s->restriction = restriction_only(key.record, RESTRICTION_RULES);
    if (s->alias != NULL && s->alias->kind == COPY_AS_FORMER) {
        return; /* its versions stay as they are */
    }
    if (key_limits_bound(key.record) != 0 &&
        !(planner_ok(p, buf_append(&key.value, value, STORED_VALUE_MAX)) &&
          planner_ok(p, buf_append(&p->bound_keys, bytes_of(&key, sizeof key),
                                   sizeof key * INVENTORY_MAX)))) {
        buf_drop(&key.value);
    }
}

static struct copy_step *step_of(const struct copy_plan *p, const struct inventory_item *item)
{
    return item->step == 0 ? NULL : (struct copy_step *)(void *)p->steps.data + (item->step - 1);
}

static void limit_own(struct copy_plan *p,
                      const struct bound_key *key,
                      const struct key_state *k,
                      uint32_t version,
                      enum key_part part)
{
    uint8_t id[ID_SIZE];
    if (version < k->oldest || version > k->latest || !key_part_id(k, version, part, id)) {
        return;
    }
    const struct inventory_item *own = planner_own(p, id);
    if (own == NULL || (!inventory_is_key(own) && own->kind != STORED_PUBLIC_KEY)) {
        return;
    }
    const struct copy_step *planned = step_of(p, own);
    struct restriction state = own->restriction;
    if (planned != NULL) {
        state = restriction_merge(state, planned->restriction);
    }
    planner_restrict(p, (struct copy_step){ .item = key->head, .own = own, .alias = key->alias },
                     key_limits_apply(state, k, key->record, version));
}

static void limit_key(struct copy_plan *p, const struct bound_key *key, const struct key_state *k)
{
    const bool is_ordinary = key->head->kind != STORED_KEY_STATE;
    for (const struct inventory_item *item = key->head; item != NULL; item = item->next) {
        const uint32_t version = is_ordinary ? 1 : item->version;
        struct copy_step *s = step_of(p, item);
        if (is_ordinary ? !inventory_is_key(item) && item->kind != STORED_PUBLIC_KEY
                        : item->part == KEY_PARTS) {
            continue;
        }
        if (s != NULL && s->alias == key->alias) {
            s->restriction = key_limits_apply(s->restriction, k, key->record, version);
            s->restricts = restriction_is_behind(item->restriction, s->restriction);
        } else if (!is_ordinary && (item->marks & INVENTORY_UNSELECTED) == 0) {
            limit_own(p, key, k, version, item->part);
        }
    }
    for (uint32_t version = k->oldest; version <= k->latest && key->changes; version++) {
        for (enum key_part part = KEY_PART_KEY; part < KEY_PARTS; part++) {
            limit_own(p, key, k, version, part);
        }
    }
}

void planner_limits(struct copy_plan *p)
{
    const struct bound_key *keys = (const void *)p->bound_keys.data;
    for (size_t i = 0; i < p->bound_keys.size / sizeof *keys; i++) {
        struct key_state k;
        if (planner_ok(p, key_state_decode(buf_bytes(&keys[i].value), &k))) {
            limit_key(p, &keys[i], &k);
        }
    }
}
