/* SPDX-License-Identifier: Apache-2.0 */
/* One KMIP request message and its operations. They block, so they run on a pool thread. */
#ifndef RINGKEEP_GATEWAY_KMIP_CALL_H
#define RINGKEEP_GATEWAY_KMIP_CALL_H

#include "base/crypt/key_der.h"
#include "client/include/ringkeep.h"
#include "proto/kmip/ttlv.h"
#include "gateway/common/caller.h"
#include "gateway/common/config.h"

#define KMIP_UID (LIMIT_KMIP_ID + 1) /* an object id in hex, or an imported identifier */
#define KMIP_TEXT 400u               /* bytes that describe a failure */

enum kmip_reason {
    KMIP_SUCCESS = 0,
    KMIP_NOT_FOUND = 1,
    KMIP_RESPONSE_TOO_LARGE = 2,
    KMIP_NOT_AUTHENTICATED = 3,
    KMIP_INVALID_MESSAGE = 4,
    KMIP_NO_OPERATION = 5,
    KMIP_MISSING_DATA = 6,
    KMIP_INVALID_FIELD = 7,
    KMIP_NO_FEATURE = 8,
    KMIP_CRYPTOGRAPHIC_FAILURE = 10,
    KMIP_ILLEGAL_OPERATION = 11,
    KMIP_DENIED = 12,
    KMIP_NO_FORMAT = 16,
    KMIP_GENERAL_FAILURE = 256
};

/* The result of one batch item, for the access log. */
struct kmip_outcome {
    const char *operation;
    char uid[KMIP_UID];
    char request_id[2 * ID_SIZE + 1];
    enum kmip_reason reason;
};

struct kmip_call {
    struct ringkeep_client *client;
    const uint8_t *keyring;
    const struct gateway_kmip_config *config;
    char owner[LIMIT_KMIP_OWNER]; /* the subject of the client's certificate, or an application */
    char key_owner[KEY_DER_PUBLIC_NAME]; /* the owner that it would be without a subject */
    bool fetches;                        /* the application has --fetch-keys */
    bool congested;                      /* clients have yet to read LIMIT_KMIP_UNSENT bytes */
    uint64_t now_s;
    /* If set, every operation fails with this reason and text, and nothing blocks. */
    enum kmip_reason refusal;
    const char *why;

    unsigned minor;
    char placeholder[KMIP_UID]; /* ID Placeholder, for items without an identifier */
    struct ttlv in;             /* the current item's payload */
    struct ttlv_writer out;     /* the current item's response payload */
    char text[KMIP_TEXT];
    struct kmip_outcome outcomes[LIMIT_KMIP_BATCH], *current;
    size_t count;

    /* For callers.h */
    struct caller caller;
    struct caller_receipt receipt;
    struct kmip_noted_key {
        uint8_t id[ID_SIZE];
        char name[RINGKEEP_NAME_MAX + 1];
    } keys[2]; /* of the current item: a pair, or a key and its replacement */
    size_t key_count;
};

/* Always writes a response. Returns false if the request was not valid TTLV. */
bool kmip_respond(struct kmip_call *c, struct bytes request, struct ttlv_writer *out);

/* Lets a writer of a response take that many more bytes, even beyond LIMIT_KMIP_RESPONSE. */
void kmip_reserve(struct ttlv_writer *w, size_t more);

/* KMIP_FAIL(c, reason, format, ...) describes the current item's failure and yields an error. */
#define KMIP_FAIL(...) (kmip_explain(__VA_ARGS__), (enum err)ERR_REFUSED)
void kmip_explain(struct kmip_call *c, enum kmip_reason reason, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
/* Describes a library error, unless the failure has a description. */
void kmip_explain_error(struct kmip_call *c, enum err e);
/* Says why the client is confined to its own objects (object.c). */
const char *kmip_isolation(const struct kmip_call *c);
/* Fails if the structure has a field that is not in `tags`, which ends with 0. */
enum err kmip_only(struct kmip_call *c, struct ttlv parent, const uint32_t *tags) MUST_USE;

typedef enum err kmip_operation(struct kmip_call *c);
kmip_operation kmip_create, kmip_create_pair, kmip_rekey, kmip_register;        /* create.c */
kmip_operation kmip_locate;                                                     /* locate.c */
kmip_operation kmip_get, kmip_get_attributes, kmip_list_attributes, kmip_check; /* read.c */
kmip_operation kmip_sign, kmip_verify, kmip_mac, kmip_verify_mac, kmip_hash;    /* sign.c */
kmip_operation kmip_encrypt, kmip_decrypt;                                      /* cipher.c */
kmip_operation kmip_activate, kmip_revoke, kmip_destroy;                        /* change.c */
kmip_operation kmip_add_attribute, kmip_modify_attribute, kmip_delete_attribute;

#endif
