/* SPDX-License-Identifier: Apache-2.0 */
/* Changes an object's attributes and copies objects, following the table in
 * hsm-sim/core/object/rules.c. Permissions can only become narrower. */
#include <assert.h>
#include <p11-kit/pkcs11.h>

#include "hsm-sim/core/object/bounds.h"
#include "hsm-sim/core/object/object.h"
#include "hsm-sim/core/object/rules.h"
#include "proto/key/change_times.h"
#include "proto/key/template.h"
#include "proto/module.h"
#include "sks/attributes.h"

#define CKA_UNIQUE_ID_ 0x4u

static enum err change_bit(const struct object_rule *rule,
                           bool on,
                           struct buf *a,
                           struct key_info *info)
{
    bool current = false, wanted = rule->change == OBJECT_ONLY_UP;
    uint32_t *mask, bit = rule->flag;
    (void)attributes_find_bool(buf_bytes(a), rule->type, &current);
    if (current == on) {
        return ERR_OK;
    }
    if (on != wanted) {
        return ERR_ATTRIBUTE_READ_ONLY;
    }
    TRY(template_put_bool(a, rule->type, on));
    if (info == NULL) {
        return ERR_OK;
    }
    mask = &info->flags;
    if (rule->take == OBJECT_USAGE) {
        assert(attributes_usage_bit(rule->type) < ATTRIBUTES_USAGES);
        mask = &info->usage;
        bit = 1u << attributes_usage_bit(rule->type);
    }
    *mask = on ? *mask | bit : *mask & ~bit;
    return ERR_OK;
}

/* A copy may clear MODIFIABLE and DESTROYABLE, which are otherwise fixed: that only restricts
 * it. */
static bool copy_may_clear(const struct object_rule *rule, const bool *token)
{
    return token != NULL && (rule->type == CKA_MODIFIABLE || rule->type == CKA_DESTROYABLE);
}

static enum err change_one(const struct object_rule *rule,
                           struct bytes value,
                           struct buf *a,
                           struct key_info *info)
{
    if (rule->change == OBJECT_FREE) {
        return template_put(a, rule->type, value);
    }
    if (rule->type == ATTRIBUTES_MODULE && value.size > 0 && info != NULL &&
        (info->flags & SEAL_MODULE) == 0) {
        info->flags |= SEAL_MODULE;
        return template_put(a, rule->type, value);
    }
    if (rule->change == OBJECT_FIXED) {
        struct bytes current;
        bool same = template_get(buf_bytes(a), rule->type, &current) == ERR_OK &&
                    bytes_equal(current, value);
        REQUIRE(same, ERR_ATTRIBUTE_READ_ONLY);
        return ERR_OK;
    }
    return change_bit(rule, value.data[0] == 1, a, info);
}

/* Applies one template entry. `token` is the copy's CKA_TOKEN, or NULL if this is not a copy. */
static enum err apply_entry(const struct object_rule *rule,
                            struct bytes value,
                            const bool *token,
                            struct buf *a,
                            struct key_info *info)
{
    if (token != NULL && rule->take == OBJECT_TOKEN_IS) {
        REQUIRE((value.data[0] == 1) == *token, ERR_TEMPLATE);
        return ERR_OK;
    }
    if (copy_may_clear(rule, token)) {
        return change_bit(rule, value.data[0] == 1, a, info);
    }
    return change_one(rule, value, a, info);
}

static enum err change_all(struct bytes template,
                           const bool *token,
                           struct buf *a,
                           struct key_info *info)
{
    struct template_entry entry = { 0 };
    const struct object_rule *rule;
    uint64_t class = 0;
    size_t at = 0;
    TRY(object_class_of(buf_bytes(a), &class));
    for (unsigned count = 0; count <= LIMIT_ATTRIBUTES; count++) {
        const enum err e = object_next(template, &at, &entry, &rule);
        if (e == ERR_NOTFOUND) {
            REQUIRE(template_check(buf_bytes(a)) == ERR_OK, ERR_TEMPLATE);
            return ERR_OK;
        }
        TRY(e);
        if ((rule->classes & 1u << class) == 0) {
            return ERR_TEMPLATE;
        }
        TRY(apply_entry(rule, entry.value, token, a, info));
    }
    return ERR_TEMPLATE;
}

enum err object_change(struct bytes template, struct buf *a, struct key_info *info)
{
    bool modifiable = true;
    (void)attributes_find_bool(buf_bytes(a), CKA_MODIFIABLE, &modifiable);
    REQUIRE(modifiable, ERR_ATTRIBUTE_READ_ONLY);
    struct bytes state;
    REQUIRE(template_get(template, RESTRICTION_ATTRIBUTE, &state) != ERR_OK &&
                template_get(template, RESTRICTION_MORE_ATTRIBUTE, &state) != ERR_OK,
            ERR_ATTRIBUTE_READ_ONLY);
    return change_all(template, NULL, a, info);
}

enum err object_note_changes(struct bytes before,
                             uint64_t now_us,
                             struct buf *a,
                             const struct key_info *info)
{
    BUF_SCOPED noted = { 0 };
    struct template_entry entry;
    enum err e = buf_append(&noted, buf_bytes(a), LIMIT_BLOB);
    for (size_t at = 0; e == ERR_OK && template_next(buf_bytes(a), &at, &entry) == ERR_OK;) {
        const struct object_rule *rule = object_rule_find(entry.type);
        struct bytes old;
        if (rule != NULL && rule->change == OBJECT_FREE &&
            (template_get(before, entry.type, &old) != ERR_OK || !bytes_equal(old, entry.value))) {
            e = change_times_put(&noted, entry.type, now_us);
        }
    }
    if (e != ERR_OK || template_check(buf_bytes(&noted)) != ERR_OK ||
        object_bounds_size(buf_bytes(&noted), info, 0) != ERR_OK) {
        if (e == ERR_NOMEM) {
            return e;
        }
        return ERR_OK;
    }
    buf_clear(a);
    return buf_append(a, buf_bytes(&noted), LIMIT_BLOB);
}

enum err object_restrict(struct restriction state, struct buf *a, struct key_info *info)
{
    TRY(restriction_put(a, state));
    if (info != NULL) {
        info->flags = (info->flags & ~(uint32_t)SEAL_STATE) | seal_state_flags(buf_bytes(a));
    }
    return ERR_OK;
}

static enum err name_copy(const uint8_t id[ID_SIZE], bool token, struct buf *a)
{
    char hex[2 * ID_SIZE + 1];
    TRY(template_put(a, CKA_UNIQUE_ID_, bytes_of_text(hex_from(bytes_of(id, ID_SIZE), hex))));
    return template_put_bool(a, CKA_TOKEN, token);
}

enum err object_copy(struct bytes template,
                     const uint8_t id[ID_SIZE],
                     bool token,
                     struct buf *a,
                     struct key_info *info)
{
    bool copyable = true;
    (void)attributes_find_bool(buf_bytes(a), CKA_COPYABLE, &copyable);
    if (!copyable || module_owns_id(id)) {
        return ERR_PROHIBITED;
    }
    TRY(change_all(template, &token, a, info));
    if (token) { /* it is a key of its own, which no named key's settings could enable again */
        const struct restriction state = restriction_of(buf_bytes(a));
        struct restriction own = restriction_only(state, RESTRICTION_GUARDS);
        own.flags = restriction_effect(state.flags);
        own.use_counter += own.flags != (state.flags & RESTRICTION_GUARDS) ? 1 : 0;
        TRY(object_restrict(own, a, info));
    }
    return name_copy(id, token, a);
}

enum err object_changeable(struct bytes a, struct buf *out)
{
    const bool token = false;
    struct template_entry entry;
    for (size_t at = 0; template_next(a, &at, &entry) == ERR_OK;) {
        const struct object_rule *rule = object_rule_find(entry.type);
        if (rule != NULL && (rule->change != OBJECT_FIXED || copy_may_clear(rule, &token))) {
            TRY(template_put(out, entry.type, entry.value));
        }
    }
    return ERR_OK;
}

enum err object_copy_again(struct bytes changeable,
                           const uint8_t id[ID_SIZE],
                           struct buf *a,
                           struct key_info *info)
{
    const bool token = false;
    struct template_entry entry = { 0 };
    const struct object_rule *rule = NULL;
    for (size_t at = 0; at < changeable.size;) {
        TRY(object_next(changeable, &at, &entry, &rule));
        const enum err e = apply_entry(rule, entry.value, &token, a, info);
        REQUIRE(e == ERR_OK || e == ERR_ATTRIBUTE_READ_ONLY, e);
    }
    return name_copy(id, token, a);
}
