/* SPDX-License-Identifier: Apache-2.0 */
/* Calls a functionality module. Calls are not hedged, because they may change its state. */
#include "client/module.h"

#include <stdio.h>

#include "client.pb-c.h"
#include "proto/wire.h"
#include "client/base/text.h"
#include "client/route.h"
#include "proto/module.h"

_Static_assert(RINGKEEP_ERR_MODULE_ABSENT == ERR_MODULE_ABSENT &&
                   RINGKEEP_ERR_MODULE_REFUSED == ERR_MODULE_REFUSED &&
                   RINGKEEP_ERR_MODULE_FAILED == ERR_MODULE_FAILED &&
                   RINGKEEP_ERR_KEY_BOUND == ERR_KEY_BOUND,
               "the public numbers are those of base/err.h");

enum err client_module_request(const struct ringkeep_module_request *with,
                               struct Ringkeep__ModuleCall *m,
                               struct client_request *r)
{
    const struct bytes name = bytes_of_text(with->module != NULL ? with->module : "");
    if (!module_is_name(name) || with->key_count > LIMIT_MODULE_KEYS ||
        (with->key_count > 0 && with->key_ids == NULL)) {
        client_text_set("a call needs a module's name, and takes at most %u keys",
                        LIMIT_MODULE_KEYS);
        return ERR_USAGE;
    }
    if (with->input_size > LIMIT_MODULE_DATA || with->output_max > LIMIT_MODULE_DATA) {
        client_text_set("a module takes and returns at most %u bytes", LIMIT_MODULE_DATA);
        return ERR_DATA_LENGTH;
    }
    ringkeep__module_call__init(m);
    m->name = wire_array(name.data, name.size);
    m->input = wire_array(with->input, with->input_size);
    m->key_ids = wire_array(with->key_ids, with->key_count * ID_SIZE);
    if (with->output_max > 0) {
        m->output_max = (uint32_t)with->output_max;
    } else {
        m->output_max = LIMIT_MODULE_SMALL;
    }
    m->has_authorization = with->authorization != NULL;
    m->authorization = wire_array(with->authorization, m->has_authorization ? ID_SIZE : 0);
    *r = (struct client_request){ CLIENT_REQUEST_AT(r->keyring_id, MODULE_CALL, *m),
                                  .request_ms = LIMIT_REQUEST_MS + LIMIT_MODULE_MS };
    return ERR_OK;
}

enum err client_module_verdict(const struct Ringkeep__Reply *reply)
{
    char text[LIMIT_ERROR_TEXT];
    const struct bytes reason = wire_bytes(reply->module_reason);
    if (!reply->has_module_reason || reason.size == 0) {
        return ERR_OK;
    }
    (void)snprintf(text, sizeof text, "%.*s", (int)reason.size - 1, (const char *)reason.data + 1);
    client_text_set_foreign(text);
    if (reason.data[0] == ERR_MODULE_REFUSED) {
        return ERR_MODULE_REFUSED;
    }
    return ERR_MODULE_FAILED;
}

int ringkeep_module_call(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_module_request *request,
                         void *out,
                         size_t *out_size)
{
    Ringkeep__ModuleCall m;
    struct client_request r = { .keyring_id = keyring_id };
    size_t size = out != NULL && out_size != NULL ? *out_size : 0;
    TRY(client_module_request(request, &m, &r));
    if (size < m.output_max) {
        m.output_max = (uint32_t)size;
    }
    enum err e = client_call_run(client_route(c, keyring_id), &r);
    if (e == ERR_OK) {
        e = client_module_verdict(r.reply);
    }
    if (e == ERR_OK) {
        e = client_ops_copy_data(r.reply, out, &size);
    }
    if (e == ERR_OK && out_size != NULL) {
        *out_size = size;
    }
    message_drop(&r.arena);
    return (int)e;
}
