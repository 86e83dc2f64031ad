/* SPDX-License-Identifier: Apache-2.0 */
/* Describes, undeletes and purges the objects that a keyring keeps for their grace period. */
#include "hsm-sim/core/worker/deleted.h"

#include <string.h>

#include "hsm-sim/core/worker/approval.h"
#include "hsm-sim/core/worker/events.h"
#include "hsm-sim/core/worker/policy.h"
#include "hsm-sim/core/worker/reseal.h"
#include "hsm-sim/core/worker/restrict.h"
#include "proto/key/container.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/stored/destroys.h"
#include "proto/stored/key_rule.h"
#include "proto/stored/key_state.h"

static enum stored_kind kind_of(const struct key_use *use)
{
    return stored_kind_of(use->opened.header.object_id, use->opened.a, NULL);
}

static enum err find_rule(const struct key_use *use, uint8_t *found)
{
    BUF_SCOPED rules = { 0 };
    struct approval_target target = { .operation = APPROVAL_KEY };
    struct approval_rule rule;
    if (!worker_approval_applies(use->keys) ||
        (use->info->class != SEAL_CLASS_PRIVATE && use->info->class != SEAL_CLASS_SECRET)) {
        return ERR_OK;
    }
    memcpy(target.keyring_id, use->keys->session_info.keyring_id, ID_SIZE);
    memcpy(target.object_id, use->opened.header.object_id, ID_SIZE);
    approval_aliases_of(use->opened.a, &target.aliases);
    TRY(worker_approval_rules(use->worker, use->keys->handle, &rules));
    const enum err e = approval_rule_find(buf_bytes(&rules), &target, &rule);
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    *found = e == ERR_OK;
    return ERR_OK;
}

/* Ties span public and private objects, so the key of the former hashes them. Their types are
 * those of no attribute, or a KRSO could guess private labels with a search. */
enum err worker_deleted_ties(const struct key_use *use, struct answer *a)
{
    static const uint32_t types[DESTROY_TIES] = { ~(uint32_t)CKA_LABEL, ~(uint32_t)CKA_ID };
    const struct seal_ring *ring = &use->keys->ring;
    const struct seal_key *key = ring->key;
    struct destroy_ties ties = { 0 };
    struct stored_name name;
    size_t count = 0;
    TRY(find_rule(use, &ties.spared));
    while (key < ring->key + ring->count && (key->role != SEAL_PUBLIC_KEY || key->retired != 0)) {
        key++;
    }
    const enum stored_kind kind =
        stored_kind_of(use->opened.header.object_id, use->opened.a, &name);
    const bool is_part = stored_row(kind)->owner == STORED_OWNER_KEY &&
                         (kind == STORED_KEY_STATE || !stored_is_record(kind));
    const struct bytes values[DESTROY_TIES] = { key_label_parse(name.name).name,
                                                search_value(use->opened.a, SEARCH_ID) };
    for (unsigned i = 0; i < DESTROY_TIES && is_part && key < ring->key + ring->count; i++) {
        if (values[i].size > 0) {
            TRY(seal_tag(key, types[i], values[i], ties.tie[count++]));
        }
    }
    while (a->sections < CORE_OUT(DESTROY_CHECK, ties)) {
        answer_add(a, 0);
    }
    return answer_copy(a, bytes_of(&ties, sizeof ties.spared + count * DESTROY_TIE));
}

static enum err add_attributes(
    struct worker *w, uint64_t handle, struct bytes blob, struct buf *list, bool *has_value)
{
    KEY_USE_SCOPED use = { 0 };
    const enum err e = key_use_open(&use, w, handle, blob, SEAL_A);
    if (e == ERR_REFUSED) {
        return container_list_add(list, bytes_of("", 0));
    }
    TRY(e);
    const enum stored_kind kind = kind_of(&use);
    *has_value = kind == STORED_KEY_STATE || kind == STORED_KMIP_STATE ||
                 kind == STORED_KMIP_NAME || kind == STORED_KMIP_PUBLIC_NAME;
    return container_list_add(list, use.opened.a);
}

static enum err add_value(struct worker *w, uint64_t handle, struct bytes blob, struct buf *list)
{
    KEY_USE_SCOPED use = { 0 };
    struct bytes value;
    const enum err e = key_use_open(&use, w, handle, blob, SEAL_A | SEAL_K);
    if (e != ERR_REFUSED) {
        TRY(e);
    }
    if (e != ERR_OK || stored_record_value(use.opened.header.object_id, use.opened.info.material,
                                           &value) != ERR_OK) {
        value = bytes_of("", 0);
    }
    return container_list_add(list, value);
}

enum err worker_deleted_list(struct worker *w, const struct core_request *r, struct answer *a)
{
    BUF_SCOPED list = { 0 };
    struct bytes rest = r->section[CORE_IN(DELETED_LIST, blobs)], blob;
    while (container_list_next(&rest, &blob)) {
        struct blob_header h;
        bool has_value = false;
        TRY(worker_blob_error(blob_parse(blob, &h)));
        TRY(container_list_add(&list, bytes_of(h.object_id, ID_SIZE)));
        TRY(add_attributes(w, r->handle, blob, &list, &has_value));
        if (has_value) {
            TRY(add_value(w, r->handle, blob, &list));
        } else {
            TRY(container_list_add(&list, bytes_of("", 0)));
        }
    }
    REQUIRE(rest.size == 0, ERR_MALFORMED);
    return answer_copy(a, buf_bytes(&list));
}

/* The policies that forbid a destruction also forbid undoing or completing one. */
static enum err check_policies(struct worker *w, const struct key_use *use)
{
    const struct worker_policy_query asked = { .act = WORKER_DESTROY,
                                               .mechanism = WORKER_NO_MECHANISM,
                                               .other = use->info };
    return worker_policy_check(use->keys->session_info.policies, &asked, worker_now_s(w, use->keys),
                               &w->denial);
}

/* A named key's record was marked before its destruction, and any client would act on that mark. */
static enum err withdraw_deletion(struct seal_opened *o,
                                  struct bytes template,
                                  struct buf *attributes,
                                  struct buf *stored)
{
    char name[STORED_NAME_MAX + 1] = "";
    struct key_state k;
    struct bytes value, label;
    TRY(worker_blob_error(stored_record_value(o->header.object_id, o->info.material, &value)));
    TRY(worker_blob_error(key_state_decode(value, &k)));
    if (template_get(template, CKA_LABEL, &label) == ERR_OK) {
        REQUIRE(label.size > 0 && label.size < sizeof name, ERR_ATTRIBUTE);
        memcpy(name, label.data, label.size);
        TRY(worker_name_record(o, STORED_KEY_STATE, name, attributes));
    }
    k.flags &= ~(unsigned)KEY_DELETING;
    TRY(buf_append(stored, bytes_of(o->header.object_id, ID_SIZE), LIMIT_BLOB));
    TRY(key_state_encode(&k, stored));
    o->info.material = buf_bytes(stored);
    return ERR_OK;
}

enum err worker_undelete(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    BUF_SCOPED attributes = { 0 };
    BUF_SCOPED stored = { 0 };
    BUF_SCOPED restricted = { 0 };
    const struct bytes template = r->section[CORE_IN(UNDELETE, template)];
    struct restriction min_state;
    uint32_t tightened = 0;
    TRY(template_check(template));
    TRY(restriction_min_decode(r->section[CORE_IN(UNDELETE, min_state)], &min_state));
    TRY(key_use_open(&use, w, r->handle, r->section[CORE_IN(UNDELETE, blob)], SEAL_A | SEAL_K));
    TRY(worker_may_make(use.keys));
    TRY(check_policies(w, &use));
    REQUIRE(use.opened.header.kind == BLOB_TOKEN || use.opened.header.kind == BLOB_PUBLIC,
            ERR_REFUSED);
    REQUIRE(stored_row(kind_of(&use))->grace == STORED_GRACE_KEPT, ERR_PROHIBITED);
    if (kind_of(&use) == STORED_KEY_STATE) {
        TRY(withdraw_deletion(&use.opened, template, &attributes, &stored));
    } else if (template.size > 0) {
        TRY(key_use_change(&use, template, bytes_of(NULL, 0), &attributes));
    }
    WAY_ASSERT(UNDELETION, PROTECTED, EXEMPT); /* see restrict_check_destroy */
    WAY_ASSERT(UNDELETION, DECRYPT_ONLY, INHERITED);
    WAY_ASSERT(UNDELETION, DISABLED, INHERITED);
    WAY_ASSERT(UNDELETION, RECORDED, INHERITED);
    TRY(restrict_arrival(w, &use.opened, min_state, &restricted, &tightened));
    TRY(key_use_reseal(&use, use.keys, a));
    TRY(answer_copy(a, use.opened.a));
    return restrict_audit_arrival(w, use.opened.header.object_id, tightened);
}

enum err worker_purge_check(struct worker *w, const struct core_request *r, struct answer *a)
{
    KEY_USE_SCOPED use = { 0 };
    const struct bytes blob = r->section[CORE_IN(PURGE_CHECK, blob)];
    (void)a;
    const enum err e = key_use_open(&use, w, r->handle, blob, SEAL_A | SEAL_K);
    if (e == ERR_REFUSED && blob.size > 0) {
        return ERR_OK; /* it is damaged */
    }
    TRY(e);
    worker_event_purged(&use);
    return check_policies(w, &use);
}
