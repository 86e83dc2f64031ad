/* SPDX-License-Identifier: Apache-2.0 */
/* The checks of `audit verify`, for a command that needs the verified lines themselves.
 *
 * source.c yields the lines of a log from a file, a directory or a member, and decrypts them with
 * the keys of keys.c, so that the commands need not care where a log is. verify.c checks the lines
 * against the heads of heads.c, and evidence.c accounts for every log, so that a missing one is
 * noticed. A search for signatures (signatures.c) builds on these checks, because its answer holds
 * only as far as the logs are complete. */
#ifndef RINGKEEP_CLI_AUDIT_VERIFY_H
#define RINGKEEP_CLI_AUDIT_VERIFY_H

#include "cli/audit/heads.h"
#include "cli/audit/source.h"
#include "proto/audit/order.h"

struct audit_observer {
    void *arg;
    /* A record is verified only once the seal of its batch has been passed too. */
    audit_order_cb line;
    /* A check failed. `member` and `log` are NULL if they are unknown. */
    enum err (*failed)(void *arg, const char *member, const uint8_t *log, const char *what);
};

/* Verifies one input against the heads. A failed check goes to the observer, and is no error:
 * reading continues at the next point from which a log can be verified. */
enum err audit_verify_observed(struct audit_source *from,
                               const struct audit_known_heads *heads,
                               const struct audit_observer *observer) MUST_USE;

#endif
