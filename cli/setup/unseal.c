/* SPDX-License-Identifier: Apache-2.0 */
/* `setup --auto-unseal`: stores the CO password for ringkeep-authorize.service. */
#include <string.h>

#include "cli/member/unseal_service.h"
#include "cli/setup/setup.h"

#define MAX_LOGINS 2u

static enum err read_stamp(struct apply *a, const char **stamp)
{
    TRY(step_read(a, NULL, "status", NULL, &a->status[0]));
    *stamp = format_field(a->status[0], "co_password_stamp");
    return ERR_OK;
}

/* A login also hands the core the cluster's newest password, so it proves a stamp only if that is
 * the same before and after. */
static enum err prove(struct apply *a, const struct cli_password *co, char stamp[UNSEAL_TEXT])
{
    const char *now = NULL;
    struct step step;
    TRY(read_stamp(a, &now));
    for (unsigned login = 0; login < MAX_LOGINS; login++) {
        (void)snprintf(stamp, UNSEAL_TEXT, "%s", now);
        step_begin(&step, a, NULL, "cluster unseal", NULL, NULL);
        step_secret(&step, "co", co);
        TRY(step_take(&step, "this member"));
        TRY(read_stamp(a, &now));
        if (strcmp(now, stamp) == 0) {
            break;
        }
    }
    return ERR_OK;
}

static bool start_services(void)
{
    return setup_systemctl("enable", "--quiet", "ringkeep-authorize.service") &&
           setup_systemctl("restart", "ringkeep-authorize-check.timer",
                           "ringkeep-authorize-check.service");
}

/* The password is proved first, so that a wrong one never replaces the stored one. */
enum err setup_unseal_store(struct cli *s, struct apply *a)
{
    PASSWORD_SCOPED co = { .size = 0 };
    CHALLENGE_SCOPED own = { 0 };
    struct unseal_login login;
    char stamp[UNSEAL_TEXT];
    TRY(password_get(s, "co", "CO password", false, &co));
    TRY(prove(a, &co, stamp));
    TRY(challenge_get(s, &own));
    TRY(known_cores_check(s, &own.core));
    const bool stored = unseal_service_store(s, &co);
    if (stored) {
        unseal_service_pin(s, &own.core);
        unseal_login_begin(&login, own.core.id_pub, stamp);
        login.accepted = true;
        TRY(unseal_login_note(&login));
    }
    REQUIRE(stored && start_services(),
            cli_error(s, ERR_IO,
                      "setup: systemd cannot set up automatic unsealing; correct the problem "
                      "above, and repeat the command"));
    (void)fputs(CLI_NOTE
                "this member unseals itself, so whoever steals the machine gets the CO password\n",
                s->err);
    return ERR_OK;
}
