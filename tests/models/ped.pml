/* SPDX-License-Identifier: Apache-2.0 */
/* Models a quorum login (docs/internals/ped.md) with perfect cryptography: two of three holders, of
 * whom one works with the daemon. The daemon opens, closes and misdescribes requests, and delivers
 * every answer as often and wherever it likes. An operation must run only with an honest holder's
 * consent to that request, for its requester, and once; two honest holders must always suffice.
 *
 *   model      code
 *   open       ped_ask, hsm-sim/core/ped/requests.c
 *   answer     cli_ped_present, cli/ped/present.c
 *   deliver    take_share, hsm-sim/core/ped/requests.c
 *   use        ped_officer_login and ped_permits, hsm-sim/core/login/ped_login.c
 *   reenroll   finish_enroll, hsm-sim/core/login/ped_change.c */

/* Seeded bugs. tests/e2e/raft/spin_models.sh enables each in turn, and Spin must find it. */
#define unbound_answer 1  /* a holder's answer is valid for any request */
#define unsigned_text 2   /* the holder trusts the daemon's description */
#define unbound_id 3      /* the request id does not depend on the credential */
#define any_credential 4  /* a complete request serves every caller */
#define no_scope 5        /* the login allows every operation */
#define never_spent 6     /* the login allows its operation repeatedly */
#define counts_twice 7    /* a holder's second answer counts as another share */
#define unchecked_share 8 /* a wrong share counts toward the quorum */
#define keeps_secret 9    /* new holders get shares of the old secret */

c_decl { \#include <stdlib.h> }
#define has(bug) (chosen == bug)
byte chosen;

#define TRAITOR 2
#define WANTED 0    /* the command that the honest holders agree to */
#define REQUESTER 0 /* the credential that the holders expect; 1 is the daemon's */
byte serial;        /* number of the current request, 1 or 2 */
bit is_open, command, credential, spent, ran, spoiled;
bit generation, dealt; /* the quorum's generation now, and when the request opened */
bit answered[6];       /* indexed by request number and honest holder */
bit marked[3];
byte shares;

inline open(c, k) {
    d_step {
        !is_open && serial < 2 ->
        serial++; is_open = 1; command = c; credential = k; dealt = generation;
        spent = 0; ran = 0; spoiled = 0; shares = 0; marked[0] = 0; marked[1] = 0; marked[2] = 0
    }
}

inline answer(h) {
    d_step {
        is_open && (command == WANTED || has(unsigned_text)) &&
            (credential == REQUESTER || has(unbound_id)) ->
        answered[2 * serial + h] = 1
    }
}

/* The core combines the first two shares that it accepts. */
inline deliver(h, opens, right) {
    d_step {
        is_open && opens && shares < 3 && (!marked[h] || has(counts_twice)) &&
            (right || has(unchecked_share)) ->
        spoiled = spoiled || (shares < 2 && (marked[h] || !right));
        marked[h] = 1;
        shares++;
        assert(!(marked[0] && marked[1] && spoiled))
    }
}
#define OPENS(h) (answered[2 * serial + h] || (has(unbound_answer) && answered[2 + h]))

inline use(c, k) {
    d_step {
        is_open && shares >= 2 && !spoiled && (dealt == generation || has(keeps_secret)) &&
            (k == credential || has(any_credential)) && (c == command || has(no_scope)) &&
            (!spent || has(never_spent)) ->
        assert(c == WANTED && k == REQUESTER && !ran);
        assert(answered[2 * serial] + answered[2 * serial + 1] > generation);
        spent = 1; ran = 1
    }
}

active proctype daemon() {
    c_code { now.chosen = getenv("BROKEN") ? atoi(getenv("BROKEN")) : 0; };
    do
    :: open(0, 0) :: open(0, 1) :: open(1, 0) :: open(1, 1)
    :: is_open = 0 /* expiry, cancellation or a restart */
    :: answer(0) :: answer(1)
    :: deliver(0, OPENS(0), true) :: deliver(1, OPENS(1), true)
    :: deliver(TRAITOR, !dealt, true) :: deliver(TRAITOR, !dealt, false)
    :: use(0, 0) :: use(0, 1) :: use(1, 0) :: use(1, 1)
    :: generation = 1 /* reenroll, without the traitor */
    od
}
