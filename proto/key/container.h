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
#define CONTAINER_ENTRY 28u /* size of the header before each object's sections */

enum container_purpose { CONTAINER_MASKED = 1, CONTAINER_CLONED = 2, CONTAINER_MASKING_KEYS = 3 };

struct container_header {
    uint8_t key_id[ID_SIZE]; /* id of the masking key or cloning domain */
    uint8_t nonce[CONTAINER_NONCE];
    uint8_t purpose;
    uint8_t needed, shares; /* M of N passwords */
    uint32_t count;
    uint8_t object_id[ID_SIZE]; /* the first private or secret key, for the audit log */
    uint32_t body_size;
};
static inline bool container_is(struct bytes b)
{
    return b.size > 4 && b.data[0] == 'R' && b.data[1] == 'K' && b.data[2] == 2 && b.data[4] == 3;
}
/* The size of the header and the shares. */
size_t container_front_size(unsigned shares);
size_t container_size(const struct container_header *h);
/* Parses the header. Returns ERR_BLOB_SIZE if b is too large, or ERR_BLOB_INVALID if malformed. */
enum err container_parse(struct bytes b, struct container_header *out) MUST_USE;
void container_header_write(const struct container_header *h, uint8_t out[CONTAINER_HEADER]);
/* The daemon also appends the stored key to an application's blob that is
 * used as a key, if the stored key has a state. Takes it off *blob; the result may be empty. */
struct bytes container_take_stored(struct bytes *blob);

/* Tracks a container's size, starting from {0}. container_load_add counts one more object, or
 * returns false if the container or the reply that later unpacks it would become too large. */
struct container_load {
    size_t count, body, reply;
};
bool container_load_add(struct container_load *load, size_t len_a, size_t len_k);

/* Lists of {u32 size, bytes}, in which blobs and attributes pass between core, daemon and client.
 */
enum err container_list_add(struct buf *list, struct bytes item) MUST_USE;
/* Takes the first item off the list. On false, list->size is 0 unless the list is malformed. */
bool container_list_next(struct bytes *list, struct bytes *item);

/* Size of one entry (object id, u64 minimum generation) in the list of requested objects. The
 * client sends it through a Secure Trusted Channel, so a daemon cannot substitute objects. */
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
/* Checks a new blob's passwords. ERR_PIN_LENGTH: too short. ERR_USAGE: duplicates or bad M of N. */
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
/* A preview stores nothing. It returns all attributes, and unpacks records as session objects.
 * It does that for keys too if choices name them, so that a client can compare them with its own.
 */
static inline bool container_is_preview(uint64_t step)
{
    return step == CONTAINER_INSERT_PREVIEW || step == CONTAINER_RECEIVE_PREVIEW;
}
/* Maximum number of renames (struct key_rename) in the list of object ids that a request chooses to
 * unpack. The limit exists because longer labels enlarge the reply. */
#define CONTAINER_RENAMES 16u
/* Likewise, if any of the chosen objects has a minimum state. */
#define CONTAINER_STATES 32u
/* Size of the header before the container in a transfer between keyrings (sks/domain.h). */
#define CONTAINER_TRANSFER_HEAD 112u
/* Sent instead of an offer to request an archive. The resulting transfer also starts with it. */
#define CONTAINER_ARCHIVE "RKARCHV1"
static inline bool container_is_archive(struct bytes b)
{
    const struct bytes mark = bytes_of_text(CONTAINER_ARCHIVE);
    return b.size >= mark.size && bytes_equal(bytes_of(b.data, mark.size), mark);
}

#endif
