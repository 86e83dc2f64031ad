/* SPDX-License-Identifier: Apache-2.0 */
/* Describes the use of a guarded key, and asks the key manager whether it is approved. */
#include "hsm-sim/core/worker/approval.h"

#include <inttypes.h>
#include <string.h>

#include "hsm-sim/core/quorum/text.h"
#include "hsm-sim/core/worker/reseal.h"
#include "hsm-sim/core/worker/restrict.h"
#include "proto/inputs.h"
#include "proto/envelope.h"
#include "proto/key/container.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/key/template.h"
#include "proto/stored/key_rule.h"

#define ANY ""
#define EMPTY NULL
static const struct key_use_row {
    unsigned command;
    const char *text;
    const char *section[CORE_SECTIONS];
} uses[] = {
#define USE(command, text, ...) { CORE_##command, text, { ANY, __VA_ARGS__ } },
#define FREE(command, reason)
#define FREE_IF(command, condition, reason)
#define REFUSED(command, reason)
#define NO_USE(command, reason)
#include "hsm-sim/core/approval/key_uses.def"
};

static const struct key_use_row *find_use(unsigned command)
{
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++) {
        if (uses[i].command == command) {
            return &uses[i];
        }
    }
    return NULL;
}

/* Describes a key use to the approvers. Every member stores the text, so data appears only as
 * hashes. Returns false if the request cannot be approved. */
static bool describe(const struct key_use_row *row,
                     const struct core_request *r,
                     struct approval_text *t)
{
    const struct mechanism_row *mechanism = mechanism_find(r->mechanism);
    approval_text_line(t, "Operation: %s", row->text);
    if (r->command == CORE_KEY_AUTH) {
        return true; /* its data is secret, and its numeric fields have other meanings */
    }
    struct restriction_change change;
    if (r->command == CORE_RESTRICT &&
        restriction_change_decode(r->section[CORE_IN(RESTRICT, change)], &change) == ERR_OK) {
        char text[RESTRICTION_TEXT];
        approval_text_line(t, "State: %s",
                           restriction_text(change.parts, change.state.flags, text));
    }
    if (r->mechanism != 0) {
        approval_text_line(t, "Mechanism: %s (0x%" PRIx64 ")",
                           mechanism != NULL ? mechanism->name : "unknown", r->mechanism);
    }
    if (r->number != 0) {
        approval_text_line(t, "Object kind: %" PRIu64, r->number);
    }
    for (unsigned i = 0; i < CORE_SECTIONS; i++) {
        struct blob_header h;
        if (r->section[i].size == 0) {
            continue;
        }
        if (row->section[i] == EMPTY) {
            return false;
        }
        if (r->command == CORE_WRAP && i == CORE_IN(WRAP, key) &&
            blob_parse(r->section[i], &h) == ERR_OK) {
            approval_text_hex(t, row->section[i], bytes_of(h.object_id, ID_SIZE));
        }
        if (row->section[i][0] != '\0') {
            approval_text_digest(t, row->section[i], r->section[i]);
        }
    }
    return !t->overflowed;
}

struct approval_query {
    struct approval_target target;
    struct approval_text details; /* if empty, any use that a rule covers is refused */
    uint8_t scope[DIGEST_SIZE];   /* zero if no grant can cover the request */
    struct bytes ids;
};

static enum err query_keymgr(struct worker *w, uint64_t handle, const struct approval_query *x)
{
    struct core_reply reply;
    const struct core_request q = {
        .command = CORE_APPROVAL_CHECK,
        .handle = handle,
        .number = x->target.operation,
        .section = { bytes_of(x->target.object_id, ID_SIZE), approval_text_bytes(&x->details),
                     bytes_of(&x->target.aliases, sizeof x->target.aliases),
                     bytes_of(x->scope, sizeof x->scope), x->ids }
    };
    const enum err e = worker_ask(w, &q, &reply);
    if (e == ERR_APPROVAL) {
        w->denial = reply.number;
    }
    if (e != ERR_OK || reply.number == 0) {
        return e;
    }
    if (w->approval != 0) {
        return ERR_KEY_GUARDED; /* a request can spend only one approval */
    }
    w->approval = reply.number;
    worker_multibuf_end(w); /* batched results would bypass worker_approval_spend */
    return ERR_OK;
}

static bool needs_no_approval(const struct core_request *request, const struct key_use *use)
{
    const struct key_info *key = use->info;
#define USE(command, text, ...)
#define FREE(name, reason) FREE_IF(name, true, reason)
#define FREE_IF(name, condition, reason)                                                           \
    if (request->command == CORE_##name && (condition)) {                                          \
        return true;                                                                               \
    }
#define REFUSED(command, reason)
#define NO_USE(command, reason)
#include "hsm-sim/core/approval/key_uses.def"
    return false;
}

enum err worker_approval_rules(struct worker *w, uint64_t handle, struct buf *out)
{
    struct core_reply reply;
    const struct core_request q = { .command = CORE_APPROVAL_GUARDS, .handle = handle };
    TRY(worker_ask(w, &q, &reply));
    return buf_append(out, reply.section[CORE_OUT(APPROVAL_GUARDS, rules)], LIMIT_ANNEX_SECTION);
}

/* Refuses a new label that would move the key out of its rule. Approvers could not notice that,
 * because they see only a hash of the template. */
static enum err check_relabel(const struct key_use *u,
                              struct approval_target target,
                              struct bytes template)
{
    BUF_SCOPED rules = { 0 };
    struct approval_rule before, after;
    struct approval_aliases relabeled;
    struct bytes label;
    if (template_get(template, CKA_LABEL, &label) != ERR_OK) {
        return ERR_OK;
    }
    TRY(worker_approval_rules(u->worker, u->keys->handle, &rules));
    memcpy(target.keyring_id, u->keys->session_info.keyring_id, ID_SIZE);
    const enum err e = approval_rule_find(buf_bytes(&rules), &target, &before);
    if (e != ERR_OK) {
        if (e == ERR_NOTFOUND) {
            return ERR_OK;
        }
        return e;
    }
    approval_aliases_of(template, &relabeled);
    memcpy(relabeled.inherited, target.aliases.inherited, ID_SIZE);
    target.aliases = relabeled;
    REQUIRE(approval_rule_find(buf_bytes(&rules), &target, &after) == ERR_OK &&
                after.version == before.version,
            ERR_KEY_GUARDED);
    return ERR_OK;
}

/* Computes the request's scope in the same way as the actions in grant.c. */
static void set_scope(const struct core_request *r, uint8_t scope[DIGEST_SIZE])
{
    if (r->command == CORE_DESTROY_CHECK || r->command == CORE_UNDELETE ||
        r->command == CORE_PURGE_CHECK) {
        approval_scope(r->command, bytes_of_text(""), scope);
    } else if (r->command == CORE_SET_ATTRIBUTES) {
        approval_scope(r->command, r->section[CORE_IN(SET_ATTRIBUTES, template)], scope);
    } else if (r->command == CORE_RESTRICT) { /* its handler has checked the size */
        const uint8_t *change = r->section[CORE_IN(RESTRICT, change)].data;
        approval_scope(r->command, bytes_of(change, RESTRICTION_CHANGE_APPROVED), scope);
    } else if (r->command == CORE_ENCRYPT && r->section[CORE_IN(ENCRYPT, data)].size == CRYPT_KEY &&
               (r->mechanism == CKM_AES_GCM || r->mechanism == CKM_CHACHA20_POLY1305)) {
        approval_scope(r->command, r->section[CORE_IN(ENCRYPT, parameter)], scope);
    }
}

enum err worker_approval_key(const struct key_use *u, struct bytes blob)
{
    const struct core_request *r = u->worker->request;
    const struct key_use_row *row = NULL;
    if (r != NULL) {
        row = find_use(r->command);
    }
    struct approval_query x = { .target.operation = APPROVAL_KEY,
                                .ids = bytes_of(u->opened.header.object_id, ID_SIZE) };
    if (u->info->class != SEAL_CLASS_PRIVATE && u->info->class != SEAL_CLASS_SECRET) {
        return ERR_OK;
    }
    if (r != NULL && needs_no_approval(r, u)) {
        return ERR_OK;
    }
    REQUIRE(r == NULL || !inputs_are_in(r), ERR_TOO_LARGE); /* an approval covers one input */
    memcpy(x.target.object_id, x.ids.data, ID_SIZE);
    approval_aliases_of(u->opened.a, &x.target.aliases);
    if (row == NULL || blob.data != r->section[CORE_IN(SIGN, blob)].data ||
        blob.size != r->section[CORE_IN(SIGN, blob)].size || !describe(row, r, &x.details)) {
        x.details.size = 0;
        return query_keymgr(u->worker, u->keys->handle, &x);
    }
    if (r->command == CORE_SET_ATTRIBUTES) {
        TRY(check_relabel(u, x.target, r->section[CORE_IN(SET_ATTRIBUTES, template)]));
    }
    set_scope(r, x.scope);
    return query_keymgr(u->worker, u->keys->handle, &x);
}

/* Collects the blobs' object ids, which are authenticated later, when the blobs are opened. */
static enum err list_objects(struct bytes blobs, struct buf *ids)
{
    struct bytes blob;
    while (container_list_next(&blobs, &blob)) {
        struct blob_header h;
        TRY(worker_blob_error(blob_parse(blob, &h)));
        TRY(buf_append(ids, bytes_of(h.object_id, ID_SIZE), LIMIT_BLOB));
    }
    return ERR_OK;
}

enum err worker_approval_transfer(struct worker *w,
                                  const struct core_request *r,
                                  struct bytes blobs)
{
    BUF_SCOPED ids = { 0 };
    const bool clones = r->command == CORE_DOMAIN_SEND;
    struct session_keys *keys = NULL;
    TRY(worker_keys_get(w, r->handle, &keys));
    if ((keys->session_info.annex & APPROVAL_GUARDS_TRANSFERS) == 0) {
        return ERR_OK;
    }
    TRY(list_objects(blobs, &ids));
    struct approval_query x = { .target.operation = clones ? APPROVAL_CLONE : APPROVAL_EXTRACT,
                                .ids = buf_bytes(&ids) };
    approval_text_line(&x.details, "Operation: %s",
                       clones ? "clone objects to another keyring" : "extract objects into a blob");
    if (clones) {
        TRY(approval_text_offer(&x.details, r->section[CORE_IN(DOMAIN_SEND, offer)]));
        TRY(approval_scope_of_offer(r->section[CORE_IN(DOMAIN_SEND, offer)], x.scope));
    }
    approval_text_objects(&x.details, x.ids);
    REQUIRE(!x.details.overflowed, ERR_TOO_LARGE);
    return query_keymgr(w, r->handle, &x);
}

enum err worker_approval_spend(struct worker *w, uint8_t *out, const struct answer *a)
{
    struct core_reply reply;
    const struct core_request q = { .command = CORE_APPROVAL_SPEND,
                                    .handle = w->request->handle,
                                    .number = w->approval };
    const enum err e = worker_ask(w, &q, &reply);
    if (e != ERR_OK) {
        bytes_wipe(out, (size_t)(a->at - out));
    }
    return e;
}
