/* SPDX-License-Identifier: Apache-2.0 */
/* What `ringkeep agent` shares with an application's processes (docs/operations/agent.md).
 *
 * A process connects once for each login. The agent sends it the byte AGENT_VERSION with two
 * descriptors of sealed memory: the board, which all processes read, and a cell of its own. The
 * process sends only single bytes, which wake the agent.
 *
 * The process first presents its ticket, which the agent has a core open. The core names the
 * ticket's *scope*, and the agent then carries the process's calls for up to AGENT_LEASE_MS, in a
 * session of some ticket with the same scope. Whatever ends one such ticket early ends them all, so
 * the cluster refuses a carried call exactly when it would refuse the process's own.
 *
 * Integers are little-endian. A cell holds a request, and then its answer.
 *
 *   ticket  u8 AGENT_TICKET, cluster id 16, hash of the client's key 32, keyring id 16, the ticket
 *   call    u8 operation, u64 mechanism, object id 16, position, one input (proto/inputs.h)
 *   answer  u8 verdict, u16 error, u8 whether the text states the cause, position, result or text
 *
 * A position is a recovery epoch and a u64 log index: the newest state that its sender has seen. */
#ifndef RINGKEEP_PROTO_AGENT_H
#define RINGKEEP_PROTO_AGENT_H

#include <stdatomic.h>

#include "base/crypt/digest.h"
#include "proto/inputs.h"

#define AGENT_SOCKET "agent.sock"
#define AGENT_VERSION 1u
#define AGENT_SCOPE DIGEST_SIZE
#define AGENT_SCOPE_S 900u /* a ticket with a scope outlasts a lease, also by another clock */
#define AGENT_LEASE_MS 10000u
#define AGENT_TICK_MS 20u   /* a busy agent changes the board's `beat` this often */
#define AGENT_CALL_MS 2000u /* the agent gives up on the members after this time */
#define AGENT_MESSAGE 8000u
#define AGENT_TICKET_BYTES 512u

enum { AGENT_FD_BOARD, AGENT_FD_CELL, AGENT_FDS };

/* Only the agent can write it. */
struct agent_board {
    _Atomic uint32_t crowded; /* enough processes are calling to gain from the agent */
    _Atomic uint32_t asleep;  /* a process must wake the agent after it has asked */
    _Atomic uint32_t beat;
    _Atomic uint32_t carried; /* counts the calls that the cluster has answered */
};

struct agent_cell {
    _Atomic uint32_t pulse;    /* rises as a call begins and ends, also on the direct path */
    _Atomic uint32_t asked;    /* the process raises it once its request is complete */
    _Atomic uint32_t answered; /* the agent then sets it to the same number, and wakes it */
    _Atomic uint32_t size;
    uint8_t message[AGENT_MESSAGE];
};

struct agent_position {
    uint8_t epoch[ID_SIZE];
    uint64_t index;
};

/* The first four are the values of enum ringkeep_operation. */
enum agent_kind { AGENT_SIGN, AGENT_VERIFY, AGENT_ENCRYPT, AGENT_DECRYPT, AGENT_TICKET };

/* Decoded messages point into their input. */
struct agent_request {
    enum agent_kind kind;
    const uint8_t *cluster_id, *client, *keyring_id; /* these four belong to AGENT_TICKET */
    struct bytes ticket;
    uint64_t mechanism;
    const uint8_t *object_id;
    struct agent_position position;
    struct input input;
};

/* After any verdict but the first, the process calls the members itself. */
enum agent_verdict {
    AGENT_DONE,     /* the ticket is accepted, or this is the cluster's answer to the call */
    AGENT_NO_LEASE, /* the process must present its ticket again */
    AGENT_BEHIND,   /* it has seen a newer state; presenting its ticket updates the agent */
    AGENT_DECLINED,
    AGENT_VERDICTS
};

struct agent_answer {
    enum agent_verdict verdict;
    enum err error;
    bool states_cause;
    struct agent_position position;
    struct bytes data;
};

/* Whether a call may travel under another login of the same scope, and may be repeated. */
bool agent_carries(const struct agent_request *call);

/* The encoders return the size. A call must pass agent_carries, and an answer's data must have at
 * most AGENT_ANSWER_BYTES. */
#define AGENT_ANSWER_BYTES (AGENT_MESSAGE - 4u - ID_SIZE - 8u)
size_t agent_request_encode(const struct agent_request *r, uint8_t out[AGENT_MESSAGE]);
size_t agent_answer_encode(const struct agent_answer *a, uint8_t out[AGENT_MESSAGE]);
/* ERR_MALFORMED, also for a call that the agent does not carry. */
enum err agent_request_decode(struct bytes in, struct agent_request *out) MUST_USE;
enum err agent_answer_decode(struct bytes in, struct agent_answer *out) MUST_USE;

/* Copies the cell's message, which the other side can change at any time, and wipes it there.
 * Returns the copy, which is empty if the size is impossible. */
struct bytes agent_cell_take(struct agent_cell *cell, uint8_t copy[AGENT_MESSAGE]);

#endif
