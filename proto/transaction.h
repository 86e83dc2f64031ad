/* SPDX-License-Identifier: Apache-2.0 */
/* The steps of a TRANSACTION request. A transaction belongs to one connection and one keyring. A
 * member that no longer holds it answers ERR_CANCELLED, and the client starts again. */
#ifndef RINGKEEP_PROTO_TRANSACTION_H
#define RINGKEEP_PROTO_TRANSACTION_H

#include <stdint.h>

#define LIMIT_TRANSACTION_OBJECTS 1024u /* also of steps and guards; part of the log format */
#define TRANSACTION_STAGED UINT64_MAX   /* the handle of a staged object in a reply */
#define TRANSACTION_AUDIT_COMMAND "key change" /* reports a staged write that was not committed */

enum transaction_step {
    TRANSACTION_BEGIN,
    TRANSACTION_GUARD,  /* the commit requires that an object stays as it is now, or stays absent */
    TRANSACTION_COMMIT, /* proposes the staged writes as one command, and ends the transaction */
    TRANSACTION_ABORT,
    TRANSACTION_RESOLVE, /* at any member: tells whether a commit took effect, or prevents it */
    /* Returns in `data` the ids of the key records whose version 1 is among the claim's objects,
     * and sets `more` if the index may lack some. `object_id` is any key record. Unless `number` is
     * 0, the commit requires that these records stay unchanged, and that none joins them. */
    TRANSACTION_NAMES
};

#endif
