/* SPDX-License-Identifier: Apache-2.0 */
/* Checks a request message, runs its batch items in order, and builds the response. */
#include "gateway/kmip/call.h"

#include <stdarg.h>
#include <stdio.h>

#include "client/base/text.h"
#include "gateway/kmip/callers.h"
#include "gateway/kmip/object.h"
#include "gateway/kmip/owners.h"
#include "gateway/limits.h"

#define NEWEST 4u
#define RESPONSE_HEAD 88u /* bytes before the first item */
#define ITEM_HEAD 48u     /* bytes of a successful item without its id and payload */
#define BATCH_ID_MAX 256u
#define ERRORS 65536u /* bytes of a response that are reserved for failed items */

enum { ON_ERROR_CONTINUE = 1, ON_ERROR_STOP };
enum { QUERY_OPERATIONS = 1, QUERY_OBJECTS, QUERY_SERVER };

static kmip_operation query, discover, random_bytes;

static const struct operation {
    unsigned number, since; /* available since KMIP 1.`since` */
    const char *name;
    kmip_operation *run;
    uint32_t fields[7];
} operations[] = {
    { 1, 0, "create", kmip_create, { TAG_OBJECT_TYPE, TAG_TEMPLATE } },
    { 2,
      0,
      "create_key_pair",
      kmip_create_pair,
      { TAG_COMMON_TEMPLATE, TAG_PRIVATE_TEMPLATE, TAG_PUBLIC_TEMPLATE } },
    { 3, 0, "register", kmip_register, { 0 } }, /* its fields depend on the object type */
    { 4, 0, "rekey", kmip_rekey, { TAG_ID, TAG_OFFSET, TAG_TEMPLATE } },
    { 8,
      0,
      "locate",
      kmip_locate,
      { TAG_MAXIMUM_ITEMS, TAG_OFFSET_ITEMS, TAG_STORAGE_MASK, TAG_ATTRIBUTE, TAG_TEMPLATE } },
    { 9, 0, "check", kmip_check, { TAG_ID, TAG_LIMIT_COUNT, TAG_USAGE_MASK, TAG_LEASE_TIME } },
    { 10, 0, "get", kmip_get, { TAG_ID, TAG_KEY_FORMAT } },
    { 11, 0, "get_attributes", kmip_get_attributes, { TAG_ID, TAG_ATTRIBUTE_NAME } },
    { 12, 0, "get_attribute_list", kmip_list_attributes, { TAG_ID } },
    { 13, 0, "add_attribute", kmip_add_attribute, { TAG_ID, TAG_ATTRIBUTE } },
    { 14, 0, "modify_attribute", kmip_modify_attribute, { TAG_ID, TAG_ATTRIBUTE } },
    { 15,
      0,
      "delete_attribute",
      kmip_delete_attribute,
      { TAG_ID, TAG_ATTRIBUTE_NAME, TAG_ATTRIBUTE_INDEX } },
    { 18, 0, "activate", kmip_activate, { TAG_ID } },
    { 19, 0, "revoke", kmip_revoke, { TAG_ID, TAG_REVOCATION_REASON, TAG_COMPROMISE_OCCURRENCE } },
    { 20, 0, "destroy", kmip_destroy, { TAG_ID } },
    { 24, 0, "query", query, { TAG_QUERY_FUNCTION } },
    { 30, 1, "discover_versions", discover, { TAG_VERSION } },
    { 31, 2, "encrypt", kmip_encrypt, { TAG_ID, TAG_PARAMETERS, TAG_DATA, TAG_IV, TAG_AAD } },
    { 32,
      2,
      "decrypt",
      kmip_decrypt,
      { TAG_ID, TAG_PARAMETERS, TAG_DATA, TAG_IV, TAG_AAD, TAG_AEAD_TAG } },
    { 33, 2, "sign", kmip_sign, { TAG_ID, TAG_PARAMETERS, TAG_DATA, TAG_DIGESTED_DATA } },
    { 34,
      2,
      "signature_verify",
      kmip_verify,
      { TAG_ID, TAG_PARAMETERS, TAG_DATA, TAG_DIGESTED_DATA, TAG_SIGNATURE } },
    { 35, 2, "mac", kmip_mac, { TAG_ID, TAG_PARAMETERS, TAG_DATA } },
    { 36, 2, "mac_verify", kmip_verify_mac, { TAG_ID, TAG_PARAMETERS, TAG_DATA, TAG_MAC } },
    { 37, 2, "rng_retrieve", random_bytes, { TAG_DATA_LENGTH } },
    { 39, 2, "hash", kmip_hash, { TAG_PARAMETERS, TAG_DATA } },
    { 0, 0, "unknown", NULL, { 0 } },
};

void kmip_explain(struct kmip_call *c, enum kmip_reason reason, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->text, sizeof c->text, format, arguments);
    va_end(arguments);
    for (char *at = c->text; *at != '\0'; at++) {
        if ((uint8_t)*at > '~') { /* truncation must not leave invalid UTF-8 */
            *at = '?';
        }
    }
    c->current->reason = reason;
}

void kmip_reserve(struct ttlv_writer *w, size_t more)
{
    uint8_t *at = NULL;
    if (w->error == ERR_OK && w->buf.size + more + ERRORS > LIMIT_KMIP_RESPONSE) {
        w->error = buf_reserve(&w->buf, more + ERRORS, LIMIT_KMIP_LISTING + 2 * ERRORS, &at);
    }
}

enum err kmip_only(struct kmip_call *c, struct ttlv parent, const uint32_t *tags)
{
    for (struct ttlv t; ttlv_next(&parent.value, &t);) {
        const uint32_t *known = tags;
        while (*known != 0 && *known != t.tag) {
            known++;
        }
        if (*known == 0) {
            return KMIP_FAIL(c, KMIP_NO_FEATURE, "the field 0x%06X is not supported here", t.tag);
        }
    }
    return ERR_OK;
}

static enum err random_bytes(struct kmip_call *c)
{
    SECRET_SCOPED data = { 0 };
    const uint64_t size = ttlv_number_in(c->in, TAG_DATA_LENGTH);
    if (size == 0 || size > LIMIT_KMIP_VALUE) {
        return KMIP_FAIL(c, KMIP_INVALID_FIELD, "the Data Length must be 1 to %u",
                         LIMIT_KMIP_VALUE);
    }
    TRY(secret_alloc(&data, size));
    TRY((enum err)ringkeep_random(c->client, data.data, size));
    ttlv_put(&c->out, TAG_DATA, TTLV_BYTES, secret_bytes(&data));
    return ERR_OK;
}

/* -- what the server supports ---------------------------------------------------------------- */

static void put_version(struct ttlv_writer *w, unsigned minor)
{
    const size_t begin = ttlv_begin(w, TAG_VERSION);
    ttlv_put_number(w, TAG_MAJOR, 1);
    ttlv_put_number(w, TAG_MINOR, minor);
    ttlv_end(w, begin);
}

static bool is_supported(struct ttlv version)
{
    return ttlv_number_in(version, TAG_MAJOR) == 1 && ttlv_number_in(version, TAG_MINOR) <= NEWEST;
}

static enum err discover(struct kmip_call *c)
{
    unsigned common = c->in.value.size == 0 ? ~0u : 0;
    for (struct ttlv t; ttlv_next(&c->in.value, &t);) {
        if (is_supported(t)) {
            common |= 1u << ttlv_number_in(t, TAG_MINOR);
        }
    }
    for (unsigned minor = NEWEST + 1; minor-- > 0;) {
        if ((common >> minor & 1u) != 0) {
            put_version(&c->out, minor);
        }
    }
    return ERR_OK;
}

static bool has_query_function(struct bytes functions, unsigned function)
{
    for (struct ttlv t; ttlv_next(&functions, &t);) {
        if (ttlv_number(t) == function) {
            return true;
        }
    }
    return false;
}

static enum err query(struct kmip_call *c)
{
    const bool all = has_query_function(c->in.value, QUERY_OPERATIONS),
               types = has_query_function(c->in.value, QUERY_OBJECTS);
    for (const struct operation *o = operations; all && o->run != NULL; o++) {
        if (o->since <= c->minor) {
            ttlv_put_number(&c->out, TAG_OPERATION, o->number);
        }
    }
    for (unsigned type = 0; types && type <= KMIP_OPAQUE; type++) {
        if (kmip_tag_of_type(type) != 0) {
            ttlv_put_number(&c->out, TAG_OBJECT_TYPE, type);
        }
    }
    if (has_query_function(c->in.value, QUERY_SERVER)) {
        ttlv_put_text(&c->out, TAG_VENDOR, "Ringkeep " RINGKEEP_VERSION);
        ttlv_put(&c->out, TAG_SERVER_INFORMATION, TTLV_STRUCTURE, bytes_of(NULL, 0));
    }
    return ERR_OK;
}

/* -- batches ------------------------------------------------------------------------------- */

static enum kmip_reason reason_of(enum err e)
{
    switch ((int)e) {
        case ERR_NOTFOUND: return KMIP_NOT_FOUND;
        case ERR_BAD_TAG:
        case ERR_DATA_INVALID:
        case ERR_DATA_LENGTH: return KMIP_CRYPTOGRAPHIC_FAILURE;
        case ERR_KEY_SIZE:
        case ERR_KEY_TYPE:
        case ERR_MECHANISM_PARAM:
        case ERR_TEMPLATE:
        case ERR_ATTRIBUTE:
        case ERR_TOO_LARGE: return KMIP_INVALID_FIELD;
        case ERR_POLICY:
        case ERR_ROLE:
        case ERR_REFUSED:
        case ERR_SENSITIVE:
        case ERR_PROHIBITED:
        case ERR_KEY_DISABLED:
        case ERR_KEY_PROTECTED:
        case ERR_KEY_USAGE:
        case ERR_KEY_DATE:
        case ERR_KEY_AUTH:
        case ERR_MECHANISM: return KMIP_DENIED;
        default: return KMIP_GENERAL_FAILURE;
    }
}

void kmip_explain_error(struct kmip_call *c, enum err e)
{
    if (e != ERR_OK && c->current->reason == KMIP_SUCCESS) {
        const char *detail = ringkeep_last_text();
        if (e == ERR_UNREACHABLE && client_text_states_cause(e)) {
            kmip_explain(c, reason_of(e), "%s", detail);
            return;
        }
        kmip_explain(c, reason_of(e), "%s%s%s", err_text(e), detail[0] == '\0' ? "" : ": ", detail);
    }
}

static enum err run_item(struct kmip_call *c, struct ttlv header, struct ttlv item)
{
    const struct operation *o = operations;
    while (o->run != NULL && o->number != ttlv_number_in(item, TAG_OPERATION)) {
        o++;
    }
    c->current->operation = o->name;
    c->in = ttlv_find(item, TAG_REQUEST_PAYLOAD);
    if (c->refusal != KMIP_SUCCESS) {
        return KMIP_FAIL(c, c->refusal, "%s", c->why);
    }
    if (o->run != discover && !is_supported(ttlv_find(header, TAG_VERSION))) {
        return KMIP_FAIL(c, KMIP_INVALID_MESSAGE, "only KMIP 1.0 to 1.4 are supported");
    }
    if (o->run == NULL || (o->run != discover && o->since > c->minor)) {
        return KMIP_FAIL(c, KMIP_NO_OPERATION,
                         "the operation is not supported in KMIP 1.%u: Query lists those that are",
                         c->minor);
    }
    if (ttlv_number_in(ttlv_find(item, TAG_EXTENSION), TAG_CRITICAL) != 0) {
        return KMIP_FAIL(c, KMIP_NO_FEATURE, "critical message extensions are not supported");
    }
    if (ttlv_number_in(header, TAG_ON_ERROR) > ON_ERROR_STOP &&
        ttlv_number_in(header, TAG_BATCH_COUNT) > 1) {
        return KMIP_FAIL(c, KMIP_NO_FEATURE, "a batch cannot be undone: use Stop or Continue");
    }
    if (o->fields[0] != 0) {
        TRY(kmip_only(c, c->in, o->fields));
    }
    if (o->run == kmip_create || o->run == kmip_create_pair || o->run == kmip_register) {
        TRY(kmip_owners_check_renewal(c)); /* a first object would end the refusal of Locate */
    }
    return o->run(c);
}

static enum err check_size(struct kmip_call *c, size_t size, uint64_t max_size)
{
    if (c->out.error != ERR_OK || size > LIMIT_KMIP_LISTING || (max_size != 0 && size > max_size)) {
        return KMIP_FAIL(c, KMIP_RESPONSE_TOO_LARGE, "the response is too large");
    }
    if (c->congested && size > LIMIT_KMIP_RESPONSE) {
        return KMIP_FAIL(c, KMIP_GENERAL_FAILURE,
                         "clients have yet to read %u MiB of large responses: retry shortly, or "
                         "give Maximum Items",
                         LIMIT_KMIP_UNSENT >> 20);
    }
    return ERR_OK;
}

static bool answer_item(struct kmip_call *c,
                        struct ttlv header,
                        struct ttlv item,
                        struct ttlv_writer *w)
{
    const struct ttlv id = ttlv_find(item, TAG_BATCH_ID);
    const uint64_t max_size = ttlv_number_in(header, TAG_MAXIMUM_RESPONSE);
    c->current = &c->outcomes[c->count++];
    c->out = (struct ttlv_writer){ 0 };
    kmip_callers_begin(c);
    enum err e = run_item(c, header, item);
    const size_t size = RESPONSE_HEAD + w->buf.size + ITEM_HEAD + c->out.buf.size +
                        (id.tag == 0 ? 0 : TTLV_HEAD + (id.value.size + 7) / 8 * 8);
    if (e == ERR_OK) {
        e = check_size(c, size, max_size);
    }
    kmip_explain_error(c, e);
    if (e == ERR_OK) {
        c->current->reason = KMIP_SUCCESS;
    }
    kmip_callers_end(c);
    kmip_reserve(w, e == ERR_OK ? c->out.buf.size : 0);
    const size_t begin = ttlv_begin(w, TAG_BATCH_ITEM);
    ttlv_copy(w, ttlv_find(item, TAG_OPERATION));
    ttlv_copy(w, id);
    ttlv_put_number(w, TAG_RESULT_STATUS, e != ERR_OK);
    if (e == ERR_OK) {
        ttlv_put(w, TAG_RESPONSE_PAYLOAD, TTLV_STRUCTURE, buf_bytes(&c->out.buf));
    } else {
        c->placeholder[0] = '\0'; /* later items must not use an earlier item's object */
        ttlv_put_number(w, TAG_RESULT_REASON, c->current->reason);
        ttlv_put_text(w, TAG_RESULT_MESSAGE, c->text);
    }
    ttlv_end(w, begin);
    ttlv_drop(&c->out);
    return e == ERR_OK;
}

/* Returns why the request message is malformed, or NULL if it is valid. */
static const char *defect_of(struct ttlv header, struct bytes items)
{
    size_t count = 0;
    if (header.tag != TAG_REQUEST_HEADER || ttlv_find(header, TAG_VERSION).tag == 0) {
        return "the message is not a KMIP request in valid TTLV";
    }
    for (struct ttlv t; ttlv_next(&items, &t); count++) {
        if (t.tag != TAG_BATCH_ITEM || ttlv_find(t, TAG_OPERATION).tag == 0 ||
            ttlv_find(t, TAG_BATCH_ID).value.size > BATCH_ID_MAX) {
            return "a Batch Item is malformed";
        }
    }
    if (count == 0 || count != ttlv_number_in(header, TAG_BATCH_COUNT)) {
        return "the Batch Count is wrong";
    }
    if (count > LIMIT_KMIP_BATCH) {
        return "the batch has too many items: split it";
    }
    return NULL;
}

bool kmip_respond(struct kmip_call *c, struct bytes request, struct ttlv_writer *out)
{
    TTLV_SCOPED items = { 0 };
    struct ttlv message = { 0 }, header = { 0 }, item = { 0 };
    const bool valid = ttlv_check(request) && ttlv_next(&request, &message) &&
                       message.tag == TAG_REQUEST && ttlv_next(&message.value, &header);
    const struct ttlv version = ttlv_find(header, TAG_VERSION);
    const char *defect = defect_of(header, message.value);
    if (!valid || is_supported(version)) {
        c->minor = (unsigned)ttlv_number_in(version, TAG_MINOR);
    } else {
        c->minor = NEWEST;
    }
    if (defect != NULL) {
        if (c->refusal == KMIP_SUCCESS) {
            c->refusal = KMIP_INVALID_MESSAGE;
            c->why = defect;
        }
        (void)answer_item(c, header, item, &items);
    }
    for (bool more = defect == NULL; more && ttlv_next(&message.value, &item);) {
        more = answer_item(c, header, item, &items) ||
               ttlv_number_in(header, TAG_ON_ERROR) == ON_ERROR_CONTINUE;
    }
    out->error = items.error;
    kmip_reserve(out, items.buf.size);
    const size_t begin = ttlv_begin(out, TAG_RESPONSE), head = ttlv_begin(out, TAG_RESPONSE_HEADER);
    put_version(out, c->minor);
    ttlv_put_number(out, TAG_TIME_STAMP, c->now_s);
    ttlv_put_number(out, TAG_BATCH_COUNT, c->count);
    ttlv_end(out, head);
    for (struct bytes rest = buf_bytes(&items.buf); ttlv_next(&rest, &item);) {
        ttlv_copy(out, item);
    }
    ttlv_end(out, begin);
    return valid;
}
