/* SPDX-License-Identifier: Apache-2.0 */
/* One interface over two ways to reach a cluster: the PKCS#11 module as an application uses it, and
 * raw frames that bypass the module's checks and carry any template. Each attack is written once
 * and run over both. Both return CK_RV and take CK_ATTRIBUTE lists. Single-threaded. */
#ifndef RINGKEEP_TESTS_ATTACKS_FACE_H
#define RINGKEEP_TESTS_ATTACKS_FACE_H

#include <p11-kit/pkcs11.h>

#include "base/bytes.h"

/* An object that an attack created. PKCS#11 uses the handle; frames use the id and, for a session
 * object, the blob. */
struct face_object {
    CK_OBJECT_HANDLE handle;
    uint8_t id[ID_SIZE];
    struct buf blob;       /* owned */
    struct buf attributes; /* owned; frames only: a session object's initial attributes */
};
void face_object_drop(struct face_object *o);
#define OBJECT_OF_FACE __attribute__((cleanup(face_object_drop))) struct face_object

struct face_list {
    CK_ATTRIBUTE *attributes;
    CK_ULONG count;
};
/* Builds a face_list from an array of CK_ATTRIBUTE. */
#define LIST(array) ((struct face_list){ (array), sizeof(array) / sizeof((array)[0]) })
#define NO_LIST ((struct face_list){ NULL, 0 })

enum face_act { FACE_SIGN, FACE_VERIFY, FACE_ENCRYPT, FACE_DECRYPT };
struct face_data {
    CK_BYTE *data;
    CK_ULONG size;
};

struct face {
    const char *name;
    CK_RV (*generate)(CK_MECHANISM_TYPE mechanism, struct face_list list, struct face_object *out);
    CK_RV(*pair)
    (CK_MECHANISM_TYPE mechanism,
     struct face_list public_list,
     struct face_list private_list,
     struct face_object out[2]);
    CK_RV (*create)(struct face_list list, struct face_object *out);
    /* For FACE_VERIFY, `out` holds the signature. Otherwise it receives the result, and its size is
     * both input and output. */
    CK_RV(*operate)
    (enum face_act act,
     CK_MECHANISM *mechanism,
     const struct face_object *key,
     struct face_data in,
     struct face_data *out);
    CK_RV(*wrap)
    (CK_MECHANISM *mechanism,
     const struct face_object *wrapping,
     const struct face_object *key,
     struct face_data *out);
    CK_RV(*unwrap)
    (CK_MECHANISM *mechanism,
     const struct face_object *key,
     struct face_data wrapped,
     struct face_list list,
     struct face_object *out);
    CK_RV(*derive)
    (CK_MECHANISM *mechanism,
     const struct face_object *base,
     struct face_list list,
     struct face_object *out);
    CK_RV (*copy)(const struct face_object *object, struct face_list list, struct face_object *out);
    CK_RV (*set)(const struct face_object *object, struct face_list list);
    CK_RV (*get)(const struct face_object *object, CK_ATTRIBUTE *attribute);
    CK_RV (*destroy)(const struct face_object *object);
    /* Signs with an always-authenticate key. A NULL pin selects the client's own. */
    CK_RV(*sign_with_login)
    (CK_MECHANISM *mechanism,
     const struct face_object *key,
     const char *pin,
     struct face_data in,
     struct face_data *out);
    /* Mixes in `seed` if the interface supports that, then generates random bytes. */
    CK_RV (*random)(struct face_data seed, struct face_data *out);
    /* Counts the objects that are visible to the login. */
    CK_RV (*count)(CK_ULONG *out);
    /* Switches to the keyring with this label, logged out. Returns CKR_SLOT_ID_INVALID if the
     * client has no such keyring. */
    CK_RV (*keyring)(const char *label);
    /* Logs out, then logs in as CKU_USER, CKU_SO or a vendor-defined role. A NULL pin selects the
     * PIN file's. */
    CK_RV (*login)(CK_USER_TYPE user, const char *pin);
    /* Like `login`, but the password may contain arbitrary bytes. */
    CK_RV (*login_bytes)(CK_USER_TYPE user, struct face_data pin);
    CK_RV (*logout)(void);
    /* Switches to the client of this configuration. It keeps the previous client's knowledge
     * (keyring numbers, objects, sessions) but is not logged in. */
    CK_RV (*client)(const char *conf);
};
/* Logs in to the keyring `demo`. On failure, prints the reason to stderr and returns NULL. */
const struct face *face_p11_open(const char *module, const char *pin_file);
const struct face *face_frames_open(const char *conf, const char *pin_file);
void face_p11_close(void);
void face_frames_close(void);

/* Returns the first line of a PIN file in static storage. */
const char *face_pin(const char *path);
/* face_pin_of reads NAME.pin from the directory of the file last given to face_pins_at. */
void face_pins_at(const char *pin_file);
const char *face_pin_of(const char *name);

#endif
