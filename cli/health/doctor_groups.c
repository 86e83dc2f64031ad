/* SPDX-License-Identifier: Apache-2.0 */
/* client doctor: whether an HA group needs the KRCO to synchronize it. */
#include <stdio.h>

#include "base/shell_word.h"
#include "cli/health/doctor.h"
#include "cli/environment.h"
#include "client/ha/group.h"
#include "client/route.h"
#include "client/trial.h"
#include "proto/role.h"

void doctor_groups(struct doctor *d, struct ringkeep_client *c)
{
    char advice[DOCTOR_ADVICE];
    const unsigned role = client_user_role(c);
    for (size_t i = 0; c->groups != NULL && i < c->groups->count; i++) {
        const struct ha_definition *group = ha_find(c, c->groups->slot[i].keyring_id)->definition;
        if (group->count < 2 || ha_recovers(group, role)) {
            continue;
        }
        (void)snprintf(advice, sizeof advice,
                       "have a timer run 'ringkeep hagroup synchronize %s' as the KRCO; 'ringkeep "
                       "client doctor %s' checks that it does",
                       SHELL_WORD(group->label, "GROUP"), SHELL_WORD(group->label, "GROUP"));
        const char *const *command =
            RINGKEEP("hagroup", "synchronize", finding_word(group->label, "GROUP"));
        const struct finding f = DOCTOR_WARN("group-unsynchronized", group->label, advice, command);
        if (group->manual) {
            doctor_add_finding(
                d, ERR_OK, f,
                "this HA group's recovery is manual, so a keyring that returns stays behind");
        } else {
            doctor_add_finding(
                d, ERR_OK, f,
                "this client logs in as the %s, which cannot synchronize a keyring that returns",
                role_name(role));
        }
    }
}

static void check_member(struct doctor *d, const char *group, const struct ringkeep_ha_member *m)
{
    char advice[DOCTOR_ADVICE];
    const char *const *command = RINGKEEP("hagroup", "synchronize", finding_word(group, "GROUP"));
    (void)snprintf(advice, sizeof advice, "%sthe KRCO must run: ringkeep hagroup synchronize %s",
                   m->error != 0 ? "when it returns, " : "", SHELL_WORD(group, "GROUP"));
    d->cluster = m->cluster;
    if (m->error != 0) {
        doctor_add_finding(d, ERR_OK, DOCTOR_WARN("group-unavailable", group, advice, command),
                           "%s@%u is unavailable%s: %s", m->label, m->cluster,
                           m->behind ? " and behind" : "", ringkeep_error_text(m->error));
    } else if (m->behind) {
        doctor_add_finding(d, ERR_OK, DOCTOR_WARN("group-behind", group, advice, command),
                           "%s@%u is behind, so the group needs a synchronization", m->label,
                           m->cluster);
    } else {
        doctor_add_finding(d, ERR_OK, DOCTOR_OK("group-behind", group), "%s@%u is current",
                           m->label, m->cluster);
    }
}

/* A timer repeats this command, also with an outdated password file. */
static enum err try_login(struct cli *s, struct ringkeep_client *c, const uint8_t id[ID_SIZE])
{
    struct client_trial trial;
    unsigned role = 0;
    TRY(client_use_role(s, client_user_role(c), &role));
    const struct cli_source *given = options_source(&s->options, "");
    const char *file =
        given != NULL ? given->file : environment_pin_file(s, role, client_user_role(c));
    const enum err e = client_trial_begin(c, id, role, file, &trial);
    if (e != ERR_OK) {
        return cli_error(s, e,
                         "login: %s, as the last check found; correct %s, which is not tried again "
                         "until it or a keyring changes",
                         err_text(e), file);
    }
    return client_trial_end(&trial, client_use_login(s, c, id));
}

enum err doctor_compare_group(struct doctor *d, const char *group)
{
    CLIENT_SCOPED *c = NULL;
    struct ringkeep_ha_state state;
    uint8_t id[ID_SIZE];
    TRY(client_use_open(d->s, &c));
    TRY(client_use_keyring(d->s, c, group, id));
    if (ha_find(c, id) == NULL) {
        return cli_error(d->s, ERR_NOTFOUND, "no HA group '%s'; see 'ringkeep hagroup list'",
                         group);
    }
    TRY(try_login(d->s, c, id));
    TRY((enum err)ringkeep_ha_state(c, id, &state));
    for (unsigned i = 0; i < state.count; i++) {
        check_member(d, group, &state.member[i]);
    }
    return ERR_OK;
}
