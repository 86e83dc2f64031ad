/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes and parses the messages between the agent and a process. Pure. */
#include "proto/agent.h"

#include "base/codec.h"
#include "proto/key/mechanism.h"
#include "proto/key/pqc.h"

/* A core counts padding errors against the login, so one process could use up the allowance of
 * all. SLH-DSA is too slow to be repeated. */
bool agent_carries(const struct agent_request *call)
{
    const struct mechanism_row *row = mechanism_find(call->mechanism);
    return call->kind < AGENT_TICKET && row != NULL &&
           input_size(&call->input) <= LIMIT_INPUT_BYTES &&
           (call->kind == AGENT_VERIFY || call->input.signature.size == 0) &&
           !(call->kind == AGENT_DECRYPT && row->result == RESULT_PADDED) &&
           (mechanism_needs(call->mechanism) & PQC_SLH_DSA) == 0;
}

static void write_position(struct byte_writer *w, const struct agent_position *p)
{
    write_bytes(w, p->epoch, ID_SIZE);
    write_u64(w, p->index);
}

static void read_position(struct byte_reader *r, struct agent_position *out)
{
    read_bytes(r, out->epoch, ID_SIZE);
    out->index = read_u64(r);
}

size_t agent_request_encode(const struct agent_request *r, uint8_t out[AGENT_MESSAGE])
{
    struct byte_writer w = writer_of(out, AGENT_MESSAGE);
    write_u8(&w, (uint8_t)r->kind);
    if (r->kind == AGENT_TICKET) {
        write_bytes(&w, r->cluster_id, ID_SIZE);
        write_bytes(&w, r->client, DIGEST_SIZE);
        write_bytes(&w, r->keyring_id, ID_SIZE);
        write_span(&w, r->ticket);
    } else {
        write_u64(&w, r->mechanism);
        write_bytes(&w, r->object_id, ID_SIZE);
        write_position(&w, &r->position);
        input_encode(&r->input, write_reserve(&w, input_size(&r->input)));
    }
    return AGENT_MESSAGE - w.left;
}

static enum err read_ticket(struct byte_reader *r, struct agent_request *out)
{
    out->cluster_id = read_span(r, ID_SIZE).data;
    out->client = read_span(r, DIGEST_SIZE).data;
    out->keyring_id = read_span(r, ID_SIZE).data;
    out->ticket = read_span(r, r->left);
    REQUIRE(!r->bad && out->ticket.size > 0 && out->ticket.size <= AGENT_TICKET_BYTES,
            ERR_MALFORMED);
    return ERR_OK;
}

enum err agent_request_decode(struct bytes in, struct agent_request *out)
{
    struct byte_reader r = reader_of(in);
    struct input inputs[LIMIT_INPUTS];
    const uint8_t kind = read_u8(&r);
    REQUIRE(kind <= AGENT_TICKET, ERR_MALFORMED);
    *out = (struct agent_request){ .kind = (enum agent_kind)kind };
    if (kind == AGENT_TICKET) {
        return read_ticket(&r, out);
    }
    out->mechanism = read_u64(&r);
    out->object_id = read_span(&r, ID_SIZE).data;
    read_position(&r, &out->position);
    TRY(inputs_decode(read_span(&r, r.left), 1, inputs));
    out->input = inputs[0];
    REQUIRE(reader_done(&r) && agent_carries(out), ERR_MALFORMED);
    return ERR_OK;
}

size_t agent_answer_encode(const struct agent_answer *a, uint8_t out[AGENT_MESSAGE])
{
    struct byte_writer w = writer_of(out, AGENT_MESSAGE);
    write_u8(&w, (uint8_t)a->verdict);
    write_u16(&w, (uint16_t)a->error);
    write_u8(&w, a->states_cause);
    write_position(&w, &a->position);
    write_span(&w, a->data);
    return AGENT_MESSAGE - w.left;
}

enum err agent_answer_decode(struct bytes in, struct agent_answer *out)
{
    struct byte_reader r = reader_of(in);
    const uint8_t verdict = read_u8(&r);
    const uint16_t error = read_u16(&r);
    const uint8_t states_cause = read_u8(&r);
    read_position(&r, &out->position);
    out->data = read_span(&r, r.left);
    REQUIRE(reader_done(&r) && verdict < AGENT_VERDICTS && error < ERR_COUNT && states_cause <= 1,
            ERR_MALFORMED);
    out->verdict = (enum agent_verdict)verdict;
    out->error = (enum err)error;
    out->states_cause = states_cause == 1;
    return ERR_OK;
}

struct bytes agent_cell_take(struct agent_cell *cell, uint8_t copy[AGENT_MESSAGE])
{
    const uint32_t size = atomic_load(&cell->size);
    if (size > AGENT_MESSAGE) {
        return bytes_of(copy, 0);
    }
    memcpy(copy, cell->message, size);
    bytes_wipe(cell->message, size); /* also keeps the compiler from reading the cell again */
    return bytes_of(copy, size);
}
