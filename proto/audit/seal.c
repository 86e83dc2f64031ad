/* SPDX-License-Identifier: Apache-2.0 */
/* Writes, signs and parses the seal lines of an audit log. Also converts audit class names and the
 * log's status. */
#include <assert.h>
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "base/codec.h"
#include "base/crypt/crypt.h"
#include "proto/audit/audit.h"

#define CORE_LABEL "ringkeep/1/audit-head"
#define CHAIN_LABEL "ringkeep/1/audit-chain"
#define CORE_FIELD ",\"by_core\":\""
#define CHAIN_FIELD ",\"signature\":\""
#define SIGNATURE 64u

/* -- audit class names -- */

static const struct audit_class_row classes[] = {
#define CLASS(bit, name, word, text) { 1u << (bit), word, text },
#include "proto/table/audit_class.def"
#undef CLASS
};
#define CLASS_COUNT (sizeof classes / sizeof classes[0])

const struct audit_class_row *audit_class_rows(size_t *count)
{
    *count = CLASS_COUNT;
    return classes;
}

static unsigned bit_of(const char *word, size_t size)
{
    for (size_t i = 0; i < CLASS_COUNT; i++) {
        if (strlen(classes[i].name) == size && strncasecmp(classes[i].name, word, size) == 0) {
            return classes[i].bit;
        }
    }
    return 0;
}

enum err audit_choice_read(const char *text, unsigned *out, char bad[LIMIT_NAME])
{
    static const char between[] = ", \t";
    unsigned choice = 0;
    for (text += strspn(text, between); *text != '\0'; text += strspn(text, between)) {
        const size_t size = strcspn(text, between);
        const unsigned bit = bit_of(text, size);
        const bool none = size == 4 && strncasecmp(text, "none", size) == 0;
        const bool all = size == 3 && strncasecmp(text, "all", size) == 0;
        if (bit == 0 && !none && !all) {
            (void)snprintf(bad, LIMIT_NAME, "%.*s", (int)(size < LIMIT_NAME ? size : LIMIT_NAME),
                           text);
            return ERR_USAGE;
        }
        choice |= all ? AUDIT_CHOICES & ~(unsigned)AUDIT_HOLD : bit;
        text += size;
    }
    *out = choice;
    return ERR_OK;
}

void audit_choice_text(unsigned choice, char out[AUDIT_CHOICE_TEXT])
{
    size_t used = 0;
    out[0] = '\0';
    for (size_t i = 0; i < CLASS_COUNT; i++) {
        if ((choice & classes[i].bit) != 0) {
            used += (size_t)snprintf(out + used, AUDIT_CHOICE_TEXT - used, "%s%s",
                                     used == 0 ? "" : ",", classes[i].name);
            assert(used < AUDIT_CHOICE_TEXT);
        }
    }
}

/* -- status ------------------------------------------------------------------------------- */

void audit_status_encode(const struct audit_status *s, uint8_t out[AUDIT_STATUS])
{
    struct byte_writer w = writer_of(out, AUDIT_STATUS);
    write_u32(&w, s->choice);
    write_u32(&w, s->full);
    write_u64(&w, s->size);
    write_u64(&w, s->from);
    write_u64(&w, s->to);
    write_u64(&w, s->records);
    write_u64(&w, s->lost);
    write_bytes(&w, s->log, sizeof s->log);
    write_u32(&w, s->blocks);
    write_bytes(&w, s->key_id, sizeof s->key_id);
    write_u64(&w, s->signed_to);
    write_u32(&w, s->refuses_signatures);
    write_zeros(&w, w.left);
}

enum err audit_status_decode(struct bytes b, struct audit_status *out)
{
    struct byte_reader in = reader_of(b);
    struct audit_status s = { 0 };
    REQUIRE(b.size == AUDIT_STATUS, ERR_PROTOCOL);
    s.choice = read_u32(&in);
    s.full = read_u32(&in);
    s.size = read_u64(&in);
    s.from = read_u64(&in);
    s.to = read_u64(&in);
    s.records = read_u64(&in);
    s.lost = read_u64(&in);
    read_bytes(&in, s.log, sizeof s.log);
    s.blocks = read_u32(&in);
    read_bytes(&in, s.key_id, sizeof s.key_id);
    s.signed_to = read_u64(&in);
    s.refuses_signatures = read_u32(&in);
    REQUIRE(s.full <= 1 && s.from <= s.to, ERR_PROTOCOL);
    *out = s;
    return ERR_OK;
}

/* -- writing ------------------------------------------------------------------------------- */

void audit_time_text(uint64_t seconds, char out[24])
{
    const time_t at = (time_t)seconds;
    struct tm utc = { 0 };
    if (gmtime_r(&at, &utc) == NULL || utc.tm_year > 8099 || utc.tm_year < 0) {
        memset(&utc, 0, sizeof utc);
        utc.tm_mday = 1;
    }
    (void)snprintf(out, 24, "%04u-%02u-%02uT%02u:%02u:%02uZ", (unsigned)utc.tm_year % 8100 + 1900,
                   (unsigned)utc.tm_mon % 12 + 1, (unsigned)utc.tm_mday % 32,
                   (unsigned)utc.tm_hour % 24, (unsigned)utc.tm_min % 60,
                   (unsigned)utc.tm_sec % 61);
}

static size_t put_hex(char *line, size_t used, struct bytes b)
{
    assert(used + 2 * b.size < LIMIT_AUDIT_LINE);
    (void)hex_from(b, line + used);
    return used + 2 * b.size;
}

static size_t put_text(char *line, size_t used, const char *text)
{
    const size_t size = strlen(text);
    assert(used + size < LIMIT_AUDIT_LINE);
    memcpy(line + used, text, size + 1);
    return used + size;
}

size_t audit_seal_body(const struct audit_seal *s, char out[LIMIT_AUDIT_LINE])
{
    size_t used = (size_t)snprintf(
        out, LIMIT_AUDIT_LINE, "{\"seal\":%llu,\"time\":\"%s\",\"count\":%llu,\"core\":\"",
        (unsigned long long)s->number, s->time, (unsigned long long)s->count);
    used = put_hex(out, used, bytes_of(s->core, ID_SIZE));
    used = put_hex(out, put_text(out, used, "\",\"log\":\""), bytes_of(s->log, ID_SIZE));
    used = put_hex(out, put_text(out, used, "\",\"root\":\""), bytes_of(s->root, AUDIT_HASH));
    used = put_hex(out, put_text(out, used, "\",\"next\":\""), bytes_of(s->next, 32));
    used = put_text(out, used, s->mark ? "\",\"peaks\":\"" : "\",\"hashes\":\"");
    for (unsigned i = 0; i < s->hash_count; i++) {
        used = put_hex(out, used,
                       s->mark ? bytes_of(s->peak[i], AUDIT_HASH)
                               : bytes_of(s->short_hash[i], AUDIT_SHORT));
    }
    return put_text(out, used, "\"");
}

static size_t put_signature(
    const uint8_t key[32], const char *label, const char *field, char *line, size_t size)
{
    uint8_t message[64 + LIMIT_AUDIT_LINE], signature[SIGNATURE];
    const size_t head = strlen(label);
    memcpy(message, bytes_of_text(label).data, head);
    memcpy(message + head, line, size);
    const enum err e = ed25519_sign(key, bytes_of(message, head + size), signature);
    if (e != ERR_OK) {
        return 0;
    }
    size = put_hex(line, put_text(line, size, field), bytes_of(signature, sizeof signature));
    return put_text(line, size, "\"");
}

size_t audit_seal_sign(const uint8_t key[32],
                       const uint8_t chain[32],
                       char line[LIMIT_AUDIT_LINE],
                       size_t size)
{
    size = put_signature(key, CORE_LABEL, CORE_FIELD, line, size);
    if (size == 0) {
        size = 0;
    } else {
        size = put_signature(chain, CHAIN_LABEL, CHAIN_FIELD, line, size);
    }
    if (size == 0) {
        return 0;
    }
    return put_text(line, size, "}");
}

/* -- reading --------------------------------------------------------------------------------- */

struct scan {
    const char *at, *end;
    bool bad;
};

static void skip(struct scan *s, const char *text)
{
    const size_t size = strlen(text);
    s->bad = s->bad || (size_t)(s->end - s->at) < size || memcmp(s->at, text, size) != 0;
    if (!s->bad) {
        s->at += size;
    }
}

static uint64_t take_number(struct scan *s)
{
    uint64_t n = 0;
    const char *from = s->at;
    while (s->at < s->end && *s->at >= '0' && *s->at <= '9' && s->at - from < 18) {
        n = 10 * n + (uint64_t)(*s->at++ - '0');
    }
    s->bad = s->bad || s->at == from || (*from == '0' && s->at - from > 1);
    return n;
}

static void take_hex(struct scan *s, uint8_t *out, size_t size)
{
    char text[2 * SIGNATURE + 1];
    assert(size <= SIGNATURE);
    s->bad = s->bad || (size_t)(s->end - s->at) < 2 * size;
    if (!s->bad) {
        memcpy(text, s->at, 2 * size);
        text[2 * size] = '\0';
        s->bad = hex_to(text, out, size) != ERR_OK;
        s->at += 2 * size;
    }
}

static void take_time(struct scan *s, char out[24])
{
    static const char form[] = "dddd-dd-ddTdd:dd:ddZ";
    for (size_t i = 0; i < sizeof form - 1 && !s->bad; i++) {
        const char c = (char)(s->at < s->end ? *s->at++ : 0);
        s->bad = form[i] == 'd' ? c < '0' || c > '9' : c != form[i];
        out[i] = c;
    }
    out[sizeof form - 1] = '\0';
}

static bool has_more_hashes(const struct scan *s)
{
    return !s->bad && s->at < s->end && *s->at != '"';
}

static void take_hashes(struct scan *s, struct audit_seal *out)
{
    static const char peaks[] = "\",\"peaks\":\"";
    out->mark =
        (size_t)(s->end - s->at) >= sizeof peaks - 1 && memcmp(s->at, peaks, sizeof peaks - 1) == 0;
    skip(s, out->mark ? peaks : "\",\"hashes\":\"");
    const unsigned max_hashes = out->mark ? AUDIT_PEAKS : LIMIT_AUDIT_BATCH;
    while (has_more_hashes(s)) {
        s->bad = out->hash_count == max_hashes;
        if (!s->bad && out->mark) {
            take_hex(s, out->peak[out->hash_count++], AUDIT_HASH);
        } else if (!s->bad) {
            take_hex(s, out->short_hash[out->hash_count++], AUDIT_SHORT);
        }
    }
}

enum err audit_seal_read(struct bytes line, struct audit_seal *out)
{
    struct scan s = { (const char *)line.data, (const char *)line.data + line.size,
                      line.size >= LIMIT_AUDIT_LINE };
    memset(out, 0, sizeof *out);
    skip(&s, "{\"seal\":");
    out->number = take_number(&s);
    skip(&s, ",\"time\":\"");
    take_time(&s, out->time);
    skip(&s, "\",\"count\":");
    out->count = take_number(&s);
    skip(&s, ",\"core\":\"");
    take_hex(&s, out->core, ID_SIZE);
    skip(&s, "\",\"log\":\"");
    take_hex(&s, out->log, ID_SIZE);
    skip(&s, "\",\"root\":\"");
    take_hex(&s, out->root, AUDIT_HASH);
    skip(&s, "\",\"next\":\"");
    take_hex(&s, out->next, 32);
    take_hashes(&s, out);
    skip(&s, "\"" CORE_FIELD);
    take_hex(&s, out->by_core, SIGNATURE);
    skip(&s, "\"" CHAIN_FIELD);
    take_hex(&s, out->by_chain, SIGNATURE);
    skip(&s, "\"}");
    if (s.bad || s.at != s.end) {
        return ERR_MALFORMED;
    }
    return ERR_OK;
}

static enum err check_signature(struct bytes line,
                                size_t tail,
                                const char *label,
                                const uint8_t key[32],
                                const uint8_t signature[SIGNATURE])
{
    uint8_t message[64 + LIMIT_AUDIT_LINE];
    const size_t head = strlen(label);
    if (line.size < tail || line.size >= LIMIT_AUDIT_LINE) {
        return ERR_BAD_TAG;
    }
    memcpy(message, bytes_of_text(label).data, head);
    memcpy(message + head, line.data, line.size - tail);
    return ed25519_verify(key, bytes_of(message, head + line.size - tail), signature);
}

/* The number of bytes at the end of a seal line that each signature does not cover. */
#define CHAIN_TAIL (sizeof CHAIN_FIELD - 1 + 2 * (size_t)SIGNATURE + 2)
#define CORE_TAIL (sizeof CORE_FIELD - 1 + 2 * (size_t)SIGNATURE + 1 + CHAIN_TAIL)

enum err audit_seal_by_core(struct bytes line, const struct audit_seal *s, const uint8_t id[32])
{
    return check_signature(line, CORE_TAIL, CORE_LABEL, id, s->by_core);
}

enum err audit_seal_by_chain(struct bytes line, const struct audit_seal *s, const uint8_t key[32])
{
    return check_signature(line, CHAIN_TAIL, CHAIN_LABEL, key, s->by_chain);
}

uint64_t audit_record_number(struct bytes line)
{
    struct scan s = { (const char *)line.data, (const char *)line.data + line.size, false };
    skip(&s, "{\"n\":");
    const uint64_t n = take_number(&s);
    skip(&s, ",");
    return s.bad ? 0 : n;
}
