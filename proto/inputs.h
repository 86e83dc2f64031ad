/* SPDX-License-Identifier: Apache-2.0 */
/* The format of a combined request: one SIGN, VERIFY, ENCRYPT or DECRYPT with several inputs for
 * the same mechanism (docs/internals/load-balancing.md). Integers are little-endian.
 *
 *   inputs   for each: u16 sizes of parameter, data and signature, and then their bytes
 *   keys     for each input: u16 size and a sealed key, or INPUT_SAME_KEY to repeat the last one
 *   results  u8 how many such inputs the core takes at once; for each: u16 error, u16 size, bytes
 *
 * The bytes of a failed input are its u64 policy_denial(). There may be fewer results than inputs:
 * the core has not run the remaining ones. ERR_TOO_LARGE for the whole request means that it has
 * run none, and that they must be sent singly.
 *
 * The inputs share the request's key, unless it is *mixed*: then the client names a stored key for
 * each input, and the daemon looks them up for the core, leaving empty those that it lacks. In a
 * mixed request, ERR_TOO_LARGE as one input's result means that this input must be sent singly.
 * So only a single request ever reports that a key is missing or cannot be opened. */
#ifndef RINGKEEP_PROTO_INPUTS_H
#define RINGKEEP_PROTO_INPUTS_H

#include "proto/core.h"

#define INPUT_HEAD 6u
#define INPUT_RESULT_HEAD 4u
#define INPUT_DENIAL 8u
#define INPUT_KEY_HEAD 2u
#define INPUT_SAME_KEY UINT16_MAX

struct input {
    struct bytes parameter, data, signature;
};
struct input_result {
    enum err error;
    struct bytes data; /* empty after an error */
    uint64_t denial;
};
struct input_results {
    unsigned count, limit;
    struct input_result of[LIMIT_INPUTS];
};

static inline size_t input_size(const struct input *in)
{
    return INPUT_HEAD + in->parameter.size + in->data.size + in->signature.size;
}
/* Writes input_size bytes, which must be at most LIMIT_INPUT_BYTES. */
void input_encode(const struct input *in, uint8_t *out);
/* Reads exactly `count` inputs, which point into `list`. ERR_MALFORMED. */
enum err inputs_decode(struct bytes list, uint64_t count, struct input out[LIMIT_INPUTS]) MUST_USE;

/* Appends an input's key, or INPUT_SAME_KEY if `blob` is NULL. A key that would leave no space for
 * the other inputs' sizes is left empty. ERR_NOMEM. */
enum err input_key_append(struct buf *list, const struct bytes *blob) MUST_USE;
/* Reads exactly `count` keys, which point into `list`. ERR_MALFORMED. */
enum err input_keys_decode(struct bytes list,
                           unsigned count,
                           struct bytes out[LIMIT_INPUTS]) MUST_USE;

/* Completes a result whose data is already at out + INPUT_RESULT_HEAD, and returns its size. */
size_t input_result_encode(const struct input_result *r, uint8_t *out);
/* Reads from 1 to `count` results, which point into `list`. ERR_PROTOCOL. */
enum err input_results_decode(struct bytes list,
                              unsigned count,
                              struct input_results *out) MUST_USE;
/* Returns the space for the results of a request. Short inputs need only a small ring slot. */
size_t input_results_space(size_t inputs_size, unsigned count);

/* Whether a core request is combined. Its `number` is then the count of inputs. */
static inline bool inputs_are_in(const struct core_request *r)
{
    return r->command >= CORE_SIGN && r->command <= CORE_DECRYPT &&
           (r->number != 0 || r->section[CORE_IN(SIGN, inputs)].size > 0 ||
            r->section[CORE_IN(SIGN, keys)].size > 0);
}
static inline bool inputs_are_mixed(const struct core_request *r)
{
    return inputs_are_in(r) && r->section[CORE_IN(SIGN, keys)].size > 0;
}
/* Returns the size of a request's sealed key, or of the first of a mixed request's keys. */
size_t inputs_key_size(const struct core_request *r);
/* Returns how many of its client's calls a core request stands for. */
static inline unsigned inputs_count(const struct core_request *r)
{
    if (!inputs_are_in(r) || r->number == 0 || r->number > LIMIT_INPUTS) {
        return 1;
    }
    return (unsigned)r->number;
}
/* Whether a client sends the inputs singly after this error of the whole request. Any one input may
 * have ended a worker, and the others must not share that error. */
static inline bool inputs_return_singly(enum err e)
{
    return e == ERR_TOO_LARGE || e == ERR_WORKER_DIED || e == ERR_QUARANTINED;
}
/* Whether an input with this result has not run, and must be sent singly. */
static inline bool input_is_declined(bool mixed, enum err e)
{
    return mixed && e == ERR_TOO_LARGE;
}
/* The reply's `number` holds the count of successes, and from this bit on that of failures. The
 * daemon can read it even if the results pass through a Secure Trusted Channel. */
#define INPUTS_FAILED_SHIFT 8u

#endif
