/* SPDX-License-Identifier: Apache-2.0 */
/* Writes audit log consistency proofs, and reads and verifies proof files. */
#include "proto/audit/proof.h"

#include <stdio.h>
#include <string.h>

#include "base/parse.h"

#define LINK_START "{\"consistency\":["
#define HEX ((size_t)2 * AUDIT_HASH)

size_t audit_consistency_text(const struct audit_consistency *p, char out[LIMIT_AUDIT_LINE])
{
    char hex[HEX + 1];
    size_t used = (size_t)snprintf(out, LIMIT_AUDIT_LINE, LINK_START);
    for (unsigned i = 0; i < p->count; i++) {
        used += (size_t)snprintf(out + used, LIMIT_AUDIT_LINE - used, "%s\"%s\"", i == 0 ? "" : ",",
                                 hex_from(bytes_of(p->hash[i], AUDIT_HASH), hex));
    }
    return used + (size_t)snprintf(out + used, LIMIT_AUDIT_LINE - used,
                                   "],\"from_root\":\"%s\",\"from\":%llu,\"to\":%llu}",
                                   hex_from(bytes_of(p->from_root, AUDIT_HASH), hex),
                                   (unsigned long long)p->from, (unsigned long long)p->to);
}

static bool take_hash(const char *text, uint8_t out[AUDIT_HASH])
{
    char hex[HEX + 1];
    (void)snprintf(hex, sizeof hex, "%.*s", (int)HEX, text);
    return hex_to(hex, out, AUDIT_HASH) == ERR_OK;
}

/* Parses a consistency proof, and accepts it only if it re-encodes to exactly the same line. */
static bool read_link(struct bytes line, struct audit_consistency *out)
{
    char text[LIMIT_AUDIT_LINE + 4] = "", again[LIMIT_AUDIT_LINE];
    if (line.size >= LIMIT_AUDIT_LINE) {
        return false;
    }
    memcpy(text, line.data, line.size);
    memset(out, 0, sizeof *out);
    const char *at = text + strlen(LINK_START);
    while (out->count < AUDIT_PEAKS + 2 && *at == '"' && take_hash(at + 1, out->hash[out->count])) {
        out->count++;
        at += HEX + 3;
    }
    const char *root = strstr(text, "\"from_root\":\""), *from = strstr(text, "\"from\":");
    const char *to = strstr(text, "\"to\":");
    if (root == NULL || from == NULL || to == NULL ||
        !take_hash(strchr(root, ':') + 2, out->from_root)) {
        return false;
    }
    out->from = decimal_prefix(strchr(from, ':') + 1, NULL);
    out->to = decimal_prefix(strchr(to, ':') + 1, NULL);
    return bytes_equal(line, bytes_of(again, audit_consistency_text(out, again)));
}

bool audit_proof_is_line(struct bytes line)
{
    return bytes_start_with(line, LINK_START) || bytes_start_with(line, "{\"path\":[");
}

static enum err refuse(struct audit_proof *p, const char *why)
{
    p->check.at = p->record;
    (void)snprintf(p->check.problem, sizeof p->check.problem, "%s", why);
    return ERR_CORRUPT;
}

enum err audit_proof_line(struct audit_proof *p, struct bytes line)
{
    struct audit_check *c = &p->check;
    struct audit_seal seal;
    if (bytes_start_with(line, LINK_START)) {
        if (p->links < LIMIT_AUDIT_LINKS && read_link(line, &p->link[p->links++])) {
            return ERR_OK;
        }
        return refuse(p, "a consistency proof cannot be read, or there are too many");
    }
    if (c->line_size > 0) {
        return refuse(p, "only consistency proofs may follow the seal of a proof");
    }
    if (p->record == 0) {
        p->record = audit_record_number(line);
    }
    if (p->record == 0 && audit_seal_read(line, &seal) == ERR_OK) {
        c->proof = true; /* without a record, the path is empty and starts at the root */
        memcpy(c->path_hash, seal.root, AUDIT_HASH);
    }
    return audit_check_line(c, line);
}

enum err audit_proof_end(struct audit_proof *p)
{
    TRY(audit_check_end(&p->check));
    for (unsigned i = 0; i < p->links; i++) {
        if (p->link[i].to != p->check.last.count ||
            !audit_consistency_holds(&p->link[i], p->check.last.root)) {
            return refuse(p, "a consistency proof does not lead to the root of the seal");
        }
    }
    return ERR_OK;
}
