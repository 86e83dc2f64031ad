/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/raft/stopped_members.h"

#include <assert.h>

enum { GRAVES = 1024 };

void graveyard_keep(const void *remains)
{
    static const void *volatile graves[GRAVES] __attribute__((used)); /* read only by ASan */
    static unsigned count;
    assert(count < GRAVES);
    graves[count++] = remains;
}
