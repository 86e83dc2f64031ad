/* SPDX-License-Identifier: Apache-2.0 */
/* Makes packed commands, so that no caller fills Command by hand. Every builder
 * appends to `out` (cleared first). The leader stamps: command_stamp rewrites
 * stamp_s before the proposal. */
#ifndef RINGKEEP_KEYRING_STORE_COMMAND_H
#define RINGKEEP_KEYRING_STORE_COMMAND_H

#include "base/bytes.h"
#include "base/limits.h"

/* The version that brought the shelf of deleted keyrings, and policies 62 and 63. */
#define COMMAND_WITH_SOFT_DELETED 4u
/* The first version with ObjectRestore, KeyringRename and remembered assignments. */
#define COMMAND_WITH_KEY_RESTORE 5u

/* Who asked. present: a client's (or administrator's) write, at most once by its
 * request id. Not present: the cluster's own command, of which only the incarnation
 * goes in (where it is not zero: it is before ClusterInit). NULL: neither. */
struct command_origin {
    uint8_t request_id[ID_SIZE];
    uint8_t client[32];
    uint8_t request_hash[32];
    uint64_t base_index;
    uint8_t recovery_epoch[ID_SIZE];
    bool present;
};
/* `op_message` is the unpacked verb (e.g. Ringkeep__ObjectsCreate *), `field` its
 * field number in Command's oneof. ERR_USAGE where they do not belong together,
 * ERR_TOO_LARGE past LIMIT_COMMAND. */
enum err command_build(struct buf *out,
                       const struct command_origin *origin,
                       unsigned field,
                       const void *op_message) MUST_USE;
/* Unpacks the whole command (ERR_MALFORMED; ERR_RELEASE: it is of a newer release than this
 * member's), sets the stamp and the lowest version that has all that it holds, and packs it
 * anew. */
enum err command_stamp(struct buf *command, uint64_t stamp_s, uint32_t *version) MUST_USE;
/* Does it put new objects? Such a command is not proposed when the store is nearly
 * full; all others may, those that make room among them. Of a packed command of
 * ours; anything else does not. */
bool command_grows(struct bytes command);
/* Does it make the cluster? Then nobody else is there who would have to know it. */
bool command_begins(struct bytes command);

#endif
