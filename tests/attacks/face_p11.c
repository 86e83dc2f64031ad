/* SPDX-License-Identifier: Apache-2.0 */
/* Implements face.h with the PKCS#11 module: dlopen, one read-write session, and one PKCS#11 call
 * for each function. */
#include <dlfcn.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "tests/attacks/face.h"

static void *library;
static CK_FUNCTION_LIST_PTR p11;
static CK_SESSION_HANDLE session;
static char own_pin[256];

void face_object_drop(struct face_object *o)
{
    buf_drop(&o->blob);
    buf_drop(&o->attributes);
}

const char *face_pin(const char *path)
{
    static char pin[256];
    FILE *f = fopen(path, "r");
    if (f == NULL || fgets(pin, sizeof pin, f) == NULL) {
        (void)fprintf(stderr, "error: cannot read the PIN file %s\n", path);
        pin[0] = 0;
    }
    if (f != NULL) {
        (void)fclose(f);
    }
    pin[strcspn(pin, "\n")] = 0;
    return pin;
}

static char pin_directory[4096];

void face_pins_at(const char *pin_file)
{
    (void)snprintf(pin_directory, sizeof pin_directory, "%s", pin_file);
    char *slash = strrchr(pin_directory, '/');
    if (slash != NULL) {
        *slash = 0;
    }
}

const char *face_pin_of(const char *name)
{
    char path[4352];
    (void)snprintf(path, sizeof path, "%s/%s.pin", pin_directory, name);
    return face_pin(path);
}

static CK_RV generate(CK_MECHANISM_TYPE mechanism, struct face_list list, struct face_object *out)
{
    CK_MECHANISM m = { mechanism, NULL, 0 };
    return p11->C_GenerateKey(session, &m, list.attributes, list.count, &out->handle);
}

static CK_RV pair(CK_MECHANISM_TYPE mechanism,
                  struct face_list public_list,
                  struct face_list private_list,
                  struct face_object out[2])
{
    CK_MECHANISM m = { mechanism, NULL, 0 };
    return p11->C_GenerateKeyPair(session, &m, public_list.attributes, public_list.count,
                                  private_list.attributes, private_list.count, &out[0].handle,
                                  &out[1].handle);
}

static CK_RV create(struct face_list list, struct face_object *out)
{
    return p11->C_CreateObject(session, list.attributes, list.count, &out->handle);
}

static CK_RV sign(CK_MECHANISM *m, CK_OBJECT_HANDLE key, struct face_data in, struct face_data *out)
{
    CK_RV rv = p11->C_SignInit(session, m, key);
    return rv != CKR_OK ? rv : p11->C_Sign(session, in.data, in.size, out->data, &out->size);
}

static CK_RV verify(CK_MECHANISM *m,
                    CK_OBJECT_HANDLE key,
                    struct face_data in,
                    struct face_data *out)
{
    CK_RV rv = p11->C_VerifyInit(session, m, key);
    return rv != CKR_OK ? rv : p11->C_Verify(session, in.data, in.size, out->data, out->size);
}

static CK_RV encrypt(CK_MECHANISM *m,
                     CK_OBJECT_HANDLE key,
                     struct face_data in,
                     struct face_data *out)
{
    CK_RV rv = p11->C_EncryptInit(session, m, key);
    return rv != CKR_OK ? rv : p11->C_Encrypt(session, in.data, in.size, out->data, &out->size);
}

static CK_RV decrypt(CK_MECHANISM *m,
                     CK_OBJECT_HANDLE key,
                     struct face_data in,
                     struct face_data *out)
{
    CK_RV rv = p11->C_DecryptInit(session, m, key);
    return rv != CKR_OK ? rv : p11->C_Decrypt(session, in.data, in.size, out->data, &out->size);
}

static CK_RV operate(enum face_act act,
                     CK_MECHANISM *mechanism,
                     const struct face_object *key,
                     struct face_data in,
                     struct face_data *out)
{
    static CK_RV (*const acts[])(CK_MECHANISM *, CK_OBJECT_HANDLE, struct face_data,
                                 struct face_data *) = { [FACE_SIGN] = sign,
                                                         [FACE_VERIFY] = verify,
                                                         [FACE_ENCRYPT] = encrypt,
                                                         [FACE_DECRYPT] = decrypt };
    return acts[act](mechanism, key->handle, in, out);
}

static CK_RV wrap(CK_MECHANISM *mechanism,
                  const struct face_object *wrapping,
                  const struct face_object *key,
                  struct face_data *out)
{
    return p11->C_WrapKey(session, mechanism, wrapping->handle, key->handle, out->data, &out->size);
}

static CK_RV unwrap(CK_MECHANISM *mechanism,
                    const struct face_object *key,
                    struct face_data wrapped,
                    struct face_list list,
                    struct face_object *out)
{
    return p11->C_UnwrapKey(session, mechanism, key->handle, wrapped.data, wrapped.size,
                            list.attributes, list.count, &out->handle);
}

static CK_RV derive(CK_MECHANISM *mechanism,
                    const struct face_object *base,
                    struct face_list list,
                    struct face_object *out)
{
    return p11->C_DeriveKey(session, mechanism, base->handle, list.attributes, list.count,
                            &out->handle);
}

static CK_RV copy(const struct face_object *object, struct face_list list, struct face_object *out)
{
    return p11->C_CopyObject(session, object->handle, list.attributes, list.count, &out->handle);
}

static CK_RV set(const struct face_object *object, struct face_list list)
{
    return p11->C_SetAttributeValue(session, object->handle, list.attributes, list.count);
}

static CK_RV get(const struct face_object *object, CK_ATTRIBUTE *attribute)
{
    return p11->C_GetAttributeValue(session, object->handle, attribute, 1);
}

static CK_RV destroy(const struct face_object *object)
{
    return p11->C_DestroyObject(session, object->handle);
}

static CK_RV logout(void)
{
    return p11->C_Logout(session);
}

static CK_RV login_bytes(CK_USER_TYPE user, struct face_data pin)
{
    (void)p11->C_Logout(session);
    return p11->C_Login(session, user, pin.data, pin.size);
}

static CK_RV login(CK_USER_TYPE user, const char *pin)
{
    const char *text = pin == NULL ? own_pin : pin;
    return login_bytes(user, (struct face_data){ (CK_BYTE *)(uintptr_t)text, strlen(text) });
}

static CK_RV sign_with_login(CK_MECHANISM *mechanism,
                             const struct face_object *key,
                             const char *pin,
                             struct face_data in,
                             struct face_data *out)
{
    const char *text = pin == NULL ? own_pin : pin;
    CK_BYTE signature[1024];
    CK_ULONG size = sizeof signature;
    CK_RV rv = p11->C_SignInit(session, mechanism, key->handle);
    if (rv != CKR_OK) {
        return rv;
    }
    rv = p11->C_Login(session, CKU_CONTEXT_SPECIFIC, (CK_UTF8CHAR *)(uintptr_t)text, strlen(text));
    /* Sign even if the login was refused, as an attacker would. This also ends the operation. */
    const CK_RV signs = p11->C_Sign(session, in.data, in.size, rv == CKR_OK ? out->data : signature,
                                    rv == CKR_OK ? &out->size : &size);
    return rv != CKR_OK && signs != CKR_OK ? rv : signs;
}

static CK_RV get_random(struct face_data seed, struct face_data *out)
{
    const CK_RV rv = p11->C_SeedRandom(session, seed.data, seed.size);
    return rv != CKR_OK && rv != CKR_RANDOM_SEED_NOT_SUPPORTED
               ? rv
               : p11->C_GenerateRandom(session, out->data, out->size);
}

static CK_RV count(CK_ULONG *out)
{
    CK_OBJECT_HANDLE some[64];
    CK_ULONG found = 0, all = 0;
    CK_RV rv = p11->C_FindObjectsInit(session, NULL, 0);
    while (rv == CKR_OK) {
        rv = p11->C_FindObjects(session, some, 64, &found);
        all += found;
        if (found == 0) {
            break;
        }
    }
    (void)p11->C_FindObjectsFinal(session);
    *out = all;
    return rv;
}

static bool is_label(const CK_UTF8CHAR *padded, const char *label)
{
    const size_t size = strlen(label);
    return memcmp(padded, label, size) == 0 && (size == 32 || padded[size] == ' ');
}

static CK_RV use_keyring(const char *label)
{
    CK_SLOT_ID slots[64];
    CK_ULONG n = 64;
    CK_TOKEN_INFO info;
    CK_RV rv = p11->C_GetSlotList(CK_TRUE, slots, &n);
    for (CK_ULONG i = 0; rv == CKR_OK && i < n; i++) {
        if (p11->C_GetTokenInfo(slots[i], &info) == CKR_OK && is_label(info.label, label)) {
            (void)p11->C_Logout(session);
            (void)p11->C_CloseSession(session);
            return p11->C_OpenSession(slots[i], CKF_SERIAL_SESSION | CKF_RW_SESSION, NULL, NULL,
                                      &session);
        }
    }
    return rv != CKR_OK ? rv : CKR_SLOT_ID_INVALID;
}

/* Reinitializes the module, which reads its configuration only in C_Initialize. */
static CK_RV as_client(const char *conf)
{
    CK_C_INITIALIZE_ARGS args = { .flags = CKF_OS_LOCKING_OK };
    (void)p11->C_Finalize(NULL);
    (void)setenv("RINGKEEP_CONF", conf, 1);
    return p11->C_Initialize(&args);
}

static const struct face face = {
    "pkcs11", generate,    pair,   create,   operate,         wrap,       unwrap, derive,
    copy,     set,         get,    destroy,  sign_with_login, get_random, count,  use_keyring,
    login,    login_bytes, logout, as_client
};

static CK_RV open_session(void)
{
    CK_C_INITIALIZE_ARGS args = { .flags = CKF_OS_LOCKING_OK };
    const CK_RV rv = p11->C_Initialize(&args);
    return rv != CKR_OK ? rv : use_keyring("demo");
}

const struct face *face_p11_open(const char *module, const char *pin_file)
{
    CK_C_GetFunctionList get_list = NULL;
    library = dlopen(module, RTLD_NOW);
    if (library != NULL) {
        *(void **)&get_list = dlsym(library, "C_GetFunctionList");
    }
    if (get_list == NULL || get_list(&p11) != CKR_OK) {
        (void)fprintf(stderr, "error: %s\n", dlerror());
        return NULL;
    }
    (void)snprintf(own_pin, sizeof own_pin, "%s", face_pin(pin_file));
    face_pins_at(pin_file);
    const CK_RV rv = open_session();
    if (rv != CKR_OK || login(CKU_USER, NULL) != CKR_OK) {
        (void)fprintf(stderr, "error: the module gives no session (0x%lx)\n", rv);
        return NULL;
    }
    return &face;
}

void face_p11_close(void)
{
    if (p11 != NULL) {
        (void)p11->C_Finalize(NULL);
        (void)dlclose(library);
    }
}
