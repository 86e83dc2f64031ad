/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes what the agent and a process read from their shared cell. The first four bytes are the
 * size that the cell claims. Whatever a parser accepts has exactly one encoding. */
#include "proto/agent.h"
#include "proto/key/pkcs11_numbers.h"
#include "tests/fuzz/fuzz.h"

static void check_request(struct bytes message)
{
    struct agent_request r;
    uint8_t again[AGENT_MESSAGE];
    if (agent_request_decode(message, &r) != ERR_OK) {
        return;
    }
    fuzz_must(r.kind == AGENT_TICKET ? r.ticket.size <= AGENT_TICKET_BYTES : agent_carries(&r),
              "a request is within its limits");
    fuzz_must(bytes_equal(bytes_of(again, agent_request_encode(&r, again)), message),
              "a request has one encoding");
}

static void check_answer(struct bytes message)
{
    struct agent_answer a;
    uint8_t again[AGENT_MESSAGE];
    if (agent_answer_decode(message, &a) != ERR_OK) {
        return;
    }
    fuzz_must(a.verdict < AGENT_VERDICTS && a.error < ERR_COUNT, "a known verdict and error");
    fuzz_must(bytes_equal(bytes_of(again, agent_answer_encode(&a, again)), message),
              "an answer has one encoding");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct fuzz_input in = fuzz_open(data, size);
    struct agent_cell cell = { .size = fuzz_u16(&in) };
    uint8_t copy[AGENT_MESSAGE];
    cell.size += (uint32_t)fuzz_u16(&in) << 16;
    bytes_copy(cell.message, fuzz_bytes(&in, AGENT_MESSAGE));
    const struct bytes message = agent_cell_take(&cell, copy);
    fuzz_must(bytes_all_zero(bytes_of(cell.message, message.size)), "a taken message is wiped");
    check_request(message);
    check_answer(message);
    return 0;
}

static void seed(const char *name, uint8_t *cell, size_t size)
{
    put_u32(cell, (uint32_t)size);
    fuzz_seed(name, bytes_of(cell, 4 + size));
}

void fuzz_seeds(void)
{
    static const uint8_t id[DIGEST_SIZE] = { 1 };
    const struct bytes data = bytes_of(id, sizeof id);
    const struct agent_request ticket = {
        .kind = AGENT_TICKET, .cluster_id = id, .client = id, .keyring_id = id, .ticket = data
    };
    const struct agent_request call = {
        .kind = AGENT_VERIFY, .mechanism = CKM_ECDSA, .object_id = id, .input = { data, data, data }
    };
    const struct agent_answer answer = { .error = ERR_POLICY, .data = data };
    uint8_t cell[4 + AGENT_MESSAGE];
    seed("ticket", cell, agent_request_encode(&ticket, cell + 4));
    seed("call", cell, agent_request_encode(&call, cell + 4));
    seed("answer", cell, agent_answer_encode(&answer, cell + 4));
}
