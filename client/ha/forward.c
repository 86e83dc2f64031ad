/* SPDX-License-Identifier: Apache-2.0 */
/* Chooses the member that serves a call on a virtual slot, and fails over to the others. */
#include <unistd.h>

#include "client/base/outdated.h"
#include "client/ha/copy.h"
#include "client/ha/group.h"
#include "client/link/call.h"
#include "client/login.h"

#define PAUSE_MS 100

bool ha_may_succeed_elsewhere(enum err e)
{
    return e == ERR_NOTFOUND || e == ERR_CONTINUATION || e == ERR_KEY_AUTH_ELSEWHERE ||
           e == ERR_BLOB_FOREIGN || e == ERR_ALGORITHM;
}

static bool is_stored(const struct ringkeep_key *key)
{
    return key != NULL && key->blob == NULL && key->object_id != NULL;
}

unsigned ha_avoid(struct ha_group *g, const struct ringkeep_key *key)
{
    if ((g->avoided | g->unguarded) == 0 || key == NULL) {
        return 0;
    }
    const uint8_t *id = key->object_id;
    if (key->blob != NULL) {
        id = ha_copy_origin(bytes_of(key->blob, key->blob_size));
    }
    if (id == NULL) {
        return 0;
    }
    return ha_difference_of(g, id).avoid | (g->unguarded != 0 ? ha_settings_weaker(g, id) : 0);
}

static unsigned excluded_members(struct ha_group *g, const struct virtual_call *call)
{
    if (call->op != VIRTUAL_RECORD_GET) {
        return ha_avoid(g, call->key) | ha_avoid(g, call->other);
    }
    const struct ha_difference r = ha_difference_of(g, call->key->object_id);
    const unsigned holders = r.at[HA_OBJECT] & ~(unsigned)r.avoid,
                   current = holders & ~(unsigned)r.behind;
    if (r.behind == 0 || (holders & ha_reachable(g)) == 0) {
        return r.avoid;
    }
    return ~(current != 0 ? current : holders);
}

bool ha_may_serve(const struct ha_member *m, const struct virtual_call *call)
{
    if (call->record != NULL && ha_is_credential(call->record)) {
        return m == m->group->member;
    }
    return ha_choose(m->group, ~m->bit | excluded_members(m->group, call), HA_IN_ORDER) != NULL;
}

static unsigned without_majority(struct ha_group *g)
{
    unsigned lacking = 0;
    HA_EACH (g, m) {
        if (client_call_lacks_majority(m->client)) {
            lacking |= m->bit;
        }
    }
    return lacking;
}

enum err ha_majority(struct ha_group *g, const struct virtual_call *call)
{
    const unsigned asked = ha_is_credential(call->record) ? g->member->bit : g->all,
                   lacking = without_majority(g) & asked;
    REQUIRE(lacking == 0 || (ha_reachable(g) & asked & ~lacking) != 0, ERR_NO_QUORUM);
    return ERR_OK;
}

static bool is_linearizable(const struct virtual_call *call)
{
    if (call->op == VIRTUAL_CHECK) {
        return call->search.linearizable ||
               (call->search.filter != NULL && call->search.filter->linearizable);
    }
    return call->op == VIRTUAL_RECORD_GET && (call->get.flags & RINGKEEP_LINEARIZABLE) != 0;
}

/* Returns the members at which a read would wait in vain, if another member can answer it. */
static unsigned futile_members(struct ha_group *g, const struct virtual_call *call, unsigned skip)
{
    if (!is_linearizable(call)) {
        return 0;
    }
    const unsigned lacking = without_majority(g);
    const struct ha_member *other = ha_choose(g, skip | lacking, HA_IN_ORDER);
    return other != NULL && other->error == 0 ? lacking : 0;
}

static enum ha_choice choice_for(const struct virtual_call *call)
{
    const enum ha_choice choice = ha_operation_of(call)->choice;
    if (choice == HA_BY_STORAGE) {
        return call->token ? HA_CURRENT : HA_STRICTEST;
    }
    return choice == HA_BALANCED && call->key->authorization != NULL ? HA_STRICTEST : choice;
}

/* Whether this member's ERR_NOTFOUND holds for the group, even if another still has the key. */
static bool is_gone(struct ha_group *g, const struct ha_member *m, const struct virtual_call *call)
{
    if (call->op == VIRTUAL_RECORD_GET) {
        return true;
    }
    GROUP_TIMEOUT(LIMIT_HA_SILENCE_MS);
    return call->op != VIRTUAL_DESTROY &&
           ((is_stored(call->key) && ha_tombstone_find(g, m, call->key->object_id) == ERR_OK) ||
            (is_stored(call->other) && ha_tombstone_find(g, m, call->other->object_id) == ERR_OK));
}

/* Adds to the text of an outage why a reachable member has not taken over. */
static void explain_unused(const struct ha_member *m)
{
    const struct client_text outage = client_text_save();
    client_text_set("%s%s%s is behind, and cannot take over until the group is synchronized",
                    outage.text, outage.text[0] != '\0' ? "; " : "", m->name);
}

/* Tries each member once. Sets *again if a timeout or transient error justifies another round. */
static enum err one_round(struct ha_group *g,
                          const struct virtual_call *call,
                          uint64_t ms,
                          struct ha_member **by,
                          bool *again)
{
    const enum ha_choice choice = choice_for(call);
    const unsigned excluded = excluded_members(g, call);
    enum err e = ERR_UNREACHABLE, answer = ERR_OK, outage = ERR_OK;
    unsigned skip = excluded | futile_members(g, call, excluded);
    bool transient = false, late = false;
    *again = false;
    if (excluded != 0 && is_stored(call->key) &&
        (ha_difference_of(g, call->key->object_id).flags & HA_DESTROYED) != 0) {
        answer = ERR_NOTFOUND;
    }
    for (struct ha_member *m = ha_choose(g, skip, choice); m != NULL;
         m = ha_choose(g, skip, choice)) {
        const bool was_up = m->error == 0;
        skip |= m->bit;
        e = ha_attempt(m, call, ms);
        if (ha_failed(g, m, e)) {
            if (e == ERR_UNKNOWN_OUTCOME) {
                return e; /* repeating it elsewhere could create a second object */
            }
            transient = transient || err_class_of(e) == ERR_CLASS_RETRY;
            late = late || (was_up && e == ERR_TIMEOUT);
            if (!login_is_refusal(e) && client_login_status(m->client, m->id).has_source) {
                outage = e;
            }
        } else if (ha_may_succeed_elsewhere(e) && !(e == ERR_NOTFOUND && is_gone(g, m, call))) {
            answer = e;
        } else {
            if (e == ERR_OK) {
                m->error = 0;
            }
            if (e == ERR_OK && (call->op == VIRTUAL_OPERATE || call->op == VIRTUAL_FINISH)) {
                m->uses++;
            }
            *by = m;
            return e;
        }
    }
    /* ERR_LOGIN_REQUIRED would end the application's login, which a member may yet accept. */
    if (e == ERR_LOGIN_REQUIRED && outage != ERR_OK) {
        e = outage;
    }
    const struct ha_member *unused = ha_next(g, ha_reachable(g) & ha_behind(g) & ~skip, NULL);
    if (skip == 0) {
        client_text_set("every member of the group is strict or behind; see ringkeep hagroup list");
    } else if ((g->all & ~excluded) == 0 && g->unguarded == 0 && answer == ERR_OK) {
        client_text_set(CLIENT_TEXT_ALL_OUTDATED);
    } else if (excluded != 0 && answer == ERR_OK) {
        client_text_set("the available members have an outdated or less guarded copy of this key; "
                        "see ringkeep hagroup list");
        if (err_class_of(e) == ERR_CLASS_LOGIN && !ha_login_status(g).refused) {
            e = ERR_UNREACHABLE;
        }
    } else if (unused != NULL && answer == ERR_OK && err_class_of(e) == ERR_CLASS_RETRY) {
        explain_unused(unused);
    }
    *again = answer == ERR_OK ? transient : late;
    TRY(answer);
    return e;
}

/* Another process may have synchronized the members since the last check, so a call that no member
 * may serve gets a check of its own. If that fails, the members stay excluded. */
static void check_before_refusing(struct ha_group *g, const struct virtual_call *call)
{
    const unsigned excluded = excluded_members(g, call);
    if (excluded != 0 && ha_choose(g, excluded, HA_IN_ORDER) == NULL) {
        (void)ha_check(g, ha_reachable(g), LIMIT_HA_SILENCE_MS, HA_ROUTINE);
    }
}

/* Only the serving member checks a claim, so concurrent callers must all choose the same one. A
 * member that missed a routine check may only be slow, and gets a longer one first. */
static void recall_slow_members(struct ha_group *g)
{
    const unsigned down = g->all & ~ha_reachable(g);
    if (down == 0 || client_now_ms() < g->recall_at_ms) {
        return;
    }
    (void)ha_check(g, down, LIMIT_CONNECT_MS, HA_PROBE);
    if ((down & ~ha_reachable(g)) != 0) {
        g->recall_at_ms = client_now_ms() + LIMIT_HA_RETRY_MS;
    }
}

enum err ha_serve(struct ha_group *g, const struct virtual_call *call, struct ha_member **by)
{
    const bool claims = call->claim != NULL;
    bool again = false;
    if (claims) {
        recall_slow_members(g);
    }
    check_before_refusing(g, call);
    enum err e = one_round(g, call, claims ? LIMIT_CALL_MS : LIMIT_HA_SILENCE_MS, by, &again);
    uint64_t until_ms = 0;
    if (again && !call->optional) {
        until_ms = client_now_ms() + g->root->call_ms;
    }
    while (again && client_now_ms() < until_ms) {
        (void)usleep(PAUSE_MS * 1000);
        ha_maintain(g);
        e = one_round(g, call, LIMIT_REQUEST_MS, by, &again);
    }
    return e;
}
