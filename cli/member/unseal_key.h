/* SPDX-License-Identifier: Apache-2.0 */
/* Gives a member's core an unseal key, and presents it. The key travels in an envelope to the
 * pinned core, so the daemon never sees it. A failure is reported as by cli_error. */
#ifndef RINGKEEP_CLI_MEMBER_UNSEAL_KEY_H
#define RINGKEEP_CLI_MEMBER_UNSEAL_KEY_H

#include "base/wipe.h"
#include "cli/internal.h"
#include "proto/unseal_key.h"

struct unseal_key {
    uint8_t bytes[UNSEAL_KEY_SIZE]; /* random */
};
WIPE_FUNCTION(unseal_key_wipe, struct unseal_key)
#define UNSEAL_KEY_SCOPED __attribute__((cleanup(unseal_key_wipe))) struct unseal_key

/* Writes the key's public id on this core, as the field `unseal_key` of `status` has it. */
enum err unseal_key_id(const struct unseal_key *key,
                       const uint8_t core_id[ID_SIZE],
                       char out[UNSEAL_KEY_ID_TEXT]) MUST_USE;
/* Sets the key on an unsealed member. The last key that was used keeps working until this one is.
 * If `co` is NULL, the CO's password or key holders are asked for as usual. ERR_SEALED, and
 * ERR_RELEASE while the cluster version is too low, use none of the CO's attempts. */
enum err unseal_key_set(struct cli *s,
                        const struct cli_password *co,
                        const struct unseal_key *key) MUST_USE;
/* Unseals the member, or only proves the key if it is unsealed. Each call is audited, so make none
 * while `status` has the field `unseal_key_blocked`.
 *   ERR_WRONG_KEY    the core has another key
 *   ERR_NOTFOUND     it has none
 *   ERR_EXISTS       this machine is a copy of a running member
 *   ERR_TAMPERED     the member has a tamper event or the cluster's mark of one
 *   ERR_IDENTITY     it was removed
 *   ERR_BUSY         it has not yet heard from the other members, or given up on them
 *   ERR_WRONG_STATE  the cluster was recovered, so the CO must unseal it */
enum err unseal_key_use(struct cli *s, const struct unseal_key *key) MUST_USE;

#endif
