/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/raft/stopped_members.h"

#include <assert.h>

enum { MAX_KEPT = 1024 };

void stopped_members_keep(const void *memory)
{
    static const void *volatile kept[MAX_KEPT] __attribute__((used)); /* read only by ASan */
    static unsigned count;
    assert(count < MAX_KEPT);
    kept[count++] = memory;
}
