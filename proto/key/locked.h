/* SPDX-License-Identifier: Apache-2.0 */
/* What members and the command line say about a key that wrong authorization data has locked. */
#ifndef RINGKEEP_PROTO_KEY_LOCKED_H
#define RINGKEEP_PROTO_KEY_LOCKED_H

#define KEY_LOCKED_TEXT                                                                            \
    "wrong authorization data has locked the key permanently; to get it back, restore a backup "   \
    "from "                                                                                        \
    "before the lock: ringkeep backup restore FILE --keyring KEYRING --label COPY"

#endif
