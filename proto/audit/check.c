/* SPDX-License-Identifier: Apache-2.0 */
/* Verifies an audit log from a mark onward, and finds the first record that differs from what the
 * core wrote. Also verifies a single record against a seal's root, using its inclusion path. */
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "proto/audit/audit.h"

void audit_check_begin(struct audit_check *c, audit_identity_cb identity, void *arg)
{
    memset(c, 0, sizeof *c);
    c->identity = identity;
    c->arg = arg;
}

__attribute__((format(printf, 3, 4))) static enum err report_corrupt(struct audit_check *c,
                                                                     uint64_t at,
                                                                     const char *format,
                                                                     ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(c->problem, sizeof c->problem, format, arguments);
    va_end(arguments);
    c->at = at;
    return ERR_CORRUPT;
}
#define N(number) ((unsigned long long)(number))

/* The first record that the last seal does not cover. */
static uint64_t first_unsealed(const struct audit_check *c)
{
    return c->tree.count - c->waiting + 1;
}

/* -- records ------------------------------------------------------------------------------- */

/* A record before any seal may be the start of a proof. */
static enum err take_proof_record(struct audit_check *c, uint64_t n, struct bytes line)
{
    if (c->waiting > 0) {
        return report_corrupt(
            c, n,
            "the input does not start at a verifiable point: start with the complete file, "
            "or with the one before it");
    }
    audit_leaf(line, c->path_hash);
    c->waiting = 1;
    c->at = n;
    return ERR_OK;
}

static enum err take_record(struct audit_check *c, uint64_t n, struct bytes line)
{
    uint8_t leaf[AUDIT_HASH];
    const uint64_t expected = c->tree.count + 1;
    if (!c->begun) {
        return take_proof_record(c, n, line);
    }
    if (n > expected) {
        return report_corrupt(c, expected, "record %llu is missing: found record %llu instead",
                              N(expected), N(n));
    }
    if (n < expected) {
        return report_corrupt(
            c, n,
            "record %llu appears twice: the log was rolled back to that point and diverged, "
            "or lines were moved",
            N(n));
    }
    if (c->waiting == LIMIT_AUDIT_BATCH) {
        return report_corrupt(c, first_unsealed(c), "record %llu has no seal",
                              N(first_unsealed(c)));
    }
    audit_leaf(line, leaf);
    memcpy(c->hash[c->waiting++], leaf, AUDIT_SHORT);
    c->records++;
    if (audit_tree_add(&c->tree, 0, leaf) == ERR_OK) {
        return ERR_OK;
    }
    return report_corrupt(c, n, "there are too many records");
}

/* -- inclusion paths ------------------------------------------------------------------- */

/* Parses {"path":["Lhex","Rhex"]} and hashes the record up that path to a root. */
static enum err take_path(struct audit_check *c, struct bytes line)
{
    static const char head[] = "{\"path\":[";
    const char *at = (const char *)line.data + sizeof head - 1;
    const char *end = (const char *)line.data + line.size;
    if (c->begun || c->waiting != 1 || c->proof) {
        return report_corrupt(c, c->at,
                              "a proof must consist of exactly one record, its path and a seal");
    }
    while (end - at >= (ptrdiff_t)(3 + 2 * AUDIT_HASH) && at[0] == '"') {
        char hex[2 * AUDIT_HASH + 1];
        uint8_t both[2][AUDIT_HASH], other[AUDIT_HASH];
        struct audit_tree pair;
        memcpy(hex, at + 2, sizeof hex - 1);
        hex[sizeof hex - 1] = '\0';
        if ((at[1] != 'L' && at[1] != 'R') || hex_to(hex, other, sizeof other) != ERR_OK) {
            break;
        }
        memcpy(both[at[1] == 'L' ? 0 : 1], other, AUDIT_HASH);
        memcpy(both[at[1] == 'L' ? 1 : 0], c->path_hash, AUDIT_HASH);
        audit_tree_begin(&pair, 0);
        TRY(audit_tree_add(&pair, 0, both[0]));
        TRY(audit_tree_add(&pair, 0, both[1]));
        audit_tree_root(&pair, c->path_hash);
        at += 3 + 2 * AUDIT_HASH;
        if (at < end && *at == ',') {
            at++;
        }
    }
    c->proof = end - at == 2 && memcmp(at, "]}", 2) == 0;
    if (c->proof) {
        return ERR_OK;
    }
    return report_corrupt(c, c->at, "the path cannot be read");
}

/* -- seals ------------------------------------------------------------------------------------- */

/* Verifies the core's signature on a seal. This anchors the first and last seal of a chain. */
static enum err verify_by_core(struct audit_check *c, struct bytes line, const struct audit_seal *s)
{
    uint8_t id[32];
    char core[2 * ID_SIZE + 1];
    if (c->identity == NULL) {
        return ERR_OK;
    }
    (void)hex_from(bytes_of(s->core, ID_SIZE), core);
    if (!c->identity(c->arg, s->core, id)) {
        return report_corrupt(c, s->count, "the core %s is unknown: give the heads of its cluster",
                              core);
    }
    if (audit_seal_by_core(line, s, id) == ERR_OK) {
        return ERR_OK;
    }
    return report_corrupt(c, s->count, "seal %llu was not signed by the core %s", N(s->number),
                          core);
}

static enum err end_proof(struct audit_check *c, const struct audit_seal *s)
{
    if (!memory_equal(c->path_hash, s->root, AUDIT_HASH)) {
        return report_corrupt(c, c->at, "record %llu is not in the log of this seal", N(c->at));
    }
    c->waiting = 0;
    c->records = 1;
    return ERR_OK;
}

static enum err begin_log(struct audit_check *c, const struct audit_seal *s)
{
    uint8_t root[AUDIT_HASH];
    if (c->waiting > 0 || !s->mark) {
        return report_corrupt(
            c, s->count,
            "the input does not start at a verifiable point: its beginning was cut off");
    }
    if (audit_tree_of_peaks(s->count, bytes_of(s->peak, (size_t)s->hash_count * AUDIT_HASH),
                            &c->tree) != ERR_OK) {
        return report_corrupt(c, s->count, "the peaks of seal %llu do not match its count",
                              N(s->number));
    }
    audit_tree_root(&c->tree, root);
    if (!memory_equal(root, s->root, AUDIT_HASH)) {
        return report_corrupt(c, s->count, "the peaks of seal %llu do not match its root",
                              N(s->number));
    }
    c->begun = true;
    c->logs++;
    return ERR_OK;
}

static bool follows(const struct audit_check *c, const struct audit_seal *s)
{
    return s->number == c->last.number + 1 && id_equal(s->log, c->last.log) &&
           id_equal(s->core, c->last.core);
}

/* Checks that an authentic seal covers the records that were read. */
static enum err compare(struct audit_check *c, const struct audit_seal *s)
{
    const uint64_t first = first_unsealed(c);
    uint8_t root[AUDIT_HASH];
    const unsigned shorts = s->mark ? 0 : s->hash_count;
    for (unsigned i = 0; i < shorts && i < c->waiting; i++) {
        if (memcmp(s->short_hash[i], c->hash[i], AUDIT_SHORT) != 0) {
            return report_corrupt(c, first + i, "record %llu was edited", N(first + i));
        }
    }
    if (c->waiting != shorts) {
        const uint64_t at = first + (c->waiting < shorts ? c->waiting : shorts);
        return report_corrupt(
            c, at, c->waiting < shorts ? "record %llu is missing" : "record %llu was added", N(at));
    }
    audit_tree_root(&c->tree, root);
    if (s->count != c->tree.count || !memory_equal(root, s->root, AUDIT_HASH)) {
        return report_corrupt(c, first, "one of the records from %llu on was edited", N(first));
    }
    return ERR_OK;
}

static enum err take_seal(struct audit_check *c, struct bytes line)
{
    struct audit_seal s;
    if (audit_seal_read(line, &s) != ERR_OK) {
        return report_corrupt(c, c->begun ? first_unsealed(c) : 0,
                              "the seal after record %llu cannot be read", N(c->tree.count));
    }
    const bool new_log = c->begun && c->waiting == 0 && s.number == 0 && s.count == 0 &&
                         !id_equal(s.log, c->last.log);
    if (new_log) {
        TRY(audit_check_end(c)); /* finish verifying the previous log */
    }
    if (!c->begun || new_log) {
        TRY(verify_by_core(c, line, &s));
        if (c->proof) {
            TRY(end_proof(c, &s));
        } else {
            TRY(begin_log(c, &s));
        }
    } else if (!follows(c, &s)) {
        return report_corrupt(
            c, first_unsealed(c),
            "found seal %llu instead of %llu: lines are missing, or the log diverged at "
            "record %llu",
            N(s.number), N(c->last.number + 1), N(first_unsealed(c)));
    } else if (audit_seal_by_chain(line, &s, c->last.next) != ERR_OK) {
        return report_corrupt(c, first_unsealed(c),
                              "the seal over the records from %llu on is forged",
                              N(first_unsealed(c)));
    } else {
        TRY(compare(c, &s));
    }
    c->last = s;
    c->waiting = 0;
    memcpy(c->line, line.data, line.size);
    c->line_size = line.size;
    return ERR_OK;
}

enum err audit_check_line(struct audit_check *c, struct bytes line)
{
    const uint64_t n = audit_record_number(line);
    if (line.size >= LIMIT_AUDIT_LINE) {
        return report_corrupt(c, c->tree.count + 1, "the line after record %llu is too long",
                              N(c->tree.count));
    }
    if (n != 0) {
        return take_record(c, n, line);
    }
    if (bytes_start_with(line, "{\"path\":[")) {
        return take_path(c, line);
    }
    if (bytes_start_with(line, "{\"seal\":")) {
        return take_seal(c, line);
    }
    return report_corrupt(c, c->tree.count + 1,
                          "the line after record %llu is neither a record nor a seal",
                          N(c->tree.count));
}

enum err audit_check_end(struct audit_check *c)
{
    if (c->line_size == 0) {
        return report_corrupt(c, 0, "there is no seal");
    }
    if (c->waiting > 0) {
        return report_corrupt(
            c, first_unsealed(c),
            "the records from %llu on have no seal: the end was cut off, or the log "
            "was copied while it was written",
            N(first_unsealed(c)));
    }
    if (c->proof) {
        return ERR_OK;
    }
    return verify_by_core(c, bytes_of(c->line, c->line_size), &c->last);
}
