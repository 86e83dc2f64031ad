/* SPDX-License-Identifier: Apache-2.0 */
/* Resolves the names of `backup restore --key` to the objects of a backup. */
#include <stdio.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "appliance/backup/plan.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"

/* Takes the first name off the list, and sets *list to NULL after the last. */
static struct bytes next_name(const char **list)
{
    const char *name = *list, *end = strchr(name, '\n');
    *list = end != NULL ? end + 1 : NULL;
    return bytes_of(name, end != NULL ? (size_t)(end - name) : strlen(name));
}

static bool is_hex_of(struct bytes name, struct bytes value)
{
    char hex[3];
    bool same = value.size > 0 && name.size == 2 * value.size;
    for (size_t i = 0; same && i < value.size; i++) {
        same = strncasecmp((const char *)name.data + 2 * i,
                           hex_from(bytes_of(value.data + i, 1), hex), 2) == 0;
    }
    return same;
}

uint64_t restore_select_object(const char *names,
                               const struct inventory_item *item,
                               struct bytes attributes)
{
    struct bytes id = { 0 }, label = { 0 };
    uint64_t matched = names == NULL ? 1 : 0;
    const bool has_name =
        item->name[0] != '\0' &&
        (item->space == NULL || stored_row(item->kind)->owner == STORED_OWNER_KEY);
    (void)!template_get(attributes, CKA_ID, &id);
    (void)!template_get(attributes, CKA_LABEL, &label);
    for (unsigned i = 0; names != NULL; i++) {
        const struct bytes name = next_name(&names);
        const struct key_label parsed = key_label_parse(name);
        const bool first_version = parsed.version == 1 && !parsed.hmac && item->space == NULL;
        if ((has_name &&
             bytes_equal(first_version ? parsed.name : name, bytes_of_text(item->name))) ||
            (label.size > 0 && bytes_equal(name, label)) || is_hex_of(name, id) ||
            is_hex_of(name, bytes_of(item->id, ID_SIZE))) {
            matched |= UINT64_C(1) << i;
        }
    }
    return matched;
}

/* Selects versions given as NAME@2 by number, so that a relabeled version is still found. */
static void select_versions(const struct restore_plan *p)
{
    const char *names = p->names;
    for (unsigned bit = 0; names != NULL; bit++) {
        uint32_t version = 0;
        const struct inventory_item *i =
            inventory_find_named(&p->backup.inventory, next_name(&names), &version);
        for (; i != NULL; i = i->next) {
            plan_object_of(&p->backup, i)->names |= i->version == version ? UINT64_C(1) << bit : 0;
        }
    }
}

/* A KMIP record and its object select each other. */
static void select_subjects(const struct plan_side *side)
{
    for (size_t i = 0; i < side->inventory.count; i++) {
        uint8_t id[ID_SIZE];
        const struct inventory_item *record = &side->inventory.item[i];
        const struct inventory_item *subject = NULL;
        if (inventory_subject(record, id)) {
            subject = inventory_find(&side->inventory, id);
        }
        if (subject != NULL) {
            plan_object_of(side, subject)->names |= plan_object_of(side, record)->names;
            plan_object_of(side, record)->names = plan_object_of(side, subject)->names;
        }
    }
}

/* Extends a secret or private key's selection to the rest of its version. Selecting only a public
 * key or certificate never restores a secret. */
static void select_members(const struct plan_side *side, const struct inventory_item *head)
{
    struct key_state state;
    uint8_t id[ID_SIZE];
    const bool named = head->kind == STORED_KEY_STATE &&
                       key_state_decode(buf_bytes(&head->value), &state) == ERR_OK;
    for (const struct inventory_item *i = head->next; i != NULL; i = i->next) {
        const struct inventory_item *key = NULL;
        if (named && key_part_id(&state, i->version, KEY_PART_KEY, id)) {
            key = inventory_find(&side->inventory, id);
        }
        plan_object_of(side, i)->names |= plan_object_of(side, head)->names |
                                          (key != NULL ? plan_object_of(side, key)->names : 0);
    }
}

/* A KMIP name that was shared selects the objects with their own claims to it. */
static void select_own_claims(const struct plan_side *side)
{
    for (size_t i = 0; i < side->inventory.count; i++) {
        const struct inventory_item *own = &side->inventory.item[i];
        const struct inventory_item *common = inventory_common_claim(&side->inventory, own);
        if (common != NULL && inventory_is_shared_claim(common)) {
            plan_object_of(side, own)->names |= plan_object_of(side, common)->names;
        }
    }
}

void restore_select_keys(const struct restore_plan *p)
{
    const struct inventory *v = &p->backup.inventory;
    select_versions(p);
    select_own_claims(&p->backup);
    select_subjects(&p->backup);
    for (size_t i = 0; i < v->count; i++) {
        if (v->item[i].head == &v->item[i]) {
            select_members(&p->backup, &v->item[i]);
        }
    }
    select_subjects(&p->backup);
}

static bool list_holders(const struct inventory *v,
                         const struct inventory_item *common,
                         char *out,
                         size_t size)
{
    char hex[2 * ID_SIZE + 1];
    unsigned count = 0;
    size_t used = (size_t)snprintf(out, size,
                                   "several KMIP applications have the name '%.64s', so nothing "
                                   "was changed; select an object by its id:",
                                   common->name);
    for (const struct inventory_item *i = v->item; i < v->item + v->count; i++) {
        const bool holds = i == common || (inventory_common_claim(v, i) == common &&
                                           !id_equal(i->value.data, common->value.data));
        if (holds && inventory_find(v, i->value.data) != NULL) {
            used = MIN(used, size - 1);
            used += (size_t)snprintf(out + used, size - used, " %s",
                                     hex_from(bytes_of(i->value.data, ID_SIZE), hex));
            count++;
        }
    }
    if (count < 2) {
        out[0] = '\0';
    }
    return count > 1;
}

bool restore_select_ambiguous(const struct restore_plan *p, char *out, size_t size)
{
    const struct inventory *v = &p->backup.inventory;
    for (size_t i = 0; i < v->count && p->names != NULL; i++) {
        const struct inventory_item *item = &v->item[i];
        if (inventory_is_shared_claim(item) && plan_object_of(&p->backup, item)->names != 0 &&
            list_holders(v, item, out, size)) {
            return true;
        }
    }
    return false;
}

bool restore_select_unmatched(const struct restore_plan *p, struct bytes *name)
{
    const char *names = p->names;
    for (unsigned i = 0; names != NULL; i++) {
        *name = next_name(&names);
        if ((p->effective >> i & 1) == 0) {
            return true;
        }
    }
    return false;
}
