/* SPDX-License-Identifier: Apache-2.0 */
/* States to the cluster who has used, changed or been refused a key of a mount
 * (docs/internals/audit-format.md). A protocol reports each request when it has ended. All but a
 * caller's first request for a key in each hour only cost a look into a table. Any thread. */
#ifndef RINGKEEP_GATEWAY_COMMON_CALLER_H
#define RINGKEEP_GATEWAY_COMMON_CALLER_H

#include "gateway/common/mount.h"
#include "proto/audit/statement.h"

/* Its texts are borrowed and untrusted, and not NULL. */
struct caller {
    struct gateway_mount *mount; /* NULL: nothing is stated */
    const char *accessor, *name, *role;
    uint64_t share; /* the same for all callers of a role */
    bool is_token;  /* then its name need not be unique */
};

struct caller_event {
    enum statement_kind kind;
    const char *key_name, *operation, *request_id;
    const uint8_t *object; /* if it is NULL, a refusal is stated only if the named key exists */
    unsigned status;       /* of a refusal */
};

/* The response should wait for a statement unless `serial` is 0. */
struct caller_receipt {
    uint64_t serial, deadline_ms;
};

/* Does not block. Updates *receipt if it has queued a statement. */
void caller_report(const struct caller *who,
                   const struct caller_event *event,
                   struct caller_receipt *receipt);
/* Blocks until the statement is in the log, delivery has failed, or the deadline has passed. */
void caller_await(struct gateway_mount *m, struct caller_receipt receipt);

/* Starts the mount's thread, which runs until the process exits. */
enum err callers_open(struct gateway_mount *m) MUST_USE;
/* Delivers what is left, and states that nothing is missing. Blocks for a bounded time. */
void callers_close(struct gateway_mount *m);

#endif
