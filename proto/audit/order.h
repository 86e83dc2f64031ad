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

/* Sees the lines of each run in order: a record before the run's check takes it, a seal after. */
typedef enum err (*audit_order_cb)(void *arg, const struct audit_check *run, struct bytes line);

struct audit_order;
enum err audit_order_open(audit_identity_cb identity,
                          audit_order_cb cb,
                          void *arg,
                          struct audit_order **out) MUST_USE;
void audit_order_close(struct audit_order *o);

/* Takes a line without its end. Within one file, the records under a seal must come once, in order
 * and before it, unless they were `relayed`: syslog may reorder and repeat lines.
 * ERR_CORRUPT: see the result's `at` and `said`. ERR_TOO_LARGE: too much is out of order. */
enum err audit_order_line(struct audit_order *o, struct bytes line, bool relayed) MUST_USE;
void audit_order_next_file(struct audit_order *o);
enum err audit_order_end(struct audit_order *o) MUST_USE;

/* A log as far as the input has it: the records after `before`, up to `count`. */
struct audit_span {
    uint8_t core[ID_SIZE], log[ID_SIZE];
    uint64_t before, count;
    char time[24]; /* of its last seal */
};
struct audit_order_result {
    const struct audit_proof *proof; /* NULL: the input is logs */
    const struct audit_span *span;
    size_t spans;
    uint64_t repeated; /* lines that came more than once */
    uint64_t at;
    char said[256];
    uint8_t core[ID_SIZE]; /* whose log `said` is about; zero: unknown */
};
const struct audit_order_result *audit_order_result(const struct audit_order *o);

#endif
