/* SPDX-License-Identifier: Apache-2.0 */
/* The read barrier of client/search.c. Thread-safe. */
#ifndef RINGKEEP_CLIENT_SEARCH_H
#define RINGKEEP_CLIENT_SEARCH_H

#include "base/bytes.h"
#include "client/ringkeep.h"

/* Makes this client's later reads reflect every write that was acknowledged to any client. It
 * needs a majority. With a timeout of 0, and for an HA group, it waits as long as other calls. */
enum err client_catch_up(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         uint64_t timeout_ms) MUST_USE;

#endif
