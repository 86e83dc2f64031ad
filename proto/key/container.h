/* SPDX-License-Identifier: Apache-2.0 */
/* The cleartext parts of a container, which carries whole objects out of a keyring: as a blob that
 * an application keeps, or to another keyring (docs/internals/blob-formats.md). Nothing here is
 * authenticated before sks/container.h has opened it. Results borrow from the input. Thread-safe.
 */
#ifndef RINGKEEP_PROTO_KEY_CONTAINER_H
#define RINGKEEP_PROTO_KEY_CONTAINER_H

#include "base/bytes.h"
#include "base/limits.h"

#define CONTAINER_HEADER 80u
#define CONTAINER_NONCE 24u
#define CONTAINER_TAG 16u
#define CONTAINER_SHARE 48u
#define CONTAINER_ENTRY 28u /* before each object's sections */

enum container_purpose { CONTAINER_MASKED = 1, CONTAINER_CLONED = 2, CONTAINER_MASKING_KEYS = 3 };

struct container_header {
    uint8_t key_id[ID_SIZE]; /* of the masking key or domain */
    uint8_t nonce[CONTAINER_NONCE];
    uint8_t purpose;
    uint8_t needed, shares; /* M of N passwords */
    uint32_t count;
    uint8_t object_id[ID_SIZE]; /* of the first private or secret key, for the audit log */
    uint32_t body_size;
};
static inline bool container_is(struct bytes b)
{
    return b.size > 4 && b.data[0] == 'R' && b.data[1] == 'K' && b.data[2] == 2 && b.data[4] == 3;
}
/* The size of the header and the shares. */
size_t container_front_size(unsigned shares);
size_t container_size(const struct container_header *h);
/* ERR_BLOB_SIZE, ERR_BLOB_INVALID. */
enum err container_parse(struct bytes b, struct container_header *out) MUST_USE;
void container_header_write(const struct container_header *h, uint8_t out[CONTAINER_HEADER]);

/* Counts an object with sections of these sizes, unless the container or the reply that later
 * returns its objects would become too large. Start with {0}. */
struct container_load {
    size_t count, body, reply;
};
bool container_load_add(struct container_load *load, size_t len_a, size_t len_k);

/* Lists of {u32 size, bytes}, in which blobs and attributes pass between core, daemon and client.
 */
enum err container_list_add(struct buf *list, struct bytes item) MUST_USE;
/* Takes the first item off the list. False at the end, or with list->size > 0 if it is malformed.
 */
bool container_list_next(struct bytes *list, struct bytes *item);

/* What the client asks for, so that a daemon cannot pack other objects in a secure trusted channel:
 * the id and u64 lowest generation of each. */
#define CONTAINER_WANTED (ID_SIZE + 8u)
/* The core's receipt for a new object, which precedes its attributes in their list: its id, u64
 * generation, u8 1 if it is private, and the SHA-256 of a session object's blob or else zeros. */
enum {
    CONTAINER_RECEIPT_GENERATION = 16,
    CONTAINER_RECEIPT_PRIVATE = 24,
    CONTAINER_RECEIPT_HASH = 25,
    CONTAINER_RECEIPT = 57
};

/* A blob's passwords in an import envelope: u8 needed, then {u8 size, password} for each. The
 * envelope's purpose is SET with a zero id, or OPEN with the start of the blob's nonce. */
enum { CONTAINER_PASSWORDS_SET = 0x50, CONTAINER_PASSWORDS_OPEN = 0x51 };
#define CONTAINER_PASSWORDS (1u + LIMIT_SHARES * (1u + LIMIT_PASSWORD))
struct container_passwords {
    unsigned needed, count;
    struct bytes password[LIMIT_SHARES];
};
size_t container_passwords_encode(const struct container_passwords *p,
                                  uint8_t out[CONTAINER_PASSWORDS]);
enum err container_passwords_decode(struct bytes b, struct container_passwords *out) MUST_USE;
/* For a new blob. ERR_PIN_LENGTH. ERR_USAGE: `needed` is out of range, or two are equal. */
enum err container_passwords_check(const struct container_passwords *p) MUST_USE;

/* Transfer.step of the BLOB and CLONE requests. */
enum container_step {
    CONTAINER_EXTRACT = 1,
    CONTAINER_INSERT = 2,
    CONTAINER_UNLOCK = 3, /* inserts the blob's one key as a session object */
    CONTAINER_KEY_CREATE = 4,
    CONTAINER_ROLLOVER_START = 5,
    CONTAINER_ROLLOVER_END = 6,
    CONTAINER_KEY_STATUS = 7,
    CONTAINER_INSERT_PREVIEW = 8,
    CONTAINER_OFFER = 16,
    CONTAINER_SEND = 17,
    CONTAINER_RECEIVE = 18,
    CONTAINER_KEY_SEND = 19,
    CONTAINER_KEY_RECEIVE = 20,
    CONTAINER_RECEIVE_PREVIEW = 21
};
/* A preview stores nothing. It returns each object's attributes, and records as session objects. */
static inline bool container_is_preview(uint64_t step)
{
    return step == CONTAINER_INSERT_PREVIEW || step == CONTAINER_RECEIVE_PREVIEW;
}
/* With a list of choices, only those objects are unpacked. A choice is an object id, optionally
 * followed by a struct key_rename. Longer labels enlarge the reply, so a request has few renames.
 */
#define CONTAINER_RENAMES 16u
/* What precedes the container in a transfer between keyrings (sks/domain.h). */
#define CONTAINER_TRANSFER_HEAD 112u
/* In place of an offer, this asks for a transfer to an archive. It also begins that transfer. */
#define CONTAINER_ARCHIVE "RKARCHV1"
static inline bool container_is_archive(struct bytes b)
{
    const struct bytes mark = bytes_of_text(CONTAINER_ARCHIVE);
    return b.size >= mark.size && bytes_equal(bytes_of(b.data, mark.size), mark);
}

#endif
