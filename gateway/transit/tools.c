/* SPDX-License-Identifier: Apache-2.0 */
/* The routes that use no key: random and hash. */
#include "gateway/limits.h"
#include "gateway/transit/transit.h"
#include "proto/key/mechanism.h"

void transit_digest(const struct hash_row *hash, struct bytes data, uint8_t *out)
{
    if (hash->kind == DIGEST_SHA256) { /* avoids an OpenSSL algorithm lookup */
        digest_sha256(&data, 1, out);
        return;
    }
    struct digest_run *run = digest_run_begin(hash->kind);
    digest_run_add(run, data);
    digest_run_end(run, out);
}

static enum err answer(struct call *c, const char *name, struct bytes value, bool hex)
{
    call_begin_data(c);
    writer_format(&c->out, "{\"%s\":\"", name);
    if (hex) {
        writer_hex(&c->out, value);
    } else {
        writer_base64(&c->out, value, false);
    }
    writer_text(&c->out, "\"}");
    call_end_data(c);
    return ERR_OK;
}

enum err transit_random(struct call *c)
{
    BUF_SCOPED random = { 0 };
    uint8_t *at = NULL;
    uint32_t size = fields_number(&c->fields, FIELD_BYTES);
    const bool hex = fields_choice(&c->fields, FIELD_FORMAT) == 1;
    TRY(call_check_fields(c));
    if ((c->argument[0][0] != '\0' && !number_parse(c->argument[0], &size)) || size == 0 ||
        size > LIMIT_GATEWAY_RANDOM) {
        return call_fail(c, 400, "bytes must be from 1 to %u", LIMIT_GATEWAY_RANDOM);
    }
    TRY(buf_reserve(&random, size, size, &at));
    TRY((enum err)ringkeep_random(c->mount->client, at, size));
    return answer(c, "random_bytes", bytes_of(at, size), hex);
}

enum err transit_hash(struct call *c)
{
    char word[FIELD_WORD];
    BUF_SCOPED input = { 0 };
    uint8_t sum[DIGEST_KIND_SIZE];
    const struct hash_row *hash =
        transit_hash_named(transit_hash_name(c, NULL, FIELD_ALGORITHM, word));
    const bool hex = fields_choice(&c->fields, FIELD_FORMAT) == 0;
    if (c->fields.value[FIELD_INPUT].size == 0) {
        fields_refuse(&c->fields, FIELD_INPUT, "is missing");
    }
    fields_base64(&c->fields, FIELD_INPUT, &input);
    TRY(call_check_fields(c));
    if (hash == NULL) {
        return call_fail(c, 400, "unsupported hash algorithm: use a name such as sha2-256");
    }
    transit_digest(hash, buf_bytes(&input), sum);
    return answer(c, "sum", bytes_of(sum, hash->size), hex);
}
