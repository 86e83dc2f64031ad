/* SPDX-License-Identifier: Apache-2.0 */
/* Opens a foreign PKCS#11 token, and turns its objects' attributes into templates. */
#include <dlfcn.h>
#include <string.h>

#include "cli/partition/adopt.h"
#include "client/base/limits.h"
#include "client/base/narrowing.h"
#include "proto/password.h"

enum err adopt_refuse(struct adoption *a, const char *why)
{
    (void)snprintf(a->why, sizeof a->why, "%s", why);
    return ERR_REFUSED;
}

enum err adopt_check(struct adoption *a, const char *what, CK_RV rv)
{
#define NAMED(code)                                                                                \
    {                                                                                              \
        code, #code                                                                                \
    }
    static const struct {
        CK_RV rv;
        const char *name;
    } names[] = { NAMED(CKR_MECHANISM_INVALID), NAMED(CKR_KEY_NOT_WRAPPABLE),
                  NAMED(CKR_KEY_UNEXTRACTABLE), NAMED(CKR_ARGUMENTS_BAD),
                  NAMED(CKR_PIN_LOCKED),        NAMED(CKR_DEVICE_ERROR),
                  NAMED(CKR_SIGNATURE_INVALID), NAMED(CKR_GENERAL_ERROR) };
    const char *name = "PKCS#11 error";
    if (rv == CKR_OK) {
        return ERR_OK;
    }
    for (size_t i = 0; i < ADOPT_COUNT(names); i++) {
        if (names[i].rv == rv) {
            name = names[i].name;
        }
    }
    (void)snprintf(a->why, sizeof a->why, "the source refuses to %s (%s, 0x%lx)", what, name, rv);
    return ERR_REFUSED;
}

static enum err must(struct adoption *a, const char *what, CK_RV rv)
{
    REQUIRE(adopt_check(a, what, rv) == ERR_OK,
            cli_error(a->s, ERR_REFUSED,
                      "%s; check the library's configuration and --source-config", a->why));
    return ERR_OK;
}

static enum err load(struct adoption *a)
{
    const struct cli_options *o = &a->s->options;
    /* NSS takes its parameters in pReserved, and reads one more field. */
    struct {
        CK_C_INITIALIZE_ARGS args;
        void *reserved;
    } init = { .args = { .flags = CKF_OS_LOCKING_OK,
                         .pReserved = (void *)(uintptr_t)o->source_config } };
    CK_C_GetFunctionList get = NULL;
    CK_FUNCTION_LIST *p11 = NULL;
    void *library = dlopen(o->module, RTLD_NOW | RTLD_LOCAL);
    void *symbol = NULL;
    if (library != NULL) {
        symbol = dlsym(library, "C_GetFunctionList");
    }
    memcpy(&get, &symbol, sizeof get);
    if (get == NULL || get(&p11) != CKR_OK || p11 == NULL) {
        const char *cause = dlerror();
        (void)cli_error(a->s, ERR_USAGE, "--module is not a PKCS#11 library: %s",
                        cause != NULL ? cause : o->module);
        return ERR_USAGE;
    }
    TRY(must(a, "initialize", p11->C_Initialize(&init)));
    a->p11 = p11;
    return ERR_OK;
}

static enum err choose_slot(struct adoption *a, CK_SLOT_ID *out, CK_FLAGS *flags)
{
    const char *wanted = a->s->options.source_token;
    CK_SLOT_ID slot[LIMIT_ADOPT_SLOTS];
    CK_ULONG count = LIMIT_ADOPT_SLOTS, matches = 0;
    char all[256] = "";
    TRY(must(a, "list its slots", a->p11->C_GetSlotList(CK_TRUE, slot, &count)));
    for (CK_ULONG i = 0; i < count && i < LIMIT_ADOPT_SLOTS; i++) {
        CK_TOKEN_INFO info;
        size_t size = sizeof info.label;
        if (a->p11->C_GetTokenInfo(slot[i], &info) != CKR_OK ||
            (info.flags & CKF_TOKEN_INITIALIZED) == 0) {
            continue;
        }
        while (size > 0 && info.label[size - 1] == ' ') {
            size--;
        }
        const size_t used = strlen(all);
        (void)snprintf(all + used, sizeof all - used, " '%.*s'", (int)size,
                       (const char *)info.label);
        if (wanted == NULL || bytes_equal(bytes_of_text(wanted), bytes_of(info.label, size))) {
            *out = slot[i];
            *flags = info.flags;
            matches++;
        }
    }
    output_clean(all);
    REQUIRE(matches == 1,
            cli_error(a->s, ERR_USAGE, "name one token with --source-token; the library has%s",
                      all[0] != '\0' ? all : " none"));
    return ERR_OK;
}

static enum err log_in(struct adoption *a, CK_FLAGS flags)
{
    PASSWORD_SCOPED given = { .size = 0 };
    PASSWORD_SCOPED pin = { .size = 0 };
    bool has_pin = false;
    TRY(password_is_given(a->s, "source", &has_pin));
    if (!has_pin && (flags & CKF_LOGIN_REQUIRED) == 0) {
        return ERR_OK;
    }
    if (has_pin || (flags & CKF_PROTECTED_AUTHENTICATION_PATH) == 0) {
        TRY(password_get(a->s, "source", "source token's PIN", false, &given));
        pin.size = password_text(bytes_of(given.data, given.size), pin.data);
    }
    const CK_RV rv =
        a->p11->C_Login(a->session, CKU_USER, pin.size > 0 ? pin.data : NULL, pin.size);
    if (rv == CKR_PIN_INCORRECT) {
        return cli_error(a->s, ERR_PIN_INCORRECT,
                         "wrong PIN for the source token, which may count attempts");
    }
    return must(a, "log in", rv == CKR_USER_ALREADY_LOGGED_IN ? CKR_OK : rv);
}

enum err adopt_open(struct adoption *a)
{
    CK_SLOT_ID slot = 0;
    CK_FLAGS flags = 0;
    CK_BBOOL yes = CK_TRUE;
    CK_ATTRIBUTE stored = { CKA_TOKEN, &yes, sizeof yes };
    CK_OBJECT_HANDLE found[256];
    CK_ULONG count = 0;
    TRY(load(a));
    TRY(choose_slot(a, &slot, &flags));
    TRY(must(a, "open a session",
             a->p11->C_OpenSession(slot, CKF_SERIAL_SESSION, NULL, NULL, &a->session)));
    TRY(log_in(a, flags));
    TRY(must(a, "search", a->p11->C_FindObjectsInit(a->session, &stored, 1)));
    do {
        TRY(must(a, "search",
                 a->p11->C_FindObjects(a->session, found, ADOPT_COUNT(found), &count)));
        TRY(buf_append(&a->handles, bytes_of(found, count * sizeof found[0]),
                       LIMIT_OBJECTS_PER_KEYRING * sizeof found[0]));
    } while (count > 0);
    return must(a, "search", a->p11->C_FindObjectsFinal(a->session));
}

/* -- attributes -- */

static bool read_flag(const struct adoption *a,
                      CK_OBJECT_HANDLE object,
                      CK_ATTRIBUTE_TYPE type,
                      bool otherwise)
{
    CK_BBOOL value = CK_FALSE;
    CK_ATTRIBUTE at = { type, &value, sizeof value };
    if (a->p11->C_GetAttributeValue(a->session, object, &at, 1) != CKR_OK) {
        return otherwise;
    }
    return value != CK_FALSE;
}

bool adopt_flag(const struct adoption *a, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type)
{
    return read_flag(a, object, type, false);
}

CK_ULONG adopt_number(const struct adoption *a, CK_OBJECT_HANDLE object, CK_ATTRIBUTE_TYPE type)
{
    CK_ULONG value = 0;
    CK_ATTRIBUTE at = { type, &value, sizeof value };
    if (a->p11->C_GetAttributeValue(a->session, object, &at, 1) == CKR_OK) {
        return value;
    }
    return CK_UNAVAILABLE_INFORMATION;
}

enum err adopt_bytes(struct adoption *a, CK_OBJECT_HANDLE object, uint32_t type, struct buf *list)
{
    SECRET_SCOPED value = { 0 };
    CK_ATTRIBUTE at = { type, NULL, 0 };
    const CK_RV rv = a->p11->C_GetAttributeValue(a->session, object, &at, 1);
    if (rv == CKR_ATTRIBUTE_TYPE_INVALID || (rv == CKR_OK && at.ulValueLen == 0)) {
        return ERR_OK;
    }
    TRY(adopt_check(a, "show an attribute", rv));
    if (at.ulValueLen > LIMIT_TEMPLATE) {
        return adopt_refuse(a, "it is larger than a keyring's objects can be");
    }
    TRY(secret_alloc(&value, at.ulValueLen));
    at.pValue = value.data;
    TRY(adopt_check(a, "show an attribute",
                    a->p11->C_GetAttributeValue(a->session, object, &at, 1)));
    struct bytes b = bytes_of(value.data, at.ulValueLen);
    while ((type == CKA_MODULUS || type == CKA_PUBLIC_EXPONENT) && b.size > 1 && b.data[0] == 0) {
        b = bytes_of(b.data + 1, b.size - 1);
    }
    const bool no_date = (type == CKA_START_DATE || type == CKA_END_DATE) && b.data[0] <= '0';
    if (no_date) {
        return ERR_OK;
    }
    return template_put(list, type, b);
}

struct bytes adopt_get(const struct buf *list, uint32_t type)
{
    struct bytes value;
    if (template_get(buf_bytes(list), type, &value) == ERR_OK) {
        return value;
    }
    return bytes_of(NULL, 0);
}

enum {
    DATA = 1,
    CERT = 2,
    RSA_PUBLIC = 4,
    EC_PUBLIC = 8,
    RSA = 16,
    EC = 32,
    EDWARDS = 64,
    AES = 128,
    HMAC = 256,
    PUBLIC = RSA_PUBLIC | EC_PUBLIC,
    PRIVATE = RSA | EC | EDWARDS,
    KEY = PUBLIC | PRIVATE | AES | HMAC
};
struct carried {
    uint32_t type;
    unsigned kinds;
};

static unsigned kind_of(const struct adopt_object *o)
{
    unsigned pair = RSA;
    if (o->type != CKK_RSA) {
        if (o->type == CKK_EC) {
            pair = EC;
        } else if (o->type == CKK_EC_EDWARDS) {
            pair = EDWARDS;
        } else {
            pair = 0;
        }
    }
    switch (o->class) {
        case CKO_DATA: return DATA;
        case CKO_CERTIFICATE: return CERT;
        case CKO_PUBLIC_KEY:
            if (pair == RSA) {
                return RSA_PUBLIC;
            }
            if (pair != 0) {
                return EC_PUBLIC;
            }
            return 0;
        case CKO_PRIVATE_KEY: return pair;
        case CKO_SECRET_KEY:
            if (o->type == CKK_AES) {
                return AES;
            }
            if (adopt_is_hmac(o)) {
                return HMAC;
            }
            return 0;
        default: return 0;
    }
}

/* Copies the supported usages into the template. A copy never gains one that the original lacks. */
static enum err describe_usages(struct adoption *a, struct adopt_object *o, unsigned kind)
{
    static const struct carried usages[] = {
        { CKA_SIGN, PRIVATE | HMAC },
        { CKA_VERIFY, PUBLIC | HMAC },
        { CKA_SIGN_RECOVER, RSA },
        { CKA_VERIFY_RECOVER, RSA_PUBLIC },
        { CKA_DECRYPT, RSA | AES },
        { CKA_ENCRYPT, RSA_PUBLIC | AES },
        { CKA_DERIVE, EC },
        { CKA_WRAP, 0 },
        { CKA_UNWRAP, 0 },
    };
    bool usable = (kind & PUBLIC) != 0;
    for (size_t i = 0; i < ADOPT_COUNT(usages); i++) {
        const bool on = adopt_flag(a, o->handle, usages[i].type);
        if ((usages[i].kinds & kind) != 0) {
            TRY(template_put_bool(&o->template, usages[i].type, on));
            usable = usable || on;
        } else if (on && (kind & (AES | HMAC | RSA | RSA_PUBLIC)) != 0) {
            o->narrowed = true;
            TRY(client_narrowing_add(&o->template, usages[i].type, NARROWING_ADOPTED));
        }
    }
    if ((kind & PRIVATE) != 0 && adopt_flag(a, o->handle, CKA_ALWAYS_AUTHENTICATE)) {
        TRY(template_put_bool(&o->template, CKA_ALWAYS_AUTHENTICATE, true));
    }
    TRY(template_put_u64(&o->template, CKA_KEY_TYPE, o->type));
    if (usable) {
        return ERR_OK;
    }
    return adopt_refuse(a, "an unwrapped key can have none of its usages");
}

static enum err describe_certificate(const struct adoption *a, struct adopt_object *o)
{
    const CK_ULONG category = adopt_number(a, o->handle, CKA_CERTIFICATE_CATEGORY);
    TRY(template_put_u64(&o->template, CKA_CERTIFICATE_TYPE, o->type));
    if (category == CK_UNAVAILABLE_INFORMATION) {
        return ERR_OK;
    }
    return template_put_u64(&o->template, CKA_CERTIFICATE_CATEGORY, category);
}

enum err adopt_describe(struct adoption *a, struct adopt_object *o)
{
    static const struct carried values[] = {
        { CKA_ID, CERT | KEY },
        { CKA_APPLICATION, DATA },
        { CKA_OBJECT_ID, DATA },
        { CKA_VALUE, DATA | CERT },
        { CKA_SUBJECT, CERT | PUBLIC | PRIVATE },
        { CKA_ISSUER, CERT },
        { CKA_SERIAL_NUMBER, CERT },
        { CKA_MODULUS, RSA_PUBLIC },
        { CKA_PUBLIC_EXPONENT, RSA_PUBLIC },
        { CKA_EC_PARAMS, EC_PUBLIC },
        { CKA_EC_POINT, EC_PUBLIC },
        { CKA_START_DATE, KEY },
        { CKA_END_DATE, KEY },
        { CKA_ALLOWED_MECHANISMS, KEY },
    };
    static const uint32_t rights[] = { CKA_MODIFIABLE, CKA_COPYABLE, CKA_DESTROYABLE };
    o->class = adopt_number(a, o->handle, CKA_CLASS);
    o->type = adopt_number(a, o->handle,
                           o->class == CKO_CERTIFICATE ? CKA_CERTIFICATE_TYPE : CKA_KEY_TYPE);
    const unsigned kind = kind_of(o);
    TRY(adopt_bytes(a, o->handle, CKA_LABEL, &o->template));
    if (o->class == ADOPT_NSS_TRUST) {
        return adopt_refuse(
            a, "it is an NSS trust record; its certificate's row shows any trust that it gives");
    }
    if (kind == 0) {
        return adopt_refuse(
            a, "it is not an RSA, EC, Edwards, AES or HMAC key, a certificate or a data object");
    }
    for (size_t i = 0; i < ADOPT_COUNT(values); i++) {
        if ((values[i].kinds & kind) != 0) {
            TRY(adopt_bytes(a, o->handle, values[i].type, &o->template));
        }
    }
    for (size_t i = 0; i < ADOPT_COUNT(rights); i++) {
        TRY(template_put_bool(&o->template, rights[i], read_flag(a, o->handle, rights[i], true)));
    }
    TRY(template_put_u64(&o->template, CKA_CLASS, o->class));
    TRY(template_put_bool(&o->template, CKA_PRIVATE,
                          (kind & (PRIVATE | AES | HMAC)) != 0 ||
                              read_flag(a, o->handle, CKA_PRIVATE, true)));
    if (kind == CERT) {
        TRY(describe_certificate(a, o));
    }
    if ((kind & KEY) == 0) {
        return ERR_OK;
    }
    return describe_usages(a, o, kind);
}
