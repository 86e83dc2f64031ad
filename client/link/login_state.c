/* SPDX-License-Identifier: Apache-2.0 */
/* tests/unit/client/client_login_state.c lists every state with every event. */
#include "client/link/login_state.h"

#include "client/base/limits.h"

struct login_traits login_traits_of(enum login_source source)
{
    static const struct login_traits traits[LOGIN_SOURCES] = {
        [SOURCE_SHARED] = { .outlasts_refusal = true },
        [SOURCE_FILE] = { .exempt = true, .outlasts_refusal = true },
    };
    return traits[source];
}

static enum login_action erase(struct login_machine *m, enum login_state state)
{
    *m = (struct login_machine){ .state = state };
    return DO_DROP_BOTH;
}

static enum login_action on_acceptance(struct login_machine *m, bool may_keep)
{
    if (m->state != LOGIN_OUT && m->state != LOGIN_REPEATING) {
        return DO_NOTHING;
    }
    if (may_keep || login_traits_of(m->source).exempt) {
        m->state = LOGIN_IN;
        return DO_NOTHING;
    }
    if (m->state == LOGIN_REPEATING) {
        return erase(m, LOGIN_REFUSED);
    }
    *m = (struct login_machine){ .state = LOGIN_IN };
    return DO_DROP_PASSWORD;
}

static enum login_action on_end(struct login_machine *m)
{
    if (m->state == LOGIN_OUT || m->state == LOGIN_REFUSED) {
        return DO_NOTHING;
    }
    if (m->source == SOURCE_NONE) {
        return erase(m, LOGIN_OUT);
    }
    if (m->state == LOGIN_IN) {
        m->state = LOGIN_PENDING;
    }
    return DO_DROP_TICKET;
}

static enum login_action on_need(struct login_machine *m, uint64_t now_ms)
{
    if (m->state == LOGIN_OUT || m->source == SOURCE_NONE ||
        (m->state == LOGIN_REFUSED && now_ms < m->retry_at_ms)) {
        return DO_FAIL;
    }
    if (m->state == LOGIN_REPEATING) {
        return DO_WAIT;
    }
    m->state = LOGIN_REPEATING;
    return DO_PRESENT;
}

static enum login_action on_refusal(struct login_machine *m, uint64_t retry_at_ms)
{
    if (m->state != LOGIN_REPEATING) {
        return DO_NOTHING;
    }
    if (!login_traits_of(m->source).outlasts_refusal) {
        return erase(m, LOGIN_REFUSED);
    }
    m->state = LOGIN_REFUSED;
    m->retry_at_ms = retry_at_ms;
    return DO_DROP_TICKET;
}

static enum login_action on_withdrawal(struct login_machine *m)
{
    if (m->state != LOGIN_IN) {
        return erase(m, LOGIN_OUT);
    }
    m->source = SOURCE_NONE;
    return DO_DROP_PASSWORD;
}

static enum login_action become_pending(struct login_machine *m, enum login_state from)
{
    if (m->state == from && m->source != SOURCE_NONE) {
        m->state = LOGIN_PENDING;
    }
    return DO_NOTHING;
}

enum login_action login_next(struct login_machine *m, enum login_event event, uint64_t now_ms)
{
    switch (event) {
        case ON_DEFERRAL: return become_pending(m, LOGIN_OUT);
        case ON_ACCEPTANCE: return on_acceptance(m, true);
        case ON_SOLE_ACCEPTANCE: return on_acceptance(m, false);
        case ON_END: return on_end(m);
        case ON_NEED: return on_need(m, now_ms);
        case ON_NO_VERDICT: return become_pending(m, LOGIN_REPEATING);
        /* A wrong password is not sent twice, so its replacement need not wait. */
        case ON_WRONG_PASSWORD: return on_refusal(m, now_ms);
        case ON_REFUSAL: return on_refusal(m, now_ms + LIMIT_RELOGIN_PAUSE_MS);
        case ON_WITHDRAWAL: return on_withdrawal(m);
        case ON_LOGOUT:
        case LOGIN_EVENTS:
        default: return erase(m, LOGIN_OUT);
    }
}

bool login_is_refusal(enum err e)
{
    return err_failover_of(e) == FAILOVER_STOP && err_class_of(e) != ERR_CLASS_RETRY &&
           e != ERR_PIN_WAIT;
}

enum login_event login_event_of(enum login_source source, enum err e)
{
    if (e == ERR_PIN_INCORRECT) {
        return ON_WRONG_PASSWORD;
    }
    /* A file loses nothing by a refusal, whose pause keeps a server's requests from asking at
     * their own rate during a login delay. */
    if (login_is_refusal(e) || (source == SOURCE_FILE && err_class_of(e) != ERR_CLASS_RETRY)) {
        return ON_REFUSAL;
    }
    return ON_NO_VERDICT;
}
