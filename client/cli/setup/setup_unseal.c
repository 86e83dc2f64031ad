/* SPDX-License-Identifier: Apache-2.0 */
/* `setup --auto-unseal`: stores the CO password for ringkeep-authorize.service. */
#include <sys/stat.h>

#include "base/child.h"
#include "client/cli/setup/setup.h"

#define CREDENTIAL "/etc/ringkeep/co.cred"

static enum err store_credential(struct cli *s, const struct cli_password *p)
{
    static const char *const encrypt[] = { "systemd-creds", "encrypt", "--name=co", "-",
                                           CREDENTIAL,      NULL };
    const mode_t mask = umask(0077);
    const bool stored = child_run(encrypt, p->data, p->size);
    (void)umask(mask);
    REQUIRE(stored && setup_systemctl("enable", "--quiet", "ringkeep-authorize.service"),
            cli_error(s, ERR_IO,
                      "setup: systemd cannot set up automatic unsealing; correct the problem "
                      "above, and repeat the command"));
    return ERR_OK;
}

/* The login proves the password, so that a wrong one does not first show after a power failure. */
enum err setup_unseal_store(struct cli *s, struct apply *a)
{
    PASSWORD_SCOPED co = { .size = 0 };
    struct step step;
    TRY(password_get(s, "co", "CO password", false, &co));
    step_begin(&step, a, NULL, "cluster unseal", NULL, NULL);
    step_secret(&step, "co", &co);
    TRY(step_take(&step, "this member"));
    TRY(store_credential(s, &co));
    (void)fputs("ringkeep: note: this member unseals itself, so whoever steals the machine gets "
                "the CO password\n",
                s->err);
    return ERR_OK;
}
