/* SPDX-License-Identifier: Apache-2.0 */
/* Decides when a password is presented to a keyring without the application's request. Each real
 * keyring has one of these machines, and client/link/relogin.h carries out its actions. No I/O. */
#ifndef RINGKEEP_CLIENT_LINK_LOGIN_STATE_H
#define RINGKEEP_CLIENT_LINK_LOGIN_STATE_H

#include "base/err.h"

#include <stdbool.h>
#include <stdint.h>

enum login_state {
    LOGIN_OUT,
    LOGIN_PENDING, /* the password awaits a core's verdict */
    LOGIN_IN,
    LOGIN_REPEATING, /* one thread is presenting the password */
    LOGIN_REFUSED,
    LOGIN_STATES
};

/* Where the password comes from. */
enum login_source {
    SOURCE_NONE,
    SOURCE_KEPT,   /* memory, with `relogin = yes` */
    SOURCE_SHARED, /* memory, for an HA group, whose keyrings change their passwords one by one */
    SOURCE_FILE,
    LOGIN_SOURCES
};

struct login_traits {
    /* A policy that forbids keeping the password does not apply: the operator has stored it. */
    bool exempt;
    bool outlasts_refusal; /* the password may yet become the right one */
};
struct login_traits login_traits_of(enum login_source source);

enum login_event {
    ON_DEFERRAL,        /* the caller has a password that no core can check now */
    ON_ACCEPTANCE,      /* a core has issued a ticket */
    ON_SOLE_ACCEPTANCE, /* the same, but the core forbids keeping the password */
    ON_END,             /* a core has refused the ticket */
    ON_NEED,            /* a call needs a new ticket */
    ON_NO_VERDICT,      /* an outage or a login delay */
    ON_WRONG_PASSWORD,
    ON_REFUSAL,    /* for another reason, such as a locked role */
    ON_WITHDRAWAL, /* the caller takes its password back */
    ON_LOGOUT,
    LOGIN_EVENTS
};

enum login_action {
    DO_NOTHING,
    DO_PRESENT, /* and report the outcome as an event */
    DO_WAIT,    /* for the thread that presents */
    DO_FAIL,
    DO_DROP_TICKET,
    DO_DROP_PASSWORD,
    DO_DROP_BOTH
};

/* All zero when logged out. The caller sets `source` before a login's first event. */
struct login_machine {
    enum login_state state;
    enum login_source source;
    uint64_t retry_at_ms; /* in LOGIN_REFUSED, nothing is presented before then */
};

enum login_action login_next(struct login_machine *m, enum login_event event, uint64_t now_ms);
/* Whether a login's error is final. An outage or a delay says nothing about the password. */
bool login_is_refusal(enum err e);
/* Returns the event for a failed presentation. */
enum login_event login_event_of(enum login_source source, enum err e);

#endif
