/* SPDX-License-Identifier: Apache-2.0 */
/* Names and finds the markers of KMIP revocations, and adds a revocation to a restored record. */
#include "proto/stored/kmip_revocation.h"

#include <stdio.h>

#include "proto/stored/kmip_state.h"

enum { REASON_UNSPECIFIED = 1, REASON_KEY_COMPROMISE };

enum kmip_revocation kmip_revocation_in(struct bytes attributes)
{
    if (kmip_state_value(attributes, "Compromise Date").tag != 0) {
        return REVOKED_COMPROMISED;
    }
    if (kmip_state_value(attributes, "Revocation Reason").tag != 0) {
        return REVOKED_DEACTIVATED;
    }
    return REVOKED_NEVER;
}

enum kmip_revocation kmip_revocation_of(struct bytes record)
{
    return kmip_revocation_in(kmip_state_attributes(record));
}

void kmip_revocation_marker(const uint8_t state_id[ID_SIZE],
                            enum kmip_revocation revocation,
                            char out[KMIP_REVOCATION_MARKER])
{
    char hex[2 * ID_SIZE + 1];
    (void)snprintf(out, KMIP_REVOCATION_MARKER, "%s/%s", hex_from(bytes_of(state_id, ID_SIZE), hex),
                   revocation == REVOKED_COMPROMISED ? "compromised" : "revoked");
}

enum kmip_revocation kmip_revocation_find(const uint8_t state_id[ID_SIZE],
                                          kmip_was_destroyed *was_destroyed,
                                          const void *arg)
{
    for (enum kmip_revocation r = REVOKED_COMPROMISED; r != REVOKED_NEVER; r--) {
        char name[KMIP_REVOCATION_MARKER];
        uint8_t id[ID_SIZE];
        kmip_revocation_marker(state_id, r, name);
        stored_record_id(bytes_of_text(stored_row(STORED_KMIP_STATE)->space), bytes_of_text(name),
                         id);
        if (was_destroyed(arg, id)) {
            return r;
        }
    }
    return REVOKED_NEVER;
}

bool kmip_revocation_is_missing(struct bytes record, enum kmip_revocation revocation)
{
    const struct bytes attributes = kmip_state_attributes(record);
    return attributes.size > 0 && kmip_revocation_in(attributes) < revocation;
}

static void add_missing(struct ttlv_writer *list, const char *name, struct ttlv value)
{
    if (value.value.size == 0 || kmip_state_value(buf_bytes(&list->buf), name).tag != 0) {
        return;
    }
    const size_t begin = ttlv_begin(list, TAG_ATTRIBUTE);
    ttlv_put_text(list, TAG_ATTRIBUTE_NAME, name);
    ttlv_put(list, TAG_ATTRIBUTE_VALUE, value.type, value.value);
    ttlv_end(list, begin);
}

enum err kmip_revocation_add(struct bytes record,
                             enum kmip_revocation revocation,
                             uint64_t now_s,
                             struct buf *out)
{
    TTLV_SCOPED list = { 0 };
    TTLV_SCOPED reason = { 0 };
    TTLV_SCOPED result = { 0 };
    uint8_t buffer[8];
    const struct ttlv now = ttlv_of_number(TTLV_DATE, now_s, buffer);
    const struct bytes attributes = kmip_state_attributes(record);
    REQUIRE(attributes.size > 0, ERR_BAD_CONTENT);
    TRY(buf_append(&list.buf, attributes, STORED_VALUE_MAX));
    if (revocation == REVOKED_COMPROMISED) {
        add_missing(&list, "Compromise Date", now);
        add_missing(&list, "Compromise Occurrence Date",
                    kmip_state_value(attributes, "Initial Date"));
        ttlv_put_number(&reason, TAG_REVOCATION_CODE, REASON_KEY_COMPROMISE);
    } else {
        add_missing(&list, "Deactivation Date", now);
        ttlv_put_number(&reason, TAG_REVOCATION_CODE, REASON_UNSPECIFIED);
    }
    TRY(reason.error);
    add_missing(&list, "Revocation Reason",
                (struct ttlv){ .type = TTLV_STRUCTURE, .value = buf_bytes(&reason.buf) });
    TRY(list.error);
    ttlv_put(&result, ttlv_head(record.data).tag, TTLV_STRUCTURE, buf_bytes(&list.buf));
    TRY(result.error);
    return buf_append(out, buf_bytes(&result.buf), STORED_VALUE_MAX);
}
