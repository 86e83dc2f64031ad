/* SPDX-License-Identifier: Apache-2.0 */
/* Names the clients that a stricter rule stops, from the recorded uses of a key's objects. */
#ifndef RINGKEEP_CLIENT_NAMED_STOPPED_H
#define RINGKEEP_CLIENT_NAMED_STOPPED_H

#include "client/named/configure.h"
#include "client/uses.h"
#include "proto/use_clients.h"

/* What to say of the further clients. Its arguments: USE_CLIENTS and the time. */
#define NAMED_STOPPED_MORE "more than %u clients have used it: others may have until %s"

/* Reads the uses of the objects in an array of struct named_stop. */
enum err named_stopped_read(const struct record_store *s,
                            struct bytes stops,
                            struct client_uses *out) MUST_USE;
/* Reports each client that has recently used one of these objects, once for each version. The stops
 * must be in the order of their versions, and the uses `by_client`. A client that is NULL stands
 * for further ones, whose names the cluster has not kept. */
typedef void named_stopped_cb(void *arg,
                              const struct named_stop *stop,
                              const char *client,
                              uint64_t last_s);
void named_stopped_each(const struct client_uses *uses,
                        struct bytes stops,
                        named_stopped_cb *cb,
                        void *arg);

#endif
