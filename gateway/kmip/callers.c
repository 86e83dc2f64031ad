/* SPDX-License-Identifier: Apache-2.0 */
/* Any operation that writes is a change, so a new one needs no entry here unless it uses a key. */
#include "gateway/kmip/callers.h"

#include <stdio.h>
#include <string.h>

#include "base/random.h"
#include "client/link/call.h"

/* These may also write, to clear Fresh or to charge Usage Limits. */
static const char *const uses[] = { "get", "encrypt",    "decrypt",         "sign",
                                    "mac", "mac_verify", "signature_verify" };

void kmip_callers_begin(struct kmip_call *c)
{
    uint8_t id[ID_SIZE];
    random_fill(random_system(), id, sizeof id);
    (void)hex_from(bytes_of(id, sizeof id), c->current->request_id);
    c->key_count = 0;
    (void)client_call_take_written();
}

void kmip_callers_note(struct kmip_call *c, const struct kmip_object *o)
{
    for (size_t i = 0; i < c->key_count; i++) {
        if (id_equal(c->keys[i].id, o->id)) {
            return;
        }
    }
    if (c->key_count == sizeof c->keys / sizeof c->keys[0]) {
        return;
    }
    struct kmip_noted_key *key = &c->keys[c->key_count++];
    memcpy(key->id, o->id, ID_SIZE);
    if (!kmip_text(ttlv_find(kmip_value(&o->list, ATTR_NAME), TAG_NAME_VALUE).value, key->name) ||
        key->name[0] == '\0') {
        (void)snprintf(key->name, sizeof key->name, "%s", o->uid);
    }
}

void kmip_callers_end(struct kmip_call *c)
{
    const struct kmip_outcome *o = c->current;
    const enum client_written written = client_call_take_written();
    struct caller_event event = { .operation = o->operation, .request_id = o->request_id };
    bool is_use = false;
    for (size_t i = 0; i < sizeof uses / sizeof uses[0]; i++) {
        is_use = is_use || strcmp(o->operation, uses[i]) == 0;
    }
    if (!is_use && written != CLIENT_WROTE_NOTHING) {
        event.kind = written == CLIENT_WROTE ? STATEMENT_CHANGED : STATEMENT_MAY_HAVE_CHANGED;
    } else if (is_use && o->reason == KMIP_SUCCESS) {
        event.kind = STATEMENT_USED;
    } else if (o->reason != KMIP_SUCCESS && o->reason != KMIP_GENERAL_FAILURE) {
        event.kind = STATEMENT_REFUSED;
        event.status = o->reason;
    } else {
        return;
    }
    for (size_t i = 0; i < c->key_count; i++) {
        event.key_name = c->keys[i].name;
        event.object = c->keys[i].id;
        caller_report(&c->caller, &event, &c->receipt);
    }
}
