/* SPDX-License-Identifier: Apache-2.0 */
/* Formats the lines of an approval request. */
#include "hsm-sim/core/quorum/text.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/account.h"
#include "proto/core.h"
#include "sks/domain.h"

#define OBJECTS_SHOWN 64u

void approval_text_add(struct approval_text *t, struct bytes lines)
{
    if (lines.size > sizeof t->data - t->size) {
        t->overflowed = true;
    } else if (lines.size > 0) {
        memcpy(t->data + t->size, lines.data, lines.size);
        t->size += lines.size;
    }
}

static void add(struct approval_text *t, const char *text)
{
    approval_text_add(t, bytes_of_text(text));
}

void approval_text_line(struct approval_text *t, const char *format, ...)
{
    char line[256];
    va_list arguments;
    va_start(arguments, format);
    const int size = vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (size < 0 || (size_t)size >= sizeof line) {
        t->overflowed = true;
        return;
    }
    add(t, line);
    add(t, "\n");
}

void approval_text_quoted(struct approval_text *t, const char *name, struct bytes value)
{
    char hex[3];
    add(t, name);
    add(t, ": \"");
    for (size_t i = 0; i < value.size; i++) {
        const uint8_t c = value.data[i];
        if (c < ' ' || c > '~' || c == '"' || c == '\\') {
            add(t, "\\x");
            add(t, hex_from(bytes_of(&c, 1), hex));
        } else {
            approval_text_add(t, bytes_of(&c, 1));
        }
    }
    add(t, "\"\n");
}

void approval_text_hex(struct approval_text *t, const char *name, struct bytes value)
{
    char hex[3];
    add(t, name);
    add(t, ": ");
    for (size_t i = 0; i < value.size; i++) {
        add(t, hex_from(bytes_of(value.data + i, 1), hex));
    }
    add(t, "\n");
}

void approval_text_digest(struct approval_text *t, const char *name, struct bytes value)
{
    uint8_t hash[DIGEST_SIZE];
    digest_sha256(&value, 1, hash);
    add(t, name);
    approval_text_hex(t, " SHA-256", bytes_of(hash, sizeof hash));
}

enum err approval_text_offer(struct approval_text *t, struct bytes offer)
{
    struct domain_offer target;
    if (container_is_archive(offer)) {
        approval_text_line(t, "Destination: an archive that any keyring of the domain can restore");
        return ERR_OK;
    }
    TRY(domain_offer_read(offer, &target));
    approval_text_hex(t, "Destination keyring", bytes_of(target.keyring_id, ID_SIZE));
    approval_text_hex(t, "Destination login key", bytes_of(target.lk_pub, sizeof target.lk_pub));
    return ERR_OK;
}

void approval_text_objects(struct approval_text *t, struct bytes ids)
{
    for (size_t i = 0; i < ids.size / ID_SIZE && i < OBJECTS_SHOWN; i++) {
        approval_text_hex(t, "Object", bytes_of(ids.data + i * ID_SIZE, ID_SIZE));
    }
    approval_text_line(t, "Objects in all: %zu", ids.size / ID_SIZE);
    approval_text_digest(t, "Object ids", ids);
}

void approval_scope(unsigned command, struct bytes argument, uint8_t out[DIGEST_SIZE])
{
    uint8_t number[4];
    put_u32(number, command);
    const struct bytes parts[] = { bytes_of(number, sizeof number), argument };
    digest_sha256(parts, sizeof parts / sizeof parts[0], out);
}

enum err approval_scope_of_offer(struct bytes offer, uint8_t out[DIGEST_SIZE])
{
    struct approval_text destination = { 0 };
    TRY(approval_text_offer(&destination, offer));
    approval_scope(CORE_DOMAIN_SEND, approval_text_bytes(&destination), out);
    return ERR_OK;
}

void approval_text_approvers(struct approval_text *t,
                             const char *name,
                             const struct approval_rule *rule)
{
    char key[ACCOUNT_KEY_TEXT];
    for (unsigned i = 0; i < rule->count; i++) {
        approval_text_line(t, "%s: %s %s", name, rule->approver[i].name,
                           account_key_text(ACCOUNT_SSH, rule->approver[i].key, key));
    }
}
