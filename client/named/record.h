/* SPDX-License-Identifier: Apache-2.0 */
/* Conditional writes and object look-ups, on which records and named keys are built. */
#ifndef RINGKEEP_CLIENT_NAMED_RECORD_H
#define RINGKEEP_CLIENT_NAMED_RECORD_H

#include "base/bytes.h"
#include "client/include/ringkeep.h"
#include "proto/key/restriction.h"
#include "proto/stored/kind.h"

#define RECORD_SPACE_KEYS "key"

static inline void record_id_of_key(const char *name, uint8_t out[ID_SIZE])
{
    stored_record_id(bytes_of_text(RECORD_SPACE_KEYS), bytes_of_text(name), out);
}

/* Internal flags of a read, beside RINGKEEP_LINEARIZABLE. They set the fields of ringkeep_filter.
 */
#define RECORD_CONFIRM 0x10000u
#define RECORD_LOCAL 0x20000u

struct record_store {
    struct ringkeep_client *client;
    const uint8_t *keyring_id;
};

/* Returns ERR_NO_QUORUM if the last read has shown that a linearizable one would wait in vain.
 * The records' space determines which clusters of an HA group count. */
enum err record_check_majority(const struct record_store *s, const char *space) MUST_USE;
/* Finds an object by id. Its attributes are copied to *attributes, to which *out then points. */
enum err record_find(const struct record_store *s,
                     const uint8_t id[ID_SIZE],
                     unsigned flags,
                     struct buf *attributes,
                     struct ringkeep_object *out) MUST_USE;
/* Replaces *out with the value of the stored record, or of its session copy if there is a blob. */
enum err record_read_value(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct bytes blob,
                           struct buf *out) MUST_USE;
/* Like ringkeep_record_put. The record of a named key also gets the times of the RESTRICTION_RULES
 * in `rules`, which a change of a bound rule needs (proto/stored/key_limits.h). */
enum err record_put(const struct record_store *s,
                    struct ringkeep_record *record,
                    struct bytes value,
                    struct restriction rules) MUST_USE;
/* The state of an object or record. */
enum err record_read_state(const struct record_store *s,
                           const uint8_t id[ID_SIZE],
                           struct restriction *out) MUST_USE;
/* These writes take effect only while the record has guard->revision; otherwise ERR_CONFLICT. */
enum err record_generate(const struct record_store *s,
                         const struct ringkeep_record *guard,
                         const struct ringkeep_keygen_params *params,
                         const uint8_t id[ID_SIZE],
                         const uint8_t public_id[ID_SIZE]) MUST_USE;
struct record_object {
    struct bytes list, material;                /* a public key has no material */
    const struct ringkeep_unwrapping *wrapping; /* if set, the material is wrapped this way */
};
enum err record_create(const struct record_store *s,
                       const struct ringkeep_record *guard,
                       const struct record_object *object,
                       const uint8_t id[ID_SIZE]) MUST_USE;
enum err record_destroy(const struct record_store *s,
                        const struct ringkeep_record *guard,
                        const uint8_t id[ID_SIZE]) MUST_USE;
/* Destroys a public object that occupies the id of a record or a new version, unless a core
 * generated it. Returns ERR_NOTFOUND if there is no such object. */
enum err record_evict(const struct record_store *s, const uint8_t id[ID_SIZE]) MUST_USE;

/* Like ringkeep_list, but a virtual slot includes the records that its members share. */
enum err record_list_objects(const struct record_store *s,
                             bool linearizable,
                             ringkeep_object_cb cb,
                             void *arg) MUST_USE;

/* Collects names in order to report each once, with its highest revision. */
struct record_names {
    const char *space;
    struct buf rows; /* array of struct ringkeep_record, each owning its name */
    enum err error;
};
void record_names_drop(struct record_names *n);
#define RECORD_NAMES_SCOPED __attribute__((cleanup(record_names_drop))) struct record_names
/* Copies an attribute to a string. Returns false if it is missing or not a valid name. */
bool record_name_of(const struct ringkeep_object *o,
                    uint32_t attribute,
                    char out[RINGKEEP_NAME_MAX + 1]);
bool record_names_add(struct record_names *n, const char *name, uint64_t revision);
/* Adds the names of all records in n->space. */
enum err record_names_read(const struct record_store *s,
                           unsigned flags,
                           struct record_names *n) MUST_USE;
enum err record_names_each(struct record_names *n, ringkeep_record_cb cb, void *arg) MUST_USE;
/* A ringkeep_object_cb that puts a written record's revision into the uint64_t, unless staged. */
bool record_take_revision(void *arg, const struct ringkeep_object *o);

#endif
