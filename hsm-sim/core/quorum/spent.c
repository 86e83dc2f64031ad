/* SPDX-License-Identifier: Apache-2.0 */
/* The state section APPROVALS: u64 creation time of the newest dropped request, then stamps. */
#include "hsm-sim/core/quorum/spent.h"
#include "hsm-sim/limits.h"

#include <string.h>

#define HEAD 8u

bool approval_spent_has(const struct keymgr_state *s, const uint8_t stamp[APPROVAL_STAMP])
{
    const struct bytes list = keymgr_section_get(s, KEYMGR_SECTION_APPROVALS);
    if (list.size == 0) {
        return false;
    }
    if (list.size % APPROVAL_STAMP != HEAD || approval_created_s(stamp) <= get_u64(list.data)) {
        return true;
    }
    for (size_t at = HEAD; at < list.size; at += APPROVAL_STAMP) {
        if (memory_equal(list.data + at, stamp, APPROVAL_STAMP)) {
            return true;
        }
    }
    return false;
}

void approval_spent_add(struct keymgr_state *s, const uint8_t stamp[APPROVAL_STAMP])
{
    uint8_t list[HEAD + (LIMIT_APPROVALS_SPENT + 1) * APPROVAL_STAMP] = { 0 };
    const struct bytes old = keymgr_section_get(s, KEYMGR_SECTION_APPROVALS);
    size_t size = HEAD;
    if (old.size > 0) {
        memcpy(list, old.data, old.size);
        size = old.size;
    }
    memcpy(list + size, stamp, APPROVAL_STAMP);
    size += APPROVAL_STAMP;
    if (size == sizeof list) {
        size_t oldest = HEAD;
        for (size_t at = HEAD; at < size; at += APPROVAL_STAMP) {
            if (approval_created_s(list + at) < approval_created_s(list + oldest)) {
                oldest = at;
            }
        }
        put_u64(list, approval_created_s(list + oldest));
        size -= APPROVAL_STAMP;
        memmove(list + oldest, list + size, APPROVAL_STAMP);
    }
    keymgr_section_set(s, KEYMGR_SECTION_APPROVALS, bytes_of(list, size));
}
