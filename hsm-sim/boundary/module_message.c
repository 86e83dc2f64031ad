/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the messages of module processes. */
#include "hsm-sim/boundary/module_message.h"
#include "base/codec.h"
#include "hsm-sim/limits.h"

#include <assert.h>

#define PARTS 3u

_Static_assert(MODULE_HEAD + LIMIT_MODULE_CODE <= LIMIT_MODULE_PACKET, "code fits a packet");
_Static_assert(LIMIT_MODULE_STATE == LIMIT_MODULE_DATA, "all parts of a message have one limit");

void module_packet_put(struct module_packet *p, const struct module_message *m)
{
    const struct bytes parts[PARTS] = { m->parameter, m->data, m->extra };
    assert(p->size <= sizeof p->data);
    struct byte_writer w = writer_of(p->data + p->size, sizeof p->data - p->size);
    write_u8(&w, m->kind);
    write_u8(&w, m->flags);
    write_u16(&w, m->key);
    write_u32(&w, m->number);
    write_u64(&w, m->wide);
    for (size_t i = 0; i < PARTS; i++) {
        write_u32(&w, (uint32_t)parts[i].size);
    }
    for (size_t i = 0; i < PARTS; i++) {
        write_span(&w, parts[i]);
    }
    p->size = sizeof p->data - w.left;
}

void module_packet_wipe(struct module_packet *p)
{
    bytes_wipe(p->data, p->size);
    p->size = 0;
}

bool module_message_next(struct bytes *rest, struct module_message *out)
{
    struct bytes *const parts[PARTS] = { &out->parameter, &out->data, &out->extra };
    struct byte_reader in = reader_of(*rest);
    struct byte_reader head = reader_of(read_span(&in, MODULE_HEAD));
    const uint8_t kind = read_u8(&head);
    if (in.bad || kind >= MODULE_KINDS) {
        return false;
    }
    *out = (struct module_message){ .kind = kind };
    out->flags = read_u8(&head);
    out->key = (uint8_t)read_u16(&head);
    out->number = read_u32(&head);
    out->wide = read_u64(&head);
    for (size_t i = 0; i < PARTS; i++) {
        const struct bytes part = read_span(&in, read_u32(&head));
        if (in.bad || (part.size > LIMIT_MODULE_DATA && kind != MODULE_LOAD)) {
            return false;
        }
        *parts[i] = part;
    }
    *rest = read_span(&in, in.left);
    return true;
}
