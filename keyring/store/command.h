/* SPDX-License-Identifier: Apache-2.0 */
/* Builds packed Raft log commands, so that no caller fills in a Command by hand. Builders clear
 * `out` before they write to it. The leader sets stamp_s with command_stamp before it proposes a
 * command. */
#ifndef RINGKEEP_KEYRING_STORE_COMMAND_H
#define RINGKEEP_KEYRING_STORE_COMMAND_H

#include "base/bytes.h"
#include "base/limits.h"

/* Who requested a command. With `present`, it is a client's or administrator's write, which is
 * applied at most once per request id. Otherwise it is the cluster's own command, and only
 * recovery_epoch is included, unless that is zero, as it is before ClusterInit. A NULL origin
 * includes nothing. */
struct command_origin {
    uint8_t request_id[ID_SIZE];
    uint8_t client[32];
    uint8_t request_hash[32];
    uint64_t base_index;
    uint8_t recovery_epoch[ID_SIZE];
    bool present;
};
/* `op_message` is the unpacked message, such as a Ringkeep__ObjectsCreate *, and `field` is its
 * field number in Command's oneof. ERR_USAGE if they do not match; ERR_TOO_LARGE beyond
 * LIMIT_COMMAND. */
enum err command_build(struct buf *out,
                       const struct command_origin *origin,
                       unsigned field,
                       const void *op_message) MUST_USE;
/* Unpacks the command, sets its timestamp and the lowest version that supports all of its contents,
 * and repacks it. ERR_MALFORMED; ERR_RELEASE if it comes from a newer release than this
 * member's. */
enum err command_stamp(struct buf *command, uint64_t stamp_s, uint32_t *version) MUST_USE;
/* Whether a packed command adds objects. Such commands are not proposed when the store is nearly
 * full, while all others are, including those that free space. Returns false for anything that is
 * not a command. */
bool command_grows(struct bytes command);
/* Whether the command creates the cluster, in which case no other member has to understand it. */
bool command_creates_cluster(struct bytes command);

#endif
