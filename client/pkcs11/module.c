/* SPDX-License-Identifier: Apache-2.0 */
/* The function lists of PKCS#11 2.40, 3.0, 3.1 and 3.2, and the module's exported symbols.
 * Unsupported functions have stubs, so no entry is NULL. */
#define CRYPTOKI_EXPORTS /* otherwise p11-kit's header declares them as imported from a DLL */
#include "client/pkcs11/refusal.h"

#include <string.h>

#include "client/include/ringkeep_pkcs11.h"

P11_ASSERT_SIZE(p11_functions_three, 744, 372, 738);
P11_ASSERT_SIZE(p11_functions_three_two, 840, 420, 834);
P11_ASSERT_SIZE(CK_INTERFACE, 24, 12, 20);
P11_ASSERT_SIZE(CK_HA_STATUS, 1056, 792, 792);

/* Wraps each function in the application's own mutex, and reports its refusals. */
#define FUNCTION(name, parameters, arguments, ...)                                                 \
    static CK_RV reported_##name parameters                                                        \
    {                                                                                              \
        const bool taken = p11_guard_lock();                                                       \
        p11_reason_clear();                                                                        \
        const CK_RV rv = p11_##name arguments;                                                     \
        p11_guard_unlock(taken);                                                                   \
        return rv == CKR_OK                                                                        \
                   ? rv                                                                            \
                   : p11_report_refusal("C_" #name, rv, &(struct p11_call){ __VA_ARGS__ });        \
    }
#define FUNCTION_3 FUNCTION
#define FUNCTION_3_2 FUNCTION
#include "client/pkcs11/functions.def"
#undef FUNCTION
#undef FUNCTION_3
#undef FUNCTION_3_2

static CK_RV info_2_40(CK_INFO_PTR info)
{
    return p11_info(info, 2, 40);
}

static CK_RV info_3_0(CK_INFO_PTR info)
{
    return p11_info(info, 3, 0);
}

static CK_RV info_3_1(CK_INFO_PTR info)
{
    return p11_info(info, 3, 1);
}

static CK_RV info_3_2(CK_INFO_PTR info)
{
    return p11_info(info, 3, 2);
}

/* Stubs for message-based functions, validation, asynchronous calls and authenticated wrapping. */
#define NOT_OFFERED(name, ...)                                                                     \
    static CK_RV no_##name(CK_SESSION_HANDLE session, ##__VA_ARGS__)                               \
    {                                                                                              \
        return p11_not_offered(session);                                                           \
    }

NOT_OFFERED(message_init, CK_MECHANISM_PTR, CK_OBJECT_HANDLE)
/* NOLINTNEXTLINE(readability-function-size): the standard's parameters */
NOT_OFFERED(message_crypt,
            CK_VOID_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG_PTR)
NOT_OFFERED(message_crypt_begin, CK_VOID_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG)
NOT_OFFERED(message_crypt_next,
            CK_VOID_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG_PTR,
            CK_FLAGS)
NOT_OFFERED(message_sign, CK_VOID_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG_PTR)
NOT_OFFERED(message_verify, CK_VOID_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG)
NOT_OFFERED(message_begin, CK_VOID_PTR, CK_ULONG)
NOT_OFFERED(message_final)
NOT_OFFERED(validation, CK_ULONG, CK_FLAGS *)
NOT_OFFERED(async_complete, CK_UTF8CHAR_PTR, CK_VOID_PTR)
NOT_OFFERED(async_id, CK_UTF8CHAR_PTR, CK_ULONG_PTR)
NOT_OFFERED(async_join, CK_UTF8CHAR_PTR, CK_ULONG, CK_BYTE_PTR, CK_ULONG)
NOT_OFFERED(wrap,
            CK_MECHANISM_PTR,
            CK_OBJECT_HANDLE,
            CK_OBJECT_HANDLE,
            CK_BYTE_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG_PTR)
/* NOLINTNEXTLINE(readability-function-size): the standard's parameters */
NOT_OFFERED(unwrap,
            CK_MECHANISM_PTR,
            CK_OBJECT_HANDLE,
            CK_BYTE_PTR,
            CK_ULONG,
            CK_ATTRIBUTE_PTR,
            CK_ULONG,
            CK_BYTE_PTR,
            CK_ULONG,
            CK_OBJECT_HANDLE_PTR)

/* The functions that PKCS#11 3.0 and 3.2 add, and their implementations. */
#define ADDED_IN_3_0(X)                                                                            \
    X(LoginUser, reported_LoginUser)                                                               \
    X(SessionCancel, reported_SessionCancel)                                                       \
    X(MessageEncryptInit, no_message_init)                                                         \
    X(EncryptMessage, no_message_crypt)                                                            \
    X(EncryptMessageBegin, no_message_crypt_begin)                                                 \
    X(EncryptMessageNext, no_message_crypt_next)                                                   \
    X(MessageEncryptFinal, no_message_final)                                                       \
    X(MessageDecryptInit, no_message_init)                                                         \
    X(DecryptMessage, no_message_crypt)                                                            \
    X(DecryptMessageBegin, no_message_crypt_begin)                                                 \
    X(DecryptMessageNext, no_message_crypt_next)                                                   \
    X(MessageDecryptFinal, no_message_final)                                                       \
    X(MessageSignInit, no_message_init)                                                            \
    X(SignMessage, no_message_sign)                                                                \
    X(SignMessageBegin, no_message_begin)                                                          \
    X(SignMessageNext, no_message_sign)                                                            \
    X(MessageSignFinal, no_message_final)                                                          \
    X(MessageVerifyInit, no_message_init)                                                          \
    X(VerifyMessage, no_message_verify)                                                            \
    X(VerifyMessageBegin, no_message_begin)                                                        \
    X(VerifyMessageNext, no_message_verify)                                                        \
    X(MessageVerifyFinal, no_message_final)
#define ADDED_IN_3_2(X)                                                                            \
    X(EncapsulateKey, reported_EncapsulateKey)                                                     \
    X(DecapsulateKey, reported_DecapsulateKey)                                                     \
    X(VerifySignatureInit, reported_VerifySignatureInit)                                           \
    X(VerifySignature, reported_VerifySignature)                                                   \
    X(VerifySignatureUpdate, reported_VerifySignatureUpdate)                                       \
    X(VerifySignatureFinal, reported_VerifySignatureFinal)                                         \
    X(GetSessionValidationFlags, no_validation)                                                    \
    X(AsyncComplete, no_async_complete)                                                            \
    X(AsyncGetID, no_async_id)                                                                     \
    X(AsyncJoin, no_async_join)                                                                    \
    X(WrapKeyAuthenticated, no_wrap)                                                               \
    X(UnwrapKeyAuthenticated, no_unwrap)

#define ENTRY(name, function) .C_##name = (function),
#define FUNCTIONS_3                                                                                \
    .C_GetInterfaceList = C_GetInterfaceList, .C_GetInterface = C_GetInterface, ADDED_IN_3_0(ENTRY)

/* Every list starts with the 68 functions of 2.40. Its C_GetInfo reports the list's version. */
#define BEGINNING(major, minor)                                                                    \
    .version = { major, minor }, .C_GetInfo = info_##major##_##minor,                              \
    .C_GetFunctionList = C_GetFunctionList
#define FUNCTION(name, ...) .C_##name = reported_##name,
#define FUNCTION_3(...)
#define FUNCTION_3_2(...)
static CK_FUNCTION_LIST list_2_40 = {
    BEGINNING(2, 40),
#include "client/pkcs11/functions.def"
};
static struct p11_functions_three list_3_0 = {
    .first = {
        BEGINNING(3, 0),
#include "client/pkcs11/functions.def"
    },
    FUNCTIONS_3
};
static struct p11_functions_three list_3_1 = {
    .first = {
        BEGINNING(3, 1),
#include "client/pkcs11/functions.def"
    },
    FUNCTIONS_3
};
static struct p11_functions_three_two list_3_2 = {
    .three = {
        .first = {
            BEGINNING(3, 2),
#include "client/pkcs11/functions.def"
        },
        FUNCTIONS_3
    },
    ADDED_IN_3_2(ENTRY)
};

/* The first interface is the default. None has CKF_INTERFACE_FORK_SAFE, because a forked child must
 * call C_Initialize again. */
static char name[] = "PKCS 11";
static CK_INTERFACE interfaces[] = {
    { name, &list_3_2, 0 },
    { name, &list_3_1, 0 },
    { name, &list_3_0, 0 },
    { name, &list_2_40, 0 },
};
#define INTERFACES (sizeof(interfaces) / sizeof(interfaces[0]))

/* Exports every function by name, for applications that use dlsym. The assembler name avoids a
 * conflict with p11-kit's prototypes, which differ between its versions. */
#define EXPORT(standard, function)                                                                 \
    OS_EXPORTED extern __typeof__(function) exported_##standard __asm__("C_" #standard)            \
        __attribute__((alias(#function)));
#undef FUNCTION
#define FUNCTION(standard, ...) EXPORT(standard, reported_##standard)
#include "client/pkcs11/functions.def"
EXPORT(GetInfo, info_2_40)
ADDED_IN_3_0(EXPORT)
ADDED_IN_3_2(EXPORT)

#define VENDOR(function, parameters, arguments, ...)                                               \
    OS_EXPORTED CK_RV CA_##function parameters                                                     \
    {                                                                                              \
        const bool taken = p11_guard_lock();                                                       \
        p11_reason_clear();                                                                        \
        const CK_RV rv = p11_##function arguments;                                                 \
        p11_guard_unlock(taken);                                                                   \
        return rv == CKR_OK                                                                        \
                   ? rv                                                                            \
                   : p11_report_refusal("CA_" #function, rv, &(struct p11_call){ __VA_ARGS__ });   \
    }
#include "client/pkcs11/vendor.def"
#undef VENDOR

OS_EXPORTED CK_RV C_GetFunctionList(CK_FUNCTION_LIST_PTR_PTR list)
{
    if (list == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    *list = &list_2_40;
    return CKR_OK;
}

OS_EXPORTED CK_RV C_GetInterfaceList(CK_INTERFACE_PTR list, CK_ULONG_PTR count)
{
    if (count == NULL) {
        return CKR_ARGUMENTS_BAD;
    }
    const CK_ULONG capacity = *count;
    *count = INTERFACES;
    if (list == NULL) {
        return CKR_OK;
    }
    if (capacity < INTERFACES) {
        return CKR_BUFFER_TOO_SMALL;
    }
    memcpy(list, interfaces, sizeof(interfaces));
    return CKR_OK;
}

static bool is_wanted(const CK_INTERFACE *i,
                      const CK_UTF8CHAR *wanted,
                      const CK_VERSION *version,
                      CK_FLAGS flags)
{
    const CK_VERSION *own = i->pFunctionList; /* every list starts with its version */
    return (wanted == NULL || strcmp((const char *)wanted, i->pInterfaceName) == 0) &&
           (version == NULL || (version->major == own->major && version->minor == own->minor)) &&
           (flags & ~i->flags) == 0;
}

OS_EXPORTED CK_RV C_GetInterface(CK_UTF8CHAR_PTR wanted,
                                 CK_VERSION_PTR version,
                                 CK_INTERFACE_PTR_PTR out,
                                 CK_FLAGS flags)
{
    for (size_t i = 0; out != NULL && i < INTERFACES; i++) {
        if (is_wanted(&interfaces[i], wanted, version, flags)) {
            *out = &interfaces[i];
            return CKR_OK;
        }
    }
    return CKR_ARGUMENTS_BAD;
}
