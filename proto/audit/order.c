/* SPDX-License-Identifier: Apache-2.0 */
/* Sorts the lines of audit logs by log and sequence number while it verifies them (order.h). */
#include "proto/audit/order.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#define BUCKETS 65536u
#define LINE_HASH 12u /* bytes kept of each verified line's hash, to recognize repeats */
#define N(number) ((unsigned long long)(number))

/* A line that is buffered until its run reaches it, hashed by number and tag. */
struct pending {
    TAILQ_ENTRY(pending) arrival;
    LIST_ENTRY(pending) bucket;
    uint64_t number, position, file;
    uint8_t tag[2 * ID_SIZE]; /* a seal's log id and core id, or a record's short hash */
    uint8_t line_hash[LINE_HASH];
    bool is_seal, relayed;
    size_t size;
    uint8_t line[];
};

struct run {
    struct audit_check check;
    uint8_t tag[2 * ID_SIZE];
    uint64_t first_seal, before; /* seal number and record count of the starting mark */
    struct buf mark;
    struct buf records, seals; /* LINE_HASH bytes for each verified line */
    bool stalled;              /* the next seal has arrived, but not all of its records */
};

LIST_HEAD(bucket, pending);

struct audit_order {
    audit_identity_cb identity;
    audit_order_cb cb;
    void *arg;
    TAILQ_HEAD(pending_list, pending) waiting;
    struct bucket buckets[BUCKETS];
    size_t waiting_bytes;
    uint64_t position, file, sealed_position, last_record;
    struct run *run[LIMIT_AUDIT_RUNS];
    size_t runs;
    struct audit_proof proof;
    struct audit_span *spans;
    struct audit_order_result result;
};

__attribute__((format(printf, 3, 4))) static enum err report_corrupt(struct audit_order *o,
                                                                     uint64_t at,
                                                                     const char *format,
                                                                     ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(o->result.problem, sizeof o->result.problem, format, arguments);
    va_end(arguments);
    o->result.at = at;
    return ERR_CORRUPT;
}

/* Returns e. For ERR_CORRUPT, it also copies the verifier's finding to the result. */
static enum err checked(struct audit_order *o, const struct audit_check *c, enum err e)
{
    if (e != ERR_CORRUPT) {
        return e;
    }
    memcpy(o->result.core, c->last.core, ID_SIZE);
    return report_corrupt(o, c->at, "%s", c->problem);
}

/* -- buffered lines -- */

static size_t bucket_of(uint64_t number, const uint8_t *tag)
{
    return (size_t)((number + get_u32(tag)) % BUCKETS);
}

static void seal_tag(const struct audit_seal *s, uint8_t out[2 * ID_SIZE])
{
    memcpy(out, s->log, ID_SIZE);
    memcpy(out + ID_SIZE, s->core, ID_SIZE);
}

static struct bytes line_of(const struct pending *p)
{
    return bytes_of(p->line, p->size);
}

/* Buffers a line. seal is its parsed form, or NULL if the line is a record. */
static enum err hold(struct audit_order *o,
                     struct bytes line,
                     const struct audit_seal *seal,
                     bool relayed,
                     struct pending **out)
{
    uint8_t leaf[AUDIT_HASH];
    if (o->waiting_bytes + sizeof **out + line.size > LIMIT_AUDIT_PENDING) {
        return ERR_TOO_LARGE;
    }
    struct pending *p = calloc(1, sizeof *p + line.size);
    if (p == NULL) {
        return ERR_NOMEM;
    }
    audit_leaf(line, leaf);
    memcpy(p->line_hash, leaf, LINE_HASH);
    memcpy(p->tag, leaf, AUDIT_SHORT);
    if (seal != NULL) {
        seal_tag(seal, p->tag);
    }
    if (seal != NULL) {
        p->number = seal->number;
    } else {
        p->number = audit_record_number(line);
    }
    p->is_seal = seal != NULL;
    p->position = o->position;
    p->file = o->file;
    p->relayed = relayed;
    p->size = line.size;
    memcpy(p->line, line.data, line.size);
    TAILQ_INSERT_TAIL(&o->waiting, p, arrival);
    LIST_INSERT_HEAD(&o->buckets[bucket_of(p->number, p->tag)], p, bucket);
    o->waiting_bytes += sizeof *p + line.size;
    *out = p;
    return ERR_OK;
}

static void drop(struct audit_order *o, struct pending *p)
{
    TAILQ_REMOVE(&o->waiting, p, arrival);
    LIST_REMOVE(p, bucket);
    o->waiting_bytes -= sizeof *p + p->size;
    free(p);
}

static struct pending *next_seal(const struct audit_order *o, const struct run *r)
{
    const uint64_t number = r->check.last.number + 1;
    struct pending *p;
    for (p = LIST_FIRST(&o->buckets[bucket_of(number, r->tag)]); p != NULL;
         p = LIST_NEXT(p, bucket)) {
        if (p->is_seal && p->number == number && memcmp(p->tag, r->tag, sizeof p->tag) == 0) {
            return p;
        }
    }
    return NULL;
}

enum fit { FIT_IN_ORDER, FIT_ELSEWHERE, FIT_MOVED };

/* Classifies a record's position relative to its seal and to the previous record (`after`). */
static enum fit fit_of(const struct pending *record, const struct pending *seal, uint64_t after)
{
    if (record->file == seal->file && record->position > after &&
        record->position < seal->position) {
        return FIT_IN_ORDER;
    }
    if (record->file != seal->file || record->relayed) {
        return FIT_ELSEWHERE;
    }
    return FIT_MOVED;
}

/* Collects a seal's buffered records in out (NULL if missing) and returns how many it found. Two
 * logs can hold the same line, so the best-positioned copy wins. *moved receives the number of the
 * first record that is out of order, or 0. */
static unsigned gather(const struct audit_order *o,
                       const struct pending *seal,
                       const struct audit_seal *s,
                       struct pending **out,
                       uint64_t *moved)
{
    unsigned found = 0;
    uint64_t after = 0;
    *moved = 0;
    for (unsigned i = 0; !s->mark && i < s->hash_count; i++) {
        const uint64_t n = s->count - s->hash_count + 1 + i;
        enum fit best = FIT_MOVED;
        struct pending *p;
        out[i] = NULL;
        for (p = LIST_FIRST(&o->buckets[bucket_of(n, s->short_hash[i])]); p != NULL;
             p = LIST_NEXT(p, bucket)) { /* newest first */
            if (!p->is_seal && p->number == n &&
                memcmp(p->tag, s->short_hash[i], AUDIT_SHORT) == 0 &&
                fit_of(p, seal, after) <= best) {
                best = fit_of(p, seal, after);
                out[i] = p;
            }
        }
        if (out[i] != NULL) {
            found++;
        }
        if (best == FIT_IN_ORDER) {
            after = out[i]->position;
        }
        if (*moved == 0 && out[i] != NULL && best == FIT_MOVED) {
            *moved = n;
        }
    }
    return found;
}

/* -- runs ------------------------------------------------------------------------------------- */

static bool has_line_hash(const struct buf *hashes, uint64_t index, const struct pending *p)
{
    return index < hashes->size / LINE_HASH &&
           memcmp(hashes->data + index * LINE_HASH, p->line_hash, LINE_HASH) == 0;
}

/* Whether the run has verified an identical line. Numbers before its start wrap and never match. */
static bool has_line(const struct run *r, const struct pending *p)
{
    if (p->is_seal) {
        return has_line_hash(&r->seals, p->number - r->first_seal, p);
    }
    return has_line_hash(&r->records, p->number - r->before - 1, p);
}

/* Returns the latest run of this seal's log that starts at or before the seal, or NULL. */
static struct run *run_before(const struct audit_order *o, const struct pending *seal)
{
    struct run *best = NULL;
    for (size_t i = 0; i < o->runs; i++) {
        struct run *r = o->run[i];
        if (r->first_seal <= seal->number && memcmp(r->tag, seal->tag, sizeof r->tag) == 0 &&
            (best == NULL || r->first_seal > best->first_seal)) {
            best = r;
        }
    }
    return best;
}

/* Verifies a waiting line as the run's next one, and drops it. */
static enum err feed(struct audit_order *o, struct run *r, struct pending *p)
{
    const struct bytes line = line_of(p);
    if (!p->is_seal) {
        TRY(o->cb(o->arg, &r->check, line));
    }
    TRY(checked(o, &r->check, audit_check_line(&r->check, line)));
    if (p->is_seal) {
        TRY(o->cb(o->arg, &r->check, line));
    }
    struct buf *digests = p->is_seal ? &r->seals : &r->records;
    TRY(buf_append(digests, bytes_of(p->line_hash, LINE_HASH), LIMIT_AUDIT_DIGESTS));
    drop(o, p);
    return ERR_OK;
}

/* Finds a buffered record n with any hash, preferring the last one before the seal. */
static struct pending *any_record(const struct audit_order *o,
                                  const struct pending *seal,
                                  uint64_t n)
{
    struct pending *p, *found = NULL;
    for (p = TAILQ_FIRST(&o->waiting); p != NULL; p = TAILQ_NEXT(p, arrival)) {
        if (!p->is_seal && p->number == n && (found == NULL || p->position < seal->position)) {
            found = p;
        }
    }
    return found;
}

static enum err feed_batch(struct audit_order *o,
                           struct run *r,
                           struct pending *seal,
                           const struct audit_seal *s,
                           struct pending *const *record)
{
    for (unsigned i = 0; !s->mark && i < s->hash_count; i++) {
        struct pending *p = record[i];
        if (p == NULL) {
            p = any_record(o, seal, s->count - s->hash_count + 1 + i);
        }
        if (p != NULL) {
            TRY(feed(o, r, p));
        }
    }
    return feed(o, r, seal);
}

/* Verifies as many of a run's buffered batches as possible. At the end of the input (`last`), it
 * also checks an incomplete batch, to distinguish an edited record from a missing one. */
static enum err advance(struct audit_order *o, struct run *r, bool last)
{
    struct pending *seal, *record[LIMIT_AUDIT_BATCH];
    struct audit_seal s;
    uint64_t moved = 0;
    r->stalled = false;
    while ((seal = next_seal(o, r)) != NULL && run_before(o, seal) == r) {
        TRY(audit_seal_read(line_of(seal), &s));
        const unsigned needed = s.mark ? 0 : s.hash_count;
        if ((gather(o, seal, &s, record, &moved) < needed || moved != 0) && !last) {
            r->stalled = true;
            return ERR_OK;
        }
        if (moved != 0) {
            memcpy(o->result.core, s.core, ID_SIZE);
            return report_corrupt(o, moved, "record %llu was moved from its place in the file",
                                  N(moved));
        }
        TRY(feed_batch(o, r, seal, &s, record));
    }
    return ERR_OK;
}

static enum err begin_run(struct audit_order *o, struct pending *mark, const struct audit_seal *s)
{
    if (o->runs == LIMIT_AUDIT_RUNS) {
        return ERR_TOO_LARGE;
    }
    struct run *r = calloc(1, sizeof *r);
    if (r == NULL) {
        return ERR_NOMEM;
    }
    o->run[o->runs++] = r;
    audit_check_begin(&r->check, o->identity, o->arg);
    seal_tag(s, r->tag);
    r->first_seal = s->number;
    r->before = s->count;
    TRY(buf_append(&r->mark, line_of(mark), LIMIT_AUDIT_LINE));
    TRY(feed(o, r, mark));
    return advance(o, r, false);
}

/* Discards a repeated seal and its records. A different seal with the same number is a fork. */
static enum err take_repeated_seal(struct audit_order *o, const struct run *r, struct pending *seal)
{
    struct pending *record[LIMIT_AUDIT_BATCH];
    struct audit_seal s;
    uint64_t moved = 0;
    TRY(audit_seal_read(line_of(seal), &s));
    if (!has_line(r, seal)) {
        memcpy(o->result.core, s.core, ID_SIZE);
        return report_corrupt(
            o, s.count,
            "there are two different seals %llu: the log was rolled back and diverged, or a "
            "copy of it was edited",
            N(s.number));
    }
    (void)gather(o, seal, &s, record, &moved);
    for (unsigned i = 0; !s.mark && i < s.hash_count; i++) {
        if (record[i] != NULL && has_line(r, record[i])) {
            drop(o, record[i]);
            o->result.repeated++;
        }
    }
    drop(o, seal);
    o->result.repeated++;
    return ERR_OK;
}

static enum err take_seal(struct audit_order *o, struct bytes line, bool relayed)
{
    struct audit_seal s;
    struct pending *p = NULL;
    if (audit_seal_read(line, &s) != ERR_OK) {
        return report_corrupt(
            o, o->last_record + 1,
            "the line after record %llu is neither a record nor a seal that can be read",
            N(o->last_record));
    }
    TRY(hold(o, line, &s, relayed, &p));
    o->sealed_position = o->position;
    struct run *r = run_before(o, p);
    if (r != NULL && s.number <= r->check.last.number) {
        return take_repeated_seal(o, r, p);
    }
    if (r != NULL && (s.number == r->check.last.number + 1 || (r->stalled && !s.mark))) {
        return advance(o, r, false);
    }
    if (!s.mark) {
        return ERR_OK;
    }
    return begin_run(o, p, &s);
}

/* -- input ------------------------------------------------------------------------------------ */

/* Switches to verifying a proof, and passes on the record that may have preceded its path. */
static enum err begin_proof(struct audit_order *o)
{
    const struct pending *record = TAILQ_FIRST(&o->waiting);
    o->result.proof = &o->proof;
    audit_check_begin(&o->proof.check, o->identity, o->arg);
    if (record == NULL) {
        return ERR_OK;
    }
    return audit_proof_line(&o->proof, line_of(record));
}

enum err audit_order_line(struct audit_order *o, struct bytes line, bool relayed)
{
    struct pending *p = NULL;
    const uint64_t n = audit_record_number(line);
    o->position++;
    if (o->position <= 2 && o->runs == 0 && o->result.proof == NULL && audit_proof_is_line(line)) {
        TRY(checked(o, &o->proof.check, begin_proof(o)));
    }
    if (o->result.proof != NULL) {
        return checked(o, &o->proof.check, audit_proof_line(&o->proof, line));
    }
    if (line.size >= LIMIT_AUDIT_LINE) {
        return report_corrupt(o, o->last_record + 1, "the line after record %llu is too long",
                              N(o->last_record));
    }
    if (n == 0) {
        return take_seal(o, line, relayed);
    }
    o->last_record = n;
    return hold(o, line, NULL, relayed, &p);
}

/* Records after a file's last seal are from an interrupted copy; another file may repeat them. */
void audit_order_next_file(struct audit_order *o)
{
    struct pending *p = TAILQ_LAST(&o->waiting, pending_list);
    while (p != NULL && p->position > o->sealed_position) {
        p->relayed = true;
        p = TAILQ_PREV(p, pending_list, arrival);
    }
    o->sealed_position = o->position;
    o->file++;
}

/* -- the end ---------------------------------------------------------------------------------- */

static enum err settle_seal(struct audit_order *o, struct pending *seal)
{
    struct run *r = run_before(o, seal);
    if (r == NULL) {
        memcpy(o->result.core, seal->tag + ID_SIZE, ID_SIZE);
        return report_corrupt(
            o, 0,
            "seal %llu does not start at a verifiable point: its beginning was cut off; "
            "give the file before it, too",
            N(seal->number));
    }
    /* After a gap, the run's check names the first missing record. */
    if (seal->number <= r->check.last.number) {
        return take_repeated_seal(o, r, seal);
    }
    return feed(o, r, seal);
}

static enum err settle_record(struct audit_order *o, struct pending *p)
{
    bool known = false;
    for (size_t i = 0; i < o->runs && !known; i++) {
        known = has_line(o->run[i], p);
    }
    if (!known) {
        return report_corrupt(o, p->number,
                              "record %llu has no seal: the end was cut off, the record was "
                              "added, or the log was copied while it was written",
                              N(p->number));
    }
    if (!p->relayed) {
        return report_corrupt(o, p->number, "record %llu appears twice", N(p->number));
    }
    drop(o, p);
    o->result.repeated++;
    return ERR_OK;
}

/* Handles the lines left at the end of the input, which are either repeats or corruption. */
static enum err settle(struct audit_order *o)
{
    struct pending_list seals = TAILQ_HEAD_INITIALIZER(seals);
    struct pending *p, *next;
    enum err e = ERR_OK;
    /* Handle the seals first, from a separate list, because each may remove any record. */
    for (p = TAILQ_FIRST(&o->waiting); p != NULL; p = next) {
        next = TAILQ_NEXT(p, arrival);
        if (p->is_seal) {
            TAILQ_REMOVE(&o->waiting, p, arrival);
            TAILQ_INSERT_TAIL(&seals, p, arrival);
        }
    }
    while ((p = TAILQ_FIRST(&seals)) != NULL) {
        TAILQ_REMOVE(&seals, p, arrival);
        TAILQ_INSERT_TAIL(&o->waiting, p, arrival);
        if (e == ERR_OK) {
            e = settle_seal(o, p);
        }
    }
    while (e == ERR_OK && (p = TAILQ_FIRST(&o->waiting)) != NULL) {
        e = settle_record(o, p); // NOLINT(clang-analyzer-unix.Malloc): drop unlinks it
    }
    return e;
}

static int by_log_and_seal(const void *a, const void *b)
{
    const struct run *x = *(struct run *const *)a, *y = *(struct run *const *)b;
    const int by_log = memcmp(x->tag, y->tag, sizeof x->tag);
    if (by_log != 0) {
        return by_log;
    }
    return (x->first_seal > y->first_seal) - (x->first_seal < y->first_seal);
}

/* Joins each log's runs into one span. A run's mark must be the previous run's next seal. */
static enum err join_runs(struct audit_order *o)
{
    o->result.span = o->spans = calloc(o->runs, sizeof *o->spans);
    if (o->spans == NULL) {
        return ERR_NOMEM;
    }
    qsort(o->run, o->runs, sizeof o->run[0], by_log_and_seal); // NOLINT(bugprone-sizeof-expression)
    for (size_t i = 0; i < o->runs; i++) {
        struct run *r = o->run[i], *before = i == 0 ? NULL : o->run[i - 1];
        TRY(checked(o, &r->check, audit_check_end(&r->check)));
        const bool joins = before != NULL && memcmp(before->tag, r->tag, sizeof r->tag) == 0;
        struct audit_check *c = joins ? &before->check : NULL;
        if (joins) {
            TRY(checked(o, c, audit_check_line(c, buf_bytes(&r->mark))));
        } else {
            o->spans[o->result.spans++].before = r->before;
        }
        struct audit_span *span = &o->spans[o->result.spans - 1];
        memcpy(span->core, r->check.last.core, ID_SIZE);
        memcpy(span->log, r->check.last.log, ID_SIZE);
        memcpy(span->time, r->check.last.time, sizeof span->time);
        span->count = r->check.last.count;
    }
    return ERR_OK;
}

enum err audit_order_end(struct audit_order *o)
{
    if (o->result.proof != NULL) {
        return checked(o, &o->proof.check, audit_proof_end(&o->proof));
    }
    audit_order_next_file(o);
    for (size_t i = 0; i < o->runs; i++) {
        TRY(advance(o, o->run[i], false));
    }
    for (size_t i = 0; i < o->runs; i++) {
        TRY(advance(o, o->run[i], true));
    }
    TRY(settle(o));
    if (o->runs == 0) {
        return report_corrupt(o, 0, "there is no seal");
    }
    return join_runs(o);
}

/* -- opening and closing -- */

const struct audit_order_result *audit_order_result(const struct audit_order *o)
{
    return &o->result;
}

enum err audit_order_open(audit_identity_cb identity,
                          audit_order_cb cb,
                          void *arg,
                          struct audit_order **out)
{
    struct audit_order *o = calloc(1, sizeof *o);
    if (o == NULL) {
        return ERR_NOMEM;
    }
    o->identity = identity;
    o->cb = cb;
    o->arg = arg;
    TAILQ_INIT(&o->waiting);
    *out = o;
    return ERR_OK;
}

void audit_order_close(struct audit_order *o)
{
    if (o == NULL) {
        return;
    }
    for (struct pending *p = TAILQ_FIRST(&o->waiting), *next; p != NULL; p = next) {
        next = TAILQ_NEXT(p, arrival);
        free(p);
    }
    for (size_t i = 0; i < o->runs; i++) {
        buf_drop(&o->run[i]->mark);
        buf_drop(&o->run[i]->records);
        buf_drop(&o->run[i]->seals);
        free(o->run[i]);
    }
    free(o->spans);
    free(o);
}
