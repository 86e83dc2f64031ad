/* SPDX-License-Identifier: Apache-2.0 */
/* Decides which events are new and within the bounds, and queues them for the mount's thread. A
 * statement leaves the queue only when a core has answered, so a failure can repeat it but does not
 * lose it.
 *
 * Requests for keys carry no caller. When one ends, this file looks up its caller, key and
 * result in a table, and queues a struct statement (proto/audit/statement.h) only if they are
 * new on that day. A request is a change if its thread has committed a write, so a new route
 * needs no code for this. A thread for each mount sends up to 48 statements in an AuditNote, and
 * repeats them until a core has synced them. */
#include "gateway/common/caller.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <uv.h>

#include "base/checksum.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/random.h"
#include "client/named/key.h"
#include "client/use_notes.h"
#include "gateway/limits.h"

#define HOUR_S 3600u
#define WAYS 8u
#define COUNTERS 16384u
#define NS_PER_MS UINT64_C(1000000)

/* A caller, a key, and whether it was used or how it was refused. */
struct seen {
    uint64_t tag;
    uint32_t hour; /* in which it was last reported */
    uint32_t day;  /* for which it is in the queue or in the log */
};

struct queued {
    struct statement statement;
    uint64_t tag; /* of its struct seen, or 0 */
};

struct callers {
    struct gateway_mount *mount;
    uv_thread_t thread;
    uv_mutex_t lock;
    uv_cond_t work, progress;
    uint64_t seed; /* secret, because callers choose names and could make two collide */
    bool begun, failing;
    uint64_t queued, delivered;           /* serials of statements */
    uint64_t uses_queued, uses_delivered; /* and of last uses */
    uint64_t left_out, left_out_s;        /* not yet counted in the log, and since when */
    uint64_t counted_ms;
    struct budget {
        uint64_t hour;
        unsigned spent;
        uint16_t by_caller[COUNTERS], by_share[COUNTERS];
    } budget;
    struct seen seen[LIMIT_CALLERS_SEEN / WAYS][WAYS];
    struct queued queue[LIMIT_CALLERS_QUEUED];
    struct caller_use uses[LIMIT_CALLERS_QUEUED];
};

static uint64_t now_ms(void)
{
    return clock_mono_ms(clock_system());
}

/* -- with the lock -- */

/* A new tag replaces the oldest of its set, which is then stated again. */
static struct seen *find_seen(struct callers *c, uint64_t tag)
{
    struct seen *set = c->seen[(tag >> 32) % (LIMIT_CALLERS_SEEN / WAYS)], *oldest = set;
    for (struct seen *s = set; s < set + WAYS; s++) {
        if (s->tag == tag) {
            return s;
        }
        oldest = s->hour < oldest->hour ? s : oldest;
    }
    *oldest = (struct seen){ .tag = tag };
    return oldest;
}

/* One caller can spend half of the hour's budget, and one role three quarters. */
static bool spend(struct callers *c, uint64_t caller, uint64_t share, uint64_t hour)
{
    struct budget *b = &c->budget;
    if (b->hour != hour) {
        memset(b, 0, sizeof *b);
        b->hour = hour;
    }
    uint16_t *own = &b->by_caller[caller % COUNTERS];
    uint16_t *shared = &b->by_share[checksum_mix(c->seed, share) % COUNTERS];
    if (b->spent >= LIMIT_CALLERS_HOURLY || *shared >= LIMIT_CALLERS_HOURLY / 4 * 3 ||
        (b->spent >= LIMIT_CALLERS_HOURLY / 2 && *own >= LIMIT_CALLERS_EACH)) {
        return false;
    }
    b->spent++;
    ++*own;
    ++*shared;
    return true;
}

/* Uses leave space for changes, and those for the statements that name no caller. */
static bool has_space(const struct callers *c, enum statement_kind kind)
{
    const unsigned reserved = kind < STATEMENT_CHANGED    ? LIMIT_CALLERS_QUEUED / 4
                              : kind < STATEMENT_LEFT_OUT ? STATEMENTS
                                                          : 0;
    return c->queued - c->delivered + reserved < LIMIT_CALLERS_QUEUED;
}

static struct queued *append(struct callers *c, enum statement_kind kind, uint64_t at_s)
{
    struct queued *q = &c->queue[c->queued++ % LIMIT_CALLERS_QUEUED];
    *q = (struct queued){ .statement.kind = (uint8_t)kind };
    put_u64(q->statement.at_s, at_s);
    uv_cond_signal(&c->work);
    return q;
}

#define COPY_TEXT(field, text) memcpy(field, text, strnlen(text, sizeof(field) - 1))

static struct queued *append_event(struct callers *c,
                                   const struct caller *who,
                                   const struct caller_event *event,
                                   uint64_t now_s)
{
    if (!c->begun) {
        c->begun = true;
        (void)append(c, STATEMENT_BEGAN, now_s);
    }
    struct queued *q = append(c, event->kind, now_s);
    struct statement *s = &q->statement;
    put_u32(s->status, event->status);
    if (event->object != NULL) {
        memcpy(s->object, event->object, ID_SIZE);
    }
    COPY_TEXT(s->key_name, event->key_name);
    COPY_TEXT(s->operation, event->operation);
    COPY_TEXT(s->request_id, event->request_id);
    COPY_TEXT(s->caller, who->name);
    COPY_TEXT(s->role, who->role);
    COPY_TEXT(s->accessor, who->accessor);
    return q;
}

/* A last use is only advice, so one that does not fit is dropped. */
static void append_use(struct callers *c,
                       const struct caller *who,
                       const uint8_t *object,
                       uint64_t now_s)
{
    if (c->uses_queued - c->uses_delivered == LIMIT_CALLERS_QUEUED) {
        return;
    }
    struct caller_use *use = &c->uses[c->uses_queued++ % LIMIT_CALLERS_QUEUED];
    memset(use, 0, sizeof *use);
    memcpy(use->object, object, ID_SIZE);
    put_u64(use->at_s, now_s);
    if (who->is_token) {
        (void)snprintf(use->caller, sizeof use->caller, "%.116s (%.8s)", who->name, who->accessor);
    } else {
        COPY_TEXT(use->caller, who->name);
    }
}

static void count_left_out(struct callers *c)
{
    if (c->left_out > 0 && has_space(c, STATEMENT_LEFT_OUT)) {
        const uint32_t times = (uint32_t)MIN(c->left_out, UINT32_MAX);
        put_u32(append(c, STATEMENT_LEFT_OUT, c->left_out_s)->statement.times, times);
        c->left_out = 0;
        c->counted_ms = now_ms();
    }
}

/* -- reporting -- */

void caller_report(const struct caller *who,
                   const struct caller_event *event,
                   struct caller_receipt *receipt)
{
    struct callers *c = who->mount == NULL ? NULL : who->mount->callers;
    if (c == NULL) {
        return;
    }
    const uint64_t now_s = clock_wall_s(clock_system());
    const uint32_t hour = (uint32_t)(now_s / HOUR_S), day = (uint32_t)(now_s / DAY_S);
    const uint64_t caller = checksum_of(c->seed, bytes_of_text(who->accessor));
    uint64_t tag = checksum_of(checksum_mix(caller, event->status), bytes_of_text(event->key_name));
    if (!who->is_token && event->object != NULL) { /* KMIP's names move between objects */
        tag = checksum_of(tag, bytes_of(event->object, ID_SIZE));
    }
    struct seen *seen = NULL;
    bool is_due = true;
    uv_mutex_lock(&c->lock);
    if (event->kind < STATEMENT_CHANGED) {
        seen = find_seen(c, tag | 1);
        if (seen->hour != hour && event->kind == STATEMENT_USED && event->object != NULL) {
            append_use(c, who, event->object, now_s);
        }
        is_due = seen->hour != hour && seen->day != day;
        seen->hour = hour;
    }
    if (is_due && has_space(c, event->kind) &&
        (seen == NULL || spend(c, caller, who->share, hour))) {
        struct queued *q = append_event(c, who, event, now_s);
        if (seen != NULL) {
            seen->day = day;
            q->tag = seen->tag;
        }
        *receipt = (struct caller_receipt){ c->queued, now_ms() + LIMIT_CALLERS_WAIT_MS };
    } else if (is_due && c->left_out++ == 0) {
        c->left_out_s = now_s;
    }
    uv_mutex_unlock(&c->lock);
}

void caller_await(struct gateway_mount *m, struct caller_receipt receipt)
{
    struct callers *c = m->callers;
    uv_mutex_lock(&c->lock);
    for (uint64_t now = now_ms();
         c->delivered < receipt.serial && !c->failing && now < receipt.deadline_ms;
         now = now_ms()) {
        (void)uv_cond_timedwait(&c->progress, &c->lock, (receipt.deadline_ms - now) * NS_PER_MS);
    }
    uv_mutex_unlock(&c->lock);
}

/* -- the mount's thread -- */

/* Policies refuse a request before its key is read. If the lookup fails, the refusal is stated. */
static bool names_no_key(struct gateway_mount *m, struct statement *s)
{
    NAMED_KEY_SCOPED k = { .oldest = 0 };
    if (s->kind != STATEMENT_REFUSED || !bytes_all_zero(bytes_of(s->object, ID_SIZE))) {
        return false;
    }
    const struct record_store store = { m->client, m->keyring_id };
    return named_load(&store, s->key_name, RECORD_LOCAL, &k) == ERR_NOTFOUND;
}

/* Others only append to the queues, so this reads their heads without the lock. */
static enum err send_statements(struct callers *c, size_t count)
{
    struct statement batch[STATEMENTS];
    uint8_t recorded[STATEMENTS] = { 0 };
    bool is_sent[STATEMENTS];
    size_t sent = 0;
    enum err e = ERR_OK;
    uv_mutex_unlock(&c->lock);
    for (size_t i = 0; i < count; i++) {
        batch[sent] = c->queue[(c->delivered + i) % LIMIT_CALLERS_QUEUED].statement;
        is_sent[i] = !c->mount->healthy || !names_no_key(c->mount, &batch[sent]);
        sent += is_sent[i];
    }
    if (sent > 0) {
        e = use_notes_state(c->mount->client, c->mount->keyring_id, batch, sent, recorded);
    }
    uv_mutex_lock(&c->lock);
    TRY(e);
    for (size_t i = 0, at = 0; i < count; i++) {
        const uint64_t tag = c->queue[c->delivered++ % LIMIT_CALLERS_QUEUED].tag;
        if (!is_sent[i]) { /* the key may be created at any time */
            *find_seen(c, tag) = (struct seen){ 0 };
        } else if (recorded[at++] == 0 && tag != 0) { /* it gets its turn in a later hour */
            find_seen(c, tag)->day = 0;
        }
    }
    return ERR_OK;
}

static bool send_uses(struct callers *c)
{
    const size_t at = c->uses_delivered % LIMIT_CALLERS_QUEUED;
    const size_t count =
        MIN(MIN(c->uses_queued - c->uses_delivered, CALLER_USES), LIMIT_CALLERS_QUEUED - at);
    if (count == 0) {
        return false;
    }
    uv_mutex_unlock(&c->lock);
    const enum err e =
        use_notes_name_callers(c->mount->client, c->mount->keyring_id, &c->uses[at], count);
    uv_mutex_lock(&c->lock);
    c->uses_delivered += e == ERR_OK ? count : 0;
    return e == ERR_OK;
}

static void deliver(struct callers *c, size_t count)
{
    const enum err e = send_statements(c, count);
    if (e != ERR_OK && !c->failing) {
        log_warn("mount %s: callers cannot be named in the audit log for now: %s",
                 c->mount->config->name, err_text(e));
    }
    c->failing = e != ERR_OK;
    uv_cond_broadcast(&c->progress);
    uv_mutex_unlock(&c->lock);
    /* The pace lets the daemon empty the core's buffer. */
    uv_sleep(e == ERR_OK ? (unsigned)count * 1000 / LIMIT_CALLERS_RATE : LIMIT_GATEWAY_CHECK_MS);
    uv_mutex_lock(&c->lock);
}

static void run(void *arg)
{
    struct callers *c = arg;
    uint64_t uses_at_ms = 0;
    uv_mutex_lock(&c->lock);
    for (;;) {
        if (c->counted_ms == 0 || now_ms() - c->counted_ms >= LIMIT_CALLERS_COUNT_MS) {
            count_left_out(c);
        }
        if (c->queued > c->delivered) {
            deliver(c, MIN(c->queued - c->delivered, STATEMENTS));
        } else if (now_ms() < uses_at_ms) {
            (void)uv_cond_timedwait(&c->work, &c->lock, LIMIT_GATEWAY_CHECK_MS * NS_PER_MS);
        } else if (!send_uses(c)) {
            uses_at_ms = now_ms() + LIMIT_GATEWAY_CHECK_MS;
        }
    }
}

enum err callers_open(struct gateway_mount *m)
{
    struct callers *c = calloc(1, sizeof *c);
    REQUIRE(c != NULL, ERR_NOMEM);
    c->mount = m;
    c->seed = random_u64(random_system());
    m->callers = c;
    REQUIRE(uv_mutex_init(&c->lock) == 0 && uv_cond_init(&c->work) == 0 &&
                uv_cond_init(&c->progress) == 0 && uv_thread_create(&c->thread, run, c) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

void callers_close(struct gateway_mount *m)
{
    struct callers *c = m->callers;
    uv_mutex_lock(&c->lock);
    count_left_out(c);
    if (c->begun && c->left_out == 0 && has_space(c, STATEMENT_ENDED)) {
        (void)append(c, STATEMENT_ENDED, clock_wall_s(clock_system()));
    }
    const struct caller_receipt last = { c->queued, now_ms() + LIMIT_CALLERS_STOP_MS };
    uv_mutex_unlock(&c->lock);
    caller_await(m, last);
    uv_mutex_lock(&c->lock);
    if (c->delivered < last.serial) {
        log_warn("mount %s: the audit log lacks up to %llu statements about callers: keep the "
                 "access log",
                 m->config->name, (unsigned long long)(last.serial - c->delivered + c->left_out));
    }
    uv_mutex_unlock(&c->lock);
}
