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

/* Requests may be reordered, so they are numbered per slot, with one in flight in each slot. */
#define STC_SLOTS 64u
#define STC_HEAD 8u
struct stc_head {
    uint16_t command, slot;
    uint32_t sequence; /* counts a slot's requests, from 1 */
};
/* Returns a sealed request's unauthenticated operation number, or 0 if it is too short. */
static inline unsigned stc_command_of(struct bytes sealed)
{
    if (sealed.size < STC_HEAD) {
        return 0;
    }
    return get_u16(sealed.data);
}

/* The highest sequence number seen in each slot. */
struct stc_window {
    uint32_t seen[STC_SLOTS];
};
/* Records a sequence number. Returns false for a replay or an out-of-range value. */
bool stc_window_take(struct stc_window *w, uint64_t slot, uint64_t sequence);

/* Where a section's value comes from, and what the message holds for it. */
enum stc_kind {
    STC_VALUE = 0,  /* the value itself */
    STC_HASH = 1,   /* the SHA-256 of a value that the daemon carries */
    STC_OBJECT = 2, /* the id and u64 minimum generation of a blob that the daemon adds */
    STC_RECORD = 3, /* nothing; the daemon adds the record of the session's keyring */
    STC_DAEMON = 4  /* nothing; the daemon adds data that the core verifies itself */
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
    uint8_t objects; /* number of blobs that start the reply, before their attributes */
    struct stc_sections in;
};
/* Encodes and encrypts a request, replacing the contents of out. */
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
/* Encrypts a reply. out must hold stc_reply_size bytes and already start with the nonce. */
enum err stc_reply_seal(struct aead *key,
                        const struct stc_head *to,
                        const struct stc_reply *r,
                        uint8_t *out) MUST_USE;
enum err stc_reply_open(struct aead *key,
                        const struct stc_head *to,
                        uint8_t *sealed,
                        size_t size,
                        struct stc_reply *out) MUST_USE;

/* Each object's attributes are sealed separately, because the daemon assembles search results. */
struct stc_object {
    uint64_t generation;
    bool is_private;
    struct bytes attributes;
};
#define STC_OBJECT_OVERHEAD (AEAD_NONCE + 9u + CRYPT_TAG)
/* out must hold the attributes plus STC_OBJECT_OVERHEAD, and already start with the nonce. */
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
