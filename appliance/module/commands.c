/* SPDX-License-Identifier: Apache-2.0 */
/* Handles `module load`, `list`, `show` and `unload`. A load stores the new code, changes the
 * keyring's record and then removes the old code, so an interrupted upgrade leaves a working
 * module. The checks here only explain refusals; the core repeats them. Loop thread. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/find.h"
#include "appliance/command/handlers.h"
#include "appliance/command/keyring_login.h"
#include "appliance/command/preview.h"
#include "appliance/command/record_edit.h"
#include "appliance/state/sessions.h"
#include "keyring/store/query.h"
#include "proto/module.h"

#include <command.pb-c.h>

#include "proto/wire.h"

struct module_op {
    struct admin_keyring_login login;
    struct appliance *a;
    uint64_t public_handle; /* the core session used to seal the code */
    struct bytes encoded;
    struct module_file file;
    struct module_manifest old;
    unsigned old_chunks; /* chunks of the old code still to be removed */
};

static void op_drop(void *state)
{
    const struct module_op *op = state;
    if (op->public_handle != 0) {
        sessions_close_handle(op->a->sessions, op->public_handle);
    }
}

/* Sends a core operation with the record of the keyring that the request names. */
static void call_core(struct admin_request *r, unsigned command, admin_core_cb cb)
{
    static const uint8_t no_client[32];
    STORE_VIEW_SCOPED *view = NULL;
    ROW_SCOPED Ringkeep__KeyringRow *row = NULL;
    struct module_op *op;
    if (r->state != NULL) {
        op = r->state;
    } else {
        op = admin_state(r, sizeof *op, op_drop);
    }
    if (op == NULL || !admin_view(r, &view, NULL) ||
        !admin_find_keyring(r, view, op->login.keyring_id)) {
        return;
    }
    if (!admin_require(r, query_keyring(view, op->login.keyring_id, &row))) {
        return;
    }
    const struct core_request q = {
        .command = command,
        .section = { wire_bytes(row->record),
                     bytes_of(no_client, command == CORE_OPEN_PUBLIC ? sizeof no_client : 0) }
    };
    admin_core(r, &q, "reading the keyring's modules", cb);
}

/* -- list and show -- */

static void put_summary(struct admin_request *r, const struct module_entry *e, bool enabled)
{
    char name[LIMIT_MODULE_NAME + 1] = "";
    memcpy(name, e->manifest.name, LIMIT_MODULE_NAME);
    admin_text(r, "name", name);
    admin_number(r, "version", get_u32(e->manifest.version));
    admin_text(r, "state",
               e->loaded == 0 ? "unloaded"
               : enabled      ? "loaded"
                              : "disabled by HSM policy 50");
}

static void put_details(struct admin_request *r, const struct module_entry *e, bool enabled)
{
    char publisher[MODULE_PUBLISHER];
    put_summary(r, e, enabled);
    admin_number(r, "code_bytes", get_u32(e->manifest.size));
    admin_number(r, "fuel", get_u32(e->manifest.fuel));
    admin_number(r, "memory_mib", get_u32(e->manifest.memory_mib));
    admin_hex(r, "sha256", bytes_of(e->manifest.hash, DIGEST_SIZE));
    admin_text(r, "publisher", module_publisher(e, publisher));
}

static void on_list(struct admin_request *r, const struct core_reply *core)
{
    const struct module_op *op = r->state;
    const struct module_entry *all = (const void *)core->section[CORE_RESULT].data;
    admin_hex(r, "keyring", bytes_of(op->login.keyring_id, ID_SIZE));
    for (size_t i = 0; i < core->section[CORE_RESULT].size / sizeof *all; i++) {
        admin_row_begin(r);
        put_summary(r, &all[i], core->number != 0);
    }
    admin_done(r);
}

static void list(struct admin_request *r)
{
    call_core(r, CORE_MODULE_LIST, on_list);
}

void admin_module_list(struct admin_request *r)
{
    admin_read_barrier(r, list);
}

/* Finds the module that the request names. If it is absent, fails the request and returns NULL. */
static const struct module_entry *find_module(struct admin_request *r,
                                              const struct core_reply *core,
                                              bool must_be_loaded)
{
    const char *name = admin_argument(r, "name");
    const struct module_entry *e =
        module_find(core->section[CORE_RESULT], bytes_of_text(name != NULL ? name : ""));
    if (e == NULL || (must_be_loaded && e->loaded == 0)) {
        admin_fail(r, ERR_MODULE_ABSENT, NULL);
        return NULL;
    }
    return e;
}

static void on_show(struct admin_request *r, const struct core_reply *core)
{
    const struct module_entry *e = find_module(r, core, false);
    if (e != NULL) {
        put_details(r, e, core->number != 0);
        admin_done(r);
    }
}

static void show(struct admin_request *r)
{
    call_core(r, CORE_MODULE_LIST, on_show);
}

void admin_module_show(struct admin_request *r)
{
    admin_read_barrier(r, show);
}

/* -- unload -- */

/* Destroys the old code chunk by chunk. The command has taken effect, so errors do not fail it. */
static void remove_old_code(void *arg, enum err e, const struct outcome *outcome)
{
    struct admin_request *r = arg;
    struct module_op *op = r->state;
    Ringkeep__ObjectDestroy m = RINGKEEP__OBJECT_DESTROY__INIT;
    uint8_t id[ID_SIZE];
    if (op->old_chunks == 0 || (e != ERR_OK && outcome == NULL)) {
        admin_done(r);
        return;
    }
    module_code_id(module_name(&op->old), module_code_tag(&op->old), --op->old_chunks, id);
    m.keyring_id = wire_array(op->login.keyring_id, ID_SIZE);
    m.object_id = wire_array(id, ID_SIZE);
    task_propose(&r->task, NULL, RINGKEEP__COMMAND__OP_OBJECT_DESTROY, &m, remove_old_code);
}

static void note_old_code(struct module_op *op, const struct module_entry *e)
{
    op->old = e->manifest;
    op->old_chunks = module_chunk_count(get_u32(e->manifest.size));
}

static void on_unloaded(struct admin_request *r, const struct core_reply *core)
{
    (void)core;
    remove_old_code(r, ERR_OK, NULL);
}

static void unload(struct admin_request *r, const struct core_reply *core)
{
    struct module_op *op = r->state;
    struct core_request q = { .command = CORE_MODULE_UNLOAD };
    const struct module_entry *e = find_module(r, core, true);
    if (e != NULL) {
        note_old_code(op, e);
        q.section[CORE_IN(MODULE_UNLOAD, name)] = module_name(&op->old);
        admin_record_edit(r, op->login.keyring_id, &q, "unloading the module", on_unloaded);
    }
}

static void begin_unload(struct admin_request *r)
{
    call_core(r, CORE_MODULE_LIST, unload);
}

void admin_module_unload(struct admin_request *r)
{
    admin_act(r, "po", ROLE_PO, begin_unload);
}

static void on_preview(struct admin_request *r, const struct core_reply *core)
{
    if (find_module(r, core, true) != NULL) {
        admin_preview(r,
                      "unload module %s; its keys stay bound and unusable, and its state is kept",
                      admin_argument(r, "name"));
    }
}

void admin_module_unload_preview(struct admin_request *r)
{
    call_core(r, CORE_MODULE_LIST, on_preview);
}

/* -- load -- */

static void refuse(struct admin_request *r, struct bytes why)
{
    char text[LIMIT_ERROR_TEXT];
    (void)snprintf(text, sizeof text, "the module was not loaded: %.*s", (int)why.size,
                   (const char *)why.data);
    admin_fail(r, ERR_MODULE_INVALID, text);
}

static void on_loaded(struct admin_request *r, const struct core_reply *core)
{
    const struct module_op *op = r->state;
    (void)core;
    put_details(r, &op->file.entry, true);
    remove_old_code(r, ERR_OK, NULL);
}

static void on_stored(struct admin_request *r, const struct outcome *outcome)
{
    const struct module_op *op = r->state;
    struct core_request q = { .command = CORE_MODULE_LOAD };
    (void)outcome;
    if (admin_envelope(r, "secret", &q.section[CORE_IN(MODULE_LOAD, challenge)],
                       &q.section[CORE_IN(MODULE_LOAD, envelope)]) != ERR_OK) {
        admin_fail(r, ERR_USAGE,
                   "the envelope that names the module is missing: use ringkeep seal");
        return;
    }
    q.section[CORE_IN(MODULE_LOAD, manifest)] =
        bytes_of(&op->file.entry.manifest, sizeof op->file.entry.manifest);
    q.section[CORE_IN(MODULE_LOAD, signature)] = op->file.signature;
    q.section[CORE_IN(MODULE_LOAD, ticket)] = bytes_of(op->login.ticket, sizeof op->login.ticket);
    admin_record_edit(r, op->login.keyring_id, &q, "loading the module", on_loaded);
}

static void on_sealed(struct admin_request *r, const struct core_reply *core)
{
    const struct module_op *op = r->state;
    const struct module_manifest *manifest = &op->file.entry.manifest;
    Ringkeep__ObjectsCreate m = RINGKEEP__OBJECTS_CREATE__INIT;
    Ringkeep__NewObject rows[MODULE_CHUNKS], *pointers[MODULE_CHUNKS];
    uint8_t ids[MODULE_CHUNKS][ID_SIZE];
    if (core->number == 0) {
        refuse(r, core->section[CORE_RESULT]);
        return;
    }
    m.keyring_id = wire_array(op->login.keyring_id, ID_SIZE);
    m.n_objects = module_chunk_count(op->file.code.size);
    m.objects = pointers;
    for (size_t i = 0; i < m.n_objects; i++) {
        module_code_id(module_name(manifest), module_code_tag(manifest), (unsigned)i, ids[i]);
        ringkeep__new_object__init(&rows[i]);
        rows[i].object_id = wire_array(ids[i], ID_SIZE);
        rows[i].blob = wire_data(core->section[2 * i + CORE_OUT(MODULE_SEAL, blob)]);
        rows[i].has_tags = 1;
        rows[i].tags = wire_data(core->section[2 * i + CORE_OUT(MODULE_SEAL, tags)]);
        pointers[i] = &rows[i];
    }
    admin_propose(r, RINGKEEP__COMMAND__OP_OBJECTS_INSERT, &m, "storing the module's code",
                  on_stored);
}

static void on_opened(struct admin_request *r, const struct core_reply *core)
{
    struct module_op *op = r->state;
    const struct core_request q = { .command = CORE_MODULE_SEAL,
                                    .handle = core->number,
                                    .section = { op->encoded } };
    op->a = r->a;
    op->public_handle = core->number;
    admin_core(r, &q, "validating the module", on_sealed);
}

static void open_keyring(struct admin_request *r)
{
    call_core(r, CORE_OPEN_PUBLIC, on_opened);
}

static void check_load(struct admin_request *r, const struct core_reply *core)
{
    struct module_op *op = r->state;
    const struct module_entry *entry = &op->file.entry;
    const struct module_entry *old =
        module_find(core->section[CORE_RESULT], module_name(&entry->manifest));
    char why[LIMIT_MODULE_TEXT];
    if (core->number == 0) {
        admin_fail(r, ERR_POLICY,
                   "modules are off: on each member, run ringkeep policy set --policy 50=1");
    } else if (old == NULL && core->section[CORE_RESULT].size >= LIMIT_MODULES * sizeof *old) {
        admin_fail(
            r, ERR_FULL,
            "the keyring has used all of its 32 module names: reuse one, or use another keyring");
    } else if (old != NULL && !module_may_replace(old, entry)) {
        (void)snprintf(
            why, sizeof why,
            "version %u is not newer than the keyring's version %u: sign it with a higher one",
            get_u32(entry->manifest.version), get_u32(old->manifest.version));
        refuse(r, bytes_of_text(why));
    } else {
        if (old != NULL && module_code_tag(&old->manifest) != module_code_tag(&entry->manifest)) {
            note_old_code(op, old);
        }
        admin_keyring_login(r, ROLE_KRSO, open_keyring);
    }
}

static void begin_load(struct admin_request *r)
{
    call_core(r, CORE_MODULE_LIST, check_load);
}

void admin_module_load(struct admin_request *r)
{
    struct module_op *op = admin_state(r, sizeof *op, op_drop);
    if (op == NULL) {
        return;
    }
    (void)admin_argument_data(r, "file", &op->encoded);
    const char *why = module_file_verify(op->encoded, &op->file);
    if (why != NULL) {
        refuse(r, bytes_of_text(why));
    } else {
        admin_act(r, "po", ROLE_PO, begin_load);
    }
}
