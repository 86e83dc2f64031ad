/* SPDX-License-Identifier: Apache-2.0 */
/* One attempt at a transaction, shared by client/transaction.c and client/ha/transaction.c. */
#ifndef RINGKEEP_CLIENT_TRANSACTION_ATTEMPT_H
#define RINGKEEP_CLIENT_TRANSACTION_ATTEMPT_H

#include "client/link/staging.h"
#include "client/include/ringkeep_ha.h"
#include "client/transaction.h"

struct transaction_attempt {
    const struct transaction *transaction;
    struct client_staging part[RINGKEEP_HA_MEMBERS]; /* one for each real keyring */
    unsigned count;
    bool decided; /* a part has committed, or may have, so that no attempt can follow */
};

/* Adds a part. Unless `absent` is ERR_OK, it is the result, and that of all writes to the keyring.
 */
enum err transaction_begin_part(struct transaction_attempt *x,
                                struct record_store store,
                                enum err absent) MUST_USE;
/* Runs `build`, and also fails if a part has. */
enum err transaction_build(struct transaction_attempt *x) MUST_USE;
/* Commits the part that decides, and sets *revision if it has written the transaction's record. */
enum err transaction_decide(struct transaction_attempt *x,
                            struct client_staging *part,
                            uint64_t *revision) MUST_USE;

#endif
