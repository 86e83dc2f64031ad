/* SPDX-License-Identifier: Apache-2.0 */
/* Formats an audit record as one line of JSON. The field order is fixed, so that the line can be
 * hashed as is, read by people and searched with ordinary tools. */
#include "hsm-sim/core/audit/record.h"

#include <arpa/inet.h>
#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "proto/blob_offsets.h"
#include "proto/key/inline_key.h"
#include "proto/key/session_copy.h"
#include "proto/role.h"

#define HANDLE false
#define NUMBER true
#define NO no_section

static const struct audit_act acts[CORE_COMMAND_NUMBERS] = {
#define UNAUDITED(command, reason)
#define ACT(command, when, class, role, owner, client, object, note, text)                         \
    [CORE_##command] = { AUDIT_WHEN_##when,                                                        \
                         AUDIT_##class,                                                            \
                         role,                                                                     \
                         CORE_IN(command, owner),                                                  \
                         CORE_IN(command, client),                                                 \
                         CORE_IN(command, object),                                                 \
                         CORE_IN(command, note),                                                   \
                         text },
#include "proto/table/audit.def"
#undef UNAUDITED
#undef ACT
};

const struct audit_act *audit_act_of(unsigned command)
{
    if (command < CORE_COMMAND_NUMBERS && acts[command].class != 0) {
        return &acts[command];
    }
    return NULL;
}

void audit_record_result(struct audit_record *r, unsigned command, enum err result)
{
    const struct audit_act *act = audit_act_of(command);
    const struct core_command_row *row = core_command_find(command);
    r->result = result;
    if (result != ERR_OK && row != NULL && act != NULL && act->when == AUDIT_WHEN_SUCCEEDED) {
        r->class = AUDIT_ACCESS;
        r->what = row->name;
    }
}

void audit_object_of(struct bytes section, uint8_t out[ID_SIZE])
{
    const uint8_t *stored = session_copy_origin(section);
    if (section.size == ID_SIZE) {
        memcpy(out, section.data, ID_SIZE);
    } else if (stored != NULL) {
        memcpy(out, stored, ID_SIZE); /* a use of a session copy is a use of its stored key */
    } else if (inline_key_is(section)) {
        memset(out, 0, ID_SIZE); /* an inline key is not an object in the keyring */
    } else if (section.size >= BLOB_AT_OBJECT_ID + ID_SIZE) {
        memcpy(out, section.data + BLOB_AT_OBJECT_ID, ID_SIZE);
    }
}

/* -- text ---------------------------------------------------------------------------------- */

struct line {
    char *text;
    size_t used;
};

__attribute__((format(printf, 2, 3))) static void put(struct line *l, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    const int n = vsnprintf(l->text + l->used, LIMIT_AUDIT_LINE - l->used, format, arguments);
    va_end(arguments);
    assert(n >= 0 && (size_t)n < LIMIT_AUDIT_LINE - l->used);
    l->used += (size_t)n;
}

/* Appends untrusted text as a JSON field, escaped so that it cannot forge fields or records. */
static void put_escaped(struct line *l, const char *name, struct bytes b)
{
    put(l, ",\"%s\":\"", name);
    while (b.size > 0) {
        uint32_t code = 0;
        const size_t size = text_character(b, 0, &code);
        const uint8_t c = b.data[0];
        if (size == 0) {
            put(l, "\\ufffd");
        } else if (c == '"' || c == '\\') {
            put(l, "\\%c", c);
        } else if (c < ' ' || c == 0x7f) {
            put(l, "\\u%04x", c);
        } else {
            put(l, "%.*s", (int)size, (const char *)b.data);
        }
        b = bytes_of(b.data + (size == 0 ? 1 : size), b.size - (size == 0 ? 1 : size));
    }
    put(l, "\"");
}

static void put_id(struct line *l, const char *name, struct bytes id)
{
    char hex[2 * 32 + 1];
    if (!bytes_all_zero(id)) {
        put(l, ",\"%s\":\"%s\"", name, hex_from(id, hex));
    }
}

static void put_address(struct line *l, const uint8_t address[16])
{
    static const uint8_t ipv4_prefix[12] = { [10] = 0xff, [11] = 0xff };
    char text[INET6_ADDRSTRLEN];
    const bool is_ipv4 = memory_equal(address, ipv4_prefix, sizeof ipv4_prefix);
    if (!bytes_all_zero(bytes_of(address, 16)) &&
        inet_ntop(is_ipv4 ? AF_INET : AF_INET6, address + (is_ipv4 ? sizeof ipv4_prefix : 0), text,
                  sizeof text) != NULL) {
        put(l, ",\"from\":\"%s\"", text);
    }
}

static const char *class_name(unsigned class)
{
    size_t count = 0;
    const struct audit_class_row *words = audit_class_rows(&count);
    for (size_t i = 0; i < count; i++) {
        if (words[i].bit == class) {
            return words[i].name;
        }
    }
    return "other";
}

static void put_caller(struct line *l, const struct audit_record *r)
{
    if (r->role != ROLE_PUBLIC && role_name(r->role) != NULL) {
        put(l, ",\"role\":\"%s\"", role_name(r->role));
    }
    if (r->account[0] != 0) {
        put_escaped(l, "account",
                    bytes_of(r->account, strnlen((const char *)r->account, LIMIT_ACCOUNT)));
    }
    put_id(l, "client", bytes_of(r->client, sizeof r->client));
    put_address(l, r->address);
}

static void put_signing(struct line *l, const struct audit_signing *s)
{
    char hex[2 * AUDIT_SIGNATURE_DIGEST + 1];
    put_id(l, "public_key", bytes_of(s->public_key, sizeof s->public_key));
    if (s->event == SIGNING_MADE) {
        put(l, ",\"digest\":\"%s\"", hex_from(bytes_of(s->digest, s->digest_size), hex));
        put(l, ",\"signature\":\"%s\"", hex_from(bytes_of(s->prefix, sizeof s->prefix), hex));
    }
}

static void put_text(struct line *l, const char *name, const char *text)
{
    if (text[0] != '\0') {
        put_escaped(l, name, bytes_of_text(text));
    }
}

static void put_statement(struct line *l, const char *client_name, const struct statement *s)
{
    char at[24];
    audit_time_text(get_u64(s->at_s), at);
    put_text(l, "client_name", client_name);
    put_text(l, "caller", s->caller);
    put_text(l, "caller_role", s->role);
    put_text(l, "accessor", s->accessor);
    put_text(l, "key_name", s->key_name);
    put_text(l, "operation", s->operation);
    put_text(l, "request_id", s->request_id);
    put_text(l, "at", at);
    if (get_u32(s->status) != 0) {
        put(l, ",\"status\":%u", get_u32(s->status));
    }
}

size_t audit_record_line(const struct audit_record *r, uint64_t number, char out[LIMIT_AUDIT_LINE])
{
    struct line l = { out, 0 };
    char time[24];
    const char *class = r->signing != NULL ? AUDIT_SIGNATURE_CLASS : class_name(r->class);
    audit_time_text(r->time_s, time);
    put(&l, "{\"n\":%llu,\"time\":\"%s\",\"class\":\"%s\",\"what\":\"%s\",\"result\":\"%s\"",
        (unsigned long long)number, time, class, r->what, err_name(r->result));
    put_caller(&l, r);
    put_id(&l, "keyring", bytes_of(r->keyring, ID_SIZE));
    put_id(&l, "object", bytes_of(r->object, ID_SIZE));
    if (r->mechanism != 0) {
        put(&l, ",\"mechanism\":\"0x%llx\"", (unsigned long long)r->mechanism);
    }
    if (r->signing != NULL) {
        put_signing(&l, r->signing);
    }
    if (r->statement != NULL) {
        put_statement(&l, r->client_name, r->statement);
    }
    if (r->times > 1) {
        put(&l, ",\"times\":%u", r->times);
    }
    if (r->operation != 0) {
        put(&l, ",\"op\":\"%016llx\"", (unsigned long long)r->operation);
    }
    if (r->note_size > 0) {
        put_escaped(&l, "note", bytes_of(r->note, r->note_size));
    }
    put(&l, "}");
    return l.used;
}
