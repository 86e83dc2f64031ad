/* SPDX-License-Identifier: Apache-2.0 */
/* Remembers which login destroyed each of a keyring's last LIMIT_DESTROYERS keys, because that
 * login keeps its session copies (proto/key/session_copy.h). Rows of STORE_DESTROYERS:
 *
 *   keyring id                   u64 number of the next destruction
 *   keyring id || u64 number     the key's fingerprint
 *   keyring id || fingerprint    struct copy_destroyer, u64 number
 *
 * Numbers are big-endian. */
#ifndef RINGKEEP_KEYRING_STORE_DESTROYERS_H
#define RINGKEEP_KEYRING_STORE_DESTROYERS_H

#include "keyring/store/store.h"
#include "proto/key/session_copy.h"

#define LIMIT_DESTROYERS 4096u
#define DESTROYERS_ROWS (2u * LIMIT_DESTROYERS + 1u) /* the most that one keyring has */

/* Replaces an earlier destroyer of the same key. */
enum err destroyers_put(struct store_txn *t,
                        struct bytes keyring_id,
                        const struct copy_destroyer *destroyer) MUST_USE;
/* ERR_NOTFOUND leaves *out unchanged. */
enum err destroyers_find(const struct store_view *v,
                         struct bytes keyring_id,
                         const uint8_t fingerprint[ID_SIZE],
                         struct copy_destroyer *out) MUST_USE;

#endif
