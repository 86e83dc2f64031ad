/* SPDX-License-Identifier: Apache-2.0 */
/* Validates account names, looks up built-in roles, and parses and formats accounts' SSH keys. */
#include "proto/account.h"

#include <stdio.h>
#include <string.h>

#include "base/codec.h"
#include "base/crypt/base64.h"
#include "base/crypt/digest.h"

/* -- names --------------------------------------------------------------------------- */

static const char *const role_names[ACCOUNT_ROLES] = { [ACCOUNT_ADMIN] = "admin",
                                                       [ACCOUNT_OPERATOR] = "operator",
                                                       [ACCOUNT_MONITOR] = "monitor",
                                                       [ACCOUNT_AUDIT] = "audit" };

const char *account_role_name(enum account_role role)
{
    if (role >= ACCOUNT_ROLES) {
        return "";
    }
    return role_names[role];
}

enum account_role account_role_find(const char *name)
{
    unsigned role = 0;
    while (role < ACCOUNT_ROLES && strcmp(role_names[role], name) != 0) {
        role++;
    }
    return (enum account_role)role;
}

bool account_name_valid(const char *name)
{
    static const char letters[] = "abcdefghijklmnopqrstuvwxyz",
                      more[] = "abcdefghijklmnopqrstuvwxyz0123456789-_";
    const size_t size = strnlen(name, LIMIT_ACCOUNT + 1);
    return size > 0 && size <= LIMIT_ACCOUNT && strchr(letters, name[0]) != NULL &&
           strspn(name, more) == size && strcmp(name, "root") != 0;
}

/* -- SSH keys -------------------------------------------------------------------------- */

#define RSA_MIN_BYTES 256u /* a 2048-bit modulus */

static const char *const types[] = {
    "ssh-ed25519",
    "sk-ssh-ed25519@openssh.com",
    "ecdsa-sha2-nistp256",
    "ecdsa-sha2-nistp384",
    "ecdsa-sha2-nistp521",
    "sk-ecdsa-sha2-nistp256@openssh.com",
    "ssh-rsa",
};

static bool is_type(const char *word, size_t size)
{
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (strlen(types[i]) == size && memcmp(types[i], word, size) == 0) {
            return true;
        }
    }
    return false;
}

/* The encoding may start with zeros, so its size does not give the number of bits. */
static bool is_short_modulus(struct bytes n)
{
    while (n.size > 0 && n.data[0] == 0) {
        n = bytes_of(n.data + 1, n.size - 1);
    }
    return n.size < RSA_MIN_BYTES || (n.size == RSA_MIN_BYTES && n.data[0] < 0x80);
}

/* Whether the blob is its type name followed by nonempty strings. Also rejects short RSA keys. */
static bool is_blob(struct bytes blob, struct bytes type, bool *weak)
{
    struct byte_reader r = reader_of(blob);
    struct bytes part = read_be_string(&r);
    size_t parts = 0;
    if (r.bad || !bytes_equal(part, type)) {
        return false;
    }
    while (r.left > 0) {
        part = read_be_string(&r);
        if (part.size == 0) {
            return false;
        }
        parts++;
    }
    const bool rsa = bytes_equal(type, bytes_of_text("ssh-rsa"));
    *weak = rsa && is_short_modulus(part);
    return parts > 0 && (!rsa || (parts == 2 && part.size >= RSA_MIN_BYTES));
}

static enum err reject_key(const char *why, const char **out)
{
    *out = why;
    return ERR_DATA_INVALID;
}

enum err account_ssh_key_parse(const char *line, struct account_ssh_key *out, const char **why)
{
    BUF_SCOPED blob = { 0 };
    line += strspn(line, " \t");
    const size_t type = strcspn(line, " \t\n");
    const char *key = line + type + strspn(line + type, " \t");
    const size_t size = strcspn(key, " \t\n");
    const char *note = key + size + strspn(key + size, " \t");
    memset(out, 0, sizeof *out);
    if (strstr(line, "PRIVATE KEY") != NULL) {
        return reject_key("is a private key: give the public key, from the .pub file", why);
    }
    if (!is_type(line, type)) {
        return reject_key(strstr(line, "ssh-") != NULL || strstr(line, "ecdsa-") != NULL
                              ? "has leading options or an unsupported type: give a line such as "
                                "'ssh-ed25519 AAAA..'"
                              : "is not an SSH key: give a line such as 'ssh-ed25519 AAAA..'",
                          why);
    }
    if (type + 1 + size > LIMIT_ACCOUNT_KEY ||
        base64_to(key, size, &blob, LIMIT_ACCOUNT_KEY) != ERR_OK ||
        !is_blob(buf_bytes(&blob), bytes_of(line, type), &out->weak)) {
        return reject_key(
            "is incomplete, or an RSA key of less than 2048 bits: copy the entire line "
            "of the .pub file",
            why);
    }
    const struct bytes encoded = buf_bytes(&blob);
    digest_sha256(&encoded, 1, out->id);
    (void)snprintf(out->text, sizeof out->text, "%.*s %.*s", (int)type, line, (int)size, key);
    (void)snprintf(out->note, sizeof out->note, "%.*s", (int)strcspn(note, "\r\n"), note);
    return ERR_OK;
}

char *account_key_text(enum account_proof kind,
                       const uint8_t id[ACCOUNT_KEY_ID],
                       char out[ACCOUNT_KEY_TEXT])
{
    char text[BASE64_SIZE(ACCOUNT_KEY_ID)];
    if (kind != ACCOUNT_SSH) {
        return hex_from(bytes_of(id, ACCOUNT_KEY_ID), out);
    }
    (void)base64_from(bytes_of(id, ACCOUNT_KEY_ID), text);
    text[strcspn(text, "=")] = '\0';
    (void)snprintf(out, ACCOUNT_KEY_TEXT, "SHA256:%s", text);
    return out;
}
