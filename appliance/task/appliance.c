/* SPDX-License-Identifier: Apache-2.0 */
/* What every handler asks about this member: its state, and what to do about an
 * error. Loop thread. */
#include "appliance/task/appliance.h"

#include <assert.h>
#include <stdlib.h>

#include "appliance/task/core_port.h"

static enum core_state state_of(const struct appliance *a)
{
    if (!core_port_answering(a->port)) {
        return cluster_is_member(a->cluster) ? CORE_MEMBER : CORE_UNINITIALISED;
    }
    return (enum core_state)core_port_status(a->port)->state;
}

enum core_state appliance_state(const struct appliance *a)
{
    assert(a->port != NULL);
    const enum core_state state = state_of(a);
    return state > CORE_INITIALISED && a->restoring ? CORE_INITIALISED : state;
}

enum err appliance_state_check(const struct appliance *a, enum core_state least)
{
    const enum core_state state = appliance_state(a);
    if (least >= CORE_MEMBER && !cluster_is_member(a->cluster)) {
        return state == CORE_UNINITIALISED ? ERR_UNINITIALISED : ERR_WRONG_STATE;
    }
    if (least >= CORE_MEMBER && cluster_is_damaged(a->cluster)) {
        return ERR_DAMAGED;
    }
    if (state >= least) {
        return ERR_OK;
    }
    return least == CORE_AUTHORIZED && state >= CORE_INITIALISED ? ERR_SEALED : ERR_UNINITIALISED;
}

uint64_t appliance_visible(const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    if (store_view_open(a->store, &view) != ERR_OK) {
        return 0;
    }
    return store_view_index(view);
}

struct later {
    uv_timer_t timer;
    void (*cb)(void *arg);
    void *arg;
};

static void on_later_closed(uv_handle_t *handle)
{
    const struct later l = *(struct later *)handle->data;
    free(handle->data);
    l.cb(l.arg);
}

static void on_later(uv_timer_t *timer)
{
    uv_close((uv_handle_t *)timer, on_later_closed);
}

enum err appliance_later(struct appliance *a, unsigned delay_ms, void (*cb)(void *arg), void *arg)
{
    struct later *l = calloc(1, sizeof *l);
    if (l == NULL || uv_timer_init(a->loop, &l->timer) != 0) {
        free(l);
        return ERR_NOMEM;
    }
    l->cb = cb;
    l->arg = arg;
    l->timer.data = l;
    (void)uv_timer_start(&l->timer, on_later, delay_ms, 0);
    return ERR_OK;
}

struct advice {
    enum err error;
    const char *text;
};

static const struct advice advices[] = {
    { ERR_SEALED, "run on this member: ringkeep cluster authorize" },
    { ERR_DAMAGED, "ask another member: this one is fetching their state (ringkeep status)" },
    { ERR_DOUBT,
      "start the members that are down, or run ringkeep check on each member (ringkeep status)" },
    { ERR_RELEASE,
      "update the members that ringkeep status names: the cluster is not updated yet" },
    { ERR_ALGORITHM,
      "ask another member, or update this one: OpenSSL has it since 3.5 (Debian 13)" },
    { ERR_ABILITY,
      "update the members that ringkeep status names: OpenSSL has it since 3.5 (Debian 13)" },
    { ERR_UNINITIALISED, "run on this member: ringkeep init" },
    { ERR_NO_QUORUM,
      "start more members or repair the network: a majority must answer (ringkeep status)" },
    { ERR_NOT_LEADER, "the members are choosing a leader: ask again" },
    { ERR_UNKNOWN_OUTCOME, "ask again with the same request id; it is executed at most once" },
    { ERR_TOO_OLD, "look the object up by its id" },
    { ERR_BUSY, "ask again shortly, or another member" },
    { ERR_LAGGING, "ask another member, or again shortly" },
    { ERR_TICKET_LATE, "ask another member, or again shortly" },
    { ERR_TICKET_EXPIRED, "log in again" },
    { ERR_LOGIN_REQUIRED, "log in, or open the session again with the ticket" },
    { ERR_PIN_MUST_CHANGE, "change the first password: ringkeep keyring passwd" },
    { ERR_PIN_LOCKED, "ringkeep keyring roles, or hsm roles, says who can set a new password; "
                      "nobody, where the reset was not allowed" },
    { ERR_PIN_WAIT, "the right password is taken after the pause: ringkeep keyring roles" },
    { ERR_ROLE, "docs/concepts/roles.md says which role may do it" },
    { ERR_IDENTITY, "register this client's key: ringkeep client register" },
    { ERR_WORKER_DIED, "the request ended a core worker; it is not repeated anywhere" },
    { ERR_QUARANTINED, "the same request ended a core worker within the last minute" },
    { ERR_TOKEN, "make a new invite: ringkeep member invite" },
    { ERR_CLOCK, "set this member's clock right; if it is right and had once stood in the future: "
                 "ringkeep hsm clock, there" },
    { ERR_INCARNATION, "the cluster's history was cut: look the object up, log in again" },
    { ERR_WRONG_STATE, "see: ringkeep status" },
    { ERR_NOMEM, "ask again; this member's machine has too little memory" },
    { ERR_TIMEOUT, "see ringkeep status, then ask again" },
    { ERR_UNREACHABLE, "start the other members, or repair the way to them (ringkeep status)" },
    { ERR_TLS, "look at the clocks and certificates of both sides: this member's log says more" },
    { ERR_CANCELLED, "ask another member, or this one when it is back" },
    { ERR_STALE, "ask another member, or repair this one's network" },
    { ERR_AUDIT_FULL,
      "make room where its files are written, or see HSM policy 59 (docs/operations/audit.md); "
      "if the auditor holds the log, run ringkeep audit rotate" },
    { ERR_SELF_TEST, "see the log of ringkeep-hsm on this member, then its library and machine" },
    { ERR_IO, "look at this member's log and its disk" },
    { ERR_CORRUPT, "stop this member and run ringkeep check on its folder" },
    { ERR_VERSION, "install a newer release there (make install)" },
    { ERR_EXISTS, "choose another name" },
    { ERR_POLICY, "see: ringkeep policy list" },
    { ERR_CONFIRM, "see what it destroys: --dry-run, and give its word with --confirm" },
};

const char *appliance_advice(enum err e)
{
    for (size_t i = 0; i < sizeof advices / sizeof advices[0]; i++) {
        if (advices[i].error == e) {
            return advices[i].text;
        }
    }
    return NULL;
}
