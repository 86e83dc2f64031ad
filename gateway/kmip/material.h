/* SPDX-License-Identifier: Apache-2.0 */
/* The values of KMIP objects: their formats, and their form for the core. An object's "fields" are
 * the contents of its structure in Register and Get, such as a Key Block. */
#ifndef RINGKEEP_GATEWAY_KMIP_MATERIAL_H
#define RINGKEEP_GATEWAY_KMIP_MATERIAL_H

#include "base/crypt/key_der.h"
#include "gateway/kmip/object.h"

/* Returns the key material, certificate or opaque value among the fields. No I/O. */
struct ttlv kmip_material(struct bytes fields);
uint64_t kmip_format(struct bytes fields);
/* Parses the RSA or EC key of a public key, private key or certificate. No I/O. */
enum err kmip_parse_key(struct kmip_call *c,
                        uint64_t type,
                        struct bytes fields,
                        struct key_der *out) MUST_USE;
/* Writes the half of the key that `o` is, as a Key Block. Format 0 is the default. No I/O. */
enum err kmip_put_key(struct kmip_call *c,
                      const struct kmip_object *o,
                      const struct key_der *k,
                      uint64_t format,
                      struct ttlv_writer *out) MUST_USE;
void kmip_put_block(struct ttlv_writer *w,
                    const struct kmip_object *o,
                    uint64_t format,
                    struct ttlv material);
/* Appends the template with which the core imports the key. */
enum err kmip_key_template(const struct key_der *k, struct buf *out) MUST_USE;

/* Fails with the reason why Get does not return the object. */
enum err kmip_check_readable(struct kmip_call *c, const struct kmip_object *o) MUST_USE;
/* Reads an object's fields. Call kmip_check_readable before handing them to a client. */
enum err kmip_fields(struct kmip_call *c,
                     const struct kmip_object *o,
                     uint64_t format,
                     struct ttlv_writer *out) MUST_USE;
/* Reads the key of a stored value, or the public half of a key of the core. */
enum err kmip_read_key(struct kmip_call *c,
                       const struct kmip_object *o,
                       struct key_der *out) MUST_USE;
/* Has a core check and seal a key as a session object, which is not stored. */
enum err kmip_session_key(struct kmip_call *c,
                          struct bytes list,
                          struct bytes material,
                          struct buf *blob) MUST_USE;

#endif
