/* SPDX-License-Identifier: Apache-2.0 */
/* The transactions that clients have open at this member (proto/transaction.h). They exist only in
 * memory, and end with their connection or after LIMIT_TRANSACTION_IDLE_MS. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_STATE_TRANSACTIONS_H
#define RINGKEEP_APPLIANCE_STATE_TRANSACTIONS_H

#include "appliance/task/task.h"
#include "proto/key/search.h"
#include "proto/transaction.h"

/* An object that the transaction has looked at. The commit requires that it is still as it was. */
struct staged_object {
    uint8_t id[ID_SIZE];
    uint64_t handle; /* as first seen in the store; 0 if absent */
    bool written;    /* by a step */
    bool freed;      /* a step has destroyed the stored object */
    size_t size;     /* of its blob after the steps so far; 0 if it is then absent */
    size_t at;       /* where a staged blob is in `command` */
    bool has_tags;
    uint8_t tags[SEARCH_TAGS]; /* of a staged blob */
};

/* A write that the core has recorded in its audit log. */
struct staged_write {
    uint8_t id[ID_SIZE];
    uint64_t operation;
};

struct open_transaction {
    struct open_transaction *next;
    const void *connection;
    uint64_t number, share, used_ms;
    uint8_t keyring_id[ID_SIZE], client[DIGEST_SIZE];
    struct core_origin origin;
    unsigned role, steps, tags;
    uint64_t serial;    /* random, and new after each step; requests must not overlap */
    uint64_t rules;     /* identifies the policies, logins and approval rules at its beginning */
    int64_t growth;     /* of a partition, in bytes */
    struct buf objects; /* of struct staged_object */
    struct buf writes;  /* of struct staged_write */
    struct buf command; /* packed ObjectsChange messages, which unpack as one */
};

/* Adds a copy of t. ERR_BUSY if the member or this client has too many. */
enum err transactions_add(struct appliance *a, const struct open_transaction *t) MUST_USE;
/* Returns NULL if it has ended. The pointer is valid until the loop continues. */
struct open_transaction *transactions_find(struct appliance *a,
                                           const void *connection,
                                           uint64_t number);
/* Keeps t for its commit: it is no longer found, and lasts until transactions_end. */
void transactions_hold(struct open_transaction *t);
/* Frees t. Unless `result` is ERR_OK, it first reports all writes as transactions_retract does. */
void transactions_end(struct appliance *a, struct open_transaction *t, enum err result);
/* Removes the writes after the first `kept` bytes of t->writes, and adds an audit record for each.
 */
void transactions_retract(struct appliance *a,
                          struct open_transaction *t,
                          size_t kept,
                          enum err result);
/* Ends the transactions that are idle, and those of the connection, which may be NULL. */
void transactions_sweep(struct appliance *a, const void *closed);

#endif
