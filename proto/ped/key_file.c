/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes PED files, and encrypts a holder's private key.
 *
 * struct ped_key_file gives the layout. Its box is AES-256-GCM of the private key, with all
 * later fields as the associated data, and with the start of the salt as the IV. The field
 * `protection` selects the key:
 *
 * 1. With a passphrase, the key is its scrypt hash (logN 17).
 * 2. With a PKCS#11 token, the locator holds the key, encrypted with RSA-OAEP.
 * 3. With FIDO2, the locator is a credential id, and the key is that credential's hmac-secret of
 *    the salt.
 *
 * A file is text. After a title line come its content and 4 bytes of the content's SHA-256, both
 * in hex. */
#include "proto/ped/key_file.h"

#include <string.h>

#define CHECKSUM 4u
#define LINE_BYTES 32u
#define BLANKS " \t\r\n"
#define KEY_HEAD offsetof(struct ped_key_file, locator)

enum err ped_file_encode(const char *kind, struct bytes content, struct buf *out)
{
    uint8_t digest[DIGEST_SIZE];
    char line[2 * LINE_BYTES + 2] = "\n";
    TRY(buf_append(out, bytes_of_text(kind), LIMIT_PED_FILE));
    for (size_t at = 0; at < content.size; at += LINE_BYTES) {
        const size_t left = content.size - at;
        (void)hex_from(bytes_of(content.data + at, left < LINE_BYTES ? left : LINE_BYTES),
                       line + 1);
        TRY(buf_append(out, bytes_of_text(line), LIMIT_PED_FILE));
    }
    digest_sha256(&content, 1, digest);
    (void)hex_from(bytes_of(digest, CHECKSUM), line + 1);
    TRY(buf_append(out, bytes_of_text(line), LIMIT_PED_FILE));
    return buf_append(out, bytes_of_text("\n"), LIMIT_PED_FILE);
}

enum err ped_file_decode(const char *kind, const char *text, struct buf *out)
{
    uint8_t digest[DIGEST_SIZE];
    text += strspn(text, BLANKS);
    if (strncmp(text, kind, strlen(kind)) != 0) {
        return ERR_UNSUPPORTED;
    }
    text += strlen(kind);
    for (text += strspn(text, BLANKS); text[0] != '\0'; text += strspn(text, BLANKS)) {
        const char pair[3] = { text[0], text[1], '\0' };
        uint8_t byte = 0;
        if (text[1] == '\0' || hex_to(pair, &byte, 1) != ERR_OK) {
            return ERR_MALFORMED;
        }
        TRY(buf_append(out, bytes_of(&byte, 1), LIMIT_PED_FILE));
        text += 2;
    }
    if (out->size <= CHECKSUM) {
        return ERR_MALFORMED;
    }
    out->size -= CHECKSUM;
    const struct bytes content = buf_bytes(out);
    digest_sha256(&content, 1, digest);
    REQUIRE(memory_equal(digest, out->data + out->size, CHECKSUM), ERR_MALFORMED);
    return ERR_OK;
}

struct bytes ped_key_locator(const struct ped_key_file *f)
{
    return bytes_of(f->locator, get_u16(f->locator_size));
}

struct bytes ped_key_bytes(const struct ped_key_file *f)
{
    return bytes_of(f, KEY_HEAD + get_u16(f->locator_size));
}

enum err ped_key_decode(struct bytes in, struct ped_key_file *out)
{
    if (in.size < KEY_HEAD || in.size > sizeof *out) {
        return ERR_MALFORMED;
    }
    memcpy(out, in.data, in.size);
    const bool valid = out->format == PED_FORMAT && out->protection >= PED_PASSPHRASE &&
                       out->protection <= PED_FIDO2 && ped_name_is_valid(out->name) &&
                       out->label[sizeof out->label - 1] == '\0' &&
                       ped_key_bytes(out).size == in.size;
    REQUIRE(valid, ERR_MALFORMED);
    return ERR_OK;
}

static struct bytes clear_part(const struct ped_key_file *f)
{
    const struct bytes all = ped_key_bytes(f);
    return bytes_of(all.data + PED_BOX, all.size - PED_BOX);
}

enum err ped_key_lock(struct ped_key_file *f,
                      const uint8_t factor[CRYPT_KEY],
                      const uint8_t private_key[32])
{
    TRY(x25519_public(private_key, f->key));
    return gcm_seal(factor, f->salt, clear_part(f), bytes_of(private_key, 32), f->box, f->box + 32);
}

enum err ped_key_unlock(const struct ped_key_file *f,
                        const uint8_t factor[CRYPT_KEY],
                        uint8_t private_key[32])
{
    return gcm_unseal(factor, f->salt, clear_part(f), bytes_of(f->box, 32), f->box + 32,
                      private_key);
}
