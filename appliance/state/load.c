/* SPDX-License-Identifier: Apache-2.0 */
/* Samples, encodes and sums the load history. */
#include "appliance/state/load.h"

#include "appliance/limits.h"
#include "appliance/state/counts.h"

#define ENCODED ((size_t)32)

void load_sample(struct counts *c, uint64_t now_s)
{
    struct load_step now = { .number = now_s / LIMIT_LOAD_STEP_S };
    struct load_step *step = &c->load.step[now.number % LIMIT_LOAD_STEPS];
    for (unsigned i = 0; i < COUNTS_KINDS * COUNTS_STRICT; i++) {
        const unsigned kind = i / COUNTS_STRICT, strict = i % COUNTS_STRICT;
        const uint64_t answered = counts_answered(c, kind, strict);
        now.operations += answered;
        /* Lag is not counted as an error: it is normal after a write, and clients retry. */
        now.errors += answered - counts_read(&c->request[kind][strict][ERR_OK]) -
                      counts_read(&c->request[kind][strict][ERR_LAGGING]) -
                      counts_read(&c->request[kind][strict][ERR_TICKET_LATE]);
        now.time_ns += counts_read(&c->times[kind][strict].sum_ns);
    }
    if (step->number != now.number) {
        *step = (struct load_step){ .number = now.number };
    }
    step->operations += now.operations - c->load.total.operations;
    step->errors += now.errors - c->load.total.errors;
    step->time_ns += now.time_ns - c->load.total.time_ns;
    c->load.total = now;
}

enum err load_encode(const struct counts *c, struct buf *out)
{
    uint8_t all[LIMIT_LOAD_STEPS][ENCODED];
    if (c == NULL) {
        return ERR_NOTFOUND;
    }
    for (size_t i = 0; i < LIMIT_LOAD_STEPS; i++) {
        const struct load_step *step = &c->load.step[i];
        put_u64(all[i], step->number);
        put_u64(all[i] + 8, step->operations);
        put_u64(all[i] + 16, step->errors);
        put_u64(all[i] + 24, step->time_ns);
    }
    return buf_append(out, bytes_of(all, sizeof all), LIMIT_FRAME_ADMIN);
}

enum err load_add(struct load_sum *sum, struct bytes encoded)
{
    if (encoded.size != LIMIT_LOAD_STEPS * ENCODED) {
        return ERR_MALFORMED;
    }
    for (size_t at = 0; at < encoded.size; at += ENCODED) {
        const uint8_t *step = encoded.data + at;
        const uint64_t i = get_u64(step) - sum->first;
        if (i < LIMIT_LOAD_STEPS) {
            sum->step[i].operations += get_u64(step + 8);
            sum->step[i].errors += get_u64(step + 16);
            sum->step[i].time_ns += get_u64(step + 24);
            sum->members[i]++;
        }
    }
    return ERR_OK;
}
