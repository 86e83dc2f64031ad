/* SPDX-License-Identifier: Apache-2.0 */
/* Evaluates a member's reply to `status`, for the command line and the web console. It works the
 * same with members of every release. */
#ifndef RINGKEEP_PROTO_STATUS_H
#define RINGKEEP_PROTO_STATUS_H

#include <stdbool.h>

#include "proto/state.h"

struct Ringkeep__AdminReply;
struct Ringkeep__AdminRow;

#define STATUS_LINE 512u

/* The text of a field of the reply or of a member's row; "" if it has none. */
const char *status_text(const struct Ringkeep__AdminReply *reply, const char *name);
const char *status_row_text(const struct Ringkeep__AdminRow *row, const char *name);
bool status_row_is(const struct Ringkeep__AdminRow *row, const char *name, const char *value);
/* Whether the row describes the member that replied. */
bool status_is_self(const struct Ringkeep__AdminReply *reply, const struct Ringkeep__AdminRow *row);
/* Whether clients can use the member's keys, as far as the reply shows. */
bool status_serves(const struct Ringkeep__AdminReply *reply, const struct Ringkeep__AdminRow *row);
/* Whether the member reports that no majority confirms its data (cluster_currency). */
bool status_is_unconfirmed(const struct Ringkeep__AdminRow *row);
/* Whether the row says "sealed" for a core that has failed or was erased, which no unseal helps. */
bool status_lacks_core(const struct Ringkeep__AdminRow *row);

/* Calls `found`, unless it is NULL, for each problem, and returns their number. `detail` may be
 * "". Any problem makes `status --check` fail and the verdict other than HEALTHY. A critical
 * one stops this member's service or endangers data. */
typedef void (*status_problem_cb)(void *arg,
                                  const char *problem,
                                  const char *detail,
                                  bool critical);
unsigned status_problems(void *arg,
                         const struct Ringkeep__AdminReply *reply,
                         status_problem_cb found);
/* For example "demo: DEGRADED, 2 of 3 members serve; one more failure stops writes". */
enum state_health status_verdict(const struct Ringkeep__AdminReply *reply, char out[STATUS_LINE]);

#endif
