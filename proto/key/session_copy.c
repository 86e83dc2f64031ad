/* SPDX-License-Identifier: Apache-2.0 */
/* Splits a session copy into its parts. Pure. */
#include "proto/key/session_copy.h"

#include "proto/blob_offsets.h"

_Static_assert(sizeof(struct copy_origin) == COPY_LINK_SIZE, "the link begins with the origin");
_Static_assert(sizeof(struct copy_destroyer) == 2 * ID_SIZE + 1, "a destroyer is stored as it is");

bool session_copy_parse(struct bytes blob, struct session_copy *out)
{
    static const uint8_t session_prefix[] = { 'R', 'K', 1, 1, 2 };
    if (blob.size < BLOB_EMPTY_SIZE || blob.data[BLOB_AT_MARK] != BLOB_MARK_FOLLOWS ||
        !memory_equal(blob.data, session_prefix, sizeof session_prefix)) {
        return false;
    }
    const uint64_t link = (uint64_t)BLOB_EMPTY_SIZE + get_u32(blob.data + BLOB_AT_LEN_A) +
                          get_u32(blob.data + BLOB_AT_LEN_K);
    if (link + COPY_LINK_OVERHEAD > blob.size) {
        return false;
    }
    const uint64_t end = link + COPY_LINK_OVERHEAD + get_u32(blob.data + link + COPY_LINK_SIZE),
                   stored = end + sizeof(struct copy_destroyer);
    if (end != blob.size && stored > blob.size) {
        return false;
    }
    *out = (struct session_copy){ .own = bytes_of(blob.data, (size_t)end),
                                  .link = bytes_of(blob.data + link, (size_t)(end - link)),
                                  .origin = (const struct copy_origin *)(blob.data + link) };
    if (end != blob.size) {
        out->destroyer = (const struct copy_destroyer *)(blob.data + end);
        out->stored = bytes_of(blob.data + stored, blob.size - (size_t)stored);
    }
    return true;
}

const uint8_t *session_copy_origin(struct bytes blob)
{
    struct session_copy copy;
    if (!session_copy_parse(blob, &copy)) {
        return NULL;
    }
    return copy.origin->object_id;
}
