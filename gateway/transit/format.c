/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the JSON of requests that use a key, and writes their results. Runs on any thread. */
#include "base/crypt/base64.h"
#include "gateway/limits.h"
#include "gateway/transit/batch.h"

#define ITEM_TEXT 96u /* usual size of a result without its data */
#define DATA_MORE 48u /* what a nonce and a tag, or a short signature, add to the input */
#define ENVELOPE_TEXT 256u

static uint32_t read_salt(struct fields *f)
{
    char word[FIELD_WORD];
    uint32_t size = 0;
    (void)fields_word(f, FIELD_SALT_LENGTH, word);
    if (word[0] == '\0' || strcasecmp(word, "auto") == 0 || strcmp(word, "0") == 0) {
        return SALT_AUTO;
    }
    if (strcasecmp(word, "hash") == 0 || strcmp(word, "-1") == 0) { /* Go's constants */
        return SALT_HASH;
    }
    if (!number_parse(word, &size) || size >= SALT_HASH) {
        fields_refuse(f, FIELD_SALT_LENGTH, "must be auto, hash or a number");
    }
    return size;
}

static bool reads_pkcs1(struct fields *f, enum transit_use use)
{
    char word[FIELD_WORD];
    return use == USE_DECRYPT && fields_has(f, FIELD_PADDING) &&
           strcmp(fields_word(f, FIELD_PADDING, word), "pkcs1v15") == 0;
}

static void check_unsupported(struct fields *f, enum transit_use use)
{
    static const char *const paddings[] = { "oaep", NULL };
    if (fields_has(f, FIELD_NONCE)) {
        fields_refuse(f, FIELD_NONCE, "is not supported: the cluster generates every nonce");
    }
    if (fields_has(f, FIELD_SIGNATURE_CONTEXT)) {
        fields_refuse(f, FIELD_SIGNATURE_CONTEXT, "is not supported");
    }
    if (!reads_pkcs1(f, use)) {
        (void)fields_choice(f, FIELD_PADDING, paddings);
    }
    (void)fields_choice(f, FIELD_ENCRYPT_PADDING, paddings);
    (void)fields_choice(f, FIELD_DECRYPT_PADDING, paddings);
}

enum err batch_read_options(struct batch *b)
{
    static const char *const encodings[] = { "asn1", "jws", NULL };
    struct call *c = b->call;
    struct fields *f = &c->fields;
    (void)fields_parse(bytes_of(c->request->body, c->request->body_size), f);
    transit_check_unsupported(f);
    check_unsupported(f, b->use);
    if (b->use >= USE_SIGN) {
        b->hash = transit_hash_of(f, c->argument[1]);
        b->unhashed = b->hash == NULL && transit_hash_is_none(f, c->argument[1]);
        b->prehashed = fields_flag(f, FIELD_PREHASHED);
        b->jws = b->use != USE_HMAC && fields_choice(f, FIELD_MARSHALING, encodings) == 1;
        b->salt = read_salt(f);
    } else if (b->use == USE_DATAKEY || b->use == USE_WRAPPED_KEY) {
        const uint32_t bits = fields_number(f, FIELD_BITS, 256);
        if (bits != 128 && bits != 256 && bits != 512) {
            fields_refuse(f, FIELD_BITS, "must be 128, 256 or 512");
        }
        b->data_key_size = bits / 8;
    }
    b->partial_status = fields_number(f, FIELD_PARTIAL_STATUS, 400);
    if (b->partial_status < 200 || b->partial_status > 599 || b->partial_status == 204 ||
        b->partial_status == 304) {
        fields_refuse(f, FIELD_PARTIAL_STATUS, "must be a status from 200 to 599 that has a body");
    }
    TRY(call_check_fields(c));
    b->listed = b->data_key_size == 0 && fields_has(f, FIELD_BATCH_INPUT);
    if (b->listed && b->use < USE_SIGN && fields_has(f, FIELD_ASSOCIATED_DATA)) {
        return call_fail(c, 400, "associated_data belongs in each item of batch_input");
    }
    if (b->listed) {
        b->count = fields_count(f->value[FIELD_BATCH_INPUT]);
    } else {
        b->count = 1;
    }
    if (b->count == 0 || b->count > LIMIT_GATEWAY_BATCH) {
        return call_fail(c, 400, "batch_input must be a list of 1 to %u objects",
                         LIMIT_GATEWAY_BATCH);
    }
    return ERR_OK;
}

static void read_item(struct item *item, struct fields *f, uint32_t version)
{
    const struct batch *b = item->batch;
    const struct bytes reference = f->value[FIELD_REFERENCE];
    if (reference.size > 0 && reference.data[0] == '"') {
        item->reference = reference;
    } else {
        item->reference = bytes_of("\"\"", 2);
    }
    if (b->use == USE_DECRYPT || b->use == USE_VERIFY) {
        item->wanted_version = 0;
    } else {
        item->wanted_version = fields_number(f, FIELD_KEY_VERSION, version);
    }
    item->is_hmac = b->use == USE_HMAC || (b->use == USE_VERIFY && fields_has(f, FIELD_HMAC));
    item->pkcs1 = reads_pkcs1(f, b->use);
    check_unsupported(f, b->use);
    if (b->use == USE_DECRYPT || b->use == USE_REWRAP) {
        allocate_exactly(&item->data, f->value[FIELD_CIPHERTEXT].size / 4 * 3 + DATA_MORE);
        item->given_version = fields_versioned(f, FIELD_CIPHERTEXT, false, &item->data);
    } else if (b->data_key_size == 0) {
        enum field input = FIELD_INPUT;
        if (b->use == USE_ENCRYPT) {
            input = FIELD_PLAINTEXT;
        }
        if (f->value[input].size == 0) {
            fields_refuse(f, input, "is missing");
        }
        allocate_exactly(&item->data, f->value[input].size / 4 * 3 + DATA_MORE);
        fields_base64(f, input, &item->data);
    }
    if (b->use == USE_VERIFY) {
        if (item->is_hmac && fields_has(f, FIELD_SIGNATURE)) {
            fields_refuse(f, FIELD_HMAC, "and signature exclude each other");
        }
        item->given_version = fields_versioned(f, item->is_hmac ? FIELD_HMAC : FIELD_SIGNATURE,
                                               b->jws && !item->is_hmac, &item->signature);
    } else if (b->use < USE_SIGN) {
        fields_base64(f, FIELD_CONTEXT, &item->context);
        fields_base64(f, FIELD_ASSOCIATED_DATA, &item->associated);
    }
    if (b->use >= USE_SIGN && !item->is_hmac && b->key->named->derived) {
        fields_base64(f, FIELD_CONTEXT, &item->context);
    }
    item->subject = f->subject;
    item->problem = f->problem;
    if (f->problem == NULL) {
        item->error = ERR_OK;
    } else {
        item->error = ERR_MALFORMED;
    }
}

enum err batch_read_items(struct batch *b)
{
    struct fields *outer = &b->call->fields, inner;
    struct bytes rest = outer->value[FIELD_BATCH_INPUT];
    const uint32_t version = fields_number(outer, FIELD_KEY_VERSION, 0);
    b->items = calloc(b->count, sizeof(*b->items));
    if (b->items == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < b->count; i++) {
        if (b->listed && !fields_next(&rest, &inner)) {
            REQUIRE(inner.problem != fields_no_memory, ERR_NOMEM);
            return call_fail(b->call, 400, "item %zu of batch_input is not an object", i + 1);
        }
        b->items[i].batch = b;
        read_item(&b->items[i], b->listed ? &inner : outer, version);
        REQUIRE(b->items[i].problem != fields_no_memory, ERR_NOMEM);
    }
    return call_check_fields(b->call);
}

/* -- results ---------------------------------------------------------------------------- */

#define PROBLEM_TEXT 256u
static const char *problem_text(const struct item *item, char out[PROBLEM_TEXT])
{
    if (item->problem == NULL) {
        return err_text(item->error);
    }
    (void)snprintf(out, PROBLEM_TEXT, "%s %s", item->subject, item->problem);
    return out;
}

static void write_plaintext(struct writer *w, struct bytes plaintext)
{
    writer_text(w, "\"plaintext\":\"");
    writer_base64(w, plaintext, false);
    writer_text(w, "\"");
}

static void write_result(struct writer *w, const struct item *item)
{
    const struct batch *b = item->batch;
    if (item->error != ERR_OK) {
        char text[PROBLEM_TEXT];
        writer_text(w, b->use == USE_VERIFY ? "\"valid\":false,\"error\":" : "\"error\":");
        writer_string(w, problem_text(item, text));
    } else if (b->use == USE_VERIFY) {
        writer_text(w, item->valid ? "\"valid\":true" : "\"valid\":false");
    } else if (b->use == USE_DECRYPT) {
        write_plaintext(w, buf_bytes(&item->data));
    } else {
        writer_text(w, b->use == USE_SIGN   ? "\"signature"
                       : b->use == USE_HMAC ? "\"hmac"
                                            : "\"ciphertext");
        writer_text(w, "\":\"vault:v");
        writer_number(w, item->version.version);
        writer_text(w, ":");
        writer_base64(w, buf_bytes(&item->data), b->jws);
        writer_text(w, "\"");
        if (b->use != USE_HMAC) {
            writer_text(w, ",\"key_version\":");
            writer_number(w, item->version.version);
        }
    }
    if (b->use == USE_SIGN && item->error == ERR_OK && b->key->named->derived) {
        writer_text(w, b->listed ? ",\"publickey\":\"" : ",\"public_key\":\""); /* as Vault does */
        writer_base64(w, bytes_of(item->public_key, sizeof(item->public_key)), false);
        writer_text(w, "\"");
    }
    if (b->use == USE_DATAKEY) {
        writer_text(w, ",");
        write_plaintext(w, bytes_of(b->data_key, b->data_key_size));
    }
}

void batch_write(struct batch *b)
{
    struct call *c = b->call;
    struct writer *w = &c->out;
    size_t failures = 0, size = ENVELOPE_TEXT;
    c->items = b->count;
    if (b->unavailable != ERR_OK) {
        call_conclude(c, b->unavailable, "");
        return;
    }
    if (!b->listed && b->items[0].error != ERR_OK) {
        char text[PROBLEM_TEXT];
        (void)call_fail(c, 400, "%s", problem_text(&b->items[0], text));
        return;
    }
    for (size_t i = 0; i < b->count; i++) {
        size += BASE64_SIZE(b->items[i].data.size) + b->items[i].reference.size + ITEM_TEXT;
        if (b->items[i].error != ERR_OK) {
            failures++;
        }
    }
    allocate_exactly(&w->text, size);
    call_begin_data(c);
    writer_text(w, b->listed ? "{\"batch_results\":[" : "");
    for (size_t i = 0; i < b->count; i++) {
        writer_text(w, i == 0 ? "{" : ",{");
        write_result(w, &b->items[i]);
        if (b->listed) {
            writer_text(w, ",\"reference\":");
            writer_bytes(w, b->items[i].reference);
        }
        writer_text(w, "}");
    }
    writer_text(w, b->listed ? "]}" : "");
    call_end_data(c);
    if (failures > 0 && (b->use == USE_ENCRYPT || b->use == USE_DECRYPT)) {
        c->status = failures < b->count ? b->partial_status : 400;
    }
}
