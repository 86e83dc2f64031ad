/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep_operate for more data than one request holds (sks/continuation.h). *size is
 * the capacity of out on entry and the length on return; with ERR_TOO_LARGE, the size needed. */
#ifndef RINGKEEP_CLIENT_STREAM_H
#define RINGKEEP_CLIENT_STREAM_H

#include "client/ops.h"

bool client_stream_takes(const struct ringkeep_use *use);
/* Runs the operation in several requests, on a real keyring or a virtual slot. `out` may overlap
 * the data. */
int client_stream(struct ringkeep_client *c,
                  const uint8_t *keyring_id,
                  const struct ringkeep_use *use,
                  void *out,
                  size_t *size) MUST_USE;
/* Implements client_stream for AES-GCM and AES-CCM. Requires a real keyring, and buffers that do
 * not overlap. */
enum err client_aead_stream(struct ringkeep_client *c,
                            const uint8_t *keyring_id,
                            const struct ringkeep_use *use,
                            void *out,
                            size_t *size) MUST_USE;

#endif
