/* SPDX-License-Identifier: Apache-2.0 */
/* Builds an object from a template: checks which attributes may be given, applies defaults, and
 * produces the attribute section (A) and the key section's (K) flags. It uses no key material,
 * randomness or clock. Call object_begin, then object_put_* with the key's public values, then
 * object_info. The attributes are in object.a. */
#ifndef RINGKEEP_HSM_SIM_CORE_OBJECT_OBJECT_H
#define RINGKEEP_HSM_SIM_CORE_OBJECT_OBJECT_H

#include "hsm-sim/core/mechanism/point.h"
#include "proto/key/restriction.h"
#include "sks/smk/seal.h"

enum object_origin {
    OBJECT_GENERATED,
    OBJECT_IMPORTED,
    OBJECT_CREATED,
    OBJECT_UNWRAPPED, /* never readable, and extractable only under trusted keys */
    OBJECT_DERIVED    /* inherits base_flags, unless a policy makes it `readable` */
};

struct object {
    unsigned kind; /* enum blob_kind */
    enum object_origin origin;
    uint8_t class;      /* enum seal_class */
    uint16_t type;      /* enum seal_key_type */
    uint64_t mechanism; /* the generating mechanism, or OBJECT_NO_MECHANISM */
    uint8_t id[ID_SIZE];
    struct bytes template; /* borrowed from the request */
    struct buf a;          /* the encoded attributes; owned */
    bool private;          /* CKA_PRIVATE: sealed under the keyring's own key */
    bool readable;
    uint32_t base_flags;
    uint32_t usage_withheld; /* cleared whatever the template says; ERR_KEY_USAGE if none is left */
    uint32_t usage, usage_given, flags, flags_given;
    uint64_t not_before, not_after;
    uint16_t mech_count;
    uint32_t mech[SEAL_MECHANISMS];
};
#define OBJECT_NO_MECHANISM UINT64_MAX
#define OBJECT_SCOPED __attribute__((cleanup(object_drop))) struct object
void object_drop(struct object *o);

/* Applies the template and the defaults. The caller first sets kind, origin, class, type, mechanism
 * and template. `id` is 16 bytes, not all zero. ERR_TEMPLATE, ERR_ATTRIBUTE,
 * ERR_ATTRIBUTE_READ_ONLY. */
enum err object_begin(struct object *o, struct bytes id) MUST_USE;
enum err object_put_rsa(struct object *o, struct bytes n, struct bytes e) MUST_USE;
/* Adds the curve and the public point, which is 04||X||Y on a Weierstrass curve. */
enum err object_put_ec(struct object *o, unsigned curve, struct bytes point) MUST_USE;
/* Adds the CKP_ parameter set and, for a public or unwrapped key, the public value. */
enum err object_put_pqc(struct object *o, unsigned set, struct bytes public) MUST_USE;
/* Adds a secret key's length and check value (from mech_check_value). A different check value in
 * the template gives ERR_ATTRIBUTE, and an empty one omits the attribute. */
enum err object_put_secret(struct object *o, size_t size, struct bytes check_value) MUST_USE;
/* Fills in the key info, except for the material. `bits` is the size, curve or parameter set. */
void object_info(const struct object *o, unsigned bits, struct key_info *out);

/* A public object has no sealed key section, so its key info comes from its attributes. */
enum err object_info_from_public(struct bytes a, struct key_info *out) MUST_USE;

/* Applies a SET_ATTRIBUTES template to the attributes `a` and to `info`, which is NULL for a public
 * object. Usages and flags can only become narrower. */
enum err object_change(struct bytes template, struct buf *a, struct key_info *info) MUST_USE;
/* Records a change time for each freely changeable attribute that changed, if the times fit. */
enum err object_note_changes(struct bytes before,
                             uint64_t now_us,
                             struct buf *a,
                             const struct key_info *info) MUST_USE;
/* Sets the sealed state in `a` and in `info`, which may be NULL. */
enum err object_restrict(struct restriction state, struct buf *a, struct key_info *info) MUST_USE;
/* Lists the attributes in which a copy can differ from its original. */
enum err object_changeable(struct bytes a, struct buf *out) MUST_USE;
/* Repeats a session copy from that list. Where the original has become narrower, it prevails. */
enum err object_copy_again(struct bytes changeable,
                           const uint8_t id[ID_SIZE],
                           struct buf *a,
                           struct key_info *info) MUST_USE;
/* Like object_change, for a copy with this id. ERR_PROHIBITED if the object is not COPYABLE. */
enum err object_copy(struct bytes template,
                     const uint8_t id[ID_SIZE],
                     bool token,
                     struct buf *a,
                     struct key_info *info) MUST_USE;

/* The CKA_PRIVATE value, explicit or default, of the object that this template will create. */
bool object_private_of(struct bytes template, unsigned class);
/* Returns a template's next entry and its rule. Entries must be ascending, unique, known and
 * well-formed. ERR_NOTFOUND at the end. */
struct template_entry;
struct object_rule;
enum err object_next(struct bytes template,
                     size_t *at,
                     struct template_entry *entry,
                     const struct object_rule **rule) MUST_USE;
/* These read a template's class and key type. ERR_TEMPLATE if the attribute is missing. */
enum err object_class_of(struct bytes template, uint64_t *class) MUST_USE;
enum err object_type_of(struct bytes template, uint64_t *type) MUST_USE;
/* Reads the named curve from CKA_EC_PARAMS. ERR_TEMPLATE if missing, ERR_CURVE if unknown. */
enum err object_curve_of(struct bytes template, unsigned *curve) MUST_USE;
/* Reads CKA_PARAMETER_SET for a key of this type. ERR_TEMPLATE: it is missing. ERR_ATTRIBUTE: it is
 * invalid for the type. */
struct pqc_row;
enum err object_set_of(struct bytes template,
                       uint64_t key_type,
                       const struct pqc_row **row) MUST_USE;

#endif
