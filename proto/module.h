/* SPDX-License-Identifier: Apache-2.0 */
/* The signed file of a functionality module, its entry in a keyring's annex, and the ids of the
 * objects that hold its code and state. Thread-safe.
 *
 * Integers are little-endian. tests/lib/module.py is a second implementation.
 *
 *   Manifest, 88 bytes
 *       `RKFM` 1 0 0 0, name 32 (zero-padded), u32 version, fuel, MiB and code size, SHA-256 of
 *       the code
 *   Signed file
 *       Manifest, code, binary SSHSIG of the manifest in the namespace `ringkeep-module`
 *   Entry in the annex, 121 bytes
 *       Manifest, SHA-256 of the publisher's key, u8 loaded
 *   Consent
 *       The entry's SHA-256 in hex, in a third envelope that shares the secret of the PO's and
 *       KRSO's logins
 *   Object id
 *       0xff `RKFM` 0xff, then 10 bytes of SHA-256(kind, u8 length, name, rest)
 *   Code: kind `C`
 *       rest: 8 bytes of the code's hash, u8 index. Public data objects of 30 KiB each
 *   State: kind `S`
 *       rest: the first key's id, or nothing. A private data object with flag bit 14 in section
 *       K
 *   Bound key
 *       Flag bit 14 in section K, and attribute 0xd24b0070 in section A
 *
 * Cores refuse to create, reveal or destroy an object with such an id for a client. Older cores
 * refuse the flag. */
#ifndef RINGKEEP_PROTO_MODULE_H
#define RINGKEEP_PROTO_MODULE_H

#include "base/crypt/digest.h"
#include "base/limits.h"

#define MODULE_NAMESPACE "ringkeep-module"
#define MODULE_PAGES_PER_MIB 16u
#define MODULE_CHUNKS (LIMIT_MODULE_CODE / LIMIT_MODULE_CHUNK)

/* The manifest that the publisher signs. These structs hold only bytes and are stored as is. */
struct module_manifest {
    uint8_t magic[8];
    uint8_t name[LIMIT_MODULE_NAME]; /* zero-padded */
    uint8_t version[4], fuel[4], memory_mib[4], size[4];
    uint8_t hash[DIGEST_SIZE]; /* SHA-256 of the code */
};
/* An unloaded module keeps its entry, so that older versions stay refused. */
struct module_entry {
    struct module_manifest manifest;
    uint8_t publisher[DIGEST_SIZE];
    uint8_t loaded;
};
struct module_file {
    struct module_entry entry;
    struct bytes code, signature; /* borrowed */
};

/* Whether name has 1 to LIMIT_MODULE_NAME characters: letters, digits, '.', '_' or '-'. */
bool module_is_name(struct bytes name);
struct bytes module_name(const struct module_manifest *m);
/* Fills in a manifest except for its version, fuel and memory limit. The name must be valid. */
void module_manifest_init(struct module_manifest *m, struct bytes name, struct bytes code);
/* Both return NULL if valid, else the reason. The caller decides whether to trust the publisher. */
const char *module_manifest_verify(struct bytes manifest,
                                   struct bytes signature,
                                   struct module_entry *out);
const char *module_file_verify(struct bytes file, struct module_file *out);
/* The publisher's fingerprint, as ssh-keygen prints it. Returns out. */
#define MODULE_PUBLISHER 51u
const char *module_publisher(const struct module_entry *e, char out[MODULE_PUBLISHER]);
/* Hashes an entry into the hex text that the CLI seals to the core as the officers' consent. */
#define MODULE_CONSENT ((size_t)2 * DIGEST_SIZE)
void module_consent(const struct module_entry *e, char out[MODULE_CONSENT + 1]);

/* Finds a module by name in a keyring's list of entries, or returns NULL. */
const struct module_entry *module_find(struct bytes entries, struct bytes name);
/* Whether `next` has a higher version than `old` or the same manifest. This prevents downgrades. */
bool module_may_replace(const struct module_entry *old, const struct module_entry *next);

static inline uint64_t module_code_tag(const struct module_manifest *m)
{
    return get_u64(m->hash);
}
static inline unsigned module_chunk_count(size_t size)
{
    return (unsigned)((size + LIMIT_MODULE_CHUNK - 1) / LIMIT_MODULE_CHUNK);
}
struct bytes module_chunk(struct bytes code, unsigned index);

/* Whether the id is reserved for modules. No client may create, see or destroy such an object. */
bool module_owns_id(const uint8_t id[ID_SIZE]);
void module_code_id(struct bytes name, uint64_t tag, unsigned chunk, uint8_t out[ID_SIZE]);
/* Derives the id of a module's state object. key_id is empty for calls without a key. */
void module_state_id(struct bytes name, struct bytes key_id, uint8_t out[ID_SIZE]);

/* Bits in the reply number of MODULE_CALL. */
#define MODULE_READ_STATE 1u   /* the result depends on the state that the daemon supplied */
#define MODULE_CACHED_STATE 4u /* the section `state` holds only a hash for MODULE_COLLECT */

/* Whether a call's reply gets a large ring slot. `state` is the sealed state before the call. */
static inline bool module_reply_is_large(uint64_t output_max, struct bytes state)
{
    return output_max > LIMIT_MODULE_SMALL || state.size > LIMIT_MODULE_SMALL_BLOB;
}

#endif
