/* SPDX-License-Identifier: Apache-2.0 */
/* The check of automatic unsealing. The daemon can neither open the credential nor try a password,
 * so it compares root's notes (host/auto_unseal.h) with its core's present state. */
#include "appliance/health/checklist/internal.h"
#include "appliance/command/request.h"
#include "appliance/state/host.h"
#include "appliance/task/core_port.h"
#include "host/auto_unseal.h"
#include "keyring/store/backups.h"

#include <command.pb-c.h>

static const char *const password_problem[] = {
    [UNSEAL_UNTRIED] = "no login has proved the password of automatic unsealing",
    [UNSEAL_ACCEPTED] = "",
    [UNSEAL_REFUSED] = "the core has refused the password of automatic unsealing",
    [UNSEAL_OUTDATED] = "automatic unsealing has an outdated CO password",
};

static const char *const trial_problem[] = {
    [UNSEAL_NO_TRIAL] = "ringkeep-authorize-check.timer has not tested the credential of automatic "
                        "unsealing lately",
    [UNSEAL_OPENS] = "",
    [UNSEAL_OPENS_BY_PCRS] = "a Secure Boot or firmware update would end automatic unsealing, "
                             "whose credential is bound to the TPM's boot measurements",
    [UNSEAL_DOES_NOT_OPEN] = "systemd cannot decrypt the credential of automatic unsealing",
};

void examine_auto_unseal(struct checklist *c, struct remark *r)
{
    const struct core_status *core = core_port_status(c->task.a->port);
    struct unseal_login login;
    char stamp[CORE_STAMP_TEXT];
    if (!host_unseals("/etc", "ringkeepd.conf")) {
        CHECK_APPEND(r->examined, "looked at the service's files in /etc");
        return;
    }
    if (!core_status_co_stamp(core, stamp)) {
        CHECK_APPEND(r->problem, "the CO has key holders, so no password unseals automatically");
        CHECK_APPEND(r->fix, "ringkeep status --accept auto-unseal --reason REASON");
        return;
    }
    if (c->core.co_is_locked) {
        CHECK_APPEND(r->problem, "automatic unsealing would fail, because the CO is locked");
        CHECK_APPEND(r->fix, "ringkeep co reset");
        return;
    }
    unseal_login_begin(&login, core->id_pub, stamp);
    const char *problem = password_problem[unseal_login_predict(&login)];
    if (problem[0] == '\0') {
        problem = trial_problem[unseal_trial_read(login.credential)];
    }
    CHECK_APPEND(r->problem, "%s", problem);
    r->passes = problem[0] == '\0';
}

static bool is_broken(const struct facts *f)
{
    return f != NULL && f->own[CHECK_AUTO_UNSEAL].problem[0] != '\0';
}

/* Somebody relies on a service that is set up, whether or not it has ever passed. */
void judge_unsealing(const struct evidence *e, struct verdict *v)
{
    judge_each(e, v);
    for (unsigned i = 0; i < e->count; i++) {
        v->imminent = v->imminent || is_broken(e->facts[i]);
    }
}

/* For a member that is down, the store has its last note. */
static bool is_set_up(const struct evidence *e, unsigned i)
{
    ROW_SCOPED Ringkeep__MemberRow *row = NULL;
    const struct facts *f = e->facts[i];
    if (e->member[i].self) {
        return host_unseals("/etc", "ringkeepd.conf");
    }
    if (f != NULL) {
        return f->own[CHECK_AUTO_UNSEAL].passes || is_broken(f);
    }
    return query_member(e->view, e->member[i].member_id, &row) == ERR_OK &&
           backups_of_member(row)->unseals;
}

void checklist_put_new_co_password(struct admin_request *r, bool is_reset)
{
    STORE_VIEW_SCOPED *view = NULL;
    struct evidence e;
    struct verdict known = { .found = false };
    char text[CHECKLIST_NAMES + CHECKLIST_TEXT] = "";
    if (store_view_open(r->a->store, &view) != ERR_OK) {
        return;
    }
    survey_evidence(r->a, view, 0, &e);
    for (unsigned i = 0; i < e.count; i++) {
        if (is_set_up(&e, i)) {
            verdict_member(&known, &e.member[i]);
        }
    }
    if (!known.found) {
        return;
    }
    CHECK_APPEND(text, "automatic unsealing still has the previous CO password on %s",
                 known.members);
    CHECK_APPEND(text, "; %son each such member run: " UNSEAL_FIX,
                 is_reset ? "once the CO has chosen a password with 'ringkeep co password', " : "");
    admin_notice(r, text);
}
