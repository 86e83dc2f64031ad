/* SPDX-License-Identifier: Apache-2.0 */
/* libringkeep: blobs that the application keeps, and cloning. */
#ifndef RINGKEEP_BLOBS_H
#define RINGKEEP_BLOBS_H

#include "ringkeep.h"

#ifdef __cplusplus
extern "C" {
#endif

/* Blobs that the application keeps (docs/operations/blobs.md). A blob with one private or secret
 * key and no passwords also serves as ringkeep_key.blob in ringkeep_operate, its queued form and
 * ringkeep_operate_many, under any user's login and at any member. */
#define RINGKEEP_BLOB_MAX 65536u
#define RINGKEEP_BLOB_OBJECTS 128u
#define RINGKEEP_BLOB_PASSWORDS 16u
#define RINGKEEP_ERR_BLOB_INVALID 109
#define RINGKEEP_ERR_BLOB_FOREIGN 110 /* sealed by another keyring or an erased masking key */
#define RINGKEEP_ERR_BLOB_PASSWORDS 111

struct ringkeep_password {
    const void *data;
    size_t size; /* 8 to 255 bytes */
};
struct ringkeep_extraction {
    const struct ringkeep_key *objects; /* stored or session objects of any class */
    size_t count;
    const struct ringkeep_password *passwords; /* all different; optional */
    size_t password_count;
    unsigned needed; /* number of passwords required to open the blob */
};
/* Seals objects into a blob, and leaves them in the keyring. Requires a majority. out and out_size
 * work as in ringkeep_operate. */
RINGKEEP_API int ringkeep_extract(struct ringkeep_client *c,
                                  const uint8_t keyring_id[16],
                                  const struct ringkeep_extraction *with,
                                  void *out,
                                  size_t *out_size);

#define RINGKEEP_SESSION_KEY 1u /* return only the blob's one key, as a session object */
#define RINGKEEP_READ_ONLY 2u   /* fail with ERR_PROHIBITED if the blob has token objects */
struct ringkeep_insertion {
    const void *blob;
    size_t blob_size;
    const struct ringkeep_password
        *passwords; /* in any order; surplus ones at the end are ignored */
    size_t password_count;
    unsigned flags;
};
/* Inserts all of a blob's objects or none. They keep their ids and remain token or session objects,
 * and cb receives them in order. A stored object with the same id is kept, and passed instead; if
 * it is a version of a named key with another value, the result is ERR_CONFLICT. */
RINGKEEP_API int ringkeep_insert(struct ringkeep_client *c,
                                 const uint8_t keyring_id[16],
                                 const struct ringkeep_insertion *with,
                                 ringkeep_object_cb cb,
                                 void *arg);

/* Reads a blob's header, without a request and without authenticating it. */
struct ringkeep_blob_info {
    uint8_t masking_key_id[16];
    unsigned objects, passwords, needed;
};
RINGKEEP_API int ringkeep_blob_info(const void *blob, size_t size, struct ringkeep_blob_info *out);

struct ringkeep_masking_status {
    unsigned keys;     /* number of masking keys: 0, 1, or 2 during a rollover */
    uint8_t id[2][16]; /* ids of the current and the previous key */
};
RINGKEEP_API int ringkeep_masking_status(struct ringkeep_client *c,
                                         const uint8_t keyring_id[16],
                                         struct ringkeep_masking_status *out);
/* Creates the masking key if there is none, as the first extraction would. */
RINGKEEP_API int ringkeep_masking_create(struct ringkeep_client *c, const uint8_t keyring_id[16]);
/* Starts or ends the replacement of the masking key, as the KRCO. After the end, only blobs
 * extracted since the start can be opened. */
RINGKEEP_API int ringkeep_masking_rollover(struct ringkeep_client *c,
                                           const uint8_t keyring_id[16],
                                           bool start);

/* Cloning (docs/operations/cloning.md) requires a KRCO login to both keyrings, through one client
 * or two. */
struct ringkeep_keyring {
    struct ringkeep_client *client;
    const uint8_t *id; /* 16 bytes */
};
/* Copies any number of stored and session objects, in batches. cb, if not NULL, receives the copies
 * as in ringkeep_insert. After an error some may have arrived; repeating the call is harmless. */
RINGKEEP_API int ringkeep_clone(const struct ringkeep_keyring *from,
                                const struct ringkeep_keyring *to,
                                const struct ringkeep_key *objects,
                                size_t count,
                                ringkeep_object_cb cb,
                                void *arg);
/* Copies the masking key, so that the target can open the source's blobs. Returns ERR_EXISTS if the
 * target has a different one. */
RINGKEEP_API int ringkeep_clone_masking_key(const struct ringkeep_keyring *from,
                                            const struct ringkeep_keyring *to);

#ifdef __cplusplus
}
#endif
#endif
