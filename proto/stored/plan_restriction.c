/* SPDX-License-Identifier: Apache-2.0 */
/* Plans the sealed state (proto/key/restriction.h) of the keys in a copy. Two copies of one object
 * merge their states. The record of a named key holds the state of the entire key, which also
 * restricts the versions that only one side has. */
#include <stdio.h>
#include <sys/param.h>

#include "proto/key/restriction_options.h"
#include "proto/key/way.h"
#include "proto/stored/planner.h"
#include "proto/stored/use_tombstone.h"

static bool is_key_object(const struct inventory_item *item)
{
    return inventory_is_key(item) || item->kind == STORED_PUBLIC_KEY;
}

/* Among data objects, only the values that KMIP stores ever get a state or a tombstone of one. */
static bool may_have_state(const struct inventory_item *item)
{
    return is_key_object(item) || item->kind == STORED_DATA;
}

static bool is_selected(const struct inventory_item *item)
{
    return item != NULL && (item->marks & INVENTORY_UNSELECTED) == 0;
}

static struct restriction for_target(const struct copy_plan *p, struct restriction state)
{
    return p->holds_only_guards ? restriction_as_guards(state) : state;
}

void planner_restrict(struct copy_plan *p, struct copy_step step, struct restriction state)
{
    step.action = COPY_RESTRICT;
    step.restriction = for_target(p, state);
    step.restricts = restriction_is_behind(step.own->restriction, step.restriction);
    if (step.restricts && step.own->step != 0) {
        struct copy_step *planned =
            (struct copy_step *)(void *)p->steps.data + (step.own->step - 1);
        planned->restriction = restriction_merge(planned->restriction, step.restriction);
    } else if (step.restricts) {
        planner_add(p, step);
    }
}

/* -- the target's named key -- */

/* The target's record with the name of this incoming key, if the plan has read one; or NULL. */
static const struct inventory_item *own_record(const struct copy_plan *p,
                                               const struct inventory_item *head)
{
    uint8_t id[ID_SIZE];
    planner_record_id(STORED_KEY_STATE, head->name, id);
    return inventory_find(p->target, id);
}

static bool read_state(const struct inventory_item *record, struct key_state *out)
{
    return record != NULL && record->kind == STORED_KEY_STATE &&
           key_state_decode(buf_bytes(&record->value), out) == ERR_OK;
}

static bool is_same_key(const struct inventory_item *head, const struct key_state *own)
{
    struct key_state incoming;
    if (head->kind != STORED_KEY_STATE) {
        return id_equal(own->adopted, head->id);
    }
    return key_state_decode(buf_bytes(&head->value), &incoming) == ERR_OK &&
           id_equal(incoming.instance, own->instance);
}

/* If the target has the ordinary key from which an incoming named key grew, that is its entire key.
 */
static struct restriction within_ordinary_key(struct copy_plan *p,
                                              const struct inventory_item *head,
                                              struct restriction state)
{
    struct key_state k;
    if (!read_state(head, &k) || bytes_all_zero(bytes_of(k.adopted, ID_SIZE))) {
        return state;
    }
    const struct inventory_item *own = planner_own(p, k.adopted);
    if (own == NULL || !inventory_is_key(own)) {
        return state;
    }
    return restriction_tighten(state, restriction_only(own->restriction, RESTRICTION_GUARDS));
}

/* Tightens the state of an incoming object by that of the target's key, which may hold the same
 * value under another id. */
static struct restriction within_key(struct copy_plan *p,
                                     const struct copy_step *s,
                                     struct restriction state)
{
    const struct inventory_item *item = s->item;
    struct key_state k;
    uint8_t id[ID_SIZE];
    const struct inventory_item *record = own_record(p, item->head);
    if (s->alias != NULL && s->alias->renamed != NULL) {
        record = s->alias->renamed;
    }
    if (!read_state(record, &k)) {
        return within_ordinary_key(p, item->head, state);
    }
    bool related =
        is_same_key(item->head, &k) || (s->alias != NULL && s->alias->kind != COPY_AS_CONFLICT);
    if (item->part != KEY_PARTS && key_part_id(&k, item->version, item->part, id)) {
        const struct inventory_item *twin = planner_own(p, id);
        if (twin != NULL && !planner_differs(item, twin)) {
            state = restriction_tighten(
                state, restriction_only(twin->restriction, ~(uint32_t)RESTRICTION_RULES));
            related = true;
        }
    }
    if (!related) {
        return state;
    }
    return restriction_tighten(state, record->restriction);
}

/* -- what arrives -- */

static void mark_compromised(const struct copy_plan *p, const struct copy_step *s)
{
    uint8_t id[ID_SIZE];
    const bool stays = s->action == COPY_REPORT && s->report == COPY_STAYS_REVOKED &&
                       s->number == REVOKED_COMPROMISED;
    if ((stays || s->revocation == REVOKED_COMPROMISED) && inventory_subject(s->item, id) &&
        inventory_find(p->source, id) != NULL) {
        inventory_find(p->source, id)->marks |= INVENTORY_COMPROMISED;
    }
}

/* The parts of the state for which the target's tombstones count. A live source that has changed a
 * part itself is taken to be newer, and the members of a group decide among themselves. A record
 * has the use counter 1 if only a version changed. */
static uint32_t remembered_parts(const struct copy_plan *p, const struct inventory_item *item)
{
    if (!p->has_use_tombstones || p->operation == STORED_SYNCHRONIZE) {
        return 0;
    }
    uint32_t parts = RESTRICTION_LASTING;
    if (p->operation == STORED_CLONE && item->restriction.use_counter > 1) {
        parts &= ~(uint32_t)RESTRICTION_USE;
    }
    if (p->operation == STORED_CLONE && item->restriction.recording_counter > 0) {
        parts &= ~(uint32_t)RESTRICTION_RECORDED;
    }
    if (p->operation == STORED_CLONE && item->restriction.own_counter > 0) {
        parts &= ~(uint32_t)RESTRICTION_OWN;
    }
    return parts;
}

/* How the target had restricted an entire named key, unless its record still shows that. The
 * restore of a keyring can leave an outdated record. */
static uint32_t last_use_of_key(const struct copy_plan *p, const struct inventory_item *head)
{
    struct key_state k;
    const uint32_t parts = remembered_parts(p, head);
    if (parts == 0 || !read_state(head, &k)) {
        return 0;
    }
    const uint32_t use = parts & use_tombstone_of_key(&k, p->was_destroyed, p->arg);
    const struct inventory_item *own = own_record(p, head);
    if (read_state(own, &k) && is_same_key(head, &k)) {
        return restriction_stricter(own->restriction.flags, use) & ~own->restriction.flags;
    }
    return use;
}

static bool grew_from_ordinary_key(const struct inventory_item *record, struct key_state *out)
{
    return read_state(record, out) && !bytes_all_zero(bytes_of(out->adopted, ID_SIZE));
}

/* How the target had restricted the use of a key that it has lost. An ordinary key had no HMAC
 * secret, so that of version 1 follows the key. */
static uint32_t last_use(const struct copy_plan *p, const struct copy_step *s)
{
    const struct inventory_item *item = s->item;
    const uint32_t parts = remembered_parts(p, item);
    struct key_state k;
    uint32_t use = 0;
    if (parts != 0) {
        const uint32_t of_key = last_use_of_key(p, item->head);
        use = use_tombstone_find(item->id, p->was_destroyed, p->arg);
        use = parts & restriction_stricter(use, of_key);
    }
    if (parts != 0 && item->version == 1 && item->part == KEY_PART_HMAC &&
        grew_from_ordinary_key(item->head, &k)) {
        const uint32_t of_first = use_tombstone_find(k.adopted, p->was_destroyed, p->arg);
        use = parts & restriction_stricter(use, of_first);
    }
    if (parts != 0 && s->action == COPY_RENAME) {
        uint8_t id[ID_SIZE];
        copy_step_id(s, id);
        const uint32_t of_copy = use_tombstone_find(id, p->was_destroyed, p->arg);
        use = parts & restriction_stricter(use, of_copy);
    }
    if ((item->marks & INVENTORY_COMPROMISED) != 0 && is_key_object(item)) {
        return restriction_stricter(use, RESTRICTION_DECRYPT_ONLY);
    }
    return use;
}

static struct restriction with_last_use(const struct copy_plan *p,
                                        struct restriction state,
                                        uint32_t use)
{
    struct restriction last = use_tombstone_state(use, p->now_s);
    last.use_counter = MAX(last.use_counter, state.use_counter);
    last.own_counter = MAX(last.own_counter, state.own_counter);
    last.recording_counter = MAX(last.recording_counter, state.recording_counter);
    return restriction_tighten(state, last);
}

/* The step has the times of the record's rules already (planner_note_limits). */
static struct restriction record_state(const struct copy_step *s)
{
    return restriction_merge(restriction_only(s->item->restriction, RESTRICTION_GUARDS),
                             restriction_only(s->restriction, RESTRICTION_RULES));
}

struct restriction planner_record_restriction(struct copy_plan *p, const struct copy_step *s)
{
    const uint32_t use = s->alias == NULL ? last_use_of_key(p, s->item) : 0;
    return with_last_use(p, record_state(s), use);
}

/* A record without a state stands for that of its latest version. If the target has restricted only
 * that version, the record gets the key's present state, so that rotations do not pass the other
 * on. */
static void detach_from_latest(const struct copy_plan *p, struct copy_step *s)
{
    struct key_state k;
    uint8_t id[ID_SIZE];
    if (s->restriction.use_counter != 0 || !read_state(s->item, &k) ||
        !key_part_id(&k, k.latest, KEY_PART_KEY, id) || id_equal(id, k.adopted)) {
        return;
    }
    const struct inventory_item *latest = inventory_find(p->source, id);
    if (latest != NULL && (remembered_parts(p, latest) & RESTRICTION_USE) != 0 &&
        (use_tombstone_find(id, p->was_destroyed, p->arg) & RESTRICTION_USE) != 0) {
        s->restriction.flags |= latest->restriction.flags & RESTRICTION_USE;
        s->restriction.use_counter = 1;
    }
}

/* An object brings its state along. A record that is written keeps that of the one it replaces. */
static void plan_arrival(struct copy_plan *p, struct copy_step *s)
{
    struct restriction incoming = s->item->restriction, written = { 0 };
    if (s->action == COPY_MERGE && s->item->kind == STORED_KEY_STATE) {
        incoming = record_state(s);
        if (s->own != NULL) {
            written = s->own->restriction;
        }
    } else if (copy_step_adds_object(s) && may_have_state(s->item)) {
        written = s->item->restriction;
    } else {
        return;
    }
    WAY_ASSERT(BLOB, LATER, INHERITED);
    WAY_ASSERT(ARCHIVE, LATER, INHERITED);
    WAY_ASSERT(RESTORE, LATER, INHERITED);
    s->restriction = with_last_use(p, within_key(p, s, incoming), last_use(p, s));
    detach_from_latest(p, s);
    s->restriction = for_target(p, s->restriction);
    s->restricts = restriction_is_behind(written, s->restriction);
}

/* -- what the target has -- */

static void plan_shared(struct copy_plan *p, struct inventory_item *item)
{
    if (!copy_includes(item) && !restriction_is_set(item->restriction)) {
        return;
    }
    const struct copy_step s = { .item = item, .own = planner_own(p, item->id) };
    if (s.own != NULL && !planner_differs(item, s.own)) {
        const struct restriction merged = restriction_merge(s.own->restriction, item->restriction);
        planner_restrict(p, s, within_key(p, &s, merged));
    }
}

static void plan_own_versions(struct copy_plan *p,
                              struct inventory_item *head,
                              const struct inventory_item *record)
{
    struct key_state k;
    uint8_t id[ID_SIZE];
    if (!read_state(record, &k) || !is_same_key(head, &k)) {
        return;
    }
    const struct restriction wide = restriction_merge(record->restriction, head->restriction);
    const bool frees = !p->holds_only_guards && (wide.flags & RESTRICTION_USE) <
                                                    (record->restriction.flags & RESTRICTION_USE);
    if (head->restriction.flags == 0 && !frees) {
        return;
    }
    for (uint32_t version = k.oldest; version <= k.latest; version++) {
        for (enum key_part part = KEY_PART_KEY; part < KEY_PARTS; part++) {
            if (!key_part_id(&k, version, part, id) || is_selected(inventory_find(p->source, id))) {
                continue;
            }
            const struct copy_step s = { .item = head, .own = planner_own(p, id) };
            if (s.own == NULL || !is_key_object(s.own)) {
                continue;
            }
            struct restriction state = s.own->restriction;
            if (frees) {
                state = restriction_merge(restriction_set_apart(state, record->restriction),
                                          restriction_only(wide, RESTRICTION_USE));
            }
            planner_restrict(p, s, restriction_tighten(state, wide));
        }
    }
}

void planner_restrict_renamed(struct copy_plan *p,
                              struct inventory_item *head,
                              const struct inventory_item *record)
{
    planner_restrict(p, (struct copy_step){ .item = head, .own = record },
                     restriction_only(head->restriction, RESTRICTION_GUARDS));
    plan_own_versions(p, head, record);
}

/* -- an ordinary key on one side that is version 1 on the other. Neither a copy nor a tombstone
 * shows whether its state was meant for the whole key, so the rest keeps its own, with a note. --
 */

static uint32_t differing_parts(uint32_t a, uint32_t b)
{
    return ((a ^ b) & RESTRICTION_USE) != 0 ? (a ^ b) | RESTRICTION_USE : a ^ b;
}

static void note_first_version(struct copy_plan *p, struct copy_step s, uint32_t parts)
{
    s.action = COPY_REPORT;
    s.report = COPY_FIRST_VERSION_ONLY;
    parts &= RESTRICTION_GUARDS;
    s.number &= parts;
    s.wanted &= parts;
    if (s.number != s.wanted) {
        planner_add(p, s);
    }
}

/* The incoming key is ordinary, and the target's named key may have grown from it. Reading
 * that key's record also lets within_key restrict a version 1 that was trimmed. */
static void plan_ordinary_arrival(struct copy_plan *p, struct inventory_item *key)
{
    struct key_state k;
    uint8_t id[ID_SIZE];
    const struct inventory_item *own = planner_own(p, key->id);
    planner_record_id(STORED_KEY_STATE, own != NULL ? own->name : key->name, id);
    const struct inventory_item *record = planner_own_record(p, id);
    if (!read_state(record, &k) || !id_equal(k.adopted, key->id)) {
        return;
    }
    const struct restriction first = restriction_tighten(
        own != NULL ? restriction_merge(own->restriction, key->restriction) : key->restriction,
        record->restriction);
    (void)key_part_id(&k, 1, KEY_PART_HMAC, id);
    const struct copy_step secret = { .item = key, .own = planner_own(p, id) };
    if (secret.own != NULL && inventory_is_key(secret.own) &&
        !is_selected(inventory_find(p->source, id))) {
        planner_restrict(p, secret, first);
    }
    struct restriction latest = first;
    if (k.latest > 1 && key_part_id(&k, k.latest, KEY_PART_KEY, id)) {
        own = planner_own(p, id);
        latest = own != NULL ? own->restriction : (struct restriction){ 0 };
    }
    const struct restriction of_key = restriction_of_key(record->restriction, latest);
    const struct copy_step note = {
        .item = key, .own = record, .number = of_key.flags, .wanted = restriction_shown(first)
    };
    note_first_version(
        p, note, differing_parts(of_key.flags, restriction_merge(of_key, key->restriction).flags));
}

/* A named key arrives, and the target may have destroyed the ordinary key from which it grew. */
static void plan_ordinary_tombstone(struct copy_plan *p, struct inventory_item *head)
{
    struct key_state k, own;
    uint8_t id[ID_SIZE];
    if (!p->has_use_tombstones || !grew_from_ordinary_key(head, &k)) {
        return;
    }
    const bool has_record = read_state(own_record(p, head), &own);
    if (has_record ? key_state_is_usable(&own) : planner_own(p, k.adopted) != NULL) {
        return; /* the target has the key; otherwise the record marks an interrupted copy */
    }
    const struct inventory_item *first = inventory_find(p->source, k.adopted);
    const uint32_t use = remembered_parts(p, first != NULL ? first : head) &
                         use_tombstone_find(k.adopted, p->was_destroyed, p->arg);
    (void)key_part_id(&k, k.latest, KEY_PART_KEY, id);
    const struct inventory_item *latest = inventory_find(p->source, id);
    struct restriction state = latest != NULL ? latest->restriction : (struct restriction){ 0 };
    if (k.latest == 1) {
        state = with_last_use(p, state, use);
    }
    state = restriction_of_key(planner_record_restriction(p, &(struct copy_step){ .item = head }),
                               state);
    const struct copy_step note = { .item = head,
                                    .number = state.flags,
                                    .wanted = restriction_effect(
                                        restriction_stricter(state.flags, use)) };
    note_first_version(p, note, differing_parts(note.number, note.wanted));
}

/* The members of a group get each other's records, and so have no such pair for long. */
static void plan_first_version(struct copy_plan *p, struct inventory_item *item)
{
    if (!copy_includes(item) || p->operation == STORED_SYNCHRONIZE) {
        return;
    }
    if (item->kind == STORED_KEY_STATE) {
        plan_ordinary_tombstone(p, item);
    } else if (inventory_is_key(item) && item->version == 0 &&
               (restriction_is_set(item->restriction) || planner_own(p, item->id) == NULL)) {
        plan_ordinary_arrival(p, item);
    }
}

const char *copy_first_version_text(const struct copy_step *s, char out[COPY_FIRST_VERSION_TEXT])
{
    char first[RESTRICTION_TEXT], of_key[RESTRICTION_TEXT], options[RESTRICTION_OPTIONS];
    const uint32_t parts = differing_parts(s->number, s->wanted);
    (void)snprintf(
        out, COPY_FIRST_VERSION_TEXT,
        "the guards of '%.255s@1' (%s) do not reach the key's other versions, and the "
        "key keeps its own (%s); to change the whole key, run 'ringkeep key config' "
        "with%s",
        s->own != NULL ? s->own->name : s->item->name, restriction_text(parts, s->wanted, first),
        restriction_text(parts, s->number, of_key), restriction_options(parts, s->wanted, options));
    return out;
}

void planner_restrictions(struct copy_plan *p)
{
    COPY_EACH_STEP (p, s) {
        mark_compromised(p, s);
    }
    COPY_EACH_STEP (p, s) {
        plan_arrival(p, s);
    }
    for (size_t i = 0; i < p->source->count; i++) {
        struct inventory_item *item = &p->source->item[i];
        if (is_selected(item) && may_have_state(item)) {
            plan_shared(p, item);
        } else if (copy_includes(item) && item->kind == STORED_KEY_STATE) {
            plan_own_versions(p, item, own_record(p, item));
        }
        plan_first_version(p, item);
    }
    planner_limits(p);
}
