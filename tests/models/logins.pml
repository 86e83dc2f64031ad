/* SPDX-License-Identifier: Apache-2.0 */
/* Models keyring logins (docs/internals/replication.md 3): no more wrong passwords are checked than
 * the role allows, and correct passwords never lock the role.
 *
 *   model                           code
 *   reserve, resolve, expire        keyring/apply/logins.c
 *   hand_on, count_wrong, give_up   appliance/request/login.c
 *   keep, withdraw, settle          appliance/state/reservations.c
 *   is_first                        logins_enter, appliance/state/logins.c, and check_room
 *   begin, compare_*                keymgr_count_begin, keymgr_job_compare and keymgr_count_end,
 *                                   hsm-sim/core/login/job.c
 *
 * A slot is a login in progress. Commands are committed by a majority, which a member may fail to
 * reach. Any step may be delayed or never happen. There are three scenarios:
 *   guessed   anyone logs in at two members, with correct and wrong passwords;
 *   trusted   all passwords are correct, and a member dies once;
 *   hostile   the daemon lies about the log, so only its core counts attempts. */

/* Seeded bugs. tests/e2e/raft/spin_models.sh enables each in turn, and Spin must find it. */
#define not_reserved 1      /* every attempt is granted (also in tests/sim/mutants.def) */
#define any_age 2           /* a core checks a password under an expired reservation */
#define late_success 3      /* a success resets the count after its reservation expired */
#define round_goes_on 4     /* a reservation is reused after a wrong password */
#define many_at_a_member 5  /* a member has several reservations for one role */
#define counted_after 6     /* a core counts an attempt only after checking it */
#define flight_forgotten 7  /* a success also clears the count of checks in progress */
#define wrong_withdrawn 8   /* a wrong password is withdrawn if its result found no majority */

#define SLOTS 3

c_decl { \#include <stdlib.h> }
#define has(bug) (chosen == bug)
byte chosen; /* the enabled bug, or 0 */
byte limit;  /* policy max_failed */

mtype = { guessed, trusted, hostile };
mtype = { idle, reserved, counted, right, wrong, refused };
mtype world;
mtype slot[SLOTS] = idle;
bit open[SLOTS];        /* the slot's reservation is pending in the replicated state */
bit orphan[SLOTS];      /* the reservation was abandoned and can only expire */
mtype owed[SLOTS];      /* its login gave up with this result, which the member still proposes */
bit proven[SLOTS];      /* an earlier login under this reservation succeeded */
bit cut[2];             /* the member reaches no majority */
byte failed;            /* the replicated count of failed logins */
byte own[2], flying[2]; /* per core: attempts counted on disk, and checks in progress */
bit ahead[2];           /* per core: the disk has one more attempt, counted in advance */
byte guesses;           /* wrong passwords since the last success committed in time */
byte core_guesses;      /* wrong passwords at core 0 since its last success */
byte crashes = 1;

/* Member 0 has slots 0 and 1, and member 1 has slot 2. In `hostile`, member 0 has all three. */
#define member_of(i) (i == 2 && world != hostile -> 1 : 0)
#define pending (open[0] + open[1] + open[2])
#define is_over(i) (slot[i] == right || slot[i] == wrong || slot[i] == refused)
#define is_free(i) (slot[i] == idle && !open[i] && owed[i] == 0)
#define is_first(i) (has(many_at_a_member) || i == 2 || is_free(1 - i))

inline leave(i)
{
    slot[i] = idle; proven[i] = 0
}
inline abandon(i)
{
    orphan[i] = open[i]; leave(i)
}
inline fail()
{
    failed = (failed < limit -> failed + 1 : failed);
    assert(world != trusted || failed < limit)
}
inline reserve(i)
{
    d_step {
        world != hostile && is_free(i) && is_first(i) && !cut[member_of(i)] &&
            (failed + pending < limit || has(not_reserved)) ->
        open[i] = 1;
        slot[i] = reserved
    }
}
inline reserve_nothing(i)
{
    d_step { world == hostile && slot[i] == idle -> slot[i] = reserved }
}
inline expire(i)
{
    d_step { open[i] && (world == guessed || orphan[i]) -> open[i] = 0; orphan[i] = 0; fail() }
}

/* -- the core --------------------------------------------------------------------------------- */

inline begin(i)
{
    d_step {
        slot[i] == reserved && !(own[member_of(i)] >= limit && flying[member_of(i)] > 0) ->
        if
        :: own[member_of(i)] < limit ->
            own[member_of(i)] = own[member_of(i)] + !has(counted_after);
            flying[member_of(i)]++;
            ahead[member_of(i)] = 0;
            slot[i] = counted
        :: else -> assert(world != trusted); slot[i] = refused
        fi
    }
}
inline compare_right(i)
{
    d_step {
        slot[i] == counted && (open[i] || world == hostile || has(any_age)) ->
        flying[member_of(i)]--;
        ahead[member_of(i)] = (own[member_of(i)] == 1 && flying[member_of(i)] == 0);
        own[member_of(i)] = (has(flight_forgotten) -> 0 : flying[member_of(i)]);
        core_guesses = (member_of(i) == 0 -> 0 : core_guesses);
        slot[i] = right
    }
}
inline compare_wrong(i)
{
    d_step {
        slot[i] == counted && world != trusted && (open[i] || world == hostile || has(any_age)) ->
        flying[member_of(i)]--;
        own[member_of(i)] = own[member_of(i)] + has(counted_after);
        core_guesses = core_guesses + (member_of(i) == 0);
        guesses = guesses + (world == guessed);
        assert(guesses <= limit && core_guesses <= limit);
        slot[i] = wrong
    }
}
/* The reservation has expired, so the core skips the check and does not count the attempt. */
inline compare_nothing(i)
{
    d_step {
        slot[i] == counted && !open[i] && !has(any_age) && !has(counted_after) ->
        flying[member_of(i)]--;
        own[member_of(i)]--;
        slot[i] = refused
    }
}

/* -- resolving a login -- */

inline hand_on(i)
{
    d_step {
        world != hostile && (slot[i] == right || (slot[i] == wrong && has(round_goes_on))) ->
        slot[i] = reserved;
        proven[i] = 1
    }
}
/* Replies without a commit, and leaves the reservation to a later login. */
inline keep(i)
{
    d_step { world != hostile && slot[i] == right && !proven[i] -> slot[i] = reserved }
}
inline withdraw(i)
{
    d_step { world != hostile && slot[i] == reserved && !proven[i] -> slot[i] = refused }
}
inline expire_advance(m)
{
    d_step { ahead[m] -> ahead[m] = 0 }
}
/* Counts a wrong password separately if earlier logins under its reservation succeeded. */
inline count_wrong(i)
{
    d_step { slot[i] == wrong && proven[i] && !cut[member_of(i)] -> fail(); slot[i] = refused }
}
/* Commits a reservation's result. Any correct password under it resets the failure count. */
inline resolve(i)
{
    d_step {
        is_over(i) && world != hostile && !cut[member_of(i)] && !(slot[i] == wrong && proven[i]) ->
        if
        :: (slot[i] == right || proven[i]) && (open[i] || has(late_success)) ->
            failed = 0;
            guesses = (open[i] -> 0 : guesses)
        :: slot[i] == wrong -> fail()
        :: else
        fi;
        open[i] = 0;
        leave(i)
    }
}
inline give_up(i)
{
    d_step {
        is_over(i) && (world == hostile || cut[member_of(i)]) ->
        owed[i] = (world == hostile -> 0 : (slot[i] == wrong -> wrong : refused));
        abandon(i)
    }
}
/* Resolves it in the background. No ticket was issued, so a correct password clears nothing. */
inline settle(i)
{
    d_step {
        owed[i] != 0 && !cut[member_of(i)] ->
        if
        :: owed[i] == wrong && !has(wrong_withdrawn) -> fail()
        :: else
        fi;
        open[i] = 0; orphan[i] = 0; owed[i] = 0
    }
}
inline forget(i)
{
    d_step { owed[i] != 0 -> owed[i] = 0 }
}
inline die(m)
{
    d_step {
        crashes > 0 ->
        crashes--;
        flying[m] = 0;
        own[m] = own[m] + ahead[m];
        ahead[m] = 0;
        if
        :: m == 0 -> abandon(0); abandon(1)
        :: else
        fi;
        if
        :: member_of(2) == m -> abandon(2)
        :: else
        fi
    }
}
inline cut_or_join(m)
{
    d_step { world == guessed -> cut[m] = !cut[m] }
}

#define EACH(step) :: step(0) :: step(1) :: step(2)

active proctype logins()
{
    c_code {
        now.chosen = getenv("BROKEN") ? atoi(getenv("BROKEN")) : 0;
        now.limit = getenv("WIDE") ? 4 : 2;
    };
    if
    :: world = trusted
    :: world = hostile
    :: world = guessed
    fi;
    do
    EACH(reserve) EACH(reserve_nothing) EACH(expire)
    EACH(begin) EACH(compare_right) EACH(compare_wrong) EACH(compare_nothing)
    EACH(hand_on) EACH(keep) EACH(withdraw) EACH(count_wrong) EACH(resolve) EACH(give_up)
    EACH(settle) EACH(forget)
    :: die(0) :: die(1) :: cut_or_join(0) :: cut_or_join(1)
    :: expire_advance(0) :: expire_advance(1)
    od
}
