/* SPDX-License-Identifier: Apache-2.0 */
/* Reports the compiled limit on keyrings. Loop thread. */
#include "appliance/task/keyring_limit.h"

#include "appliance/task/appliance.h"
#include "keyring/store/query.h"

const char *keyring_limit_check(struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(a->store, &view) != ERR_OK ||
        store_count(view, STORE_KEYRINGS) < LIMIT_KEYRINGS) {
        return NULL;
    }
    return capacity_reached(a, CAPACITY_KEYRINGS, NULL, 0);
}
