/* SPDX-License-Identifier: Apache-2.0 */
/* `audit prove`: writes the proof that a record is in a log, or that a log extends saved heads.
 * The proof ends at the newest head that the input reaches, and carries a consistency proof from
 * each older head, so that a holder of any of them can check it. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/parse.h"
#include "base/shell_word.h"
#include "cli/internal.h"
#include "cli/audit/heads.h"
#include "cli/audit/receipt.h"
#include "cli/audit/source.h"
#include "proto/audit/order.h"

#define PROOF_SIZE ((size_t)(LIMIT_AUDIT_LINKS + 4) * LIMIT_AUDIT_LINE)

/* The Merkle path of a record or of an older head, which is extended as the log is read. */
struct trail {
    bool begun;
    uint8_t log[ID_SIZE];
    struct audit_path path;
    struct audit_consistency proof;
};

struct proving {
    struct audit_order *order;
    uint64_t wanted;                    /* the record's number, or 0 for a consistency proof */
    struct audit_known_heads *heads[2]; /* either may be NULL */
    const uint8_t *core;                /* use only this core's logs, unless NULL */
    bool ambiguous;                     /* another core has a record of this number, too */
    uint8_t found_core[ID_SIZE];
    struct trail record, link[LIMIT_AUDIT_LINKS];
    unsigned links;
    struct buf line, out;
};

static enum err add_line(struct buf *out, struct bytes line)
{
    TRY(buf_append(out, line, PROOF_SIZE));
    return buf_append(out, bytes_of_text("\n"), PROOF_SIZE);
}

static bool reaches(const struct trail *t, const uint8_t log[ID_SIZE], uint64_t count)
{
    return t->begun && t->path.tree.count == count && memcmp(t->log, log, ID_SIZE) == 0;
}

/* Returns true if this log has a known head whose record count is from `min` to `max`. */
static bool has_head(const struct proving *p,
                     const uint8_t log[ID_SIZE],
                     uint64_t min,
                     uint64_t max)
{
    for (size_t k = 0; k < 2; k++) {
        for (size_t i = 0; p->heads[k] != NULL && i < p->heads[k]->count; i++) {
            const struct audit_known_head *h = &p->heads[k]->row[i];
            if (h->has_log && h->count >= min && h->count <= max &&
                memcmp(h->log, log, ID_SIZE) == 0) {
                return true;
            }
        }
    }
    return false;
}

/* Remembers which core's log matched, and marks the result as ambiguous if another core's log did
 * too. */
static void note_core(struct proving *p, const uint8_t core[ID_SIZE])
{
    p->ambiguous = p->ambiguous || (!bytes_all_zero(bytes_of(p->found_core, ID_SIZE)) &&
                                    memcmp(p->found_core, core, ID_SIZE) != 0);
    memcpy(p->found_core, core, ID_SIZE);
}

static enum err take_record(struct proving *p,
                            const struct audit_check *run,
                            uint64_t n,
                            struct bytes line)
{
    uint8_t leaf[AUDIT_HASH];
    audit_leaf(line, leaf);
    if (n == p->wanted) {
        note_core(p, run->last.core);
    }
    if (n == p->wanted && !p->record.begun) {
        p->record = (struct trail){ .begun = true, .path.tree = run->tree };
        memcpy(p->record.log, run->last.log, ID_SIZE);
        TRY(add_line(&p->line, line));
    }
    if (reaches(&p->record, run->last.log, n - 1)) {
        TRY(audit_path_add(&p->record.path, leaf, n == p->wanted));
    }
    for (unsigned i = 0; i < p->links; i++) {
        struct trail *t = &p->link[i];
        if (reaches(t, run->last.log, n - 1)) {
            TRY(audit_path_add(&t->path, leaf, false));
        }
    }
    return ERR_OK;
}

static enum err add_links(struct proving *p, const struct audit_seal *seal)
{
    char text[LIMIT_AUDIT_LINE];
    for (unsigned i = 0; i < p->links; i++) {
        struct audit_consistency proof = p->link[i].proof;
        if (!reaches(&p->link[i], seal->log, seal->count) || proof.from >= seal->count) {
            continue;
        }
        audit_consistency_end(&p->link[i].path, &proof);
        TRY(add_line(&p->out, bytes_of(text, audit_consistency_text(&proof, text))));
    }
    return ERR_OK;
}

/* Replaces the proof by one that ends at this seal. */
static enum err end_at(struct proving *p, const struct audit_seal *seal, struct bytes line)
{
    char path[2 * LIMIT_AUDIT_LINE];
    buf_clear(&p->out);
    if (p->wanted == 0) {
        TRY(add_links(p, seal));
        return add_line(&p->out, line);
    }
    TRY(buf_append(&p->out, buf_bytes(&p->line), PROOF_SIZE));
    TRY(add_line(&p->out, bytes_of(path, audit_path_text(&p->record.path, path, sizeof path))));
    TRY(add_line(&p->out, line));
    return add_links(p, seal);
}

static enum err take_seal(struct proving *p, const struct audit_check *run, struct bytes line)
{
    const struct audit_seal *seal = &run->last;
    const bool is_head = seal->count > 0 && has_head(p, seal->log, seal->count, seal->count);
    bool linked = false, extends = false;
    for (unsigned i = 0; i < p->links; i++) {
        const bool here = reaches(&p->link[i], seal->log, seal->count);
        linked = linked || (here && p->link[i].proof.from == seal->count);
        extends = extends || (here && p->link[i].proof.from < seal->count);
    }
    if (is_head && !linked) {
        /* If all links are in use, the last one is overwritten. */
        if (p->links < LIMIT_AUDIT_LINKS) {
            p->links++;
        }
        struct trail *t = &p->link[p->links - 1];
        t->begun = true;
        memcpy(t->log, seal->log, ID_SIZE);
        audit_consistency_begin(&run->tree, &t->proof, &t->path);
    }
    if (p->wanted == 0 && extends) {
        note_core(p, seal->core);
        return end_at(p, seal, line);
    }
    if (!reaches(&p->record, seal->log, seal->count)) {
        return ERR_OK;
    }
    if (is_head || p->out.size == 0) {
        return end_at(p, seal, line);
    }
    return ERR_OK;
}

static enum err on_ordered(void *arg, const struct audit_check *run, struct bytes line)
{
    struct proving *p = arg;
    const uint64_t n = audit_record_number(line);
    if (p->core != NULL && memcmp(p->core, run->last.core, ID_SIZE) != 0) {
        return ERR_OK;
    }
    if (n != 0) {
        return take_record(p, run, n, line);
    }
    return take_seal(p, run, line);
}

static enum err on_line(void *arg, struct bytes line, bool relayed)
{
    struct proving *p = arg;
    if (line.size == 0) {
        audit_order_next_file(p->order);
        return ERR_OK;
    }
    return audit_order_line(p->order, line, relayed);
}

/* Loads the heads of --heads, or else both the already published and the refreshed heads from the
 * member. An unreachable member is no error, because a proof from files needs no heads. */
static enum err read_heads(struct cli *s, struct proving *p)
{
    if (s->options.heads != NULL) {
        return audit_heads_read(s, false, &p->heads[0]);
    }
    struct admin_link link = cli_link(s);
    if (audit_heads_call(&link, false, &p->heads[0]) == ERR_OK &&
        audit_heads_call(&link, true, &p->heads[1]) != ERR_OK) {
        audit_heads_drop(&p->heads[1]);
    }
    return ERR_OK;
}

static enum err prove(struct cli *s, struct proving *p, const char *member)
{
    AUDIT_SOURCE_SCOPED from = { .s = s, .in = s->options.in };
    TRY(read_heads(s, p));
    if (member != NULL) {
        const struct audit_known_head *h = audit_heads_named(p->heads[0], member);
        if (h == NULL) {
            return cli_error(
                s, ERR_NOTFOUND,
                "the heads contain no member '%s': see ringkeep audit heads, or give --heads",
                member);
        }
        p->core = h->core;
        from.member = h->member;
    }
    TRY(audit_order_open(NULL, on_ordered, p, &p->order));
    enum err e = audit_source_each(&from, on_line, p);
    if (e == ERR_OK) {
        e = audit_order_end(p->order);
    }
    /* Damage elsewhere in the input does not spoil a proof that is complete. */
    if (e != ERR_CORRUPT || from.unread) {
        TRY(e);
    }
    const char *damage = audit_order_result(p->order)->problem;
    if (p->ambiguous) {
        return cli_error(s, ERR_USAGE,
                         "the input has the logs of several members: name one, as in "
                         "'audit prove %s m1'",
                         SHELL_WORD(s->argument[0], "NUMBER"));
    }
    if (p->out.size > 0) {
        return ERR_OK;
    }
    if (p->wanted == 0) {
        return cli_error(s, ERR_NOTFOUND,
                         "the input has no log that contains one of these heads and "
                         "continues past it%s%s",
                         damage[0] == '\0' ? "" : "; ", damage);
    }
    return cli_error(s, ERR_NOTFOUND, "record %s is not in this log, or is not sealed yet%s%s",
                     s->argument[0], damage[0] == '\0' ? "" : "; ", damage);
}

enum err cli_audit_prove(struct cli *s)
{
    const bool consistency = strcmp(s->argument[0], "consistency") == 0;
    uint64_t wanted = decimal_lenient_or(s->argument[0], UINT64_MAX, 0);
    const char *member = s->argument_count > 1 ? s->argument[1] : NULL;
    struct audit_receipt receipt;
    if (bytes_start_with(bytes_of_text(s->argument[0]), AUDIT_RECEIPT_PREFIX)) {
        TRY(audit_receipt_find(s, s->argument[0] + strlen(AUDIT_RECEIPT_PREFIX), &receipt));
        wanted = receipt.number;
        member = receipt.member;
    }
    if (!consistency && wanted == 0) {
        return cli_error(s, ERR_USAGE,
                         "'%s' is not a record number: 'ringkeep audit search' shows it as n",
                         s->argument[0]);
    }
    struct proving *p = calloc(1, sizeof *p);
    if (p == NULL) {
        return ERR_NOMEM;
    }
    p->wanted = wanted;
    enum err e = prove(s, p, member);
    if (e == ERR_OK && s->options.out != NULL) {
        e = cli_file_write(s, s->options.out, buf_bytes(&p->out), 0644, false);
    } else if (e == ERR_OK) {
        (void)fwrite(p->out.data, 1, p->out.size, s->out);
    }
    if (e == ERR_OK && s->options.out != NULL) {
        e = output_values(s, "{so?}", "file", json_string(s->options.out));
    }
    audit_order_close(p->order);
    audit_heads_drop(&p->heads[0]);
    audit_heads_drop(&p->heads[1]);
    buf_drop(&p->line);
    buf_drop(&p->out);
    free(p);
    return e;
}
