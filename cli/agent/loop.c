/* SPDX-License-Identifier: Apache-2.0 */
/* The agent's loop. While replies are about to arrive, no process wakes it, and it finds new calls
 * when it wakes anyway. A call then costs it one system call, which wakes the process, and a share
 * of the four that each exchange with a member takes. */
#include "cli/agent/agent.h"

#include <errno.h>
#include <poll.h>
#include <sys/stat.h>

#include "base/os/os.h"
#include "base/syserr.h"

#define TICK_US (UINT64_C(1000) * AGENT_TICK_MS)
#define IDLE_US UINT64_C(1000000) /* an agent or a process counts as idle after this time */
#define IDLE_TICK_US UINT64_C(250000)
/* Fewer callers are faster on their own. The gap keeps the processes from switching often. */
#define CROWD_BEGINS (6u * AGENT_CALLER)
#define CROWD_ENDS (9u * AGENT_CALLER / 2)
#define SAMPLE_PART 4u /* a new sample has this part of the mean's weight */

/* A process that has stopped within a call soon ceases to count. */
static void count_callers(struct agent *a)
{
    unsigned count = 0;
    for (unsigned i = 0; i < a->peer_count; i++) {
        struct agent_peer *p = a->peer[i];
        const uint32_t pulse = atomic_load_explicit(&p->cell->pulse, memory_order_relaxed);
        if (pulse != p->pulse) {
            p->pulse = pulse;
            p->pulse_us = a->active_us = a->now_us;
        }
        count += pulse % 2 == 1 && a->now_us < p->pulse_us + IDLE_US;
        if (p->busy) {
            a->active_us = a->now_us;
        }
    }
    a->callers = (a->callers * (SAMPLE_PART - 1) + count * AGENT_CALLER) / SAMPLE_PART;
    const bool was = atomic_load(&a->board->crowded) != 0;
    atomic_store(&a->board->crowded, a->callers >= (was ? CROWD_ENDS : CROWD_BEGINS));
}

static void tick(struct agent *a)
{
    agent_peers_sweep(a);
    count_callers(a);
    for (unsigned i = 0; i < a->scope_count; i++) {
        a->scope[i]->ready = true; /* for the queue's timers */
    }
    atomic_fetch_add(&a->board->beat, 1);
}

static bool take_requests(struct agent *a)
{
    bool any = false;
    for (unsigned i = 0; i < a->peer_count; i++) {
        any = agent_peer_take(a->peer[i]) || any;
    }
    return any;
}

static void take_checked(struct agent *a)
{
    for (struct agent_peer *p; (p = agent_checker_next(&a->checker)) != NULL;) {
        agent_scope_join(p);
    }
}

enum { WAIT_PEERS, WAIT_LISTENER, WAIT_CHECKER, WAIT_SIGNALS, WAIT_SCOPES };

static enum err wait_until(struct agent *a, uint64_t until_us)
{
    struct pollfd fds[WAIT_SCOPES + AGENT_SCOPES] = {
        [WAIT_PEERS] = { a->poller, POLLIN, 0 },
        [WAIT_LISTENER] = { a->listener, POLLIN, 0 },
        [WAIT_CHECKER] = { a->checker.done_fd, POLLIN, 0 },
        [WAIT_SIGNALS] = { a->signals, POLLIN, 0 },
    };
    for (unsigned i = 0; i < a->scope_count; i++) {
        fds[WAIT_SCOPES + i] = (struct pollfd){ a->scope[i]->fd, POLLIN, 0 };
    }
    const uint64_t left_us = until_us > a->now_us ? until_us - a->now_us : 0;
    const struct timespec left = { (time_t)(left_us / 1000000), (long)(left_us % 1000000) * 1000 };
    REQUIRE(ppoll(fds, WAIT_SCOPES + a->scope_count, &left, NULL) >= 0 || errno == EINTR,
            syserr("wait for calls"));
    atomic_store(&a->board->asleep, 0);
    for (unsigned i = 0; i < a->scope_count; i++) {
        a->scope[i]->ready = fds[WAIT_SCOPES + i].revents != 0;
    }
    if (fds[WAIT_PEERS].revents != 0) {
        agent_peers_listen(a);
    }
    if (fds[WAIT_LISTENER].revents != 0) {
        agent_peers_accept(a);
    }
    if (fds[WAIT_CHECKER].revents != 0) {
        os_notifier_lower(a->checker.done_fd);
        take_checked(a);
    }
    a->stopping = fds[WAIT_SIGNALS].revents != 0;
    return ERR_OK;
}

/* A process asks and then reads `asleep`, and the agent sets that and then looks once more, so one
 * of them sees the other. */
static enum err rest(struct agent *a, uint64_t until_us)
{
    bool soon = false;
    for (unsigned i = 0; i < a->scope_count; i++) {
        soon = agent_scope_plan(a, a->scope[i], &until_us) || soon;
    }
    if (!soon) {
        atomic_store(&a->board->asleep, 1);
        until_us = take_requests(a) ? 0 : until_us;
    }
    return wait_until(a, until_us);
}

static enum err serve(struct agent *a)
{
    a->now_us = agent_now_us();
    if (a->now_us >= a->tick_at_us) {
        a->tick_at_us = a->now_us + TICK_US;
        tick(a);
    }
    (void)take_requests(a);
    for (unsigned i = 0; i < a->scope_count; i++) {
        agent_scope_run(a, a->scope[i]);
    }
    agent_peers_wake(a);
    a->now_us = agent_now_us();
    const bool idle = a->now_us >= a->active_us + IDLE_US;
    return rest(a, idle ? a->now_us + IDLE_TICK_US : a->tick_at_us);
}

/* Sends every waiting process to the direct path. */
static void end(struct agent *a)
{
    atomic_store(&a->board->crowded, 0);
    for (unsigned i = 0; i < a->scope_count; i++) {
        agent_scope_cancel(a->scope[i]);
    }
    agent_peers_wake(a);
    agent_checker_stop(&a->checker);
    take_checked(a);
    agent_peers_wake(a);
    for (unsigned i = 0; i < a->peer_count; i++) {
        agent_peer_drop(a->peer[i]);
    }
    agent_peers_sweep(a);
}

static ino_t inode_of(const char *path)
{
    struct stat st;
    return lstat(path, &st) == 0 ? st.st_ino : 0;
}

enum err agent_run(struct agent *a, const char *path)
{
    const ino_t own = inode_of(path);
    uint64_t look_at_us = 0;
    enum err e = ERR_OK;
    while (e == ERR_OK && !a->stopping) {
        e = serve(a);
        if (e == ERR_OK && a->now_us >= look_at_us) {
            look_at_us = a->now_us + IDLE_US;
            e = own != 0 && inode_of(path) == own ? ERR_OK : ERR_NOTFOUND;
        }
    }
    end(a);
    return e;
}
