/* SPDX-License-Identifier: Apache-2.0 */
/* Reads a keyring's approval rules, and obtains a grant from each rule that covers a command. */
#include "client/guard.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/random.h"
#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/link/approval.h"
#include "client/link/internal.h"
#include "client/ops.h"
#include "client/route.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/key_rule.h"

#define TEXT_SIZE 512u

/* -- guards -- */

void client_guards_drop(struct client_guards *g)
{
    buf_drop(&g->rules);
}

enum err client_guards_read(struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            struct client_guards *out)
{
    Ringkeep__Guards m = RINGKEEP__GUARDS__INIT;
    struct client_request r = { CLIENT_REQUEST(keyring_id, GUARDS, m) };
    memcpy(out->keyring_id, keyring_id, ID_SIZE);
    buf_clear(&out->rules);
    if (ringkeep_login_role(c, keyring_id) == 0) {
        return ERR_OK;
    }
    if (client_is_virtual(c, keyring_id)) {
        return (enum err)VIRTUAL_CALL(c, keyring_id, VIRTUAL_GUARDS, .guards = out);
    }
    enum err e = client_call_run(client_route(c, keyring_id), &r);
    if (e == ERR_OK) {
        e = buf_append(&out->rules, wire_bytes(r.reply->data), LIMIT_ANNEX_SECTION);
    }
    message_drop(&r.arena);
    return e;
}

static bool find_key_rule(const struct client_guards *g,
                          const uint8_t object_id[ID_SIZE],
                          struct bytes attributes,
                          struct approval_rule *out)
{
    struct approval_target target = { .operation = APPROVAL_KEY };
    uint64_t class = CKO_DATA;
    if (g->rules.size == 0 || template_get_u64(attributes, CKA_CLASS, &class) != ERR_OK ||
        (class != CKO_PRIVATE_KEY && class != CKO_SECRET_KEY)) {
        return false;
    }
    memcpy(target.keyring_id, g->keyring_id, ID_SIZE);
    memcpy(target.object_id, object_id, ID_SIZE);
    approval_aliases_of(attributes, &target.aliases);
    return approval_rule_find(buf_bytes(&g->rules), &target, out) == ERR_OK;
}

bool client_guard_of(const struct client_guards *g,
                     const uint8_t object_id[ID_SIZE],
                     struct bytes attributes,
                     struct client_guard *out)
{
    struct client_guard guard = { 0 };
    struct approval_rule rule;
    struct bytes module;
    if (find_key_rule(g, object_id, attributes, &rule)) {
        guard.need = rule.need;
        guard.approvers = rule.count;
    }
    if (template_get(attributes, CKA_RINGKEEP_MODULE, &module) == ERR_OK && module.size > 0) {
        (void)snprintf(guard.module, sizeof guard.module, "%.*s", (int)module.size,
                       (const char *)module.data);
    }
    if (out != NULL) {
        *out = guard;
    }
    return guard.need > 0 || guard.module[0] != '\0';
}

/* -- the guarded objects of a command -- */

struct entry {
    uint8_t rule[8], id[ID_SIZE];
};

struct plan {
    struct ringkeep_client *client;
    struct client_grant *grant;
    const struct client_intent *intent;
    const struct client_guards *guards;
    struct buf *entries;
    enum err error;
    /* The remaining fields describe the current request. */
    struct approval_grant_head head;
    struct bytes ids;
    unsigned member;
};

static enum err add_entry(struct plan *p, const struct approval_rule *rule, const uint8_t *id)
{
    struct entry entry;
    put_u64(entry.rule, rule->version);
    memcpy(entry.id, id, ID_SIZE);
    if (p->entries->size == sizeof entry * LIMIT_APPROVAL_OBJECTS) {
        client_text_set(
            "one approval covers at most %u objects: select fewer keys, or use a cluster backup",
            LIMIT_APPROVAL_OBJECTS);
        return ERR_TOO_LARGE;
    }
    return buf_append(p->entries, bytes_of(&entry, sizeof entry),
                      sizeof entry * LIMIT_APPROVAL_OBJECTS);
}

static enum err add_guarded(struct plan *p, const uint8_t id[ID_SIZE], struct bytes attributes)
{
    struct approval_rule rule;
    if (!find_key_rule(p->guards, id, attributes, &rule)) {
        return ERR_OK;
    }
    return add_entry(p, &rule, id);
}

static bool add_if_guarded(void *arg, const struct ringkeep_object *o)
{
    struct plan *p = arg;
    p->error = add_guarded(p, o->object_id, bytes_of(o->attributes, o->attributes_size));
    return true;
}

static enum err list_keys(struct plan *p)
{
    const struct bytes ids = p->intent->ids;
    for (size_t at = 0; p->guards->rules.size > 0 && at < ids.size; at += ID_SIZE) {
        if (p->intent->attributes != NULL) {
            TRY(add_guarded(p, ids.data + at, p->intent->attributes[at / ID_SIZE]));
            continue;
        }
        const struct ringkeep_filter filter = { .object_id = ids.data + at };
        TRY((enum err)ringkeep_find_filtered(p->client, p->grant->keyring_id, &filter,
                                             add_if_guarded, p));
        TRY(p->error);
    }
    return ERR_OK;
}

static enum err list_cloned(struct plan *p)
{
    static const uint8_t masking_key[ID_SIZE];
    struct approval_target target = { .operation = APPROVAL_CLONE };
    struct approval_rule rule;
    memcpy(target.keyring_id, p->grant->keyring_id, ID_SIZE);
    if (approval_rule_find(buf_bytes(&p->guards->rules), &target, &rule) != ERR_OK) {
        return ERR_OK;
    }
    for (size_t at = 0; at < p->intent->ids.size; at += ID_SIZE) {
        TRY(add_entry(p, &rule, p->intent->ids.data + at));
    }
    if (!p->intent->masking_key) {
        return ERR_OK;
    }
    return add_entry(p, &rule, masking_key);
}

static int compare_entries(const void *a, const void *b)
{
    return memcmp(a, b, sizeof(struct entry));
}

/* -- grants -- */

/* Sends the object ids in chunks. This runs before each attempt, because a core discards the list
 * when it refuses a command. */
static enum err send_ids(struct client_call *call, void *arg)
{
    struct plan *p = arg;
    struct approval_grant_head head = p->head;
    p->member = call->first.member;
    if (p->error == ERR_APPROVAL && call->kept == ERR_APPROVAL_ELSEWHERE) {
        return ERR_EXISTS; /* this rule has approved, but the command cannot run yet */
    }
    for (size_t at = 0; at < p->ids.size; at += LIMIT_APPROVAL_CHUNK) {
        Ringkeep__ApprovalGrant m = RINGKEEP__APPROVAL_GRANT__INIT;
        struct client_request r = { CLIENT_REQUEST(p->grant->keyring_id, APPROVAL_GRANT, m) };
        const size_t left = p->ids.size - at;
        head.step = at == 0 ? APPROVAL_STEP_LIST : APPROVAL_STEP_APPEND;
        m.head = wire_array(&head, sizeof head);
        m.data =
            wire_array(p->ids.data + at, left < LIMIT_APPROVAL_CHUNK ? left : LIMIT_APPROVAL_CHUNK);
        const enum err e = client_call_ask(call, &r);
        message_drop(&r.arena);
        TRY(e);
    }
    return ERR_OK;
}

/* Requests a grant for the entries of one rule, and advances *next past them. Pins this thread's
 * later requests to the member that replied. */
static enum err ask_rule(struct plan *p, const struct entry **next, const struct entry *end)
{
    BUF_SCOPED ids = { 0 };
    Ringkeep__ApprovalGrant m = RINGKEEP__APPROVAL_GRANT__INIT;
    struct client_request r = { CLIENT_REQUEST(p->grant->keyring_id, APPROVAL_GRANT, m),
                                .prepare = send_ids, .arg = p };
    memcpy(p->head.rule, (*next)->rule, sizeof p->head.rule);
    for (; *next < end && get_u64((*next)->rule) == get_u64(p->head.rule); ++*next) {
        const bool repeated = ids.size > 0 && compare_entries(*next - 1, *next) == 0;
        if (!repeated) {
            TRY(buf_append(&ids, bytes_of((*next)->id, ID_SIZE), p->entries->size));
        }
    }
    p->ids = buf_bytes(&ids);
    m.head = wire_array(&p->head, sizeof p->head);
    m.data = wire_array(p->intent->argument.data, p->intent->argument.size);
    const enum err e = client_call_run_discard(p->client, &r);
    if (e == ERR_OK || e == ERR_APPROVAL) {
        p->grant->client = p->client;
        client_approval_pin(p->grant->keyring_id, p->member);
    }
    return e;
}

/* Runs the step for each rule. APPROVAL_STEP_CHECK continues after a missing approval, so that one
 * run of the command opens all approval requests. */
static enum err ask_rules(struct plan *p, enum approval_step step)
{
    const struct entry *next = (const void *)p->entries->data,
                       *end = next + p->entries->size / sizeof *next;
    char text[TEXT_SIZE] = "";
    p->head.step = (uint8_t)step;
    while (next < end) {
        const enum err e = ask_rule(p, &next, end);
        if ((e != ERR_APPROVAL && e != ERR_EXISTS) || step != APPROVAL_STEP_CHECK) {
            TRY(e);
        }
        if (e == ERR_APPROVAL) {
            (void)snprintf(text, sizeof text, "%.400s%s", client_text_get(),
                           p->error != ERR_OK
                               ? "; 'ringkeep approval list' shows the requests of its other rules"
                               : "");
            p->error = e;
        }
    }
    client_text_set_foreign(text);
    return p->error;
}

enum err client_grant_begin(struct client_grant *g,
                            struct ringkeep_client *c,
                            const uint8_t keyring_id[ID_SIZE],
                            const struct client_intent *intent)
{
    CLIENT_GUARDS_SCOPED guards = { 0 };
    BUF_SCOPED entries = { 0 };
    if (g->client != NULL || g->members != NULL) {
        return ERR_OK;
    }
    if (client_is_virtual(c, keyring_id)) {
        return (enum err)VIRTUAL_CALL(c, keyring_id, VIRTUAL_GRANT, .grant = { g, intent });
    }
    struct plan p = { .client = client_route(c, keyring_id),
                      .grant = g,
                      .intent = intent,
                      .guards = intent->guards != NULL ? intent->guards : &guards,
                      .entries = &entries,
                      .head.action = (uint8_t)intent->action };
    memcpy(g->keyring_id, keyring_id, ID_SIZE);
    if (intent->guards == NULL) {
        TRY(client_guards_read(c, keyring_id, &guards));
    }
    if (intent->action == APPROVAL_TO_CLONE) {
        TRY(list_cloned(&p));
    } else {
        TRY(list_keys(&p));
    }
    if (entries.size == 0) {
        return ERR_OK;
    }
    REQUIRE(client_approval_can_pin(), ERR_BUSY);
    qsort(entries.data, entries.size / sizeof(struct entry), sizeof(struct entry), compare_entries);
    g->number = random_u64(random_system());
    put_u64(p.head.number, g->number);
    /* Check all rules first, so that no approval is consumed while another is missing. */
    const bool one_rule =
        get_u64(entries.data) == get_u64(entries.data + entries.size - sizeof(struct entry));
    enum err e = ERR_OK;
    if (!one_rule || intent->only_checks) {
        e = ask_rules(&p, APPROVAL_STEP_CHECK);
    }
    if (e == ERR_OK && !intent->only_checks) {
        e = ask_rules(&p, APPROVAL_STEP_START);
    }
    if (e != ERR_OK || intent->only_checks) {
        client_grant_end(g);
    }
    return e;
}

static void end_one(struct client_grant *g)
{
    Ringkeep__ApprovalGrant m = RINGKEEP__APPROVAL_GRANT__INIT;
    struct client_request r = { CLIENT_REQUEST(g->keyring_id, APPROVAL_GRANT, m),
                                .timeout_ms = LIMIT_REQUEST_MS };
    struct approval_grant_head head = { .step = APPROVAL_STEP_END };
    if (g->client == NULL) {
        return;
    }
    const struct client_text text = client_text_save();
    put_u64(head.number, g->number);
    m.head = wire_array(&head, sizeof head);
    (void)!client_call_run_discard(g->client, &r); /* if this fails, the grant expires */
    client_approval_unpin(g->keyring_id);
    g->client = NULL;
    client_text_restore(&text);
}

void client_grant_end(struct client_grant *g)
{
    while (g->member_count > 0) {
        end_one(&g->members[--g->member_count]);
    }
    free(g->members);
    g->members = NULL;
    end_one(g);
}
