/* SPDX-License-Identifier: Apache-2.0 */
/* The messages between a worker and a module process. The two take turns, one packet each, and a
 * packet holds several messages. The worker trusts none of them.
 *
 * A call takes these steps:
 *
 * 1. The daemon sends MODULE_CALL with the keys and the sealed state
 *    (appliance/object/module_call.c).
 * 2. The worker queues the call and serves other requests. If no process has the module, it asks
 *    the launcher for one, and fetches the code from the key manager's cache. On a miss it
 *    replies MODULE_RETRY, and the daemon supplies the code.
 * 3. The process receives up to 32 calls of one client in one packet, and returns their results
 *    in one. It resets memory and globals after each. A request to the core ends a packet early.
 * 4. The worker computes final signatures in multi-buffer batches, and seals the new state.
 * 5. The daemon commits the state with `ObjectsCreate`, conditional on the old state's handle,
 *    and then replies. It first fetches a state that has outgrown the call's ring slot with
 *    MODULE_COLLECT.
 *
 * If a process dies with several calls, each runs again alone. The launcher kills a worker's
 * module processes whenever that worker ends, which includes a tamper event. */
#ifndef RINGKEEP_HSM_SIM_BOUNDARY_MODULE_MESSAGE_H
#define RINGKEEP_HSM_SIM_BOUNDARY_MODULE_MESSAGE_H

#include "base/bytes.h"
#include "hsm-sim/limits.h"

enum module_kind {
    /* To the process. */
    MODULE_LOAD,   /* data: code; number: fuel; wide: pages of memory */
    MODULE_CALL,   /* data: input; extra: state; key: key count; number: output limit; wide: time */
    MODULE_ANSWER, /* answers a request; number: enum err */
    /* Results, one for each LOAD or CALL. extra: the new state. */
    MODULE_DONE,        /* data: output */
    MODULE_SIGN_RESULT, /* as MODULE_SIGN; the signature is the output */
    MODULE_REFUSED,     /* data: the reason */
    MODULE_FAILED,      /* data: the cause */
    /* Requests, only at the end of a packet. wide: mechanism. */
    MODULE_SIGN,
    MODULE_VERIFY, /* extra: signature */
    MODULE_ENCRYPT,
    MODULE_DECRYPT,
    MODULE_DIGEST,
    MODULE_RANDOM, /* number: size */
    MODULE_AUDIT,
    MODULE_KINDS
};
enum module_flag { MODULE_READS = 1, MODULE_WRITES = 2 };

struct module_message {
    uint8_t kind, flags, key;
    uint32_t number;
    uint64_t wide;
    struct bytes parameter, data, extra; /* borrowed */
};
#define MODULE_HEAD 28u
#define MODULE_MESSAGE_MAX (MODULE_HEAD + 3u * LIMIT_MODULE_DATA) /* LOAD may be larger */

struct module_packet {
    size_t size;
    uint8_t data[LIMIT_MODULE_PACKET];
};

static inline bool module_packet_has_space(const struct module_packet *p)
{
    return p->size + MODULE_MESSAGE_MAX <= sizeof p->data;
}
/* Appends a message, which must fit. */
void module_packet_put(struct module_packet *p, const struct module_message *m);
void module_packet_wipe(struct module_packet *p);
/* Takes the first message off *rest. False: it is malformed or exceeds a limit. */
bool module_message_next(struct bytes *rest, struct module_message *out);

#endif
