/* SPDX-License-Identifier: Apache-2.0 */
/* The steps from which requests.c builds each request's plan. */
#include "client/stc/plan.h"

#include <assert.h>
#include <p11-kit/pkcs11.h>
#include <string.h>

#include "base/crypt/digest.h"
#include "client.pb-c.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/stored/owner.h"
#include "proto/wire.h"
#include "client/stc/known.h"
#include "proto/key/mechanism.h"
#include "proto/key/search.h"
#include "proto/key/template.h"

_Static_assert(STC_OUTLINE >= DIGEST_SIZE && STC_OUTLINE >= 9 * SEARCH_ATTRIBUTES, "scratch");

void stc_hide(struct stc_plan *p, size_t section, ProtobufCBinaryData *field)
{
    p->request.in.value[section] = bytes_of(field->data, field->data != NULL ? field->len : 0);
    *field = wire_array(p->scratch[section], 0);
}

static void outline_add(ProtobufCBinaryData *outline, uint32_t type, struct bytes value)
{
    uint8_t *at = outline->data + outline->len;
    assert(outline->len + 8 + value.size <= STC_OUTLINE);
    put_u32(at, type);
    put_u32(at + 4, (uint32_t)value.size);
    memcpy(at + 8, value.data, value.size);
    outline->len += 8 + value.size;
}

void stc_template(struct stc_plan *p, size_t section, ProtobufCBinaryData *field)
{
    static const uint32_t kept[] = { CKA_KEY_TYPE, CKA_MODULUS_BITS };
    stc_hide(p, section, field);
    for (size_t i = 0; i < sizeof kept / sizeof kept[0]; i++) {
        struct bytes value;
        if (template_get(p->request.in.value[section], kept[i], &value) == ERR_OK &&
            value.size == 8) {
            outline_add(field, kept[i], value);
        }
    }
}

void stc_search(struct stc_plan *p, size_t section, ProtobufCBinaryData *field)
{
    stc_hide(p, section, field);
    for (unsigned i = 0; i < SEARCH_ATTRIBUTES; i++) {
        if (search_value(p->request.in.value[section], i).size > 0) {
            outline_add(field, search_type(i), bytes_of_text("?"));
        }
    }
    if (stored_owner_wanted(p->request.in.value[section]).size > 0) {
        outline_add(field, CKA_OWNER, bytes_of_text("?"));
    }
}

void stc_mechanism(struct stc_plan *p, uint64_t *field)
{
    p->request.mechanism = *field;
    if (*field != CKM_RSA_PKCS_KEY_PAIR_GEN && mechanism_needs(*field) == 0) {
        *field = 2; /* a placeholder that no mechanism uses */
    }
}

void stc_bind(struct stc_plan *p, size_t section, ProtobufCBinaryData field)
{
    struct bytes *value = &p->request.in.value[section];
    *value = wire_bytes(field);
    if (value->size > DIGEST_SIZE) {
        digest_sha256(value, 1, p->scratch[section]);
        *value = bytes_of(p->scratch[section], DIGEST_SIZE);
        p->request.in.kind[section] = STC_HASH;
    }
}

void stc_stored(struct stc_plan *p, size_t section, ProtobufCBinaryData id)
{
    if (id.len != ID_SIZE) {
        return;
    }
    memcpy(p->scratch[section], id.data, ID_SIZE);
    put_u64(p->scratch[section] + ID_SIZE, stc_known_generation(p->known, id.data));
    p->request.in.kind[section] = STC_OBJECT;
    p->request.in.value[section] = bytes_of(p->scratch[section], STC_OBJECT_SIZE);
}

void stc_key(struct stc_plan *p, size_t section, const struct Ringkeep__KeyRef *key)
{
    if (key != NULL && key->has_blob) {
        stc_bind(p, section, key->blob);
    } else if (key != NULL) {
        stc_stored(p, section, key->object_id);
    }
}

void stc_record(struct stc_plan *p, size_t section)
{
    p->request.in.kind[section] = STC_RECORD;
}

void stc_from_daemon(struct stc_plan *p, size_t section)
{
    p->request.in.kind[section] = STC_DAEMON;
}

void stc_shows(struct stc_plan *p, size_t section)
{
    p->request.shown |= (uint8_t)(1u << section);
}

void stc_object(struct stc_plan *p, ProtobufCBinaryData id)
{
    struct stc_expected *x = p->expected;
    assert(x->ids < LIMIT_OBJECTS_PER_COMMAND);
    stc_shows(p, p->request.objects++);
    stc_shows(p, SEARCH_TAGS_SECTION);
    if (id.len == ID_SIZE) {
        memcpy(x->id[x->ids], id.data, ID_SIZE);
    }
    x->ids++;
}
