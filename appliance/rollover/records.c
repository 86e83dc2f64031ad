/* SPDX-License-Identifier: Apache-2.0 */
/* The leader's rollover work for each keyring: counting its objects by SMK (the census), and then
 * resealing its record. The next survey of the keyrings queues any failed step again. */
#include <stdlib.h>
#include <string.h>

#include "appliance/rollover/internal.h"

#include <command.pb-c.h>

#include "appliance/limits.h"
#include "proto/wire.h"

void rollover_records_consider(struct rollover *s, const Ringkeep__KeyringRow *k)
{
    const Ringkeep__KeyringCensus *census = rollover_census(s->cluster, k);
    const bool counted = census != NULL && !census->has_cursor;
    struct rollover_queue *q = counted ? &s->records : &s->census;
    if (q->count < ROLLOVER_ROWS && (!counted || census->review_s <= clock_wall_s(s->a->clock))) {
        memcpy(q->id[q->count++], k->keyring_id.data, ID_SIZE);
    }
}

static void on_counted(void *arg, enum err e, const struct outcome *outcome)
{
    struct rollover *s = arg;
    if (rollover_resumes(s)) {
        s->census.running--;
        if (rollover_note(s, e, outcome) == ERR_OK) {
            s->census.next += (size_t)outcome->number;
        } else {
            s->census.next += s->census.count;
        }
    }
}

static void count_next(struct rollover *s)
{
    struct rollover_queue *q = &s->census;
    Ringkeep__SmkCensus m = RINGKEEP__SMK_CENSUS__INIT;
    const size_t left = q->count - q->next;
    m.keyring_ids = wire_data(
        bytes_of(q->id + q->next,
                 ID_SIZE * (left < LIMIT_ROLLOVER_KEYRINGS ? left : LIMIT_ROLLOVER_KEYRINGS)));
    if (rollover_note(s, rollover_send(s, RINGKEEP__COMMAND__OP_SMK_CENSUS, &m, on_counted, s),
                      NULL) == ERR_OK) {
        q->running++;
    } else {
        q->next = q->count;
    }
}

struct call {
    struct rollover *s;
    uint32_t needed;
};

static void on_stored(void *arg, enum err e, const struct outcome *outcome)
{
    struct rollover *s = arg;
    if (rollover_resumes(s)) {
        s->records.running--;
        (void)rollover_note(s, e, outcome);
    }
}

static void on_resealed(void *arg, enum err e, const struct core_reply *reply)
{
    const struct call c = *(struct call *)arg;
    Ringkeep__SmkRecord m = RINGKEEP__SMK_RECORD__INIT;
    free(arg);
    if (!rollover_resumes(c.s)) {
        return;
    }
    if (e == ERR_OK) {
        m.record = wire_data(reply->section[CORE_OUT(ROLLOVER_RECORD, record)]);
        m.dropped = wire_data(reply->section[CORE_OUT(ROLLOVER_RECORD, dropped)]);
        m.needed = c.needed;
        m.review_s = reply->number;
        e = rollover_send(c.s, RINGKEEP__COMMAND__OP_SMK_RECORD, &m, on_stored, c.s);
    }
    if (rollover_note(c.s, e, NULL) != ERR_OK) {
        c.s->records.running--;
    }
}

static enum err reseal(struct rollover *s, const uint8_t keyring_id[ID_SIZE])
{
    ROLLOVER_KEYRING_SCOPED k = { 0 };
    uint8_t needed[LIMIT_ROLLOVER_SMKS][ID_SIZE];
    TRY(rollover_keyring_get(s->view, bytes_of(keyring_id, ID_SIZE), &k));
    const uint32_t count = rollover_needed(rollover_census(s->cluster, k.row), needed);
    const struct core_request q = { .command = CORE_ROLLOVER_RECORD,
                                    .section = { wire_bytes(k.row->record),
                                                 bytes_of(needed, (size_t)count * ID_SIZE) } };
    struct call *c = malloc(sizeof *c);
    if (c == NULL) {
        return ERR_NOMEM;
    }
    *c = (struct call){ s, count };
    const enum err e = rollover_ask(s, &q, on_resealed, c);
    if (e != ERR_OK) {
        free(c);
    }
    return e;
}

static bool has_next(const struct rollover *s, struct rollover_queue *q, unsigned max_running)
{
    const bool more = s->leads && q->next < q->count;
    if (!more && q->running == 0) {
        q->next = q->count = 0;
    }
    return more && q->running < max_running;
}

void rollover_records_round(struct rollover *s)
{
    struct rollover_queue *q = &s->records;
    if (has_next(s, &s->census, 1)) {
        count_next(s);
    }
    while (has_next(s, q, LIMIT_ROLLOVER_RECORDS)) {
        if (rollover_note(s, reseal(s, q->id[q->next++]), NULL) == ERR_OK) {
            q->running++;
        }
    }
}
