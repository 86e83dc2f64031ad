/* SPDX-License-Identifier: Apache-2.0 */
/* The state is one flag for the process, because an HA group spans clusters. */
#include "client/base/narrowing.h"

#include <stdatomic.h>
#include <string.h>

#include "client/base/text.h"
#include "proto/version.h"

static atomic_bool met_older_member;

enum err client_narrowing_add(struct buf *list, uint32_t type, enum narrowing_cause cause)
{
    if (atomic_load(&met_older_member)) {
        return ERR_OK;
    }
    return narrowing_add(list, narrowing_note(type, cause));
}

bool client_narrowing_explains(void)
{
    return strncmp(client_text_get(), NARROWING_LEAD, strlen(NARROWING_LEAD)) == 0;
}

void client_narrowing_meet(uint32_t minor)
{
    if (minor < MINOR_OF_CHANGE_TIMES) {
        atomic_store(&met_older_member, true);
    }
}
