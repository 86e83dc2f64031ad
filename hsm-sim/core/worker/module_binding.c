/* SPDX-License-Identifier: Apache-2.0 */
/* The rules for bound keys. An operation that is not listed here is refused. */
#include "hsm-sim/core/worker/module_binding.h"

#include "hsm-sim/core/worker/module_internal.h"
#include "sks/attributes.h"

enum err module_binding_gate(const struct key_use *u)
{
    const struct core_request *r = u->worker->request;
    const bool reserved = module_owns_id(u->opened.header.object_id);
    struct bytes name;
    if (!reserved && (!u->opened.has_info || (u->opened.info.flags & SEAL_MODULE) == 0)) {
        return ERR_OK;
    }
    const unsigned command = r != NULL ? r->command : 0;
    if (command == CORE_OPEN_CHECK || command == CORE_RESTORE_OBJECT ||
        command == CORE_RESTORE_INSPECT || command == CORE_OBJECT_TAGS ||
        command == CORE_ATTRIBUTES || command == CORE_DELETED_LIST ||
        command == CORE_PUBLIC_CHECK || command == CORE_KMIP_RECORD_CHECK) {
        return ERR_OK;
    }
    if (reserved || r == NULL) {
        return ERR_PROHIBITED;
    }
    if (command == CORE_SET_ATTRIBUTES || command == CORE_DESTROY_CHECK ||
        command == CORE_UNDELETE || command == CORE_PURGE_CHECK || command == CORE_KEY_AUTH ||
        command == CORE_KEY_INHERIT || command == CORE_ATTEST || command == CORE_RESTRICT ||
        (command == CORE_VERIFY && u->opened.info.class == SEAL_CLASS_PRIVATE)) {
        return ERR_OK;
    }
    const bool through_module = r->module.size > 0 &&
                                attributes_find(u->opened.a, ATTRIBUTES_MODULE, &name) &&
                                bytes_equal(name, r->module);
    REQUIRE(through_module, ERR_KEY_BOUND);
    return ERR_OK;
}

enum err module_binding_check(struct worker *w, struct bytes blob, struct bytes attributes)
{
    struct module_manifest manifest;
    struct blob_header h;
    struct bytes name;
    if (!attributes_find(attributes, ATTRIBUTES_MODULE, &name) || name.size == 0) {
        return ERR_OK;
    }
    TRY(blob_parse(blob, &h));
    REQUIRE(h.kind == BLOB_TOKEN, ERR_TEMPLATE);
    return module_lookup(w, w->request->handle, name, &manifest);
}
