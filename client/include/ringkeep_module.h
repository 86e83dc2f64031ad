/* SPDX-License-Identifier: Apache-2.0 */
/* libringkeep: calls of functionality modules (docs/operations/modules.md). To write a module, use
 * ringkeep_fm.h. */
#ifndef RINGKEEP_MODULE_H
#define RINGKEEP_MODULE_H

#include "ringkeep.h"

#ifdef __cplusplus
extern "C" {
#endif

#define RINGKEEP_MODULE_DATA 16384u /* maximum size of the input, and of the output */
#define RINGKEEP_MODULE_KEYS 4u
#define RINGKEEP_CKA_MODULE 0xd24b0070u /* binds a key permanently to the named module */
#define RINGKEEP_ERR_MODULE_ABSENT 163
#define RINGKEEP_ERR_MODULE_REFUSED 164 /* ringkeep_last_text has the module's reason */
#define RINGKEEP_ERR_MODULE_FAILED 165  /* a trap or an exceeded limit; see ringkeep_last_text */
#define RINGKEEP_ERR_KEY_BOUND 167

struct ringkeep_module_request {
    const char *module;
    const void *input;
    size_t input_size;
    const uint8_t
        *key_ids; /* 16-byte ids of stored keys, which the module sees as handles 0, 1... */
    size_t key_count;
    const uint8_t *authorization; /* for the first key, as in struct ringkeep_key; or NULL */
    size_t output_max;            /* 0 means 2048; a larger limit reduces concurrency */
};

/* *out_size is the capacity on entry, and the length on return. If the output exceeds it or
 * output_max, the call fails and the module's state is unchanged.
 *
 * A call whose reply is lost is repeated at another member. A module with state should therefore
 * recognize a request that it has already accepted. */
RINGKEEP_API int ringkeep_module_call(struct ringkeep_client *c,
                                      const uint8_t keyring_id[16],
                                      const struct ringkeep_module_request *request,
                                      void *out,
                                      size_t *out_size);
/* Submits a module call. Memory that the request points to must stay valid until the callback. */
RINGKEEP_API int ringkeep_queue_module_call(struct ringkeep_queue *q,
                                            const struct ringkeep_module_request *request,
                                            ringkeep_done_cb cb,
                                            void *arg);

#ifdef __cplusplus
}
#endif
#endif
