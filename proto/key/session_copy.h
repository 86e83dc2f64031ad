/* SPDX-License-Identifier: Apache-2.0 */
/* The cleartext structure of a session copy that follows a stored key (docs/internals/formats.md).
 * Nothing here is authenticated until a core has opened the link. Results borrow from the input.
 *
 * The client holds a session blob whose header has BLOB_MARK_FOLLOWS, and then the link:
 *
 *   0 the stored key's id 16   16 fingerprint 16   32 stamp 16   48 u32 size   52 nonce 24
 *   76 the copy's changeable attributes, sealed   tag 16
 *
 * The fingerprint identifies the stored key's id and value. The stamp begins the nonce of the
 * stored blob whose state the copy has. If that blob has changed, the daemon appends a destroyer
 * (zeros if there is none) and the stored blob (if there is one). It may then leave the copy's own
 * sections empty. */
#ifndef RINGKEEP_PROTO_KEY_SESSION_COPY_H
#define RINGKEEP_PROTO_KEY_SESSION_COPY_H

#include "base/bytes.h"
#include "base/limits.h"

struct copy_origin {
    uint8_t object_id[ID_SIZE], fingerprint[ID_SIZE], stamp[ID_SIZE];
};
enum { COPY_LINK_SIZE = 48, COPY_LINK_NONCE = 52, COPY_LINK_SEALED = 76, COPY_LINK_OVERHEAD = 92 };

/* The login that destroyed a key, and whose copies of it therefore remain usable. */
struct copy_destroyer {
    uint8_t fingerprint[ID_SIZE], family[ID_SIZE];
    uint8_t use; /* the key's last effect in RESTRICTION_KEY_LASTING */
};

struct session_copy {
    struct bytes own; /* what the client holds; it ends with the link */
    struct bytes link;
    const struct copy_origin *origin;
    const struct copy_destroyer *destroyer; /* NULL if the daemon has appended nothing */
    struct bytes stored;
};
/* Returns false for anything else, including a malformed copy. */
bool session_copy_parse(struct bytes blob, struct session_copy *out);
/* Returns the id of the stored key that the blob follows, or NULL. */
const uint8_t *session_copy_origin(struct bytes blob);

#endif
