/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and decodes the messages of module processes. */
#include "hsm-sim/boundary/module_message.h"
#include "hsm-sim/limits.h"

#include <assert.h>
#include <string.h>

#define PARTS 3u
#define SIZES_AT 16u

_Static_assert(MODULE_HEAD + LIMIT_MODULE_CODE <= LIMIT_MODULE_PACKET, "code fits a packet");

void module_packet_put(struct module_packet *p, const struct module_message *m)
{
    const struct bytes parts[PARTS] = { m->parameter, m->data, m->extra };
    uint8_t *head = p->data + p->size;
    p->size += MODULE_HEAD;
    assert(p->size + m->parameter.size + m->data.size + m->extra.size <= sizeof p->data);
    head[0] = m->kind;
    head[1] = m->flags;
    put_u16(head + 2, m->key);
    put_u32(head + 4, m->number);
    put_u64(head + 8, m->wide);
    for (size_t i = 0; i < PARTS; i++) {
        put_u32(head + SIZES_AT + 4 * i, (uint32_t)parts[i].size);
        if (parts[i].size > 0) {
            memcpy(p->data + p->size, parts[i].data, parts[i].size);
            p->size += parts[i].size;
        }
    }
}

void module_packet_wipe(struct module_packet *p)
{
    bytes_wipe(p->data, p->size);
    p->size = 0;
}

bool module_message_next(struct bytes *rest, struct module_message *out)
{
    struct bytes *const parts[PARTS] = { &out->parameter, &out->data, &out->extra };
    const uint8_t *head = rest->data;
    size_t at = MODULE_HEAD;
    if (rest->size < at || head[0] >= MODULE_KINDS) {
        return false;
    }
    *out = (struct module_message){ .kind = head[0],
                                    .flags = head[1],
                                    .key = head[2],
                                    .number = get_u32(head + 4),
                                    .wide = get_u64(head + 8) };
    for (size_t i = 0; i < PARTS; i++) {
        const size_t size = get_u32(head + SIZES_AT + 4 * i);
        if (size > rest->size - at || (size > LIMIT_MODULE_DATA && out->kind != MODULE_LOAD)) {
            return false;
        }
        *parts[i] = bytes_of(head + at, size);
        at += size;
    }
    *rest = bytes_of(head + at, rest->size - at);
    return out->kind == MODULE_VERIFY || out->extra.size <= LIMIT_MODULE_STATE;
}
