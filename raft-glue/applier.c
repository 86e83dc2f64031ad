/* SPDX-License-Identifier: Apache-2.0 */
/* Applies committed log entries to the store. The loop thread owns the queue. A job owns its list
 * of entries from when it is posted until its outcomes are posted back. The executor's thread owns
 * the transaction. Nothing else is shared, so there is no lock. */
#include "raft-glue/applier_state.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/log.h"
#include "base/mutant.h"
#include "base/syserr.h"
#include "raft-glue/limits.h"

struct applier_item {
    struct applier_item *next;
    uint64_t index;
    bool mine;
    struct outcome outcome;
    size_t size;
    uint8_t command[];
};

/* -- executor's thread ------------------------------------------------------------ */

static _Noreturn void die(struct applier *a, const char *what, uint64_t index, enum err e)
{
    char reason[SYSERR_TEXT + 128];
    (void)snprintf(reason, sizeof(reason), "applier: %s at index %llu: %s", what,
                   (unsigned long long)index, syserr_text(e));
    (e == ERR_VERSION ? a->options.outdated : a->options.fatal)(a->options.arg, reason);
    abort();
}

static void abort_txn(struct applier *a)
{
    store_abort(&a->txn);
    a->txn_count = 0;
    a->txn_size = 0;
}

/* Stops applying after a command hits a damaged row. It does not exit, since a restart would fail
 * again. The owner replaces this state if the other members could apply the command. */
static void stop_on_damage(struct applier *a, const struct applier_item *i)
{
    log_error("applier: %s at index %llu read a damaged row: this member applies no more entries "
              "until it restarts or fetches another member's state",
              apply_command_name(bytes_of(i->command, i->size)), (unsigned long long)i->index);
    abort_txn(a); /* the transaction may hold part of the command */
    a->stuck = i->index;
}

static void apply_item(struct applier *a, struct applier_item *i)
{
    enum err e = ERR_OK;
    if (a->txn == NULL) {
        e = store_begin(a->options.store, &a->txn);
    }
    if (e != ERR_OK) {
        die(a, "cannot begin a transaction", i->index, e);
    }
    bool skipped = false;
    const struct bytes command = bytes_of(i->command, i->size);
    e = apply_command(a->txn, i->index, command, &i->outcome, &skipped);
    if (e == ERR_CORRUPT) {
        stop_on_damage(a, i);
        return;
    }
    if (e != ERR_OK) {
        die(a, apply_command_name(command), i->index, e);
    }
    if (i->mine && skipped) {
        die(a, "a new command is older than the store", i->index, ERR_CORRUPT);
    }
    a->txn_count++;
    a->txn_size += i->size;
}

static void commit(struct applier *a)
{
    if (a->txn == NULL) {
        return;
    }
    const uint64_t index = store_txn_index(a->txn);
    const enum err e = store_commit(&a->txn);
    if (e != ERR_OK) {
        die(a, "commit failed", index, e);
    }
    a->txn_count = 0;
    a->txn_size = 0;
}

static void on_applied(void *arg);

static void run(void *arg)
{
    struct applier_job *j = arg;
    struct applier *a = j->applier;
    for (struct applier_item *i = j->items; i != NULL && a->stuck == 0; i = i->next) {
        apply_item(a, i);
    }
    j->stuck = a->stuck;
    if (j->stuck != 0) {
        return;
    }
    if (j->commit || (a->txn_count >= LIMIT_GROUP_COMMIT_ENTRIES && !j->backlog) ||
        a->txn_size >= LIMIT_GROUP_COMMIT_SIZE) {
        /* Outcomes do not wait for the commit, because replaying the log after a crash produces the
         * same ones (docs/internals/replication.md 4). */
        if (j->items != NULL) {
            executor_complete(a->options.executor, on_applied, j);
        }
        commit(a);
    }
    j->dirty = a->txn_count;
}

static void run_adoption(void *arg)
{
    struct applier *a = arg;
    commit(a);
    a->adoption.error = store_adopt(a->options.store, &a->adoption.staged);
    if (a->adoption.error != ERR_OK && a->adoption.error != ERR_REFUSED) {
        die(a, "cannot install another member's state", a->adoption.index, a->adoption.error);
    }
}

static void run_visit(void *arg)
{
    struct applier_visit *v = arg;
    v->work(v->arg, v->applier->txn);
}

/* -- loop thread -------------------------------------------------------------------- */

/* Never lowers the index, since an adopted state may be ahead of the entries being applied. */
static void raise_to(uint64_t *index, uint64_t min)
{
    if (*index < min) {
        *index = min;
    }
}

static void become_visible(struct applier *a, uint64_t index)
{
    if (index > a->visible) {
        a->visible = index;
        a->options.on_visible(a->options.arg, index);
    }
}

static void drop_items(struct applier_item *i)
{
    while (i != NULL) {
        struct applier_item *next = i->next;
        free(i);
        i = next;
    }
}

/* The commands since the last commit are gone from both the store and the queue, so continuing
 * would leave a gap. */
static void hold_permanently(struct applier *a, struct applier_job *j)
{
    const bool first = !a->held;
    drop_items(j->items);
    drop_items(a->first);
    j->items = a->first = NULL;
    a->end = &a->first;
    a->count = a->dirty = 0;
    a->bytes = 0;
    a->applied = a->visible;
    a->held = a->stopped = true;
    (void)uv_timer_stop(&a->timer);
    if (first) {
        a->options.on_damage(a->options.arg, j->stuck);
    }
}

static void on_applied(void *arg)
{
    struct applier_job *j = arg;
    struct applier *a = j->applier;
    struct applier_item *i = j->items;
    j->items = NULL;
    a->bytes -= j->bytes;
    raise_to(&a->applied, j->marker);
    while (i != NULL) {
        struct applier_item *next = i->next;
        if (i->mine) {
            a->options.on_outcome(a->options.arg, i->index, &i->outcome);
        }
        free(i);
        i = next;
    }
}

static void on_time(uv_timer_t *timer)
{
    struct applier *a = timer->data;
    if (a->dirty >= LIMIT_GROUP_COMMIT_MANY && !a->extended) {
        a->extended = true;
        (void)uv_timer_start(timer, on_time,
                             a->awaited == a->added ? LIMIT_GROUP_COMMIT_LEADER_MS
                                                    : LIMIT_GROUP_COMMIT_FOLLOWER_MS,
                             0);
    } else {
        a->due = true;
    }
    applier_kick(a);
}

static void on_done(void *arg)
{
    struct applier_job *j = arg;
    struct applier *a = j->applier;
    if (j->stuck == 0 && j->items != NULL) {
        on_applied(j);
    }
    if (j == &a->job) {
        a->running = false;
    }
    if (j->stuck != 0) {
        hold_permanently(a, j);
        return;
    }
    raise_to(&a->applied, j->marker);
    a->dirty = j->dirty;
    if (a->dirty == 0) {
        a->due = a->extended = a->flush = false;
        (void)uv_timer_stop(&a->timer);
    } else if (!uv_is_active((uv_handle_t *)&a->timer)) {
        (void)uv_timer_start(&a->timer, on_time, LIMIT_GROUP_COMMIT_MS, 0);
    }
    if (a->dirty == 0 || mutant(visible_uncommitted)) {
        become_visible(a, j->marker);
    }
    applier_kick(a);
}

static void on_adopted(void *arg)
{
    struct applier *a = arg;
    const struct applier_adoption done = a->adoption;
    a->running = false;
    a->adoption = (struct applier_adoption){ 0 };
    a->dirty = 0;
    a->due = a->extended = a->flush = false;
    (void)uv_timer_stop(&a->timer);
    if (done.error == ERR_OK) {
        a->held = false;
        raise_to(&a->added, done.index);
        raise_to(&a->marker, done.index);
        raise_to(&a->posted, done.index);
        raise_to(&a->applied, done.index);
    }
    become_visible(a, a->posted); /* run_adoption committed, even if it refused the state */
    done.cb(done.arg, done.error);
    applier_kick(a);
}

/* Moves items into j until it holds `limit` bytes. */
static void fill(struct applier *a, struct applier_job *j, size_t limit)
{
    *j = (struct applier_job){ .applier = a, .items = a->first, .marker = a->marker };
    struct applier_item **at = &a->first;
    unsigned n = 0;
    for (; *at != NULL && j->bytes < limit; at = &(*at)->next) {
        n++;
        j->bytes += sizeof(**at) + (*at)->size;
        j->marker = (*at)->index;
    }
    struct applier_item *rest = *at;
    if (n > 0) {
        *at = NULL;
    } else {
        j->items = NULL;
    }
    if (rest == NULL) {
        j->marker = a->marker;
        a->end = &a->first;
    }
    j->backlog = rest != NULL;
    a->first = rest;
    a->count -= n;
    j->commit = a->due || a->flush || (a->wanted != 0 && a->wanted <= j->marker);
}

/* Returns a job's items to the front of the queue, after the executor refused the job. */
static void requeue(struct applier *a, struct applier_job *j)
{
    if (j->items == NULL) {
        return;
    }
    struct applier_item *tail = j->items;
    unsigned n = 1;
    while (tail->next != NULL) {
        tail = tail->next;
        n++;
    }
    tail->next = a->first;
    if (a->first == NULL) {
        a->end = &tail->next;
    }
    a->first = j->items;
    a->count += n;
}

static bool is_due(const struct applier *a)
{
    const bool reader = a->wanted != 0 && a->wanted <= a->marker && a->dirty > 0;
    const bool late = (a->due || a->flush) && a->dirty > 0;
    /* Under load, commands that nobody waits for share a job. The commit timer is running. */
    const bool batching = a->dirty >= LIMIT_GROUP_COMMIT_MANY && a->awaited <= a->posted &&
                          a->bytes < LIMIT_APPLY_JOB / 2;
    const bool work = a->count > 0 || a->marker > a->posted;
    return !a->held && ((work && !batching) || late || reader);
}

/* Returns false if the executor's queue is full; the caller retries later. */
static bool begin_adoption(struct applier *a)
{
    a->running = true;
    if (executor_post(a->options.executor, run_adoption, on_adopted, a) == ERR_OK) {
        return true;
    }
    a->running = false;
    (void)uv_timer_start(&a->timer, on_time, LIMIT_GROUP_COMMIT_MS, 0);
    return false;
}

void applier_kick(struct applier *a)
{
    if (a->kicking) {
        return; /* reentered from an executor that runs jobs inline */
    }
    a->kicking = true;
    while (!a->running && !a->stopped && a->adoption.staged != NULL && begin_adoption(a)) {
    }
    while (!a->running && !a->stopped && is_due(a)) {
        fill(a, &a->job, LIMIT_APPLY_JOB);
        const uint64_t marker = a->job.marker;
        a->running = true;
        if (executor_post(a->options.executor, run, on_done, &a->job) != ERR_OK) {
            a->running = false;
            requeue(a, &a->job);
            (void)uv_timer_start(&a->timer, on_time, LIMIT_GROUP_COMMIT_MS, 0);
            break;
        }
        a->posted = marker;
    }
    a->kicking = false;
}

enum err applier_open(const struct applier_options *options, struct applier **out)
{
    struct applier *a = calloc(1, sizeof(*a));
    if (a == NULL) {
        return ERR_NOMEM;
    }
    a->options = *options;
    a->end = &a->first;
    a->added = mutant(apply_twice) ? 0 : options->stored;
    a->marker = a->posted = options->stored;
    a->applied = a->visible = options->stored;
    a->held = options->hold;
    const int code = uv_timer_init(options->loop, &a->timer);
    if (code != 0) {
        free(a);
        return syserr_code(code, "create the commit timer");
    }
    a->timer.data = a;
    *out = a;
    return ERR_OK;
}

enum err applier_add(struct applier *a, uint64_t index, struct bytes command, bool mine)
{
    if (a->stopped || index <= a->added) {
        return ERR_OK; /* entries repeat after a restart or a transfer, or for a snapshot */
    }
    struct applier_item *i = malloc(sizeof(*i) + command.size);
    if (i == NULL) {
        return ERR_NOMEM;
    }
    i->next = NULL;
    i->index = index;
    i->mine = mine;
    i->outcome = (struct outcome){ 0 };
    i->size = command.size;
    bytes_copy(i->command, command);
    a->added = index;
    if (mine) {
        a->awaited = index;
    }
    *a->end = i;
    a->end = &i->next;
    a->count++;
    a->bytes += sizeof(*i) + i->size;
    return ERR_OK;
}

void applier_mark(struct applier *a, uint64_t index)
{
    if (index > a->marker) {
        a->marker = index;
    }
}

void applier_want(struct applier *a, uint64_t index)
{
    a->wanted = index;
}

void applier_flush(struct applier *a)
{
    a->flush = true;
}

bool applier_is_durable(const struct applier *a)
{
    return a->first == NULL && !a->running && a->dirty == 0;
}

uint64_t applier_added(const struct applier *a)
{
    return a->added;
}

void applier_adopt(struct applier *a,
                   struct store_staged *staged,
                   void (*cb)(void *arg, enum err e),
                   void *arg)
{
    assert(a->adoption.staged == NULL);
    a->adoption = (struct applier_adoption){
        .staged = staged, .index = store_stage_index(staged), .cb = cb, .arg = arg
    };
}

bool applier_is_held(const struct applier *a)
{
    return a->held;
}

uint64_t applier_applied(const struct applier *a)
{
    return a->applied;
}

uint64_t applier_visible(const struct applier *a)
{
    return a->visible;
}

size_t applier_bytes(const struct applier *a)
{
    return a->bytes;
}

static void on_visited(void *arg)
{
    struct applier_visit *v = arg;
    v->work = NULL;
    v->done(v->arg);
}

enum err applier_visit(struct applier *a, applier_visit_cb work, void (*done)(void *arg), void *arg)
{
    if (a->stopped || a->visit.work != NULL) {
        return ERR_BUSY;
    }
    a->visit = (struct applier_visit){ a, work, done, arg };
    const enum err e = executor_post(a->options.executor, run_visit, on_visited, &a->visit);
    if (e != ERR_OK) {
        a->visit.work = NULL; /* on success, the executor owns it until on_visited */
    }
    return e;
}

void applier_stop(struct applier *a)
{
    if (a->stopped) {
        return;
    }
    a->stopped = true;
    (void)uv_timer_stop(&a->timer);
    if (a->held) {
        return; /* the queued commands will be replayed from the log */
    }
    fill(a, &a->last, SIZE_MAX);
    a->last.commit = true;
    const enum err e = executor_post(a->options.executor, run, on_done, &a->last);
    if (e != ERR_OK) {
        die(a, "the last commit could not be posted", a->marker, e);
    }
}
