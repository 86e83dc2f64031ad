/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the owner in a credential's document or a KMIP state. */
#include "proto/stored/owner.h"

#include "proto/key/pkcs11_numbers.h"
#include "proto/key/search.h"
#include "proto/key/template.h"
#include "proto/stored/kmip_state.h"

#define DOCUMENT_START "{\"owner\":\""

static const struct bytes none;

bool stored_may_have_owner(enum stored_kind kind)
{
    return kind == STORED_TOKEN || kind == STORED_SECRET_ID || kind == STORED_KMIP_STATE;
}

static struct bytes owner_of_document(struct bytes value)
{
    const size_t start = sizeof DOCUMENT_START - 1;
    if (!bytes_start_with(value, DOCUMENT_START)) {
        return none;
    }
    for (size_t at = start; at < value.size && value.data[at] != '\\'; at++) {
        if (value.data[at] == '"') {
            return bytes_of(value.data + start, at - start);
        }
    }
    return none;
}

static struct bytes owner_of_state(struct bytes value)
{
    struct bytes attributes = kmip_state_attributes(value), owner = none;
    unsigned count = 0;
    for (struct ttlv t; ttlv_next(&attributes, &t);) {
        if (bytes_equal(ttlv_find(t, TAG_ATTRIBUTE_NAME).value, bytes_of_text(KMIP_STATE_OWNER))) {
            owner = ttlv_find(t, TAG_ATTRIBUTE_VALUE).value;
            count++;
        }
    }
    return count == 1 ? owner : none;
}

struct bytes stored_owner_of(enum stored_kind kind, struct bytes value)
{
    if (!stored_may_have_owner(kind)) {
        return none;
    }
    return kind == STORED_KMIP_STATE ? owner_of_state(value) : owner_of_document(value);
}

struct bytes stored_owner_wanted(struct bytes list)
{
    return search_value(list, SEARCH_ID).size > 0 ? none : template_value_or_empty(list, CKA_OWNER);
}
