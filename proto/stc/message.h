/* SPDX-License-Identifier: Apache-2.0 */
/* The messages inside a Secure Trusted Channel (docs/internals/stc.md). A request describes one
 * core operation completely, so the daemon can add only what the client left to it.
 *
 * Messages are opened in place, and the results point into them. Opening returns ERR_MALFORMED or
 * ERR_BAD_TAG. No I/O. */
#ifndef RINGKEEP_PROTO_STC_MESSAGE_H
#define RINGKEEP_PROTO_STC_MESSAGE_H

#include "base/crypt/aead.h"
#include "proto/core.h"

/* Requests overtake each other, but a connection has only one in each of its slots. */
#define STC_SLOTS 64u
#define STC_HEAD 8u
struct stc_head {
    uint16_t command, slot;
    uint32_t sequence; /* from 1 */
};
/* The operation that a sealed request claims to be; 0 if it is too short. */
static inline unsigned stc_command_of(struct bytes sealed)
{
    return sealed.size >= STC_HEAD ? get_u16(sealed.data) : 0;
}

/* The highest sequence number seen in each slot. */
struct stc_window {
    uint32_t seen[STC_SLOTS];
};
/* False for a replay. */
bool stc_window_take(struct stc_window *w, uint64_t slot, uint64_t sequence);

/* Where a section's value comes from, and what the message holds for it. */
enum stc_kind {
    STC_VALUE = 0,  /* the value itself */
    STC_HASH = 1,   /* the daemon carries the value: its SHA-256 */
    STC_OBJECT = 2, /* the daemon adds a stored blob: its id and u64 lowest generation */
    STC_RECORD = 3, /* the daemon adds the record of the session's keyring: nothing */
    STC_DAEMON = 4  /* the daemon adds what the core verifies by itself: nothing */
};
#define STC_OBJECT_SIZE (ID_SIZE + 8u)
struct stc_sections {
    uint8_t kind[CORE_SECTIONS];
    struct bytes value[CORE_SECTIONS];
};
/* Whether section i is the hash of this value. */
bool stc_is_hash_of(const struct stc_sections *s, unsigned i, struct bytes value);

struct stc_request {
    struct stc_head head;
    uint64_t mechanism, number;
    uint8_t request_id[ID_SIZE];
    uint8_t shown;   /* a bit for each section of the reply that the daemon may read */
    uint8_t objects; /* the reply begins with so many blobs, followed by their attributes */
    struct stc_sections in;
};
/* Replaces the content of out. */
enum err stc_request_seal(struct aead *key, const struct stc_request *r, struct buf *out) MUST_USE;
enum err stc_request_open(struct aead *key,
                          uint8_t *sealed,
                          size_t size,
                          struct stc_request *out) MUST_USE;

struct stc_reply {
    enum err error;
    uint64_t number;
    struct stc_sections out;
};
#define STC_REPLY_OVERHEAD (AEAD_NONCE + 12u + 4u * CORE_SECTIONS + CRYPT_TAG)
size_t stc_reply_size(const struct stc_reply *r);
/* out holds stc_reply_size bytes and begins with the nonce. */
enum err stc_reply_seal(struct aead *key,
                        const struct stc_head *to,
                        const struct stc_reply *r,
                        uint8_t *out) MUST_USE;
enum err stc_reply_open(struct aead *key,
                        const struct stc_head *to,
                        uint8_t *sealed,
                        size_t size,
                        struct stc_reply *out) MUST_USE;

/* An object's attributes are sealed by themselves, because the daemon chooses what a search lists.
 */
struct stc_object {
    uint64_t generation;
    bool is_private;
    struct bytes attributes;
};
#define STC_OBJECT_OVERHEAD (AEAD_NONCE + 9u + CRYPT_TAG)
/* out holds the attributes and the overhead, and begins with the nonce. */
enum err stc_object_seal(struct aead *key,
                         const uint8_t id[ID_SIZE],
                         const struct stc_object *o,
                         uint8_t *out) MUST_USE;
enum err stc_object_open(struct aead *key,
                         const uint8_t id[ID_SIZE],
                         uint8_t *sealed,
                         size_t size,
                         struct stc_object *out) MUST_USE;

/* STC_IDENTITY's number. An identity is a client's key hash, followed by its zero-padded name. */
enum stc_change { STC_LIST = 0, STC_REGISTER = 1, STC_REVOKE = 2 };
#define STC_FINGERPRINT 32u
#define STC_IDENTITY_SIZE (STC_FINGERPRINT + LIMIT_NAME)

#endif
