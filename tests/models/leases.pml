/* SPDX-License-Identifier: Apache-2.0 */
/* Models the leases of strict keyrings (docs/internals/replication.md 1): once a key's destruction
 * is acknowledged, no use requested later succeeds on any member.
 *
 *   model                           code
 *   ask, grant                      leasing_renew and what follows it, cluster/log/use_lease.c
 *   begin_round, tell, end_round    raft-glue/reads.c
 *   settle, count_members, settled  leasing_settle, cluster/log/use_lease.c
 *   see_left                        leasing_sync, the same file
 *   open_view, use                  strict_passes, appliance/request/strict.c, and leasing_covers
 *
 * Raft is assumed correct and modeled minimally: a majority commits, and a deposed leader may keep
 * acting as leader indefinitely. The log contains the destruction and, if the lease holder is a
 * standby voter, its removal, in either order. Any step may be delayed or never happen. One member
 * holds leases, and another (the settler) acknowledges the destruction. Other members can only
 * delay these two, so their stores are assumed to be up to date. */

/* Seeded bugs. tests/e2e/raft/spin_models.sh enables each in turn, and Spin must find it. Most are also
 * in tests/sim/mutants.def. */
#define own_barrier 1        /* a new leader answers before its own barrier is committed */
#define leader_alone 2       /* a leader confirms its leadership without a majority */
#define join_round 3         /* a request during a round gets that round's index */
#define old_answer 4         /* a voter's reply to the previous round counts */
#define stamp_at_receipt 5   /* the lease starts at the reply, not at the request */
#define old_reply 6          /* an old request's reply gets a newer request's timestamp */
#define lease_unseen 7       /* the store need not have applied the lease's index */
#define turn_clock 8         /* the clock is read only once per loop iteration */
#define leader_exempt 9      /* a leader needs no lease */
#define no_wait_again 10     /* a destruction already applied is acknowledged at once */
#define some_suffice 11      /* one other member applying the destruction suffices */
#define clocks_agree 12      /* the wait has no margin for clock drift */
#define removed_leases 13    /* a removed member obtains a lease */
#define removed_forgotten 14 /* a just-removed member's lease is not awaited */
#define restart_forgotten 15 /* a restart forgets recently removed members' leases */

#define VOTERS 3
#define STANDBY 3 /* the standby member; it holds leases like a voter */
#define MEMBERS 4
#define NOBODY 7
#define LEASE 2 /* LIMIT_USE_LEASE_MS in ticks of the clock */
#define WAIT (has(clocks_agree) -> LEASE : LEASE + 1) /* use_lease_wait_ms() */

c_decl { \#include <stdlib.h> }
#define has(bug) (chosen == bug)
byte chosen; /* the enabled bug, or 0 */
byte terms;  /* the highest term; one less if the holder is the standby */
byte t;      /* scratch variable within one step */

/* -- Raft: `end` is the true commit index, even if no member knows it -- */

byte end, destroy, removal; /* log indexes; 0 until the command is committed */
byte term[VOTERS], commit[VOTERS];
bit leads[VOTERS], ready[VOTERS]; /* a leader is ready once its barrier is committed */
byte shows[MEMBERS];              /* applied index, tracked for holder and settler */

#define gone(member, view) (member == STANDBY && removal != 0 && removal <= view)
#define is_leader(member) (member != STANDBY && leads[member % VOTERS])

inline hear(k, news)
{
    if
    :: term[k] < news -> term[k] = news; leads[k] = 0; ready[k] = 0; commit[k] = 0
    :: else
    fi
}
inline elect(i, k)
{
    d_step {
        term[i] < terms && term[k] < terms && !leads[i] ->
        t = (term[i] > term[k] -> term[i] : term[k]) + 1;
        hear(k, t);
        hear(i, t);
        t = 0;
        leads[i] = 1;
        ready[i] = has(own_barrier)
    }
}
inline commit_barrier(i, k)
{
    d_step {
        leads[i] && !ready[i] && term[k] <= term[i] ->
        hear(k, term[i]);
        commit[i] = end;
        ready[i] = 1
    }
}
inline commit_next(i, k, command)
{
    hear(k, term[i]);
    end++;
    command = end;
    commit[i] = end
}
#define may_commit(i, k) (leads[i] && ready[i] && term[k] <= term[i])
inline commit_destroy(i, k)
{
    d_step { may_commit(i, k) && destroy == 0 -> commit_next(i, k, destroy) }
}
inline commit_removal(i, k)
{
    d_step { may_commit(i, k) && removal == 0 && holder == STANDBY -> commit_next(i, k, removal) }
}
/* Applies the next committed entry. A leader applies only up to its own commit index. */
inline apply(m)
{
    d_step {
        shows[m] < end && !gone(m, shows[m]) && !(is_leader(m) && shows[m] >= commit[m]) ->
        shows[m]++
    }
}

/* -- read-index rounds, at one leader at a time -- */

byte round = NOBODY; /* the leader that runs the current round */
byte round_index, told;
byte late, late_term; /* for old_answer: voters that replied too late, and in which term */

#define bit_of(k) (1 << (k))
#define is_majority(voters) ((voters) == 3 || (voters) >= 5)
#define in_term(k, round) ((term[k] == term[round]) << (k))
/* Rounds for other members' requests matter only to these two bugs. */
#define others_ask (has(join_round) || has(old_answer))

inline begin_round(j)
{
    d_step {
        round == NOBODY && leads[j] && ready[j] && (question == asked || others_ask) ->
        round = j;
        round_index = commit[j];
        told = bit_of(j) | (late_term == term[j] -> late : 0);
        late = 0; late_term = 0;
        if
        :: question == asked -> question = flies
        :: question == asked && others_ask
        :: else
        fi
    }
}
inline join(j)
{
    d_step { has(join_round) && question == asked && round == j -> question = flies }
}
inline tell(k)
{
    d_step {
        round != NOBODY && !(told & bit_of(k)) && !is_majority(told) && term[k] == term[round] ->
        told = told | bit_of(k)
    }
}
inline drop_round()
{
    round = NOBODY; round_index = 0; told = 0
}
inline end_round()
{
    d_step {
        round != NOBODY && leads[round] && (is_majority(told) || has(leader_alone)) ->
        if
        :: question == flies -> question = answered; index = round_index
        :: else
        fi;
        drop_round()
    }
}
/* The round times out or its leader is deposed. The request is retried with its old timestamp. */
inline fail_round()
{
    d_step {
        round != NOBODY ->
        if
        :: question == flies -> question = asked
        :: else
        fi;
        if
        :: has(old_answer) && leads[round] ->
            late = in_term(0, round) | in_term(1, round) | in_term(2, round);
            late_term = term[round]
        :: else
        fi;
        drop_round()
    }
}

/* -- the holder's lease ------------------------------------------------------------------ */

mtype = { idle, asked, flies, answered }; /* `flies` means part of the current round */
mtype question = idle;
byte holder, index;
byte age;                /* ticks since the request's timestamp */
byte lease, lease_index; /* ticks left, and the minimum index of a view */
bit lost, lease_lost;    /* the holder's clock lost a tick during the request, or the lease */
bit turn_held;           /* the lease was valid when the loop iteration began */

inline forget_question()
{
    question = idle; index = 0; age = 0; lost = 0
}
inline ask()
{
    d_step { question == idle -> question = asked }
}
inline ask_again()
{
    d_step { question != idle && has(old_reply) && age > 0 -> age = 0; lost = 0 }
}
inline give_up()
{
    d_step { question != idle && question != flies -> forget_question() }
}
/* Grants the lease once the reply's index is applied, so a removed member sees its removal. */
inline grant()
{
    d_step {
        question == answered && (shows[holder] >= index || has(lease_unseen)) ->
        if
        :: has(stamp_at_receipt) -> age = 0
        :: else
        fi;
        if
        :: age < LEASE && (!gone(holder, shows[holder]) || has(removed_leases)) ->
            lease = LEASE - age;
            lease_index = index;
            lease_lost = lost
        :: else
        fi;
        forget_question()
    }
}

/* -- the acknowledgement ------------------------------------------------------------------- */

bit acknowledged, settling, counting;
bit asks_holder;
byte settler, wait;
byte left;     /* ticks until a removed member's lease has expired: use_lease_counts_all */
bit sees_left; /* the settler has noticed the standby's removal */

inline acknowledge()
{
    shows[settler] = (settler == holder -> shows[settler] : 0);
    acknowledged = 1; settling = 0; counting = 0; asks_holder = 0; wait = 0; left = 0
}
inline settle()
{
    d_step {
        !acknowledged && !settling && destroy != 0 ->
        settling = 1;
        wait = WAIT;
        if
        :: has(no_wait_again) && shows[settler] >= destroy -> acknowledge()
        :: else
        fi
    }
}
/* The settler notices the removal, because it rereads the member list after each change. */
inline see_left()
{
    d_step { gone(holder, shows[settler]) && !sees_left && !acknowledged -> sees_left = 1; left = WAIT }
}
inline count_members()
{
    d_step {
        settling && !counting && shows[settler] >= destroy &&
            sees_left == gone(holder, shows[settler]) && (left == 0 || has(removed_forgotten)) ->
        counting = 1;
        asks_holder = !sees_left
    }
}
inline settled()
{
    d_step {
        settling && (wait == 0 ||
            (counting && (!asks_holder || shows[holder] >= destroy || has(some_suffice)))) ->
        acknowledge()
    }
}
/* The settler restarts. Its client gets no reply and repeats the request. */
inline restart_settler()
{
    d_step {
        holder == STANDBY && !acknowledged ->
        settling = 0; counting = 0; asks_holder = 0; wait = 0;
        left = (has(restart_forgotten) -> 0 : WAIT)
    }
}

/* -- a key use that is requested after the acknowledgement -- */

bit viewing;
byte view;

inline open_view()
{
    d_step { acknowledged && !viewing && shows[holder] < destroy -> viewing = 1; view = shows[holder] }
}
#define holds (lease > 0 || (has(turn_clock) && turn_held))
#define exempt (has(leader_exempt) && is_leader(holder))
inline use()
{
    d_step {
        viewing && ((holds && (lease_index <= view || has(lease_unseen))) || exempt) ->
        assert(false)
    }
}

/* -- time ------------------------------------------------------------------------------------ */

#define count_down(ticks) ticks = (ticks > 0 -> ticks - 1 : 0)
inline tick()
{
    d_step {
        lease + wait + left > 0 || (question != idle && age < LEASE) ->
        count_down(wait);
        count_down(left);
        count_down(lease);
        lease_index = (lease > 0 || has(turn_clock) -> lease_index : 0);
        age = (question != idle && age < LEASE -> age + 1 : age)
    }
}
/* The holder's clock runs slow: it loses at most one tick during a lease. */
inline slow_tick()
{
    d_step {
        wait + left > 0 && !(lease > 0 && lease_lost) && !(question != idle && lost) ->
        count_down(wait);
        count_down(left);
        lease_lost = lease > 0;
        lost = question != idle
    }
}
inline turn()
{
    d_step { has(turn_clock) && turn_held != (lease > 0) -> turn_held = lease > 0 }
}

#define EACH(step) :: step(0) :: step(1) :: step(2)
#define EACH_PAIR(step) \
    :: step(0, 1) :: step(0, 2) :: step(1, 0) :: step(1, 2) :: step(2, 0) :: step(2, 1)

active proctype leases()
{
    c_code {
        now.chosen = getenv("BROKEN") ? atoi(getenv("BROKEN")) : 0;
        now.terms = getenv("WIDE") ? 3 : 2;
    };
    d_step { term[0] = 1; term[1] = 1; term[2] = 1; leads[0] = 1; ready[0] = 1 }
    if
    :: chosen < removed_leases -> holder = 0
    :: chosen < removed_leases -> holder = 1
    :: holder = STANDBY; terms--
    fi;
    if
    :: settler = 0
    :: settler = 1
    :: settler = 2
    fi;
    do
    EACH_PAIR(elect) EACH_PAIR(commit_barrier) EACH_PAIR(commit_destroy) EACH_PAIR(commit_removal)
    :: apply(holder) :: settler != holder && !acknowledged -> apply(settler)
    :: ask() :: ask_again() :: give_up() EACH(begin_round) EACH(join) EACH(tell)
    :: end_round() :: fail_round() :: grant()
    :: settle() :: see_left() :: count_members() :: settled() :: restart_settler()
    :: open_view() :: use()
    :: tick() :: slow_tick() :: turn()
    od
}
