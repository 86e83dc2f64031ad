/* SPDX-License-Identifier: Apache-2.0 */
/* Hands a key operation to the host's agent, if that pays. Thread-safe. */
#ifndef RINGKEEP_CLIENT_AGENT_H
#define RINGKEEP_CLIENT_AGENT_H

#include "client/include/ringkeep.h"

/* Works like ringkeep_operate_with, which it calls unless the agent brings the cluster's answer. */
int client_agent_operate(struct ringkeep_client *c,
                         const uint8_t keyring_id[16],
                         const struct ringkeep_use *use,
                         void *out,
                         size_t *out_size);

#endif
