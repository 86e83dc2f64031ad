/* SPDX-License-Identifier: Apache-2.0 */
/* Two ways to speak to a cluster, one interface: the PKCS#11 module as an
 * application uses it, and frames with whatever templates an attacker writes, past
 * everything that the module checks. A row of the catalogue is written once against
 * this and run over both. Results are CK_RV on both sides; lists are CK_ATTRIBUTE as
 * an application gives them. One thread. */
#ifndef RINGKEEP_TESTS_ATTACKS_FACE_H
#define RINGKEEP_TESTS_ATTACKS_FACE_H

#include <p11-kit/pkcs11.h>

#include "base/bytes.h"

/* A key or object that a row made. p11: handle; frames: id, and blob of a session
 * object. */
struct face_object {
    CK_OBJECT_HANDLE handle;
    uint8_t id[ID_SIZE];
    struct buf blob;       /* owned */
    struct buf attributes; /* owned; frames: of a session object, as it was made */
};
void face_object_drop(struct face_object *o);
#define OBJECT_OF_FACE __attribute__((cleanup(face_object_drop))) struct face_object

struct face_list {
    CK_ATTRIBUTE *attributes;
    CK_ULONG count;
};
/* From an array of CK_ATTRIBUTE. */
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
    CK_RV (*pair)
    (CK_MECHANISM_TYPE mechanism,
     struct face_list public_list,
     struct face_list private_list,
     struct face_object out[2]);
    CK_RV (*create)(struct face_list list, struct face_object *out);
    /* VERIFY: out is the signature; else it receives, size in and out. */
    CK_RV (*operate)
    (enum face_act act,
     CK_MECHANISM *mechanism,
     const struct face_object *key,
     struct face_data in,
     struct face_data *out);
    CK_RV (*wrap)
    (CK_MECHANISM *mechanism,
     const struct face_object *wrapping,
     const struct face_object *key,
     struct face_data *out);
    CK_RV (*unwrap)
    (CK_MECHANISM *mechanism,
     const struct face_object *key,
     struct face_data wrapped,
     struct face_list list,
     struct face_object *out);
    CK_RV (*derive)
    (CK_MECHANISM *mechanism,
     const struct face_object *base,
     struct face_list list,
     struct face_object *out);
    CK_RV (*copy)(const struct face_object *object, struct face_list list, struct face_object *out);
    CK_RV (*set)(const struct face_object *object, struct face_list list);
    CK_RV (*get)(const struct face_object *object, CK_ATTRIBUTE *attribute);
    CK_RV (*destroy)(const struct face_object *object);
    /* Signs with a key that asks for the password at each use; pin NULL: the own one. */
    CK_RV (*sign_with_login)
    (CK_MECHANISM *mechanism,
     const struct face_object *key,
     const char *pin,
     struct face_data in,
     struct face_data *out);
    /* Mixes seed into the generator where the interface has that, then draws. */
    CK_RV (*random)(struct face_data seed, struct face_data *out);
    /* Every object that the login sees. */
    CK_RV (*count)(CK_ULONG *out);
    /* From now on all is about the keyring of this label; nobody is logged in there.
     * CKR_SLOT_ID_INVALID: this client has none of that label. */
    CK_RV (*keyring)(const char *label);
    /* Ends the login and begins a new one of this role: CKU_USER, CKU_SO or one of
     * the module's own; pin NULL: the one of the PIN file. */
    CK_RV (*login)(CK_USER_TYPE user, const char *pin);
    /* The same with a password of any bytes. */
    CK_RV (*login_bytes)(CK_USER_TYPE user, struct face_data pin);
    CK_RV (*logout)(void);
    /* Goes on as the client of this configuration, which knows what the one before knew
     * (numbers of keyrings, objects, sessions) and holds no login. */
    CK_RV (*client)(const char *conf);
};
/* As CONF and the first slot say. NULL and a sentence on stderr where it fails. */
const struct face *face_p11_open(const char *module, const char *pin_file);
const struct face *face_frames_open(const char *conf, const char *pin_file);
void face_p11_close(void);
void face_frames_close(void);

/* The first line of a PIN file; static storage. */
const char *face_pin(const char *path);
/* The PIN file NAME.pin beside the one that the face was opened with. */
void face_pins_at(const char *pin_file);
const char *face_pin_of(const char *name);

#endif
