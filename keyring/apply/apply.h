/* SPDX-License-Identifier: Apache-2.0 */
/* Applies Raft log commands to the replicated state. The result depends only on the state and the
 * command: there is no clock, randomness or cryptography. All checks precede the first write. A
 * refusal is a committed outcome. A local failure never is: it is returned, and the member
 * stops.
 *
 * apply.c does what all commands share: it checks the version, answers a repeated request id with
 * its first outcome, and calls the handler. The other files have the handlers for one subject each,
 * which read and write rows through keyring/store/. change.c runs several of them as one
 * transaction. Time comes from the log's timestamps, and a large deletion is spread over later
 * commands, so all members expire and purge the same rows at the same index. */
#ifndef RINGKEEP_KEYRING_APPLY_APPLY_H
#define RINGKEEP_KEYRING_APPLY_APPLY_H

#include "keyring/store/store.h"

/* The result that the proposer receives. A repeated request gets the same result. */
struct outcome {
    enum err error;  /* ERR_OK, or the refusal */
    uint64_t index;  /* log index at which the request was first applied */
    uint64_t number; /* depends on the command: first new handle, version, ... */
    uint8_t object_ids[2][ID_SIZE];
    unsigned object_count;
    bool fresh; /* this command succeeded, and was not the repeat of an earlier request */
};

/* Applies the packed Command at `index`. If the transaction has already reached that index, sets
 * *skipped and returns ERR_OK. Only local failures are returned: ERR_IO, ERR_NOMEM, ERR_CORRUPT,
 * and ERR_VERSION above store_max_version, which stops this member until it is upgraded. */
enum err apply_command(struct store_txn *t,
                       uint64_t index,
                       struct bytes command,
                       struct outcome *out,
                       bool *skipped) MUST_USE;

/* Returns the name of a packed command's type, for logs. */
const char *apply_command_name(struct bytes command);

#endif
