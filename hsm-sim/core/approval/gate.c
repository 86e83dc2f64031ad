/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the operations of guarded.def from their actual arguments, and holds them back until
 * they are approved. Also answers the workers' questions about guarded keys. */
#include <inttypes.h>
#include <string.h>

#include "hsm-sim/core/approval/grant.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/memory.h"
#include "proto/backup/migration.h"
#include "proto/ca.h"
#include "proto/module.h"
#include "proto/rollover.h"

/* -- descriptions -- */

static enum err describe_nothing(const struct keymgr_call *call, struct approval_text *t)
{
    (void)call;
    (void)t;
    return ERR_OK;
}

static enum err describe_invite(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_line(t, "Invite lifetime: %" PRIu64 " s", call->request->number);
    return ERR_OK;
}

static enum err describe_removal(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_hex(t, "Member", call->request->section[CORE_IN(MEMBER_REMOVE, member_id)]);
    approval_text_line(t, "For cause: %s", call->request->number != 0 ? "yes" : "no");
    return ERR_OK;
}

static enum err describe_recovery_key(const struct keymgr_call *call, struct approval_text *t)
{
    const struct bytes holders = call->request->section[CORE_IN(RECOVERY_KEY, holders)];
    approval_text_line(t, "Shares needed: %" PRIu64, call->request->number);
    for (size_t at = 0; at + 32 <= holders.size; at += 32) {
        approval_text_quoted(
            t, "Holder", bytes_of(holders.data + at, strnlen((const char *)holders.data + at, 32)));
    }
    return ERR_OK;
}

static enum err describe_smk_backup(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_hex(t, "SMK", bytes_of(call->k->smk_id, ID_SIZE));
    approval_text_quoted(t, "Label", call->request->section[CORE_IN(SMK_BACKUP, label)]);
    return ERR_OK;
}

static enum err describe_rollover(const struct keymgr_call *call, struct approval_text *t)
{
    const struct core_request *q = call->request;
    struct keymgr_handle *po = NULL;
    approval_text_hex(t, "SMK", bytes_of(call->k->smk_id, ID_SIZE));
    approval_text_line(t, "For cause: %s", (q->mechanism & ROLLOVER_FOR_CAUSE) != 0 ? "yes" : "no");
    approval_text_line(t, "Members left out: %" PRIu64, q->mechanism >> ROLLOVER_ABSENT_SHIFT);
    return keymgr_admin(call->k, q->handle, RECORD_PO, &po); /* core.def admits any caller */
}

static enum err describe_ca(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_line(t, "For cause: %s", call->request->number == CA_FOR_CAUSE ? "yes" : "no");
    return ERR_OK;
}

static enum err describe_schedule(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_line(t, "Interval (0 for never): %" PRIu64 " s", call->request->number);
    return ERR_OK;
}

static enum err describe_policies(enum policy_scope scope,
                                  struct bytes encoded,
                                  struct approval_text *t)
{
    struct policy_changes changes;
    char name[LIMIT_NAME];
    TRY(policy_change_decode(encoded, &changes));
    for (unsigned i = 0; i < changes.count; i++) {
        const struct policy_row *row = policy_find(scope, changes.row[i].number);
        if (row == NULL) {
            return ERR_POLICY;
        }
        policy_name(row, name);
        approval_text_line(t, "Policy %u (%s): %" PRIu32, row->number, name, changes.row[i].value);
    }
    approval_text_line(t, "May destroy keys: no"); /* members of 1.0.0 expect this line */
    return ERR_OK;
}

static enum err describe_hsm_policies(const struct keymgr_call *call, struct approval_text *t)
{
    const struct bytes *section = call->request->section;
    approval_text_hex(t, "Member", bytes_of(call->k->state.core_id, ID_SIZE));
    return describe_policies(POLICY_OF_HSM, section[CORE_IN(POLICY_CORE, changes)], t);
}

static enum err describe_keyring_policies(const struct keymgr_call *call, struct approval_text *t)
{
    const struct bytes *section = call->request->section;
    return describe_policies(POLICY_OF_KEYRING, section[CORE_IN(POLICY_KEYRING, changes)], t);
}

static enum err describe_export(const struct keymgr_call *call, struct approval_text *t)
{
    const struct bytes request = call->request->section[CORE_IN(MIGRATION_SEAL, request)];
    struct migration_request to;
    TRY(migration_request_read(request, &to));
    approval_text_quoted(t, "Destination label", bytes_of_text(to.label));
    approval_text_hex(t, "Destination cluster", bytes_of(to.cluster_id, ID_SIZE));
    approval_text_hex(t, "Destination core key", bytes_of(to.id_pub, sizeof to.id_pub));
    approval_text_digest(t, "Destination request", request);
    return ERR_OK;
}

static enum err describe_deletion(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_line(t, "Recoverable for: %" PRIu64 " days", call->request->number);
    return ERR_OK;
}

/* Includes the keyring's version, so that the approval is valid only for its current state. */
static enum err describe_masking_end(const struct keymgr_call *call, struct approval_text *t)
{
    struct blob_record_header h;
    TRY(blob_record_parse(call->request->section[CORE_IN(MASKING_END, record)], BLOB_RECORD, &h));
    approval_text_line(t, "Keyring version: %" PRIu64, h.version);
    return ERR_OK;
}

/* The handler checks the stated id against the sealed secret. */
static enum err describe_new_domain(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_quoted(t, "Label", call->request->section[CORE_IN(DOMAIN_ADD, label)]);
    approval_text_hex(t, "Domain", call->request->section[CORE_IN(DOMAIN_ADD, domain_id)]);
    return keymgr_section(call->request, CORE_IN(DOMAIN_ADD, domain_id), ID_SIZE);
}

static enum err describe_new_module(const struct keymgr_call *call, struct approval_text *t)
{
    const struct bytes *in = call->request->section;
    struct module_entry e;
    if (module_manifest_verify(in[CORE_IN(MODULE_LOAD, manifest)],
                               in[CORE_IN(MODULE_LOAD, signature)], &e) != NULL) {
        return ERR_MODULE_INVALID;
    }
    approval_text_quoted(t, "Module", module_name(&e.manifest));
    approval_text_line(t, "Version: %u", get_u32(e.manifest.version));
    approval_text_line(t, "Limits: %u instructions, %u MiB", get_u32(e.manifest.fuel),
                       get_u32(e.manifest.memory_mib));
    approval_text_hex(t, "Code SHA-256", bytes_of(e.manifest.hash, DIGEST_SIZE));
    approval_text_hex(t, "Publisher", bytes_of(e.publisher, DIGEST_SIZE));
    return ERR_OK;
}

static enum err describe_old_module(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_quoted(t, "Module", call->request->section[CORE_IN(MODULE_UNLOAD, name)]);
    return ERR_OK;
}

static enum err describe_old_domain(const struct keymgr_call *call, struct approval_text *t)
{
    approval_text_quoted(t, "Label", call->request->section[CORE_IN(DOMAIN_REMOVE, label)]);
    return ERR_OK;
}

static enum err describe_masking_target(const struct keymgr_call *call, struct approval_text *t)
{
    return approval_text_offer(t, call->request->section[CORE_IN(MASKING_SEND, offer)]);
}

/* -- the gate -- */

#define NONE CORE_SECTIONS
#define SESSION (CORE_SECTIONS + 1u)
#define IN CORE_IN
static const struct guarded {
    const char *text;
    enum err (*describe)(const struct keymgr_call *call, struct approval_text *t);
    unsigned command;
    uint8_t operation, keyring;
} guarded[] = {
#define GUARDED(command, operation, keyring, describe, text)                                       \
    { text, describe, CORE_##command, APPROVAL_##operation, keyring },
#define UNGUARDED(command, reason)
#include "hsm-sim/core/approval/guarded.def"
#undef UNGUARDED
#undef GUARDED
};

/* Finds the affected keyring's id. The handler authenticates the record's header later. */
static enum err find_keyring(struct keymgr_call *call, unsigned where, uint8_t id[ID_SIZE])
{
    struct keymgr_handle *session = NULL;
    struct blob_record_header h;
    if (where == SESSION) {
        TRY(keymgr_session(call->k, call->request->handle, &session));
        memcpy(id, session->ticket.keyring_id, ID_SIZE);
    } else if (where < NONE && call->request->section[where].size == ID_SIZE) {
        memcpy(id, call->request->section[where].data, ID_SIZE);
    } else if (where < NONE) {
        TRY(blob_record_parse(call->request->section[where], BLOB_RECORD, &h));
        memcpy(id, h.owner_id, ID_SIZE);
    }
    return ERR_OK;
}

/* Refuses to copy or export a guarded keyring, because its rules would not follow it. */
static enum err refuse_escape(struct keymgr_call *call)
{
    uint8_t id[ID_SIZE] = { 0 };
    const bool copy = call->request->command == CORE_KEYRING_COPY;
    const bool masking = call->request->command == CORE_MASKING_SEND; /* opens older blobs too */
    if (!copy && !masking && call->request->command != CORE_MIGRATION_SEAL) {
        return ERR_OK;
    }
    _Static_assert(CORE_IN(KEYRING_COPY, record) == CORE_IN(MIGRATION_SEAL, record), "one place");
    const unsigned source = masking ? SESSION : CORE_IN(KEYRING_COPY, record);
    TRY(find_keyring(call, source, id));
    REQUIRE(!approval_names_keyring(call->k, copy ? 0 : APPROVAL_KEY, id), ERR_KEY_GUARDED);
    return ERR_OK;
}

static bool is_granted(struct keymgr_call *call, const struct approval_rule *rule)
{
    static const uint8_t masking_key[ID_SIZE];
    const struct core_request *q = call->request;
    uint8_t scope[DIGEST_SIZE];
    return q->command == CORE_MASKING_SEND &&
           approval_scope_of_offer(q->section[CORE_IN(MASKING_SEND, offer)], scope) == ERR_OK &&
           approval_grant_use(call, rule, bytes_of(scope, sizeof scope),
                              bytes_of(masking_key, ID_SIZE));
}

static enum err require(struct keymgr_call *call, const struct guarded *row)
{
    struct approval_target target = { .operation = row->operation };
    struct approval_text details = { 0 };
    struct approval_rule rule;
    TRY(find_keyring(call, row->keyring, target.keyring_id));
    const enum err e = approval_rule_find(approval_rules(call->k), &target, &rule);
    if (e == ERR_NOTFOUND || (e == ERR_OK && is_granted(call, &rule))) {
        return ERR_OK;
    }
    approval_text_line(&details, "Operation: %s", row->text);
    TRY(row->describe(call, &details));
    return approval_require(call, &target, &details);
}

/* Exempts dry runs, which change nothing, scheduled rollovers, which the handler verifies, and
 * the withdrawal of a permission. */
static bool is_exempt(const struct core_request *q)
{
    if (q->command == CORE_POLICY_CORE || q->command == CORE_POLICY_KEYRING) {
        return (q->number & CORE_DRY_RUN) != 0;
    }
    if (q->command == CORE_PO_RESET_ALLOW) {
        return q->number == 0;
    }
    return q->command == CORE_ROLLOVER_START && q->mechanism == ROLLOVER_SCHEDULED;
}

enum err approval_gate(struct keymgr_call *call)
{
    const struct core_request *q = call->request;
    if (approval_rules(call->k).size == 0 || is_exempt(q)) {
        return ERR_OK;
    }
    TRY(refuse_escape(call));
    for (size_t i = 0; i < sizeof guarded / sizeof guarded[0]; i++) {
        if (guarded[i].command == q->command) {
            return require(call, &guarded[i]);
        }
    }
    return ERR_OK;
}

/* Only validates the request: approval_gate has already required the approval. */
enum err keymgr_approval_delete(struct keymgr_call *call, struct keymgr_out *out)
{
    (void)out;
    return keymgr_section(call->request, CORE_IN(APPROVAL_DELETE, keyring_id), ID_SIZE);
}

/* -- requests from workers -- */

enum err keymgr_approval_check(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    struct approval_target target = { .operation = (uint8_t)q->number };
    struct approval_text details = { 0 };
    struct approval_rule rule;
    TRY(keymgr_section(q, CORE_IN(APPROVAL_CHECK, object_id), ID_SIZE));
    TRY(keymgr_section(q, CORE_IN(APPROVAL_CHECK, aliases), sizeof target.aliases));
    memcpy(&target.aliases, q->section[CORE_IN(APPROVAL_CHECK, aliases)].data,
           sizeof target.aliases);
    TRY(find_keyring(call, SESSION, target.keyring_id));
    memcpy(target.object_id, q->section[CORE_IN(APPROVAL_CHECK, object_id)].data, ID_SIZE);
    approval_text_add(&details, q->section[CORE_IN(APPROVAL_CHECK, details)]);
    call->act->silent = call->k->noted = true; /* the worker reports its own refusal */
    const enum err e = approval_rule_find(approval_rules(call->k), &target, &rule);
    if (e != ERR_OK || details.size == 0) {
        REQUIRE(e == ERR_NOTFOUND, ERR_KEY_GUARDED);
        return ERR_OK;
    }
    if (approval_grant_use(call, &rule, q->section[CORE_IN(APPROVAL_CHECK, scope)],
                           q->section[CORE_IN(APPROVAL_CHECK, ids)])) {
        return ERR_OK;
    }
    return approval_check(call, &target, &details, &out->number);
}

enum err keymgr_approval_spend(struct keymgr_call *call, struct keymgr_out *out)
{
    (void)out;
    return approval_spend(call, call->request->number);
}
