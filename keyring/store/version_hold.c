/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the hold on the cluster version. Only the row's presence counts. Any thread. */
#include "keyring/store/version_hold.h"

#include "keyring/store/rows.h"

enum err version_hold_read(const struct store_view *v, bool *held)
{
    const enum err e = rows_exist(v, STORE_ACCOUNT_ROLES, bytes_of_text(VERSION_HOLD_ROLE));
    REQUIRE(e == ERR_OK || e == ERR_NOTFOUND, e);
    *held = e == ERR_OK;
    return ERR_OK;
}

bool version_hold_is(struct store *s, bool held)
{
    STORE_VIEW_SCOPED *view = NULL;
    bool stored = false;
    return store_view_open(s, &view) == ERR_OK && version_hold_read(view, &stored) == ERR_OK &&
           stored == held;
}
