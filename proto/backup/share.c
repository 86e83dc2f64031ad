/* SPDX-License-Identifier: Apache-2.0 */
/* Converts recovery key shares to and from words, and protects them with a PIN. */
#include "proto/backup/share.h"

#include <ctype.h>
#include <string.h>

#include "base/crypt/crypt.h"
#include "base/crypt/digest.h"
#include "proto/envelope.h"

#define FORMAT 1u
#define UNDER_PIN 1u
#define FIELDS_SIZE 40u /* bytes before the checksum */
#define SALT 8u         /* header bytes before y, which also salt the PIN */
#define SCRYPT_LOG_N 17u
#define LETTERS ((size_t)BACKUP_SHARE / 2 * 5)
#define FIRST ENVELOPE_WORDS_MAX
#define FIRST_TEXT                                                                                 \
    ((size_t)ENVELOPE_WORDS_TEXT(FIRST)) /* text of the first FIRST bytes, with separator */

void backup_share_wipe(struct backup_share *s)
{
    bytes_wipe(s, sizeof(*s));
}

static void checksum_of(const uint8_t fields[FIELDS_SIZE], uint8_t out[4])
{
    const struct bytes text[] = { bytes_of_text("ringkeep/1/share-words"),
                                  bytes_of(fields, FIELDS_SIZE) };
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(text, 2, hash);
    memcpy(out, hash, 4);
    bytes_wipe(hash, sizeof(hash));
}

static void encode(const struct backup_share *s, uint8_t out[BACKUP_SHARE])
{
    out[0] = FORMAT;
    out[1] = s->x;
    out[2] = s->pin ? UNDER_PIN : 0;
    out[3] = s->needed;
    memcpy(out + 4, s->tag, 4);
    memcpy(out + SALT, s->y, 32);
    checksum_of(out, out + FIELDS_SIZE);
}

void backup_share_write(const struct backup_share *s, char out[BACKUP_SHARE_TEXT])
{
    uint8_t bytes[BACKUP_SHARE];
    encode(s, bytes);
    envelope_words(bytes, FIRST, out);
    out[FIRST_TEXT - 1] = '-';
    envelope_words(bytes + FIRST, BACKUP_SHARE - FIRST, out + FIRST_TEXT);
    bytes_wipe(bytes, sizeof(bytes));
}

/* Normalizes typed text to lower-case words joined by hyphens, skipping comment lines. */
static enum err collect(const char *text, char out[BACKUP_SHARE_TEXT])
{
    size_t letters = 0, at = 0;
    bool comment = false, begins = true;
    for (; *text != '\0'; text++) {
        const unsigned char c = (unsigned char)*text;
        comment = c == '\n' ? false : comment || (begins && c == '#');
        begins = c == '\n' || (begins && isspace(c) != 0);
        if (comment || isalpha(c) == 0) {
            continue;
        }
        if (letters == LETTERS) {
            return ERR_MALFORMED;
        }
        out[at++] = (char)tolower(c);
        letters++;
        if (letters % 5 == 0) {
            out[at++] = letters == LETTERS ? '\0' : '-';
        }
    }
    REQUIRE(letters == LETTERS, ERR_MALFORMED);
    return ERR_OK;
}

static enum err decode(const uint8_t in[BACKUP_SHARE], struct backup_share *out)
{
    uint8_t check[4];
    checksum_of(in, check);
    if (!memory_equal(check, in + FIELDS_SIZE, 4)) {
        return ERR_DATA_INVALID;
    }
    if (in[0] != FORMAT || in[1] == 0 || in[2] > UNDER_PIN) {
        return ERR_MALFORMED;
    }
    out->x = in[1];
    out->pin = in[2] == UNDER_PIN;
    out->needed = in[3];
    memcpy(out->tag, in + 4, 4);
    memcpy(out->y, in + SALT, 32);
    return ERR_OK;
}

enum err backup_share_read(const char *text, struct backup_share *out)
{
    char words[BACKUP_SHARE_TEXT];
    uint8_t bytes[BACKUP_SHARE];
    enum err e = collect(text, words);
    if (e == ERR_OK) {
        words[FIRST_TEXT - 1] = '\0';
        e = envelope_words_parse(words, bytes, FIRST);
        if (e == ERR_OK) {
            e = envelope_words_parse(words + FIRST_TEXT, bytes + FIRST, BACKUP_SHARE - FIRST);
        }
        /* a word has an invalid letter */
        if (e == ERR_OK) {
            e = decode(bytes, out);
        } else {
            e = ERR_DATA_INVALID;
        }
    }
    bytes_wipe(words, sizeof(words));
    bytes_wipe(bytes, sizeof(bytes));
    return e;
}

enum err backup_share_toggle_pin(struct backup_share *s, struct bytes pin)
{
    uint8_t salt[SALT] = { FORMAT, s->x, UNDER_PIN, s->needed };
    uint8_t mask[32];
    memcpy(salt + 4, s->tag, 4);
    TRY(crypt_scrypt(pin, bytes_of(salt, sizeof(salt)), SCRYPT_LOG_N, mask, sizeof(mask)));
    for (unsigned i = 0; i < sizeof(mask); i++) {
        s->y[i] ^= mask[i];
    }
    bytes_wipe(mask, sizeof(mask));
    s->pin = !s->pin;
    return ERR_OK;
}
