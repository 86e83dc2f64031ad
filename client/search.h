/* SPDX-License-Identifier: Apache-2.0 */
/* The internal calls of client/search.c. Thread-safe. */
#ifndef RINGKEEP_CLIENT_SEARCH_H
#define RINGKEEP_CLIENT_SEARCH_H

#include "base/bytes.h"
#include "client/include/ringkeep.h"

/* Makes this client's later reads reflect every write that was acknowledged to any client. It
 * needs a majority. With a timeout of 0, and for an HA group, it waits as long as other calls. */
enum err client_catch_up(struct ringkeep_client *c,
                         const uint8_t keyring_id[ID_SIZE],
                         uint64_t timeout_ms) MUST_USE;

/* Adds the objects of `all` that have every attribute of `wanted` to the empty catalogue `out`. */
struct client_catalogue;
enum err client_select(const struct client_catalogue *all,
                       struct bytes wanted,
                       struct client_catalogue *out) MUST_USE;

/* Like ringkeep_find_matching in a real keyring, but page by page and only above a handle. */
struct client_search {
    struct bytes attributes;
    struct bytes owner; /* if set, a member may omit the records of others (proto/stored/owner.h) */
    uint64_t after;
    bool linearizable;
};
enum err client_search_pages(struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             const struct client_search *search,
                             ringkeep_object_cb cb,
                             void *arg) MUST_USE;

/* Like ringkeep_list, for the objects of one class. It needs no cached list in a real keyring. */
enum err client_list_class(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           uint64_t class,
                           bool linearizable,
                           ringkeep_object_cb cb,
                           void *arg) MUST_USE;

struct client_age {
    /* It starts at 1 or, for an object that was cloned, undeleted or restored individually, at the
     * core's time in microseconds. */
    uint64_t generation;
    uint64_t returned; /* the handle that its undeletion used up, or 0 */
    uint32_t failed;   /* attempts at its authorization data since the last success */
    bool locks;        /* too many of them lock it, and do not only delay the next */
};
/* Reads when an object was stored in a real keyring. */
enum err client_generation(struct ringkeep_client *c,
                           const uint8_t keyring_id[ID_SIZE],
                           const uint8_t object_id[ID_SIZE],
                           struct client_age *out) MUST_USE;

#endif
