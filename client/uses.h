/* SPDX-License-Identifier: Apache-2.0 */
/* Reads what a cluster knows about the uses of a keyring's objects. Times are Unix seconds, and 0
 * means none. */
#ifndef RINGKEEP_CLIENT_USES_H
#define RINGKEEP_CLIENT_USES_H

#include "base/bytes.h"
#include "base/limits.h"
#include "client/include/ringkeep.h"
#include "proto/audit/statement.h"
#include "proto/use_gaps.h"

#define CLIENT_USES_NOT_KEPT UINT64_MAX

struct client_use {
    uint8_t object_id[ID_SIZE];
    uint64_t count;     /* since the members started, if the keyring counts uses */
    uint64_t last_s;    /* a later use in the same hour may be missing */
    uint64_t created_s; /* when it was generated or imported */
    uint64_t arrived_s; /* when it was cloned or restored, without its earlier uses */
    uint64_t refused_s; /* the last attempt that its state refused, as exact as last_s */
    uint64_t fetched_s; /* when a KMIP client last got or gave its value, if that was noted */
    char client[LIMIT_NAME + 1], refused_client[LIMIT_NAME + 1];
    uint64_t caller_s; /* when a gateway last named a caller, which it does once in each hour */
    char caller[STATEMENT_CALLER], caller_client[LIMIT_NAME + 1];
};
struct client_uses {
    struct client_use *row; /* sorted by object id */
    size_t count, capacity;
    /* Set before reading, for a row for each known client of an object. A last row without a client
     * has the latest use by those that the cluster has not kept. */
    bool by_client;
    char caller[LIMIT_NAME + 1]; /* with by_client: this client's name, if a member has told it */
    uint64_t since_s;            /* no later use was lost, or CLIENT_USES_NOT_KEPT */
    uint64_t begun_s;     /* from then until since_s, members have lost only unreported uses */
    struct use_gaps gaps; /* when those can have been */
    uint64_t refusals_s;  /* since when refused attempts are kept, or CLIENT_USES_NOT_KEPT */
    uint64_t now_s;       /* by the members' clocks, if one has told it */
    unsigned silent;      /* members that did not answer, and may hold unreported uses */
    bool counted;         /* the keyring counts uses (policy 63) */
    const char *group; /* the label of an HA group whose other keyrings were not asked, or NULL */
};
#define CLIENT_USES_SCOPED __attribute__((cleanup(client_uses_drop))) struct client_uses
void client_uses_drop(struct client_uses *u);

/* Asks all members about these objects, or about all objects if object_ids is empty. For an HA
 * group, it merges the answers for all its keyrings. It fails only with ERR_NOMEM. */
enum err client_uses_read(struct ringkeep_client *c,
                          const uint8_t keyring_id[ID_SIZE],
                          struct bytes object_ids,
                          struct client_uses *out) MUST_USE;
/* Returns an empty row if nothing is known about the object. */
struct client_use client_uses_of(const struct client_uses *u, const uint8_t object_id[ID_SIZE]);
/* Returns the index of the object's first row, and sets *end to that after its last. */
size_t client_uses_rows(const struct client_uses *u, const uint8_t object_id[ID_SIZE], size_t *end);
/* Adds the counts, and keeps the later of each two times. */
void client_use_merge(struct client_use *into, const struct client_use *other);
/* Asks one member when the object was generated or imported. Returns 0 if that is unknown. */
uint64_t client_uses_created(struct ringkeep_client *c,
                             const uint8_t keyring_id[ID_SIZE],
                             const uint8_t object_id[ID_SIZE]);

#endif
