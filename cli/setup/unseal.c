/* SPDX-License-Identifier: Apache-2.0 */
/* `setup --auto-unseal`: gives the member an unseal key, and enables ringkeep-authorize.service. */
#include "cli/format.h"
#include "cli/member/unseal_service.h"
#include "cli/member/unseal_store.h"
#include "cli/setup/setup.h"
#include "proto/version.h"

#define SERVICE_MS ((UNSEAL_WAYS + UINT64_C(1)) * WAY_RUN_MS) /* for its test of the ways */

enum err setup_unseal_check(struct cli *s)
{
    struct ways ways;
    return ways_read(s, NULL, &ways);
}

static enum err start_service(struct cli *s)
{
    CHALLENGE_SCOPED own = { 0 };
    TRY(challenge_get(s, &own));
    TRY(known_cores_check(s, &own.core));
    unseal_service_pin(s, &own.core);
    REQUIRE(setup_systemctl("enable", "--quiet", UNSEAL_SERVICE) &&
                setup_systemctl("restart", UNSEAL_SERVICE, NULL),
            cli_error(s, ERR_IO,
                      "setup: systemd cannot set up automatic unsealing; correct the problem "
                      "above, and repeat the command"));
    return ERR_OK;
}

/* Waits until the service has tested the new key: as an offer, or as the one in use. */
static enum err await_test(const struct setup *x, const struct unseal_store *st, bool in_use)
{
    struct setup_wait w = { .what = "the service to test the unseal key" };
    struct unseal_report r;
    const char *id = unseal_file_id(st->offer);
    while (!unseal_report_read(st->core_id, &r) || strcmp(in_use ? r.key : r.offer, id) != 0 ||
           (in_use && r.state != UNSEAL_WORKS && r.state != UNSEAL_FAILS)) {
        REQUIRE(setup_wait_pause(x, &w, SERVICE_MS),
                cli_error(x->s, ERR_TIMEOUT,
                          "setup: the service has not tested the unseal key; see 'journalctl -u "
                          "ringkeep-authorize', and repeat the command"));
    }
    const char *problem = in_use ? r.problem : r.offer_problem;
    REQUIRE(problem[0] == '\0',
            cli_error(x->s, ERR_REFUSED,
                      "setup: inside the sandbox of %s, %s; correct that, and repeat the command",
                      UNSEAL_SERVICE, problem));
    return ERR_OK;
}

static enum err approve(void *arg, const struct unseal_store *st)
{
    const struct setup *x = arg;
    TRY(start_service(x->s));
    return await_test(x, st, false);
}

/* The password is proved first, so that a wrong one never replaces the stored one. */
static enum err store_password(struct cli *s, struct apply *a, const struct ways *ways)
{
    PASSWORD_SCOPED co = { .size = 0 };
    struct step step;
    for (unsigned i = 0; i < ways->count; i++) {
        REQUIRE(ways->way[i].encrypt[0] == '\0',
                cli_error(s, ERR_RELEASE,
                          "setup: the ways in %s need an unseal key, and so cluster version %u; "
                          "finish the upgrade with 'ringkeep cluster finalize' first",
                          WAYS_FILE, COMMAND_WITH_UNSEAL_KEYS));
    }
    TRY(password_get(s, "co", "CO password", false, &co));
    step_begin(&step, a, NULL, "cluster unseal", NULL, NULL);
    step_secret(&step, "co", &co);
    TRY(step_take(&step, "this member"));
    TRY(unseal_credential_store(s, &co));
    TRY(start_service(s));
    cli_note(s,
             "this member stores the CO password until the cluster version has risen to %u, and "
             "then replaces it with an unseal key",
             COMMAND_WITH_UNSEAL_KEYS);
    return ERR_OK;
}

enum err setup_unseal(struct setup *x, struct apply *a)
{
    struct cli *s = x->s;
    UNSEAL_STORE_SCOPED store = { 0 };
    struct ways ways;
    const struct unseal_renewal renewal = {
        .directory = UNSEAL_STATE_DIRECTORY, .ways = &ways, .approve = approve, .arg = x
    };
    TRY(ways_read(s, NULL, &ways));
    TRY(step_read(a, NULL, "status", NULL, &a->status[0]));
    const json_t *status = a->status[0];
    if (json_integer_value(json_object_get(status, "cluster_version")) < COMMAND_WITH_UNSEAL_KEYS) {
        return store_password(s, a, &ways);
    }
    TRY(setup_make_directory(s, UNSEAL_STATE_DIRECTORY, 0700));
    TRY(unseal_store_renew(s, &renewal, &store));
    TRY(unseal_credential_delete(s, format_field(status, "co_password_stamp")));
    TRY(await_test(x, &store, true));
    for (unsigned i = 0; i < ways.count; i++) {
        cli_remark(s, "the way '%s' can unseal this member%s", ways.way[i].name,
                   ways.way[i].encrypt[0] == '\0' ? ", even away from its network" : "");
    }
    return ERR_OK;
}
