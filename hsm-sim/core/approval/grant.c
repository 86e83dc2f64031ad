/* SPDX-License-Identifier: Apache-2.0 */
/* Collects a command's objects, describes it to the approvers, and admits its requests. */
#include "hsm-sim/core/approval/grant.h"

#include <stdlib.h>
#include <string.h>

#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "proto/encrypted_file.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/restriction.h"
#include "proto/key/template.h"
#include "proto/module.h"

/* -- actions: each function describes one to the approvers and computes its scope -- */

static enum err describe_destroy(struct bytes none, struct approval_text *t, uint8_t *scope)
{
    approval_text_line(t, "Operation: destroy the keys listed");
    approval_scope(CORE_DESTROY_CHECK, none, scope);
    REQUIRE(none.size == 0, ERR_MALFORMED);
    return ERR_OK;
}

static enum err describe_undelete(struct bytes none, struct approval_text *t, uint8_t *scope)
{
    approval_text_line(t, "Operation: undelete the keys listed");
    approval_scope(CORE_UNDELETE, none, scope);
    REQUIRE(none.size == 0, ERR_MALFORMED);
    return ERR_OK;
}

static enum err describe_purge(struct bytes none, struct approval_text *t, uint8_t *scope)
{
    approval_text_line(t, "Operation: purge the deleted keys listed, which cannot be undone");
    approval_scope(CORE_PURGE_CHECK, none, scope);
    REQUIRE(none.size == 0, ERR_MALFORMED);
    return ERR_OK;
}

static enum err describe_clone(struct bytes offer, struct approval_text *t, uint8_t *scope)
{
    approval_text_line(t, "Operation: clone objects to another keyring");
    TRY(approval_text_offer(t, offer));
    return approval_scope_of_offer(offer, scope);
}

static enum err describe_bind(struct bytes module, struct approval_text *t, uint8_t *scope)
{
    BUF_SCOPED template = { 0 };
    REQUIRE(module_is_name(module), ERR_MALFORMED);
    TRY(template_put(&template, CKA_RINGKEEP_MODULE, module));
    approval_text_line(t, "Operation: bind the keys listed to a module, which cannot be undone");
    approval_text_quoted(t, "Module", module);
    approval_scope(CORE_SET_ATTRIBUTES, buf_bytes(&template), scope);
    return ERR_OK;
}

static enum err describe_restrict(struct bytes encoded, struct approval_text *t, uint8_t *scope)
{
    struct restriction_change change;
    char text[RESTRICTION_TEXT];
    TRY(restriction_change_decode(encoded, &change));
    approval_text_line(t, "Operation: change the state of the keys listed");
    approval_text_line(t, "State: %s", restriction_text(change.parts, change.state.flags, text));
    approval_scope(CORE_RESTRICT, bytes_of(encoded.data, RESTRICTION_CHANGE_APPROVED), scope);
    return ERR_OK;
}

static enum err describe_file(struct bytes hash, struct approval_text *t, uint8_t *scope)
{
    BUF_SCOPED parameter = { 0 };
    const struct mechanism_gcm gcm = { 8 * CRYPT_TAG, bytes_of(NULL, 0),
                                       bytes_of_text(ENCRYPTED_LABEL) };
    TRY(mechanism_gcm_append(&parameter, &gcm));
    approval_text_line(t, "Operation: encrypt the key of one file");
    if (hash.size > 0) {
        approval_text_hex(t, "Data SHA-256", hash);
    }
    approval_text_line(t,
                       "Note: the client encrypts the file, so the core cannot check its content");
    approval_scope(CORE_ENCRYPT, buf_bytes(&parameter), scope);
    REQUIRE(hash.size == 0 || hash.size == DIGEST_SIZE, ERR_MALFORMED);
    return ERR_OK;
}

/* An action is single-use unless repeating its request gives the caller nothing new. */
static const struct action {
    enum err (*describe)(struct bytes argument, struct approval_text *t, uint8_t *scope);
    uint32_t roles;
    bool single_use;
} actions[APPROVAL_ACTIONS] = {
    [APPROVAL_TO_DESTROY] = { describe_destroy, ROLES_GENERATORS, false },
    [APPROVAL_TO_UNDELETE] = { describe_undelete, ROLES_KRCO, false },
    [APPROVAL_TO_PURGE] = { describe_purge, ROLES_KRCO, false },
    [APPROVAL_TO_CLONE] = { describe_clone, ROLES_KRCO, false },
    [APPROVAL_TO_BIND] = { describe_bind, ROLES_GENERATORS, false },
    [APPROVAL_TO_RESTRICT] = { describe_restrict, ROLES_KRCO, false },
    [APPROVAL_TO_ENCRYPT_FILE] = { describe_file, ROLES_USERS, true },
};

/* -- the table -- */

static void release(struct approval_grant *g)
{
    buf_drop(&g->ids);
    memset(g, 0, sizeof *g);
}

static bool is_own(const struct approval_grant *g, const struct keymgr_handle *session)
{
    return g->ids.size > 0 && id_equal(g->family, session->ticket.family) &&
           id_equal(g->keyring_id, session->ticket.keyring_id);
}

static void expire(struct keymgr *k)
{
    const uint64_t now_ms = clock_boot_ms(k->clock);
    for (struct approval_grant *g = k->approved; g < k->approved + LIMIT_APPROVAL_GRANTS; g++) {
        if (now_ms - g->used_ms >= (g->active ? LIMIT_APPROVAL_IDLE_MS : LIMIT_APPROVAL_READY_MS) ||
            now_ms - g->created_ms >= LIMIT_APPROVAL_GRANT_MS) {
            release(g);
        }
    }
}

/* Takes a free entry. Never evicts a grant, because its command would stop halfway. */
static enum err allocate(struct keymgr_call *call,
                         const struct keymgr_handle *session,
                         const struct approval_grant_head *head,
                         struct approval_grant **out)
{
    struct keymgr *k = call->k;
    const uint64_t client = get_u64(call->act->record.client), now_ms = clock_boot_ms(k->clock);
    struct approval_grant *unused = NULL;
    unsigned owned = 0;
    for (struct approval_grant *g = k->approved; g < k->approved + LIMIT_APPROVAL_GRANTS; g++) {
        if (g->ids.size == 0) {
            unused = g;
        }
        if (g->ids.size > 0 && g->client == client) {
            owned++;
        }
    }
    if (unused == NULL || owned >= LIMIT_APPROVAL_GRANTS / LIMIT_CLIENT_SHARE) {
        return ERR_BUSY;
    }
    *unused = (struct approval_grant){ .client = client,
                                       .number = get_u64(head->number),
                                       .rule = get_u64(head->rule),
                                       .created_ms = now_ms,
                                       .used_ms = now_ms };
    memcpy(unused->family, session->ticket.family, ID_SIZE);
    memcpy(unused->keyring_id, session->ticket.keyring_id, ID_SIZE);
    *out = unused;
    return ERR_OK;
}

static int compare_ids(const void *a, const void *b)
{
    return id_order(a, b);
}

static bool lists_all(const struct approval_grant *g, struct bytes ids)
{
    bool all = ids.size > 0 && ids.size % ID_SIZE == 0;
    for (size_t at = 0; all && at < ids.size; at += ID_SIZE) {
        all = bsearch(ids.data + at, g->ids.data, g->ids.size / ID_SIZE, ID_SIZE, compare_ids) !=
              NULL;
    }
    return all;
}

bool approval_grant_use(struct keymgr_call *call,
                        const struct approval_rule *rule,
                        struct bytes scope,
                        struct bytes ids)
{
    struct keymgr *k = call->k;
    struct keymgr_handle *session = NULL;
    if (keymgr_session(k, call->request->handle, &session) != ERR_OK) {
        return false;
    }
    expire(k);
    for (struct approval_grant *g = k->approved; g < k->approved + LIMIT_APPROVAL_GRANTS; g++) {
        if (!g->active || !is_own(g, session) || g->rule != rule->version ||
            !bytes_equal(scope, bytes_of(g->scope, sizeof g->scope)) || !lists_all(g, ids)) {
            continue;
        }
        g->used_ms = clock_boot_ms(k->clock);
        if (g->single_use) {
            release(g);
        }
        return true;
    }
    return false;
}

/* -- the steps -- */

static enum err find_target(const struct keymgr *k,
                            const struct approval_grant *g,
                            unsigned action,
                            struct approval_target *out)
{
    struct approval_rule rule = { 0 };
    for (struct bytes list = approval_rules(k); list.size > 0 && rule.version != g->rule;) {
        TRY(approval_rule_next(&list, &rule));
    }
    *out = (struct approval_target){ .operation = approval_operation_of(action) };
    memcpy(out->keyring_id, g->keyring_id, ID_SIZE);
    memcpy(out->object_id, rule.target.object_id, ID_SIZE);
    const enum err e = approval_rule_find(approval_rules(k), out, &rule);
    REQUIRE(e == ERR_OK && rule.version == g->rule, ERR_LAGGING);
    return ERR_OK;
}

static enum err append(struct approval_grant *g, struct bytes ids)
{
    const size_t first = g->ids.size > 0 ? g->ids.size : ID_SIZE;
    if (ids.size == 0 || ids.size % ID_SIZE != 0) {
        return ERR_MALFORMED;
    }
    TRY(buf_append(&g->ids, ids, (size_t)LIMIT_APPROVAL_OBJECTS * ID_SIZE));
    for (size_t at = first; at < g->ids.size; at += ID_SIZE) {
        if (compare_ids(g->ids.data + at - ID_SIZE, g->ids.data + at) >= 0) {
            return ERR_MALFORMED;
        }
    }
    return ERR_OK;
}

static enum err advance(struct keymgr_call *call,
                        const struct approval_grant_head *head,
                        struct approval_grant *g)
{
    const struct bytes data = call->request->section[CORE_IN(APPROVAL_GRANT, data)];
    struct approval_text details = { 0 };
    struct approval_target target;
    uint64_t draft = 0;
    TRY(find_target(call->k, g, head->action, &target));
    if (head->step < APPROVAL_STEP_CHECK) {
        return append(g, data);
    }
    TRY(actions[head->action].describe(data, &details, g->scope));
    size_t masking = 0;
    if (head->action == APPROVAL_TO_CLONE && !approval_id_is_set(g->ids.data)) {
        masking = ID_SIZE;
    }
    if (masking > 0) {
        approval_text_line(&details, "Includes: the masking key, which opens all blobs");
    }
    approval_text_objects(&details, bytes_of(g->ids.data + masking, g->ids.size - masking));
    TRY(approval_check(call, &target, &details, &draft));
    if (head->step == APPROVAL_STEP_START) {
        TRY(approval_spend(call, draft));
        g->active = true;
        g->single_use = actions[head->action].single_use;
    }
    return ERR_OK;
}

/* Returns the step's grant, or NULL. The END step releases all of the command's grants, and the
 * LIST step releases those that are not yet active. */
static struct approval_grant *find_grant(struct keymgr *k,
                                         const struct keymgr_handle *session,
                                         const struct approval_grant_head *head)
{
    for (struct approval_grant *g = k->approved; g < k->approved + LIMIT_APPROVAL_GRANTS; g++) {
        if (!is_own(g, session) || g->number != get_u64(head->number)) {
            continue;
        }
        if (head->step == APPROVAL_STEP_END || (head->step == APPROVAL_STEP_LIST && !g->active)) {
            release(g);
        } else if (g->rule == get_u64(head->rule)) {
            return g;
        }
    }
    return NULL;
}

enum err keymgr_approval_grant(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr_handle *session = NULL;
    struct approval_grant_head head;
    (void)out;
    TRY(keymgr_section(call->request, CORE_IN(APPROVAL_GRANT, head), sizeof head));
    memcpy(&head, call->request->section[CORE_IN(APPROVAL_GRANT, head)].data, sizeof head);
    TRY(keymgr_session(call->k, call->request->handle, &session));
    if (head.step > APPROVAL_STEP_END || head.action >= APPROVAL_ACTIONS) {
        return ERR_MALFORMED;
    }
    expire(call->k);
    struct approval_grant *g = find_grant(call->k, session, &head);
    if (head.step == APPROVAL_STEP_END || (g != NULL && g->active)) {
        return ERR_OK; /* a retry after a lost reply leaves an active grant as it is */
    }
    if ((actions[head.action].roles >> session->ticket.role & 1u) == 0) {
        return ERR_ROLE;
    }
    if (g == NULL) {
        REQUIRE(head.step == APPROVAL_STEP_LIST, ERR_BUSY);
        TRY(allocate(call, session, &head, &g));
    }
    const enum err e = advance(call, &head, g);
    if (e != ERR_OK || head.step == APPROVAL_STEP_CHECK) {
        release(g);
    }
    return e;
}
