/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the list of a keyring's modules in its annex, and caches their code for the workers. Key
 * manager thread. */
#include <stdio.h>
#include <string.h>

#include "hsm-sim/limits.h"
#include "hsm-sim/core/login/password.h"
#include "hsm-sim/core/login/session.h"
#include "hsm-sim/core/state/annexes.h"
#include "hsm-sim/core/state/memory.h"
#include "hsm-sim/core/state/seen.h"
#include "hsm-sim/core/state/ticket_keys.h"
#include "proto/module.h"
#include "sks/rotation.h"

enum err keymgr_module_enabled(struct keymgr_call *call, struct keymgr_out *out)
{
    (void)out;
    if (call->k->state.policy.value[POLICY_HSM_MODULES] != 0) {
        return ERR_OK;
    }
    return keymgr_deny(call->k, POLICY_OF_HSM, POLICY_HSM_MODULES);
}

/* The command's three envelopes share a secret that the daemon does not know, and the third names
 * the module. The daemon can therefore neither substitute a module nor reuse another login. */
static enum err check_consent(struct keymgr *k,
                              const struct core_request *q,
                              const struct record *r,
                              const struct module_entry *entry)
{
    __attribute__((cleanup(envelope_pin_wipe))) struct envelope_pin pin = { 0 };
    TICKET_SCOPED krso = { 0 };
    struct keymgr_handle *po = NULL;
    const struct bytes ticket = q->section[CORE_IN(MODULE_LOAD, ticket)];
    char consent[MODULE_CONSENT + 1];
    const struct keymgr_envelope e = { .challenge = q->section[CORE_IN(MODULE_LOAD, challenge)],
                                       .envelope = q->section[CORE_IN(MODULE_LOAD, envelope)],
                                       .command = ENVELOPE_SET,
                                       .kr_id = k->state.core_id };
    TRY(keymgr_admin_undelegated(k, q->handle));
    TRY(keymgr_admin(k, q->handle, RECORD_PO, &po));
    TRY(keymgr_envelope_open(k, &e, &pin));
    TRY(keymgr_set_check(k, po, &pin));
    module_consent(entry, consent);
    if (ticket_open(ticket, keymgr_ticket_key_of(k, ticket), r->owner_id, &krso) != ERR_OK ||
        krso.role != RECORD_KRSO || krso.epoch != r->epoch ||
        rotation_check(r, krso.role, krso.rotation) != ERR_OK ||
        envelope_pin_check_set(&pin, krso.ts) != ERR_OK ||
        !bytes_equal(keymgr_new_pin(&pin), bytes_of_text(consent))) {
        return keymgr_refuse(k, "role", "the PO and the KRSO did not log in to load this module",
                             ERR_ROLE);
    }
    return ERR_OK;
}

static void describe(const struct module_entry *e, struct audit_record *out)
{
    char hash[2 * DIGEST_SIZE + 1], publisher[2 * DIGEST_SIZE + 1];
    out->note_size = (size_t)snprintf((char *)out->note, sizeof out->note,
                                      "%.32s version %u sha256 %s publisher %s",
                                      (const char *)e->manifest.name, get_u32(e->manifest.version),
                                      hex_from(bytes_of(e->manifest.hash, DIGEST_SIZE), hash),
                                      hex_from(bytes_of(e->publisher, DIGEST_SIZE), publisher));
}

static enum err put(struct keymgr_call *call,
                    struct record *r,
                    const struct module_entry *entry,
                    struct keymgr_out *out)
{
    BUF_SCOPED changed = { 0 };
    const size_t max_size = LIMIT_MODULES * sizeof *entry;
    const struct bytes entries = annex_get(&r->annex, ANNEX_MODULES);
    const struct module_entry *old = module_find(entries, module_name(&entry->manifest));
    describe(entry, &call->act->record);
    TRY(buf_append(&changed, entries, max_size));
    if (old == NULL) {
        REQUIRE(entries.size < max_size, ERR_FULL);
        TRY(buf_append(&changed, bytes_of(entry, sizeof *entry), max_size));
    } else {
        REQUIRE(module_may_replace(old, entry), ERR_MODULE_INVALID);
        memcpy(changed.data + ((const uint8_t *)old - entries.data), entry, sizeof *entry);
    }
    TRY(annex_put(&r->annex, ANNEX_MODULES, buf_bytes(&changed)));
    return keymgr_record_reply(call->k, r, out);
}

enum err keymgr_module_load(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    RECORD_SCOPED r = { 0 };
    struct module_entry entry;
    TRY(keymgr_module_enabled(call, out));
    if (module_manifest_verify(q->section[CORE_IN(MODULE_LOAD, manifest)],
                               q->section[CORE_IN(MODULE_LOAD, signature)], &entry) != NULL) {
        return ERR_MODULE_INVALID;
    }
    TRY(keymgr_record_see(call->k, q->section[CORE_IN(MODULE_LOAD, record)], &r));
    TRY(check_consent(call->k, q, &r, &entry));
    return put(call, &r, &entry, out);
}

enum err keymgr_module_unload(struct keymgr_call *call, struct keymgr_out *out)
{
    const struct core_request *q = call->request;
    RECORD_SCOPED r = { 0 };
    TRY(keymgr_record_see(call->k, q->section[CORE_IN(MODULE_UNLOAD, record)], &r));
    const struct module_entry *old =
        module_find(annex_get(&r.annex, ANNEX_MODULES), q->section[CORE_IN(MODULE_UNLOAD, name)]);
    if (old == NULL || old->loaded == 0) {
        return ERR_MODULE_ABSENT;
    }
    struct module_entry entry = *old;
    entry.loaded = 0;
    return put(call, &r, &entry, out);
}

enum err keymgr_module_list(struct keymgr_call *call, struct keymgr_out *out)
{
    RECORD_SCOPED r = { 0 };
    TRY(keymgr_record_open(call->k, call->request->section[CORE_IN(MODULE_LIST, record)], &r));
    const struct bytes entries = annex_get(&r.annex, ANNEX_MODULES);
    keymgr_out_put(out, entries.data, entries.size);
    out->number = call->k->state.policy.value[POLICY_HSM_MODULES];
    return ERR_OK;
}

enum err keymgr_module_find(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct keymgr_handle *h =
        keymgr_handles_find(k->handles, call->request->handle, clock_boot_ms(k->clock));
    struct bytes entries;
    call->act->silent = true; /* the worker records the refused call */
    TRY(keymgr_module_enabled(call, out));
    REQUIRE(h != NULL, ERR_LOGIN_REQUIRED);
    TRY(keymgr_annex_of(k, h, ANNEX_MODULES, &entries));
    const struct module_entry *entry =
        module_find(entries, call->request->section[CORE_IN(MODULE_FIND, name)]);
    if (entry == NULL || entry->loaded == 0) {
        return ERR_MODULE_ABSENT;
    }
    keymgr_out_put(out, &entry->manifest, sizeof entry->manifest);
    return ERR_OK;
}

/* A separate operation, so that no application's note can pass for a module's. */
enum err keymgr_module_note(struct keymgr_call *call, struct keymgr_out *out)
{
    return keymgr_audit_note(call, out);
}

/* Fetches or stores a chunk of code or a sealed state by hash and index. Evicts the oldest entry.
 */
enum err keymgr_module_cache(struct keymgr_call *call, struct keymgr_out *out)
{
    struct keymgr *k = call->k;
    const struct bytes chunk = call->request->section[CORE_IN(MODULE_CACHE, chunk)];
    uint8_t key[DIGEST_SIZE + 1];
    TRY(keymgr_section(call->request, CORE_IN(MODULE_CACHE, hash), DIGEST_SIZE));
    memcpy(key, call->request->section[CORE_IN(MODULE_CACHE, hash)].data, DIGEST_SIZE);
    key[DIGEST_SIZE] = (uint8_t)call->request->number;
    for (unsigned i = 0; i < LIMIT_MODULE_CACHE; i++) {
        const struct secret *e = &k->module_code[i];
        if (e->size > 0 && memory_equal(e->data, key, sizeof key)) {
            keymgr_out_put(out, e->data + sizeof key, e->size - sizeof key);
            return ERR_OK;
        }
    }
    if (chunk.size > 0) {
        struct secret *e = &k->module_code[k->module_chunks++ % LIMIT_MODULE_CACHE];
        secret_drop(e);
        TRY(secret_alloc(e, sizeof key + chunk.size));
        memcpy(e->data, key, sizeof key);
        memcpy(e->data + sizeof key, chunk.data, chunk.size);
    }
    return ERR_OK;
}
