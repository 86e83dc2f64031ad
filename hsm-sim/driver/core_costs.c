/* SPDX-License-Identifier: Apache-2.0 */
/* Classifies core calls and keeps a moving average of each class's cost. */
#include "hsm-sim/driver/core_costs.h"

#include "base/checksum.h"
#include "hsm-sim/limits.h"
#include "proto/inputs.h"
#include "proto/key/mechanism.h"
#include "proto/key/pkcs11_numbers.h"
#include "proto/stc/message.h"
#include "proto/module.h"

/* A key's size in steps of 16 bytes tells curves and moduli apart. */
#define KEY_STEP 16u
#define MEAN_OF 8
/* Maximum sizes of replies with new objects, excluding the attributes from templates. */
#define SECRET_REPLY 1792u
#define EC_PAIR_REPLY 3072u

static unsigned magnitude(size_t size)
{
    unsigned bits = 0;
    while (size > 0) {
        size >>= 1;
        bits++;
    }
    return bits;
}

unsigned core_costs_class(const struct core_request *r)
{
    uint64_t mix = r->command;
    mix = mix * HASH_FACTOR + r->mechanism;
    mix = mix * HASH_FACTOR + inputs_key_size(r) / KEY_STEP;
    mix = mix * HASH_FACTOR + magnitude(r->section[CORE_IN(SIGN, parameter)].size +
                                        r->section[CORE_IN(SIGN, data)].size +
                                        r->section[CORE_IN(SIGN, inputs)].size + r->sealed.size);
    if (inputs_are_in(r)) {
        mix = mix * HASH_FACTOR + magnitude(inputs_count(r));
    }
    mix *= HASH_FACTOR;
    return (unsigned)(mix >> 32) % CORE_COSTS_CLASSES;
}

uint32_t core_costs_expect(const struct core_costs *c, unsigned class)
{
    if (c->ns[class] != 0) {
        return c->ns[class];
    }
    return UINT32_C(1000) * LIMIT_CORE_BATCHED_US;
}

void core_costs_learn(struct core_costs *c, unsigned class, uint32_t ns)
{
    const uint32_t before = c->ns[class];
    const int64_t step = ((int64_t)ns - before) / MEAN_OF;
    c->ns[class] = before == 0 ? ns : (uint32_t)(before + step);
}

/* Bounds the reply with a new secret key or EC pair, or returns 0 for other requests. These
 * should fit small slots, because a ring has too few large ones to fill a multi-buffer batch.
 * Template attributes return twice, sealed and in clear. A base key may hold a template too. */
static size_t objects_size(const struct core_request *r)
{
    if (r->command == CORE_DERIVE) {
        return SECRET_REPLY + 2 * (r->section[CORE_IN(DERIVE, blob)].size +
                                   r->section[CORE_IN(DERIVE, template)].size + r->sealed.size);
    }
    if (r->command == CORE_GENERATE_KEY) {
        return SECRET_REPLY +
               2 * (r->section[CORE_IN(GENERATE_KEY, template)].size + r->sealed.size);
    }
    if (r->command == CORE_GENERATE_PAIR && r->mechanism == CKM_EC_KEY_PAIR_GEN) {
        return EC_PAIR_REPLY +
               2 * (r->section[CORE_IN(GENERATE_PAIR, public_template)].size +
                    r->section[CORE_IN(GENERATE_PAIR, private_template)].size + r->sealed.size);
    }
    return 0;
}

size_t core_costs_reply_size(const struct core_command_row *row, const struct core_request *request)
{
    static const bool may_be_large[] = {
        [CORE_LEAVES_BLOB] = true,      [CORE_LEAVES_INVITE] = true,
        [CORE_LEAVES_HANDSHAKE] = true, [CORE_LEAVES_RANDOM] = false,
        [CORE_LEAVES_REVEALED] = true,  [CORE_LEAVES_CONTINUATION] = false,
        [CORE_LEAVES_RECORDS] = true,
    };
    const size_t head = CORE_REPLY_HEAD + (request->sealed.size > 0 ? STC_REPLY_OVERHEAD : 0);
    if (row->leaves == CORE_LEAVES_RANDOM && request->number <= LIMIT_DATA) {
        return head + (size_t)request->number;
    }
    if (request->command == CORE_MODULE_CALL) {
        if (module_reply_is_large(request->number, request->section[CORE_IN(MODULE_CALL, state)])) {
            return LIMIT_RING_LARGE;
        }
        return LIMIT_RING_SMALL;
    }
    if (inputs_are_in(request)) {
        const size_t size = request->section[CORE_IN(SIGN, inputs)].size + request->sealed.size;
        return head + input_results_space(size, inputs_count(request));
    }
    if (row->leaves == CORE_LEAVES_SIGNATURE) {
        return head + mechanism_max_signature(request->mechanism);
    }
    if (row->leaves == CORE_LEAVES_CIPHERTEXT && row->runs == CORE_RUNS_KEYMGR) {
        return LIMIT_RING_LARGE; /* a backup's header is larger than its request */
    }
    const size_t objects = objects_size(request);
    if (objects > 0 && head + objects <= LIMIT_RING_SMALL) {
        return head + objects;
    }
    if (may_be_large[row->leaves]) {
        return LIMIT_RING_LARGE;
    }
    return CORE_REPLY_HEAD;
}
