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
    if (strcmp(word, "auto") == 0 || strcmp(word, "0") == 0) {
        return SALT_AUTO;
    }
    if (strcmp(word, "hash") == 0 || strcmp(word, "-1") == 0) { /* Go's constants */
        return SALT_HASH;
    }
    if (!number_parse(word, &size) || size >= SALT_HASH) {
        fields_refuse(f, FIELD_SALT_LENGTH, "must be auto, hash or a number");
    }
    return size;
}

static uint32_t read_partial_status(struct call *c)
{
    const uint32_t status = fields_number(&c->fields, FIELD_PARTIAL_STATUS);
    if (status == 0 || status > 599) {
        call_warn(c, "partial_failure_response_code was ignored, because it is no HTTP status");
        return 400;
    }
    if (status < 200 || status == 204 || status == 304) {
        fields_refuse(&c->fields, FIELD_PARTIAL_STATUS,
                      "must be a status from 200 to 599 that has a body");
    }
    return status;
}

enum err batch_read_options(struct batch *b)
{
    struct call *c = b->call;
    struct fields *f = &c->fields;
    TRY(transit_read_fields(c));
    if (b->use == USE_SIGN || b->use == USE_VERIFY) {
        b->prehashed = fields_flag(f, FIELD_PREHASHED);
        b->jws = fields_choice(f, FIELD_MARSHALING) == 1;
        b->salt = read_salt(f);
    } else if (b->use == USE_ENCRYPT || b->use == USE_DECRYPT) {
        b->partial_status = read_partial_status(c);
    } else if (b->use == USE_DATAKEY || b->use == USE_WRAPPED_KEY) {
        const uint32_t bits = fields_number(f, FIELD_BITS);
        if (bits != 128 && bits != 256 && bits != 512) {
            fields_refuse(f, FIELD_BITS, "must be 128, 256 or 512");
        }
        b->data_key_size = bits / 8;
    }
    TRY(call_check_fields(c));
    b->listed = fields_has(f, FIELD_BATCH_INPUT);
    if (b->listed && fields_has(f, FIELD_ASSOCIATED_DATA)) {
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

/* In a batch, OpenBao takes a cipher's key_version only from the item, and a signature's or HMAC's
 * only from the request. */
static uint32_t read_version(const struct batch *b, struct fields *item, uint32_t outer)
{
    if (!fields_has(item, FIELD_KEY_VERSION)) {
        if (outer != 0 && b->use < USE_SIGN &&
            !transit_honors(b->call, b->key, "key_version beside batch_input")) {
            return 0;
        }
        return outer;
    }
    const uint32_t own = fields_number(item, FIELD_KEY_VERSION);
    if (own != outer && b->use >= USE_SIGN &&
        !transit_honors(b->call, b->key, "key_version in an item")) {
        return outer;
    }
    return own;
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
    item->wanted_version = read_version(b, f, version);
    item->is_hmac = b->use == USE_HMAC || fields_has(f, FIELD_HMAC);
    item->has_context = fields_has(f, FIELD_CONTEXT);
    item->pkcs1 = fields_choice(f, FIELD_PADDING) == 1;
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

/* To verify an HMAC, Vault reads `algorithm` and OpenBao does not. The HMAC's size shows which of
 * them the application was written for. */
static bool has_hmac_of_algorithm(const struct batch *b)
{
    char word[FIELD_WORD];
    struct fields *f = &b->call->fields;
    if (!fields_has(f, FIELD_ALGORITHM) || fields_has(f, FIELD_HASH_ALGORITHM)) {
        return false;
    }
    const struct hash_row *hash = transit_hash_named(fields_word(f, FIELD_ALGORITHM, word));
    for (size_t i = 0; hash != NULL && i < b->count; i++) {
        if (b->items[i].is_hmac && b->items[i].signature.size == hash->size) {
            if (strcmp(word, "sha3-256") == 0) { /* as long as the default hash */
                call_warn(b->call, "algorithm was honored, but OpenBao reads only hash_algorithm");
            }
            return true;
        }
    }
    return false;
}

static void read_hash(struct batch *b)
{
    char word[FIELD_WORD];
    enum field proper = FIELD_HASH_ALGORITHM;
    if (b->use == USE_HMAC || has_hmac_of_algorithm(b)) {
        proper = FIELD_ALGORITHM;
    }
    const char *name = transit_hash_name(b->call, b->key, proper, word);
    b->hash = transit_hash_named(name);
    b->unhashed = strcasecmp(name, "none") == 0;
}

enum err batch_read_items(struct batch *b)
{
    struct fields *outer = &b->call->fields, inner;
    struct bytes rest = outer->value[FIELD_BATCH_INPUT];
    const uint32_t version = fields_number(outer, FIELD_KEY_VERSION);
    b->items = calloc(b->count, sizeof(*b->items));
    if (b->items == NULL) {
        return ERR_NOMEM;
    }
    for (size_t i = 0; i < b->count; i++) {
        if (b->listed && !fields_next(&rest, outer->rules, &inner)) {
            REQUIRE(inner.problem != fields_no_memory, ERR_NOMEM);
            return call_fail(b->call, 400, "item %zu of batch_input is not an object", i + 1);
        }
        /* Only in these items does OpenBao match names in any case. */
        if (b->use == USE_REWRAP && b->listed && inner.unknown_count > 0) {
            call_warn(b->call, "an item's unknown fields were ignored: names are in lower case");
        }
        b->items[i].batch = b;
        read_item(&b->items[i], b->listed ? &inner : outer, version);
        REQUIRE(b->items[i].problem != fields_no_memory, ERR_NOMEM);
    }
    if (b->use >= USE_SIGN) {
        read_hash(b);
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
    for (size_t i = 0; i < b->count; i++) {
        access_note_version(&c->measures, b->items[i].given_version);
        access_note_version(&c->measures, b->items[i].version.version);
    }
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
    if (b->ignores_context) {
        context_warn(b);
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
