/* SPDX-License-Identifier: Apache-2.0 */
/* Plans every kind of stored thing with every operation and every conflict. Each plan is made
 * twice, from a listed target and by answering its needs, and both must agree. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "base/limits.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/kmip/ttlv.h"
#include "proto/stored/kmip_state.h"
#include "proto/stored/plan.h"

#define OK(e) cr_assert_eq((e), ERR_OK)
#define EACH_OPERATION(op)                                                                         \
    for (enum stored_operation op = STORED_RESTORE; op < STORED_OPERATIONS; op++)
#define NO_REPORT (-1)

/* Only a proof reveals an item's tag, which stands for its value. */
struct world {
    struct inventory source, target, known;
    struct copy_plan plan;
    uint8_t tombstone[ID_SIZE];
};
static void world_drop(struct world *w)
{
    copy_plan_drop(&w->plan);
    inventory_drop(&w->source);
    inventory_drop(&w->target);
    inventory_drop(&w->known);
}
#define WORLD __attribute__((cleanup(world_drop))) struct world

/* -- building inventories -- */

static struct inventory_item *last(const struct inventory *v)
{
    return &v->item[v->count - 1];
}

/* The check value is the low byte of `value`, so values can differ behind equal check values. */
static void add_object(
    struct inventory *v, const uint8_t *id, uint64_t class, const char *label, unsigned value)
{
    BUF_SCOPED a = { 0 };
    OK(template_put_u64(&a, CKA_CLASS, class));
    OK(template_put(&a, CKA_LABEL, bytes_of_text(label)));
    OK(template_put(&a, CKA_CHECK_VALUE, bytes_of(&(uint8_t){ (uint8_t)value }, 1)));
    OK(inventory_add(v, id, buf_bytes(&a)));
    last(v)->tag = value;
}

static void add_record(struct inventory *v,
                       enum stored_kind kind,
                       const char *name,
                       struct bytes value)
{
    BUF_SCOPED a = { 0 };
    const char *space = kind == STORED_RECORD ? "application" : stored_row(kind)->space;
    char label[64];
    uint8_t id[ID_SIZE];
    (void)snprintf(label, sizeof label, STORED_LABEL_PREFIX "%s", space);
    stored_record_id(bytes_of_text(space), bytes_of_text(name), id);
    OK(template_put_u64(&a, CKA_CLASS, CKO_DATA));
    OK(template_put_bool(&a, CKA_PRIVATE, true));
    OK(template_put(&a, CKA_LABEL, bytes_of_text(label)));
    OK(template_put(&a, CKA_APPLICATION, bytes_of_text(name)));
    OK(inventory_add(v, id, buf_bytes(&a)));
    cr_assert_eq(last(v)->kind, kind);
    OK(buf_append(&last(v)->value, value, LIMIT_BLOB));
}

enum stage { NO_STATE, ACTIVE, REVOKED, COMPROMISED, STAGES };

static void put_attribute(struct ttlv_writer *w, const char *name, const char *text)
{
    const size_t attribute = ttlv_begin(w, TAG_ATTRIBUTE);
    ttlv_put_text(w, TAG_ATTRIBUTE_NAME, name);
    const size_t value = ttlv_begin(w, TAG_ATTRIBUTE_VALUE);
    ttlv_put_text(w, TAG_NAME_VALUE, text);
    ttlv_end(w, value);
    ttlv_end(w, attribute);
}

static void add_state(struct inventory *v,
                      const uint8_t *subject,
                      enum stage stage,
                      const char *name)
{
    static const char *const marks[STAGES] = { NULL, "Activation Date", "Revocation Reason",
                                               "Compromise Date" };
    TTLV_SCOPED w = { 0 };
    char hex[2 * ID_SIZE + 1];
    const size_t all = ttlv_begin(&w, 0x540001);
    put_attribute(&w, "Name", name);
    for (unsigned i = ACTIVE; i <= stage; i++) {
        put_attribute(&w, marks[i], "yes");
    }
    ttlv_end(&w, all);
    if (stage != NO_STATE) {
        add_record(v, STORED_KMIP_STATE, hex_from(bytes_of(subject, ID_SIZE), hex),
                   buf_bytes(&w.buf));
    }
}

static const uint8_t *id_of(uint8_t instance, uint32_t version)
{
    static uint8_t id[ID_SIZE];
    key_part_derive_id((uint8_t[ID_SIZE]){ instance }, version, KEY_PART_KEY, id);
    return id;
}

/* Adds a named key with one version for each value, up to the first 0. */
static void add_named(struct inventory *v,
                      const char *name,
                      const uint8_t *instance,
                      const unsigned *values)
{
    static const uint64_t times[8];
    BUF_SCOPED value = { 0 };
    struct key_state k = { .oldest = 1, .min_decryption = 1, .type = "hmac" };
    uint8_t id[ID_SIZE];
    char label[KEY_LABEL_SIZE];
    memcpy(k.instance, instance, ID_SIZE);
    while (values[k.latest] != 0) {
        k.latest++;
        key_part_derive_id(instance, k.latest, KEY_PART_KEY, id);
        key_part_label(name, k.latest, KEY_PART_KEY, label);
        add_object(v, id, CKO_SECRET_KEY, label, values[k.latest - 1]);
    }
    k.created = bytes_of(times, sizeof times[0] * k.latest);
    OK(key_state_encode(&k, &value));
    add_record(v, STORED_KEY_STATE, name, buf_bytes(&value));
}
#define NAMED(v, instance, ...)                                                                    \
    add_named(v, "db", (uint8_t[ID_SIZE]){ instance }, (unsigned[]){ __VA_ARGS__, 0 })

/* -- planning -- */

static void prove(struct inventory_item *item)
{
    put_u64(item->proof, item->tag);
    item->marks |= INVENTORY_HAS_PROOF;
}

static void learn(struct world *w, const struct inventory_item *item)
{
    if (inventory_find(&w->known, item->id) == NULL) {
        OK(inventory_add_copy(&w->known, item));
        OK(inventory_group(&w->known));
    }
}

static void supply(struct world *w, const struct copy_need *n)
{
    struct inventory_item *incoming = inventory_find(&w->source, n->id);
    const struct inventory_item *own = inventory_find(&w->target, n->id);
    if (n->kind == COPY_NEED_OBJECT && own != NULL) {
        learn(w, own);
    } else if (n->kind == COPY_NEED_OBJECT) {
        OK(inventory_add(&w->known, n->id, bytes_of("", 0)));
        last(&w->known)->marks = INVENTORY_MISSING;
        OK(inventory_group(&w->known));
    } else if (n->kind == COPY_NEED_OWN_VALUE) {
        inventory_find(&w->known, n->id)->marks |= INVENTORY_HAS_VALUE;
    } else if (n->kind == COPY_NEED_PROOF) {
        prove(incoming);
        prove(inventory_find(&w->known, n->other));
    } else if (n->kind == COPY_NEED_NAMED_KEYS) {
        w->plan.keys_are_listed = true;
        for (size_t i = 0; i < w->target.count; i++) {
            if (w->target.item[i].kind == STORED_KEY_STATE) {
                learn(w, &w->target.item[i]);
            }
        }
    } else {
        cr_assert_eq(n->kind, COPY_NEED_LABEL);
        incoming->marks |= INVENTORY_LABEL_SEARCHED;
        for (size_t i = 0; i < w->target.count; i++) {
            if (strcmp(w->target.item[i].name, incoming->name) == 0) {
                learn(w, &w->target.item[i]);
            }
        }
    }
}

struct outcome {
    unsigned stored, renamed, merged, relabeled, problems;
    int report; /* the first, apart from the advice of a restore */
};

static bool was_destroyed(const void *world, const uint8_t id[ID_SIZE])
{
    return id_equal(((const struct world *)world)->tombstone, id);
}

static struct outcome plan_once(struct world *w, enum stored_operation op, bool listed)
{
    struct outcome o = { .report = NO_REPORT };
    copy_plan_drop(&w->plan);
    inventory_drop(&w->known);
    w->plan = (struct copy_plan){
        .operation = op, .source = &w->source, .target = &w->known, .target_is_listed = listed
    };
    if (op == STORED_RESTORE) {
        w->plan.was_destroyed = was_destroyed;
        w->plan.arg = w;
    }
    for (size_t i = 0; i < w->source.count; i++) {
        w->source.item[i].marks &= ~(unsigned)(INVENTORY_LABEL_SEARCHED | INVENTORY_HAS_PROOF);
    }
    for (size_t i = 0; listed && i < w->target.count; i++) {
        learn(w, &w->target.item[i]);
    }
    for (unsigned round = 0; round == 0 || w->plan.needs.size > 0; round++) {
        cr_assert_lt(round, 16);
        for (size_t at = 0; at < w->plan.needs.size; at += sizeof(struct copy_need)) {
            supply(w, (const void *)(w->plan.needs.data + at));
        }
        OK(copy_plan_make(&w->plan));
    }
    COPY_EACH_STEP (&w->plan, s) {
        const bool done = !copy_step_is_refused(s);
        o.stored += s->action == COPY_STORE && s->own == NULL;
        o.renamed += s->action == COPY_RENAME && done;
        o.merged += s->action == COPY_MERGE && done;
        o.relabeled += s->action == COPY_RELABEL;
        o.problems += s->problem;
        if (s->action == COPY_REPORT && s->report != COPY_LATER_UNKNOWN && o.report == NO_REPORT) {
            o.report = (int)s->report;
        }
    }
    return o;
}

static void expect_at(int line, struct world *w, enum stored_operation op, struct outcome want)
{
    OK(inventory_group(&w->source));
    OK(inventory_group(&w->target));
    /* Only a listed target is known to be empty. */
    for (int listed = want.report == COPY_SEEDED; listed < 2; listed++) {
        const struct outcome o = plan_once(w, op, listed);
        cr_expect(memcmp(&o, &want, sizeof o) == 0,
                  "line %d, %s, operation %d, listed %d: %u stored, %u renamed, %u merged, %u "
                  "relabeled, %u problems, report %d",
                  line, stored_row(last(&w->source)->kind)->noun, op, listed, o.stored, o.renamed,
                  o.merged, o.relabeled, o.problems, o.report);
    }
}
#define EXPECT(w, op, ...) expect_at(__LINE__, w, op, (struct outcome){ __VA_ARGS__ })

/* -- every kind -- */

enum presence { EMPTY, ABSENT, SAME, DIFFERENT, PRESENCES };

static void add_kind(struct inventory *v, enum stored_kind kind, uint8_t value)
{
    static const uint8_t id[ID_SIZE] = { 1 };
    if (stored_is_record(kind)) {
        add_record(v, kind, "name", bytes_of(&value, 1));
    } else {
        add_object(v, id, CKO_SECRET_KEY, "", value);
        last(v)->kind = kind;
    }
}

/* What the table and the manual promise for a thing that belongs to no other. */
static struct outcome promised(enum stored_kind kind, enum stored_operation op, enum presence at)
{
    const enum stored_action action = stored_row(kind)->action[op];
    const bool gateway = stored_row(kind)->owner == STORED_OWNER_GATEWAY;
    const bool is_key = kind == STORED_KEY || kind == STORED_BOUND_KEY || kind == STORED_PUBLIC_KEY;
    const struct outcome nothing = { .report = NO_REPORT };
    if (action == STORED_DO_SKIP ||
        (action == STORED_DO_REPORT && op == STORED_RESTORE && at >= SAME)) {
        return nothing;
    }
    if (action == STORED_DO_REPORT) {
        return (struct outcome){ .problems = !gateway, .report = COPY_KIND_LEFT_OUT };
    }
    if (action == STORED_DO_SEED && at <= ABSENT) {
        return (struct outcome){ .stored = at == EMPTY,
                                 .report = at == EMPTY ? COPY_SEEDED : COPY_MAY_BE_REVOKED };
    }
    if (at != DIFFERENT) {
        return (struct outcome){ .stored = at != SAME, .report = NO_REPORT };
    }
    if (!stored_is_record(kind) && (is_key || op != STORED_RESTORE)) {
        return (struct outcome){ .problems = 1, .report = COPY_ID_TAKEN };
    }
    if (action == STORED_DO_COPY) {
        return nothing;
    }
    return (struct outcome){ .problems = !gateway, .report = COPY_RECORD_KEPT };
}

Test(copy_plan, every_kind_operation_and_presence)
{
    for (unsigned n = 0; n < STORED_KINDS * PRESENCES; n++) {
        const enum stored_kind kind = n / PRESENCES;
        const enum presence at = n % PRESENCES;
        if (stored_row(kind)->owner == STORED_OWNER_KEY && stored_is_record(kind)) {
            cr_assert(kind == STORED_KEY_STATE || kind == STORED_KMIP_STATE ||
                          kind == STORED_KMIP_NAME || kind == STORED_KMIP_PUBLIC_NAME,
                      "a record that belongs to a key needs a test of its own below");
            continue;
        }
        EACH_OPERATION (op) {
            WORLD w = { 0 };
            add_kind(&w.source, kind, 1);
            if (at == ABSENT) {
                add_object(&w.target, id_of(9, 1), CKO_DATA, "other", 1);
            } else if (at != EMPTY) {
                add_kind(&w.target, kind, at == SAME ? 1 : 2);
            }
            expect_at(__LINE__, &w, op, promised(kind, op, at));
        }
    }
}

Test(copy_plan, a_label_is_a_problem_only_if_a_named_key_has_it)
{
    EACH_OPERATION (op) {
        WORLD plain = { 0 };
        WORLD named = { 0 };
        add_object(&plain.source, id_of(1, 1), CKO_SECRET_KEY, "db", 1);
        add_object(&plain.target, id_of(2, 1), CKO_SECRET_KEY, "db", 2);
        EXPECT(&plain, op, .stored = 1, .report = COPY_LABEL_SHARED);
        add_object(&named.source, id_of(1, 1), CKO_SECRET_KEY, "db", 1);
        NAMED(&named.target, 2, 2);
        EXPECT(&named, op, .stored = 1, .problems = 1, .report = COPY_LABEL_HIDDEN);
    }
}

/* -- named keys -- */

Test(copy_plan, a_named_key_is_added_merged_or_kept_beside_another)
{
    EACH_OPERATION (op) {
        WORLD w = { 0 };
        NAMED(&w.source, 1, 11, 12);
        EXPECT(&w, op, .stored = 2, .merged = 1, .report = NO_REPORT);
        NAMED(&w.target, 1, 11);
        EXPECT(&w, op, .stored = 1, .merged = 1, .report = NO_REPORT);
        inventory_drop(&w.target);
        NAMED(&w.target, 1, 11, 12, 13);
        EXPECT(&w, op, .report = NO_REPORT);
        for (unsigned conflict = 0; conflict < 3; conflict++) {
            inventory_drop(&w.target);
            if (conflict == 0) { /* rotated separately */
                NAMED(&w.target, 1, 11, 22);
            } else if (conflict == 1) { /* the name was reused */
                NAMED(&w.target, 2, 21);
            } else {
                add_object(&w.target, id_of(2, 1), CKO_SECRET_KEY, "db", 21);
            }
            EXPECT(&w, op, .renamed = 2, .merged = 1, .problems = 1, .report = COPY_CONFLICT);
            const struct key_conflict copy = w.plan.aliases->key;
            add_named(&w.target, copy.name, copy.state.instance, (unsigned[]){ 11, 12, 0 });
            EXPECT(&w, op, .problems = 1, .report = COPY_CONFLICT);
            w.target.item[w.target.count - 2].fingerprint[0] ^= 1;
            EXPECT(&w, op, .problems = 1, .report = COPY_CONFLICT);
            cr_expect_eq(w.plan.aliases->refusal, ERR_EXISTS);
        }
    }
}

static void bind_context(const struct inventory *v, uint32_t since)
{
    BUF_SCOPED value = { 0 };
    struct key_state k;
    OK(key_state_decode(buf_bytes(&last(v)->value), &k));
    k.context_since = since;
    OK(key_state_encode(&k, &value));
    buf_clear(&last(v)->value);
    OK(buf_append(&last(v)->value, buf_bytes(&value), LIMIT_BLOB));
}

Test(copy_plan, a_version_that_binds_the_context_on_one_side_only_is_a_conflict)
{
    EACH_OPERATION (op) {
        WORLD w = { 0 };
        NAMED(&w.source, 1, 11, 12);
        bind_context(&w.source, 2);
        NAMED(&w.target, 1, 11);
        EXPECT(&w, op, .stored = 1, .merged = 1, .report = NO_REPORT);
        for (uint8_t instance = 1; instance <= 2; instance++) {
            inventory_drop(&w.target);
            NAMED(&w.target, instance, 11, 12);
            EXPECT(&w, op, .renamed = 2, .merged = 1, .problems = 1, .report = COPY_CONFLICT);
            cr_expect_eq(w.plan.aliases->key.state.context_since, 2);
        }
    }
}

Test(copy_plan, equal_keys_are_no_conflict)
{
    EACH_OPERATION (op) {
        WORLD w = { 0 };
        NAMED(&w.source, 2, 11, 12);
        NAMED(&w.target, 1, 11, 12, 13);
        EXPECT(&w, op, .report = COPY_EQUAL);
        cr_expect(w.plan.joins);
        inventory_drop(&w.target);
        NAMED(&w.target, 1, 11);
        if (op == STORED_RESTORE) {
            EXPECT(&w, op, .renamed = 2, .merged = 1, .problems = 1, .report = COPY_CONFLICT);
        } else {
            EXPECT(&w, op, .renamed = 1, .merged = 1, .report = COPY_EQUAL);
        }
    }
}

Test(copy_plan, keys_are_equal_only_with_a_proof_and_the_same_restrictions)
{
    for (unsigned flaw = 0; flaw < 4; flaw++) {
        EACH_OPERATION (op) {
            WORLD w = { 0 };
            NAMED(&w.source, 1, 11, 12);
            NAMED(&w.target, 2, 11, flaw == 0 ? 22 : flaw == 1 ? 256 + 12 : 12);
            w.target.item[1].rules += flaw == 2;
            w.source.item[1].marks |= flaw == 3 ? INVENTORY_UNPROVABLE : 0u;
            EXPECT(&w, op, .renamed = 2, .merged = 1, .problems = 1, .report = COPY_CONFLICT);
        }
    }
}

Test(copy_plan, a_group_takes_the_ids_of_the_lower_instance_once_that_has_every_version)
{
    WORLD w = { 0 };
    NAMED(&w.source, 1, 11, 12);
    NAMED(&w.target, 2, 11);
    EXPECT(&w, STORED_SYNCHRONIZE, .stored = 2, .merged = 2, .relabeled = 1, .report = NO_REPORT);
    cr_expect_str_eq(w.plan.aliases->key.name, "db.joined-02000000");
    cr_expect(key_conflict_is_copy("db", w.plan.aliases->key.name));
    inventory_drop(&w.target);
    NAMED(&w.target, 2, 11, 12, 13);
    EXPECT(&w, STORED_SYNCHRONIZE, .report = NO_REPORT);
    cr_expect(w.plan.joins);
}

static void set_from_vault(struct buf *value)
{
    struct buf marked = { 0 };
    struct key_state k;
    OK(key_state_decode(buf_bytes(value), &k));
    k.flags |= KEY_FROM_VAULT;
    OK(key_state_encode(&k, &marked));
    buf_drop(value);
    *value = marked;
}

static bool is_from_vault(const struct buf *value)
{
    struct key_state k;
    OK(key_state_decode(buf_bytes(value), &k));
    return (k.flags & KEY_FROM_VAULT) != 0;
}

static void expect_mark_kept(enum stored_operation op, uint8_t instance, bool marked)
{
    WORLD w = { 0 };
    BUF_SCOPED written = { 0 };
    NAMED(&w.source, instance, 11, 12);
    NAMED(&w.target, 2, 11, op == STORED_RESTORE ? 12 : 0);
    set_from_vault(&last(marked ? &w.target : &w.source)->value);
    OK(inventory_group(&w.source));
    OK(inventory_group(&w.target));
    const struct outcome o = plan_once(&w, op, false);
    cr_expect(o.problems == 0 && o.report == COPY_READS_DIFFERENTLY);
    cr_expect_eq(o.merged > 0, op != STORED_RESTORE);
    COPY_EACH_STEP (&w.plan, s) {
        cr_expect(s->action != COPY_MERGE || is_from_vault(&s->value) == marked);
    }
    OK(copy_overwrite_value(STORED_KEY_STATE, buf_bytes(&last(&w.source)->value),
                            buf_bytes(&last(&w.target)->value), &written));
    cr_expect_eq(is_from_vault(&written) == marked, instance == 2);
}

Test(copy_plan, the_target_keeps_its_vault_mark_with_a_warning)
{
    EACH_OPERATION (op) {
        for (uint8_t instance = 1; instance <= 3; instance++) {
            expect_mark_kept(op, instance, false);
            expect_mark_kept(op, instance, true);
        }
    }
}

/* -- KMIP -- */

/* The stage that the plan writes, or NO_STATE. */
static enum stage stage_written(const struct world *w)
{
    COPY_EACH_STEP (&w->plan, s) {
        if (s->action != COPY_REPORT && s->item->kind == STORED_KMIP_STATE) {
            const struct buf *value = s->action == COPY_MERGE ? &s->value : &s->item->value;
            return ACTIVE + (memmem(value->data, value->size, "Revocation", 10) != NULL) +
                   (memmem(value->data, value->size, "Compromise", 10) != NULL);
        }
    }
    return NO_STATE;
}

Test(copy_plan, no_copy_moves_a_kmip_key_to_an_earlier_stage)
{
    for (unsigned n = 0; n < STAGES * STAGES; n++) {
        const enum stage incoming = n / STAGES, own = n % STAGES;
        EACH_OPERATION (op) {
            for (unsigned conflict = 0; conflict < 3; conflict++) {
                WORLD w = { 0 };
                NAMED(&w.source, 1, 11, 12);
                add_state(&w.source, id_of(1, 1), incoming, "db");
                NAMED(&w.target, conflict == 2 ? 2 : 1, conflict == 2 ? 21 : 11,
                      conflict == 0 ? 12 : 22);
                add_state(&w.target, id_of(conflict == 2 ? 2 : 1, 1), own, "db");
                OK(inventory_group(&w.source));
                OK(inventory_group(&w.target));
                const enum stage wanted[] = { incoming > own ? incoming : NO_STATE,
                                              incoming > own ? incoming : own, incoming };
                for (int listed = 0; listed < 2; listed++) {
                    (void)plan_once(&w, op, listed);
                    cr_expect_eq(stage_written(&w), wanted[conflict],
                                 "stages %d and %d, operation %d, conflict %u", incoming, own, op,
                                 conflict);
                }
            }
        }
    }
}

/* The marker's name is spelled out, because clusters keep its tombstone. */
static void mark(struct world *w, const uint8_t *subject, enum stage stage)
{
    uint8_t id[ID_SIZE];
    char hex[2 * ID_SIZE + 1], name[KMIP_REVOCATION_MARKER];
    kmip_state_id(subject, id);
    (void)snprintf(name, sizeof name, "%s/%s", hex_from(bytes_of(id, ID_SIZE), hex),
                   stage == REVOKED ? "revoked" : "compromised");
    if (stage == ACTIVE) {
        memcpy(w->tombstone, id, ID_SIZE);
    } else {
        stored_record_id(bytes_of_text("kmip"), bytes_of_text(name), w->tombstone);
    }
}

static void expect_restored(enum stage saved, enum stage final, enum stage own, bool conflict)
{
    WORLD w = { 0 };
    NAMED(&w.source, 1, 11);
    add_state(&w.source, id_of(1, 1), saved, "db");
    add_state(&w.target, id_of(1, 1), own, "db");
    if (conflict) {
        NAMED(&w.target, 2, 21);
    }
    mark(&w, id_of(1, 1), final);
    OK(inventory_group(&w.source));
    OK(inventory_group(&w.target));
    enum stage wanted = MAX(MAX(saved, final), own);
    if (wanted == own && !conflict) {
        wanted = NO_STATE;
    }
    for (int listed = 0; listed < 2; listed++) {
        (void)plan_once(&w, STORED_RESTORE, listed);
        cr_expect_eq(stage_written(&w), wanted, "stages %d, %d and %d, conflict %d", saved, final,
                     own, conflict);
    }
}

Test(copy_plan, a_destroyed_kmip_key_returns_at_its_final_stage)
{
    for (enum stage saved = ACTIVE; saved < STAGES; saved++) {
        for (enum stage final = ACTIVE; final < STAGES; final++) {
            for (enum stage own = NO_STATE; own < STAGES; own++) {
                expect_restored(saved, final, own, false);
                expect_restored(saved, final, own, true);
            }
        }
    }
}

static void expect_returned(enum stored_operation op, enum stage saved, enum stage kept)
{
    WORLD w = { 0 };
    NAMED(&w.source, 1, 11);
    add_state(&w.source, id_of(1, 1), saved, "db");
    add_state(&w.target, id_of(1, 1), kept, "db");
    EXPECT(&w, op, .stored = 1, .merged = saved > kept ? 2 : 1,
           .report = saved < kept ? COPY_STAYS_REVOKED : NO_REPORT);
    cr_expect_eq(stage_written(&w), saved > kept ? saved : NO_STATE);
    NAMED(&w.target, 2, 21);
    EXPECT(&w, op, .renamed = 1, .merged = 2, .problems = 1, .report = COPY_CONFLICT);
    cr_expect_eq(stage_written(&w), MAX(saved, kept));
}

Test(copy_plan, the_state_that_a_destroyed_key_left_outranks_an_older_copy)
{
    EACH_OPERATION (op) {
        for (enum stage saved = ACTIVE; saved < STAGES; saved++) {
            expect_returned(op, saved, REVOKED);
            expect_returned(op, saved, COMPROMISED);
        }
    }
}

Test(copy_plan, only_a_revoked_state_is_copied_without_its_key)
{
    EACH_OPERATION (op) {
        for (enum stage stage = ACTIVE; stage < STAGES; stage++) {
            WORLD w = { 0 };
            add_state(&w.source, id_of(1, 1), stage, "db");
            EXPECT(&w, op, .stored = stage > ACTIVE, .report = NO_REPORT);
            NAMED(&w.target, 1, 11);
            add_state(&w.target, id_of(1, 1), ACTIVE, "db");
            EXPECT(&w, op, .merged = stage > ACTIVE, .report = NO_REPORT);
        }
    }
}

Test(copy_plan, a_key_whose_kmip_state_is_damaged_is_not_restored)
{
    WORLD w = { 0 };
    add_object(&w.source, id_of(1, 1), CKO_SECRET_KEY, "db", 11);
    add_state(&w.source, id_of(1, 1), COMPROMISED, "db");
    last(&w.source)->kind = STORED_DATA;
    last(&w.source)->marks = INVENTORY_DAMAGED;
    EXPECT(&w, STORED_RESTORE, .problems = 2, .report = COPY_STATE_DAMAGED);
}

static void add_kmip_key(
    struct inventory *v, enum stored_kind kind, uint8_t key, enum stage stage, const char *name)
{
    add_object(v, id_of(key, 1), CKO_SECRET_KEY, "", key);
    add_state(v, id_of(key, 1), stage, name);
    if (kind != STORED_KINDS) {
        add_record(v, kind, "db", bytes_of(id_of(key, 1), ID_SIZE));
    }
}

Test(copy_plan, a_kmip_name_is_taken_only_if_it_is_free_and_still_wanted)
{
    for (enum stored_kind kind = STORED_KMIP_NAME; kind <= STORED_KMIP_PUBLIC_NAME; kind++) {
        EACH_OPERATION (op) {
            WORLD w = { 0 };
            add_kmip_key(&w.source, kind, 1, ACTIVE, "db");
            EXPECT(&w, op, .stored = 3, .report = NO_REPORT);
            add_record(&w.target, kind, "db", bytes_of(id_of(2, 1), ID_SIZE)); /* of no object */
            EXPECT(&w, op, .stored = 2, .merged = 1, .report = NO_REPORT);
            inventory_drop(&w.target);
            add_kmip_key(&w.target, kind, 2, ACTIVE, "renamed");
            EXPECT(&w, op, .stored = 2, .merged = 1, .report = NO_REPORT);
            inventory_drop(&w.target);
            add_kmip_key(&w.target, kind, 2, ACTIVE, "db");
            EXPECT(&w, op, .stored = 2, .problems = 1, .report = COPY_RECORD_KEPT);
            inventory_drop(&w.target);
            add_kmip_key(&w.target, STORED_KINDS, 1, REVOKED, "renamed");
            EXPECT(&w, op,
                   .report =
                       op == STORED_CLONE || op == STORED_ARCHIVE ? COPY_RECORD_KEPT : NO_REPORT);
        }
    }
}

/* -- sealed states -- */

static void set_use(struct inventory *v, uint32_t flags, uint64_t counter)
{
    for (size_t i = 0; i < v->count; i++) {
        v->item[i].restriction = (struct restriction){ .flags = flags, .use_counter = counter };
    }
    OK(inventory_group(v));
}

/* Expects so many objects to adopt a state, and that state to have these flags. */
static void expect_adopted(struct world *w,
                           enum stored_operation op,
                           unsigned count,
                           uint32_t flags)
{
    for (int listed = 0; listed < 2; listed++) {
        unsigned adopted = 0;
        (void)plan_once(w, op, listed);
        COPY_EACH_STEP (&w->plan, s) {
            adopted += s->restricts;
            cr_expect(!s->restricts || s->restriction.flags == flags);
        }
        cr_expect_eq(adopted, count, "operation %d, listed %d: %u", op, listed, adopted);
    }
}

Test(proto_copy_plan, the_newer_state_wins_and_in_a_tie_the_stricter)
{
    static const uint32_t uses[] = { 0, RESTRICTION_DECRYPT_ONLY, RESTRICTION_DISABLED };
    EACH_OPERATION (op) {
        for (unsigned i = 0; i < 27; i++) {
            WORLD w = { 0 };
            const uint32_t incoming = uses[i % 3], own = uses[i / 3 % 3], counter = 1 + i / 9;
            NAMED(&w.source, 1, 11, 12);
            NAMED(&w.target, 1, 11, 12);
            set_use(&w.source, incoming, counter);
            set_use(&w.target, own, 2);
            const bool wins = counter > 2 || (counter == 2 && incoming > own);
            expect_adopted(&w, op, wins ? 3 : 0, incoming);
        }
    }
}

Test(proto_copy_plan, the_conflict_copy_of_a_disabled_key_is_disabled)
{
    EACH_OPERATION (op) {
        WORLD w = { 0 };
        NAMED(&w.source, 1, 11, 12);
        NAMED(&w.target, 1, 11, 13);
        set_use(&w.source, 0, 0);
        set_use(&w.target, RESTRICTION_DISABLED, 1);
        expect_adopted(&w, op, 3, RESTRICTION_DISABLED);
    }
}

Test(proto_copy_plan, another_key_of_the_same_name_keeps_its_own_state)
{
    EACH_OPERATION (op) {
        WORLD w = { 0 };
        NAMED(&w.source, 1, 11);
        NAMED(&w.target, 2, 21);
        set_use(&w.source, 0, 0);
        set_use(&w.target, RESTRICTION_DISABLED, 1);
        expect_adopted(&w, op, 0, 0);
    }
}
