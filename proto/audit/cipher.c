/* SPDX-License-Identifier: Apache-2.0 */
/* Encrypts and decrypts single audit records. Batch keys and IVs are random and never stored, so a
 * restart, a disk rollback or a second member cannot repeat them. */
#include "proto/audit/cipher.h"

#include <stdio.h>
#include <string.h>

#include "base/crypt/base64.h"
#include "base/crypt/digest.h"
#include "base/crypt/hybrid.h"
#include "base/text.h"
#include "base/wipe.h"

#define KEY_FIELD ",\"key\":\""
#define BOX_FIELD "\",\"encrypted\":\""
#define LINE_END "\"}"
#define CLEAR 64u    /* upper bound on a record's number and time, which stay readable */
#define PADDING 256u /* so that a record's length says little about its event */
#define SHARE 32u
#define IV 12u
#define AROUND (SHARE + IV + CRYPT_TAG)
#define FIELDS (sizeof KEY_FIELD - 1 + AUDIT_KEY_TEXT - 1 + sizeof BOX_FIELD - 1)
_Static_assert(AUDIT_PLAIN % PADDING == 0 &&
                   CLEAR + FIELDS + BASE64_SIZE((size_t)AUDIT_PLAIN + AROUND) + sizeof LINE_END <
                       LIMIT_AUDIT_LINE,
               "the longest record fits a line");

static const struct hybrid_use use = { "audit-record", { NULL, 0 } };

void audit_key_id(const uint8_t public_key[32], uint8_t out[AUDIT_KEY_ID])
{
    const struct bytes key = bytes_of(public_key, 32);
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&key, 1, hash);
    memcpy(out, hash, AUDIT_KEY_ID);
}

char *audit_key_text(const uint8_t public_key[32], char out[AUDIT_KEY_TEXT])
{
    uint8_t id[AUDIT_KEY_ID];
    audit_key_id(public_key, id);
    return hex_from(bytes_of(id, sizeof id), out);
}

/* Returns the size of a record's first two fields, its number and time; 0 if it is no record. */
static size_t clear_size(struct bytes line)
{
    unsigned commas = 0;
    for (size_t i = 0; i < line.size && i < CLEAR; i++) {
        if (line.data[i] == ',' && ++commas == 2) {
            return audit_record_number(line) != 0 ? i : 0;
        }
    }
    return 0;
}

enum err audit_cipher_begin(struct audit_cipher *c, const uint8_t public_key[32])
{
    KEY_SCOPED(ephemeral);
    c->ready = false;
    TRY(crypt_random(ephemeral, sizeof ephemeral));
    TRY(hybrid_send((struct hybrid_public){ public_key, NULL }, ephemeral, &use, c->share, c->key));
    c->ready = true;
    return ERR_OK;
}

enum err audit_encrypt(struct audit_cipher *c,
                       const uint8_t public_key[32],
                       char line[LIMIT_AUDIT_LINE],
                       size_t *size)
{
    uint8_t box[AUDIT_PLAIN + AROUND];
    uint8_t *body = box + SHARE + IV;
    char id[AUDIT_KEY_TEXT], text[BASE64_SIZE(sizeof box)];
    const size_t clear = clear_size(bytes_of(line, *size));
    const size_t padded = (*size + PADDING - 1) / PADDING * PADDING;
    if (clear == 0 || padded > AUDIT_PLAIN) {
        return ERR_MALFORMED;
    }
    if (!c->ready) {
        TRY(audit_cipher_begin(c, public_key));
    }
    memcpy(box, c->share, SHARE);
    TRY(crypt_random(box + SHARE, IV));
    memset(line + *size, ' ', padded - *size);
    TRY(gcm_seal(c->key, box + SHARE, bytes_of(line, clear), bytes_of(line + clear, padded - clear),
                 body, body + padded - clear));
    *size = clear + (size_t)snprintf(line + clear, LIMIT_AUDIT_LINE - clear,
                                     KEY_FIELD "%s" BOX_FIELD "%s" LINE_END,
                                     audit_key_text(public_key, id),
                                     base64_from(bytes_of(box, padded - clear + AROUND), text));
    return ERR_OK;
}

bool audit_is_encrypted(struct bytes line, char key_id[AUDIT_KEY_TEXT])
{
    const size_t clear = clear_size(line);
    if (clear == 0 || line.size < clear + FIELDS + strlen(LINE_END) ||
        !bytes_start_with(bytes_of(line.data + clear, FIELDS), KEY_FIELD)) {
        return false;
    }
    memcpy(key_id, line.data + clear + strlen(KEY_FIELD), AUDIT_KEY_TEXT - 1);
    key_id[AUDIT_KEY_TEXT - 1] = '\0';
    key_id[strspn(key_id, "0123456789abcdef")] = '\0'; /* messages print it */
    return true;
}

static enum err receive(struct audit_cipher *c, const uint8_t private_key[32], const uint8_t *share)
{
    if (!c->ready || !memory_equal(c->share, share, SHARE)) {
        const struct hybrid_private own = { private_key, NULL };
        memcpy(c->share, share, SHARE);
        c->ready = hybrid_receive(own, share, &use, c->key) == ERR_OK;
    }
    REQUIRE(c->ready, ERR_BAD_TAG);
    return ERR_OK;
}

enum err audit_decrypt(struct audit_cipher *c,
                       const uint8_t private_key[32],
                       struct bytes line,
                       uint8_t out[AUDIT_PLAIN],
                       size_t *size)
{
    BUF_SCOPED box = { 0 };
    char id[AUDIT_KEY_TEXT];
    const size_t clear = clear_size(line), start = clear + FIELDS;
    if (!audit_is_encrypted(line, id) ||
        base64_to((const char *)line.data + start, line.size - start - strlen(LINE_END), &box,
                  LIMIT_AUDIT_LINE) != ERR_OK ||
        box.size <= AROUND || clear + box.size - AROUND > AUDIT_PLAIN) {
        return ERR_BAD_TAG;
    }
    const struct bytes body = bytes_of(box.data + SHARE + IV, box.size - AROUND);
    TRY(receive(c, private_key, box.data));
    TRY(gcm_unseal(c->key, box.data + SHARE, bytes_of(line.data, clear), body,
                   body.data + body.size, out + clear));
    memcpy(out, line.data, clear);
    *size = clear + body.size;
    while (*size > clear && out[*size - 1] == ' ') {
        --*size;
    }
    REQUIRE(!text_has_control(bytes_of(out, *size)), ERR_BAD_TAG);
    return ERR_OK;
}
