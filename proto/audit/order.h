/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies any number of audit logs whose lines arrive in any order, in one pass.
 *
 * A seal names its log, its number and its records' hashes, so each line finds its place without
 * file names or times. A *run* is a stretch of one log from a mark on, checked as it grows. Lines
 * wait in memory only until their run reaches them. At the end, the runs of each log must join
 * without a gap. An input that is a proof is passed to proof.h instead. One thread. */
#ifndef RINGKEEP_PROTO_AUDIT_ORDER_H
#define RINGKEEP_PROTO_AUDIT_ORDER_H

#include "proto/audit/proof.h"

/* Called for each line of a run in order: before a record is verified, and after a seal is. */
typedef enum err (*audit_order_cb)(void *arg, const struct audit_check *run, struct bytes line);

struct audit_order;
enum err audit_order_open(audit_identity_cb identity,
                          audit_order_cb cb,
                          void *arg,
                          struct audit_order **out) MUST_USE;
void audit_order_close(struct audit_order *o);

/* Adds a line, without its newline. Within a file, records must appear once, in order and before
 * their seal, unless `relayed` is set, since syslog may reorder and repeat lines. ERR_CORRUPT sets
 * the result's `at` and `problem`. ERR_TOO_LARGE means that too much is out of order. */
enum err audit_order_line(struct audit_order *o, struct bytes line, bool relayed) MUST_USE;
void audit_order_next_file(struct audit_order *o);
enum err audit_order_end(struct audit_order *o) MUST_USE;

/* The part of one log that the input covers: records before + 1 to count. */
struct audit_span {
    uint8_t core[ID_SIZE], log[ID_SIZE];
    uint64_t before, count;
    char time[24]; /* time of the last seal */
};
struct audit_order_result {
    const struct audit_proof *proof; /* NULL unless the input is a proof */
    const struct audit_span *span;
    size_t spans;
    uint64_t repeated; /* lines that came more than once */
    uint64_t at;
    char problem[256];
    uint8_t core[ID_SIZE]; /* the core whose log has the problem, or zero if unknown */
};
const struct audit_order_result *audit_order_result(const struct audit_order *o);

#endif
