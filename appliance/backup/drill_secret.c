/* SPDX-License-Identifier: Apache-2.0 */
/* Tries one secret of the recovery kit on the temporary member of a drill. These are ordinary
 * logins, so a role that the backup has locked fails as it would after a restore. Loop thread. */
#include <string.h>

#include "appliance/backup/internal.h"
#include "appliance/command/find.h"
#include "appliance/command/keyring_login.h"
#include "proto/role.h"

static void try_cluster_secret(struct admin_request *r)
{
    struct core_request q = { .command = CORE_SECRET_CHECK, .handle = r->handle };
    if (admin_require(r, admin_envelope(r, "password", &q.section[CORE_IN(SECRET_CHECK, challenge)],
                                        &q.section[CORE_IN(SECRET_CHECK, envelope)]))) {
        admin_core(r, &q, "checking the cluster secret", admin_done_after_core);
    }
}

static void try_keyring(struct admin_request *r, unsigned role)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct admin_keyring_login *l = admin_state(r, sizeof *l, admin_keyring_login_drop);
    if (l != NULL && admin_view(r, &view, NULL) && admin_find_keyring(r, view, l->keyring_id)) {
        admin_keyring_login(r, role, admin_done);
    }
}

void backup_try_secret(struct admin_request *r, const char *name)
{
    const unsigned role = role_find(name);
    if (strcmp(name, "domain") == 0) {
        admin_login(r, "so", ROLE_HSM_SO, try_cluster_secret);
    } else if (role >= ROLE_AUDITOR && role <= ROLE_CO) {
        admin_login(r, "password", role, admin_done);
    } else if (role >= ROLE_KRSO && role < ROLE_COUNT) {
        try_keyring(r, role);
    } else {
        admin_fail(r, ERR_USAGE, NULL);
    }
}
