/* SPDX-License-Identifier: Apache-2.0 */
/* Helpers for all handlers: this member's state, timers, and advice for errors. Loop thread. */
#include "appliance/task/appliance.h"

#include <assert.h>
#include <stdlib.h>

#include "appliance/task/core_port.h"
#include "proto/version.h"

static enum core_state state_of(const struct appliance *a)
{
    if (!core_port_answering(a->port)) {
        if (cluster_is_member(a->cluster)) {
            return CORE_MEMBER;
        }
        return CORE_UNINITIALISED;
    }
    return (enum core_state)core_port_status(a->port)->state;
}

bool appliance_is_below_floor(const struct appliance *a)
{
    return version_is_below_floor(cluster_version(a->cluster));
}

enum core_state appliance_state(const struct appliance *a)
{
    assert(a->port != NULL);
    const enum core_state state = state_of(a);
    if (state > CORE_INITIALISED && a->restoring) {
        return CORE_INITIALISED;
    }
    if (state > CORE_MEMBER && appliance_is_below_floor(a)) {
        return CORE_MEMBER;
    }
    return state;
}

enum err appliance_state_check(const struct appliance *a, enum core_state required)
{
    const enum core_state state = appliance_state(a);
    if (required >= CORE_MEMBER && !cluster_is_member(a->cluster)) {
        if (state == CORE_UNINITIALISED) {
            return ERR_UNINITIALISED;
        }
        return ERR_WRONG_STATE;
    }
    if (required >= CORE_MEMBER && cluster_is_damaged(a->cluster)) {
        return ERR_DAMAGED;
    }
    if (state >= required) {
        return ERR_OK;
    }
    if (required == CORE_AUTHORIZED && state >= CORE_INITIALISED) {
        return ERR_SEALED;
    }
    return ERR_UNINITIALISED;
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
    { ERR_SEALED, "the CO must run ringkeep cluster unseal on it" },
    { ERR_DAMAGED, "use another member until it has fetched their state (see ringkeep status)" },
    { ERR_DOUBT, "start the members that are down, or run ringkeep check on each member (see "
                 "ringkeep status)" },
    { ERR_RELEASE, "upgrade the members that ringkeep status lists; if it says that the cluster "
                   "version is held, this feature waits for ringkeep cluster finalize" },
    { ERR_ALGORITHM, "use another member, or upgrade this one to OpenSSL 3.5 (Debian 13)" },
    { ERR_ABILITY, "upgrade the members that ringkeep status lists to OpenSSL 3.5 (Debian 13)" },
    { ERR_UNINITIALISED, "run ringkeep init on this member" },
    { ERR_NO_QUORUM, "start more members or repair the network (see ringkeep status)" },
    { ERR_NOT_LEADER, "a leader election is in progress: try again" },
    { ERR_UNKNOWN_OUTCOME, "retry with the same request id; the request is executed at most once" },
    { ERR_TOO_OLD, "look up the object by its id" },
    { ERR_BUSY, "try again shortly, or use another member" },
    { ERR_LAGGING, "try again shortly, or use another member" },
    { ERR_TICKET_LATE, "try again shortly, or use another member" },
    { ERR_TICKET_EXPIRED, "log in again" },
    { ERR_LOGIN_REQUIRED, "log in, or reopen the session with the ticket" },
    { ERR_PIN_MUST_CHANGE, "run ringkeep keyring password" },
    { ERR_BEHIND, "use another member, and run ringkeep status to find the cause" },
    { ERR_PIN_OLD, "use the new password that ringkeep app rotate set" },
    { ERR_PIN_LOCKED, "ringkeep keyring roles or ringkeep hsm roles shows who can reset it, if "
                      "resets are allowed" },
    { ERR_PIN_WAIT,
      "even the correct password is refused until the delay ends (see ringkeep keyring roles)" },
    { ERR_ROLE, "see docs/concepts/roles.md for the required role" },
    { ERR_IDENTITY, "register this client with ringkeep client register" },
    { ERR_WORKER_DIED, "the request is not retried on any member" },
    { ERR_QUARANTINED, "wait a minute before you repeat it" },
    { ERR_TOKEN, "create a new one with ringkeep member invite" },
    { ERR_CLOCK, "correct this member's clock; if it is correct but was once set in the future, "
                 "run ringkeep hsm clock on that member" },
    { ERR_INCARNATION, "log in again, and check whether the object exists" },
    { ERR_WRONG_STATE, "see ringkeep status" },
    { ERR_NOMEM, "try again, and check the memory of this member's machine" },
    { ERR_TIMEOUT, "see ringkeep status, then try again" },
    { ERR_UNREACHABLE, "start the other members, or repair the network (see ringkeep status)" },
    { ERR_TLS, "check the clocks and certificates on both sides, and see this member's log" },
    { ERR_CANCELLED, "use another member, or try again when this one has restarted" },
    { ERR_STALE, "use another member, or repair this one's network" },
    { ERR_AUDIT_FULL,
      "free up space for the audit files, or see HSM policy 59 (audit_full) in "
      "docs/operations/audit.md; if the Auditor holds the log, run ringkeep audit rotate" },
    { ERR_PED_PENDING,
      "when they have run ringkeep ped present, repeat the command with the same credential" },
    { ERR_PED_REQUIRED, "add --ped ROLE; ringkeep ped enroll, ped remove and ped login do what a "
                        "password change or a challenge secret cannot" },
    { ERR_PED_NOT_ENROLLED,
      "give its password, or for a domain or an SMK backup the quorum file: --ped ROLE=FILE" },
    { ERR_PED_INACTIVE, "run ringkeep role activate, or ringkeep ped login" },
    { ERR_PED_EXPIRED, "see ringkeep ped list there, or run the command again" },
    { ERR_PED_HOLDER, "see ringkeep ped holders" },
    { ERR_PED_SHARE, "ringkeep ped show names the holder, and the others can continue" },
    { ERR_PED_SCOPE, "ask them again with a new credential" },
    { ERR_TAMPERED, "inspect its machine, then have the HSM SO run ringkeep tamper clear" },
    { ERR_ONLY_COPY, "first add a member, or create a recovery key and a backup" },
    { ERR_SUITE, "suite 2 is required: use OpenSSL 3.5 (Debian 13) and log in again; another "
                 "cluster needs ringkeep cluster suite 2" },
    { ERR_STC_REQUIRED, "set stc = yes in the client's configuration" },
    { ERR_STC_IDENTITY, "ask the KRSO to run ringkeep stc register" },
    { ERR_STC_CHANNEL, "if this repeats, treat the member's daemon as compromised" },
    { ERR_SELF_TEST,
      "see the ringkeep-hsm log on this member, then check its OpenSSL library and hardware" },
    { ERR_MODULE_RETRY, "repeat the call" },
    { ERR_MODULE_PROCESS, "if it was built without functionality modules, rebuild it with "
                          "WITH_MODULES=yes; otherwise see its launcher's log" },
    { ERR_IO, "check this member's log and disk" },
    { ERR_CORRUPT, "stop this member and run ringkeep check on its directory" },
    { ERR_VERSION, "install a newer release on that member (make install)" },
    { ERR_EXISTS, "choose another name" },
    { ERR_KEY_DATE, "keyring policy 39 (key_dates) enforces them" },
    { ERR_POLICY, "see ringkeep policy list" },
    { ERR_APPROVAL_EXPIRED, "repeat the operation to open a new request" },
    { ERR_APPROVAL_USED, "repeat the operation to open a new request" },
    { ERR_KEY_DISABLED,
      "'ringkeep key show' tells whether the key is disabled, decrypt-only or below a minimum "
      "version, and the KRCO can change that with 'ringkeep key config'" },
    { ERR_KEY_PROTECTED,
      "the KRCO must first lift the key's protection with 'ringkeep key config --deletion allow'" },
    { ERR_KEY_GUARDED, "a guarded key cannot be copied, wrapped, exported or used in several "
                       "parts, or leave its rule by a new label: see ringkeep approval rules" },
    { ERR_CONFIRM,
      "run the command with --dry-run, then pass the confirmation code with --confirm" },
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
