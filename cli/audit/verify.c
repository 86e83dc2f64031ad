/* SPDX-License-Identifier: Apache-2.0 */
/* `audit verify`: checks logs or a proof, compares each with its head, and says how far the heads
 * vouch for it. It needs no core: the cores' public keys and the heads are enough. */
#include "cli/audit/verify.h"

#include <jansson.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "cli/internal.h"
#include "cli/audit/deleted.h"

#define HEADS (sizeof((struct audit_known_heads *)NULL)->row / sizeof(struct audit_known_head))
#define RESUMES_MAX 64u /* damaged places in one input that are skipped for an observer */
#define N(number) ((unsigned long long)(number))

/* A log or a proof that has passed verification against its core's signatures. */
struct verified {
    struct audit_span span;
    bool is_proof;
    const struct audit_known_head *head; /* the highest head that it agrees with, or NULL */
    uint64_t deleted_to;                 /* the last record that retention has deleted, or 0 */
    uint64_t vanished; /* the last absent record that retention has passed over, or 0 */
};

struct verifying {
    struct cli *s;
    struct audit_source *from;
    const struct audit_known_heads *heads;
    struct audit_order *order;
    bool seen[HEADS];                /* the input has the seal of this head */
    const struct audit_seal *wanted; /* a proof's seal to look for in the input, or NULL */
    bool wanted_seen;
    struct buf verified;        /* an array of struct verified */
    struct buf deleted;         /* an array of struct audit_range */
    bool failed[HEADS];         /* this head's member sent a log that does not verify */
    uint8_t last_core[ID_SIZE]; /* of the last line that was verified */
    bool damaged;               /* a log contradicts its own seals */
    uint64_t repeated;
    char failure[512];                     /* the message of the first failure */
    const struct audit_observer *observer; /* or NULL */
    const uint8_t *evaluated; /* the log that is being compared with its head, or NULL */
    unsigned resumes;
};

static enum err fail(struct verifying *v, uint64_t at, const char *what, const uint8_t *core)
{
    const struct audit_known_head *h = audit_heads_of_core(v->heads, core);
    const char *member = h != NULL ? h->member : v->from->member;
    if (v->observer != NULL) {
        return v->observer->failed(v->observer->arg, member, v->evaluated, what);
    }
    (void)cli_error(v->s, ERR_SIGNATURE_INVALID, "at record %llu: %s%s%s%s", N(at), what,
                    member == NULL ? "" : " (", member == NULL ? "" : member,
                    member == NULL ? "" : ")");
    if (v->failure[0] == '\0') {
        (void)snprintf(v->failure, sizeof v->failure, "%s", cli_last_error());
    }
    return ERR_SIGNATURE_INVALID;
}

static enum err add(struct verifying *v, const struct verified *found)
{
    return buf_append(&v->verified, bytes_of(found, sizeof *found),
                      (size_t)LIMIT_MEMBERS * LIMIT_AUDIT_RUNS * sizeof *found);
}

static bool is_of_log(const struct audit_known_head *h, const uint8_t log[ID_SIZE])
{
    return h->has_log && memcmp(h->log, log, ID_SIZE) == 0;
}

/* -- reading ---------------------------------------------------------------------------------- */

static bool identity_of(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32])
{
    const struct verifying *v = arg;
    const struct audit_known_head *h = audit_heads_of_core(v->heads, core);
    if (h != NULL) {
        memcpy(out, h->identity, sizeof h->identity);
    }
    return h != NULL;
}

/* Compares the heads with the root that a log had at this count. */
static enum err compare(struct verifying *v,
                        const uint8_t log[ID_SIZE],
                        uint64_t count,
                        const uint8_t root[AUDIT_HASH])
{
    for (size_t i = 0; i < v->heads->count; i++) {
        const struct audit_known_head *h = &v->heads->row[i];
        if (h->count != count || !is_of_log(h, log)) {
            continue;
        }
        if (memcmp(h->root, root, AUDIT_HASH) != 0) {
            return fail(v, count, "the other members recorded a different log up to this record",
                        h->core);
        }
        v->seen[i] = true;
    }
    return ERR_OK;
}

static enum err on_ordered(void *arg, const struct audit_check *run, struct bytes line)
{
    struct verifying *v = arg;
    const struct audit_seal *seal = &run->last, *wanted = v->wanted;
    memcpy(v->last_core, seal->core, ID_SIZE);
    if (v->observer != NULL) {
        TRY(v->observer->line(v->observer->arg, run, line));
    }
    if (audit_record_number(line) != 0) {
        return audit_deleted_note(&v->deleted, line);
    }
    if (wanted != NULL && wanted->count == seal->count &&
        memcmp(wanted->log, seal->log, ID_SIZE) == 0) {
        v->wanted_seen = true;
        if (memcmp(wanted->root, seal->root, AUDIT_HASH) != 0) {
            return ERR_REFUSED;
        }
    }
    return compare(v, seal->log, seal->count, seal->root);
}

/* An unreadable line names no core, so its place in the input has to identify it. */
static enum err fail_at_line(struct verifying *v, const struct audit_order_result *result)
{
    char what[sizeof result->problem + sizeof v->from->file + LIMIT_NAME + 32];
    const struct audit_known_head *before = NULL;
    if (v->from->in != NULL && audit_heads_of_core(v->heads, result->core) == NULL) {
        before = audit_heads_of_core(v->heads, v->last_core);
    }
    (void)snprintf(what, sizeof what, "%s, in %s%s%s", result->problem, v->from->file,
                   before == NULL ? "" : " after lines of ", before == NULL ? "" : before->member);
    return fail(v, result->at, what, result->core);
}

static enum err on_line(void *arg, struct bytes line, bool relayed)
{
    struct verifying *v = arg;
    if (line.size == 0) {
        audit_order_next_file(v->order);
        return ERR_OK;
    }
    const enum err e = audit_order_line(v->order, line, relayed);
    if (e != ERR_CORRUPT || v->observer == NULL || v->resumes == RESUMES_MAX) {
        return e;
    }
    v->resumes++;
    TRY(fail_at_line(v, audit_order_result(v->order)));
    audit_order_close(v->order);
    v->order = NULL;
    return audit_order_open(identity_of, on_ordered, v, &v->order);
}

/* Reads the input, and verifies its signatures and its roots against the heads. The caller closes
 * v->order. */
static enum err read_input(struct verifying *v)
{
    memset(v->seen, 0, sizeof v->seen);
    TRY(audit_order_open(identity_of, on_ordered, v, &v->order));
    enum err e = audit_source_each(v->from, on_line, v);
    const bool read_all = e == ERR_OK;
    if (read_all) {
        e = audit_order_end(v->order);
    }
    if (e == ERR_TOO_LARGE && !v->from->unread) {
        return cli_error(v->s, e,
                         "too much of the input is out of order or missing, or it is too "
                         "large for one run: verify fewer files at a time");
    }
    if (e == ERR_CORRUPT && !v->from->unread) {
        const struct audit_order_result *result = audit_order_result(v->order);
        v->damaged = result->proof == NULL;
        if (v->damaged && !read_all) {
            return fail_at_line(v, result);
        }
        return fail(v, result->at, result->problem, result->core);
    }
    return e;
}

static enum err read_other(void *arg)
{
    return read_input(arg);
}

/* -- logs against heads ----------------------------------------------------------------------- */

static const struct audit_known_head *best_head(const struct verifying *v,
                                                const uint8_t log[ID_SIZE])
{
    const struct audit_known_head *best = NULL;
    for (size_t i = 0; i < v->heads->count; i++) {
        const struct audit_known_head *h = &v->heads->row[i];
        if (v->seen[i] && is_of_log(h, log) && (best == NULL || h->count > best->count)) {
            best = h;
        }
    }
    return best;
}

/* Once retention is at work, a member's log must begin where the last deletion ended. Files may be
 * any part of a log. */
static enum err explain_beginning(struct verifying *v, struct verified *f)
{
    char what[160];
    f->deleted_to = audit_deleted_of(&v->deleted, f->span.log, &f->vanished).last;
    if (v->from->in != NULL || f->vanished > f->span.before) {
        f->vanished = 0;
    }
    if (v->from->in != NULL || f->deleted_to == 0 || f->deleted_to >= f->span.before) {
        return ERR_OK;
    }
    (void)snprintf(what, sizeof what,
                   "records %llu to %llu are missing, and retention did not delete them",
                   N(f->deleted_to + 1), N(f->span.before));
    return fail(v, f->deleted_to + 1, what, f->span.core);
}

static enum err evaluate_log(struct verifying *v, const struct audit_span *span)
{
    char what[160];
    for (size_t i = 0; i < v->heads->count; i++) {
        const struct audit_known_head *h = &v->heads->row[i];
        if (is_of_log(h, span->log) && h->count > span->count) {
            (void)snprintf(
                what, sizeof what,
                "the log is truncated: the other members know of more records, %llu as of %s",
                N(h->count), h->sealed);
            return fail(v, span->count + 1, what, h->core);
        }
        if (is_of_log(h, span->log) && !v->seen[i] && h->count > span->before) {
            return fail(v, h->count,
                        "the head that the other members recorded is not part of this log",
                        h->core);
        }
    }
    struct verified found = { .span = *span, .head = best_head(v, span->log) };
    TRY(explain_beginning(v, &found));
    return add(v, &found);
}

/* Fails if an expected current log is absent: that of the member that was read or, for files with
 * --all-members, that of any member. */
static enum err require_current(struct verifying *v)
{
    for (size_t i = 0; i < v->heads->count; i++) {
        const struct audit_known_head *h = &v->heads->row[i];
        bool expected;
        if (v->from->in != NULL) {
            expected = v->s->options.all_members;
        } else {
            expected = h->refreshed && strcmp(h->member, v->from->answered) == 0;
        }
        const struct audit_order_result *result = audit_order_result(v->order);
        bool present = !expected || !h->has_log || !audit_head_is_current(h);
        for (size_t k = 0; k < result->spans; k++) {
            present = present || is_of_log(h, result->span[k].log);
        }
        if (!present) {
            return fail(v, 1, "the member's current log is missing altogether", h->core);
        }
    }
    return ERR_OK;
}

/* -- a proof against heads -------------------------------------------------------------------- */

/* Links a proof to the heads by finding both in the member's own log. Returns ERR_REFUSED if that
 * log has a different root at the proof's seal. A log that cannot be read or verified is no error,
 * but proves nothing. */
static enum err tie_by_member(struct verifying *v, const struct audit_seal *seal)
{
    const struct audit_known_head *h = audit_heads_of_core(v->heads, seal->core);
    AUDIT_SOURCE_SCOPED from = { .s = v->s, .member = h == NULL ? NULL : h->member };
    struct verifying inner = { .s = v->s, .from = &from, .heads = v->heads, .wanted = seal };
    if (h == NULL || h->removed) {
        return ERR_OK;
    }
    struct failure unused;
    const enum err e = cli_attempt(v->s, read_other, &inner, &unused);
    audit_order_close(inner.order);
    buf_drop(&inner.deleted);
    for (size_t i = 0; e == ERR_OK && inner.wanted_seen && i < v->heads->count; i++) {
        v->seen[i] = v->seen[i] || inner.seen[i];
    }
    if (e == ERR_REFUSED && inner.wanted_seen) {
        return e;
    }
    return ERR_OK;
}

static bool knows_only_other_logs(const struct verifying *v, const struct audit_seal *seal)
{
    bool others = false;
    for (size_t i = 0; i < v->heads->count; i++) {
        const struct audit_known_head *h = &v->heads->row[i];
        if (is_of_log(h, seal->log)) {
            return false;
        }
        others = others || (h->has_log && memcmp(h->core, seal->core, ID_SIZE) == 0);
    }
    return others;
}

static enum err evaluate_proof(struct verifying *v, const struct audit_proof *proof)
{
    const struct audit_seal *seal = &proof->check.last;
    struct verified found = { .is_proof = true };
    if (knows_only_other_logs(v, seal)) {
        return fail(v, proof->record,
                    "the heads name other logs of this core, but not this "
                    "proof's",
                    seal->core);
    }
    TRY(compare(v, seal->log, seal->count, seal->root));
    for (unsigned i = 0; i < proof->links; i++) {
        TRY(compare(v, seal->log, proof->link[i].from, proof->link[i].from_root));
    }
    found.head = best_head(v, seal->log);
    if ((found.head == NULL || found.head->count < proof->record) && v->s->options.heads == NULL &&
        tie_by_member(v, seal) != ERR_OK) {
        return fail(v, proof->record, "the member's log differs from this proof's", seal->core);
    }
    found.head = best_head(v, seal->log);
    if (proof->record == 0 && found.head == NULL) {
        return fail(v, seal->count, "this consistency proof is for other heads", seal->core);
    }
    memcpy(found.span.core, seal->core, ID_SIZE);
    memcpy(found.span.log, seal->log, ID_SIZE);
    memcpy(found.span.time, seal->time, sizeof seal->time);
    found.span.count = seal->count;
    found.span.before = proof->record == 0 ? seal->count : proof->record - 1;
    return add(v, &found);
}

static enum err evaluate(struct verifying *v)
{
    const struct audit_order_result *result = audit_order_result(v->order);
    if (result->proof != NULL) {
        return evaluate_proof(v, result->proof);
    }
    v->repeated += result->repeated;
    for (size_t i = 0; i < result->spans; i++) {
        TRY(evaluate_log(v, &result->span[i]));
    }
    return require_current(v);
}

static enum err verify_input(struct verifying *v)
{
    enum err e = read_input(v);
    if (e == ERR_OK) {
        e = audit_order_result(v->order)->proof != NULL && v->from->in == NULL
                ? fail(v, 1, "the member sent a proof in place of its log", (uint8_t[ID_SIZE]){ 0 })
                : evaluate(v);
    }
    audit_order_close(v->order);
    v->order = NULL;
    return e;
}

enum err audit_verify_observed(struct audit_source *from,
                               const struct audit_known_heads *heads,
                               const struct audit_observer *observer)
{
    struct verifying v = { .s = from->s, .from = from, .heads = heads, .observer = observer };
    enum err e = read_input(&v);
    for (size_t i = 0; e == ERR_OK && !v.damaged && i < audit_order_result(v.order)->spans; i++) {
        const struct audit_span *span = &audit_order_result(v.order)->span[i];
        v.evaluated = span->log;
        e = evaluate_log(&v, span);
    }
    audit_order_close(v.order);
    buf_drop(&v.verified);
    buf_drop(&v.deleted);
    return e;
}

/* Verifies one member's log. A verification failure stays in v->failure, so that the other members
 * are still checked. */
static enum err verify_member(void *arg)
{
    struct verifying *v = arg;
    const enum err e = verify_input(v);
    if (e != ERR_SIGNATURE_INVALID) {
        return e;
    }
    for (size_t i = 0; i < v->heads->count; i++) {
        v->failed[i] = v->failed[i] || strcmp(v->heads->row[i].member, v->from->member) == 0;
    }
    return ERR_OK;
}

/* -- the report ------------------------------------------------------------------------------- */

static uint64_t last_of(const struct verified *f)
{
    if (f->is_proof && f->span.before < f->span.count) {
        return f->span.before + 1;
    }
    return f->span.count;
}

static uint64_t vouched_to(const struct verified *f)
{
    if (f->head == NULL) {
        return 0;
    }
    return f->head->count;
}

/* Returns true if a head covers everything that was verified. For a log, the head must also be
 * refreshed or final; otherwise later records could be missing unnoticed. */
static bool is_vouched(const struct verified *f)
{
    if (f->is_proof) {
        return f->head != NULL && (f->span.before == f->span.count || vouched_to(f) >= last_of(f));
    }
    return f->head != NULL && vouched_to(f) == last_of(f) && f->vanished == 0 &&
           (f->head->refreshed || f->head->ended);
}

static const char *member_of(const struct verifying *v, const struct verified *f)
{
    const struct audit_known_head *h = audit_heads_of_core(v->heads, f->span.core);
    if (h == NULL) {
        return "";
    }
    return h->member;
}

static void print_coverage(FILE *out, const struct verified *f)
{
    const struct audit_known_head *h = f->head;
    if (f->is_proof && f->span.before == f->span.count) {
        (void)fprintf(out, "the log of %llu records extends the head of %llu records (%s)\n",
                      N(f->span.count), N(h->count), h->sealed);
        return;
    }
    if (f->span.before < f->span.count) {
        (void)fprintf(out, "records %llu to %llu; ", N(f->span.before + 1), N(last_of(f)));
    }
    if (h == NULL || (f->is_proof && !is_vouched(f))) {
        (void)fprintf(
            out, "NOT vouched for by these heads: only the core's own signature was verified%s\n",
            f->is_proof ? "; use the heads that the proof was made for"
                        : ", and truncation would not be detected");
        return;
    }
    (void)fprintf(out, "vouched for by the heads up to record %llu (sealed %s)", N(h->count),
                  h->sealed);
    if (!f->is_proof && h->count < f->span.count) {
        (void)fputs("; later records have only the core's signature, and truncation there would "
                    "not be detected",
                    out);
    } else if (!is_vouched(f) && f->vanished == 0) {
        (void)fputs("; the member did not confirm that this is its newest head, so later records "
                    "may be missing",
                    out);
    }
    (void)fputc('\n', out);
}

static void print_beginning(FILE *out, const struct verified *f)
{
    if (f->is_proof || f->span.before == 0) {
        return;
    }
    if (f->vanished != 0) {
        (void)fprintf(out,
                      "  retention deleted records %llu to %llu, but NOT those just before them, "
                      "which are missing\n",
                      N(f->vanished + 1), N(f->deleted_to));
    } else if (f->deleted_to >= f->span.before) {
        (void)fprintf(out, "  retention deleted the records up to %llu\n", N(f->span.before));
    } else {
        (void)fprintf(out,
                      "  the records up to %llu are not in the input, and no record of retention "
                      "accounts for them\n",
                      N(f->span.before));
    }
}

static json_t *log_json(const struct verifying *v, const struct verified *f)
{
    char core[2 * ID_SIZE + 1], log[2 * ID_SIZE + 1];
    return json_pack("{ss ss ss sI sI ss sI ss? sb sI}", "member", member_of(v, f), "core",
                     hex_from(bytes_of(f->span.core, ID_SIZE), core), "log",
                     hex_from(bytes_of(f->span.log, ID_SIZE), log), "first",
                     (json_int_t)f->span.before + 1, "last", (json_int_t)last_of(f), "sealed",
                     f->span.time, "vouched_to", (json_int_t)vouched_to(f), "vouched_at",
                     f->head == NULL ? NULL : f->head->sealed, "vouched", is_vouched(f),
                     "deleted_to", (json_int_t)f->deleted_to);
}

/* Lists the logs that have a head but are not in the input: earlier logs of the cores that were
 * verified and, with --all-members, those of all cores. */
static void list_absent(struct verifying *v,
                        const struct verified *all,
                        size_t count,
                        json_t *absent)
{
    char log[2 * ID_SIZE + 1];
    for (size_t i = 0; i < v->heads->count && !all[0].is_proof; i++) {
        const struct audit_known_head *h = &v->heads->row[i];
        bool expected = v->s->options.all_members, present = !h->has_log;
        for (size_t k = 0; k < count; k++) {
            expected = expected || memcmp(all[k].span.core, h->core, ID_SIZE) == 0;
            present = present || is_of_log(h, all[k].span.log);
        }
        if (!expected || present) {
            continue;
        }
        (void)hex_from(bytes_of(h->log, ID_SIZE), log);
        uint64_t gap = 0;
        const uint64_t deleted_to = audit_deleted_of(&v->deleted, h->log, &gap).last;
        (void)json_array_append_new(absent, json_pack("{ss ss sI sI}", "member", h->member, "log",
                                                      log, "records", (json_int_t)h->count,
                                                      "deleted_to", (json_int_t)deleted_to));
        output_text(v->s, "%s, log %.8s: NOT verified, %s (%llu records%s%s)\n", h->member, log,
                    v->failed[i] ? "the member's files fail verification"
                                 : "it is not in the input",
                    N(h->count), h->removed ? ", the member was removed" : "",
                    deleted_to > 0 && deleted_to >= h->count ? ", deleted by retention" : "");
    }
}

static void print_total(FILE *out, uint64_t records, const struct verified *last, bool one_core)
{
    char core[2 * ID_SIZE + 1];
    if (!one_core) {
        (void)fprintf(out, "%llu records are as their cores wrote them\n", N(records));
    } else if (records > 0 || !last->is_proof) {
        (void)fprintf(out,
                      "%llu %s as the core %s wrote %s; sealed %s, the log had %llu records "
                      "then\n",
                      N(records), records == 1 ? "record is" : "records are",
                      hex_from(bytes_of(last->span.core, ID_SIZE), core),
                      records == 1 ? "it" : "them", last->span.time, N(last->span.count));
    }
}

/* Names the files that were verified, so that the output can serve as a receipt for retention. A
 * proof is no copy of the log. */
static json_t *input_json(const struct verifying *v)
{
    char path[PATH_MAX];
    const struct verified *first = (const void *)v->verified.data;
    if (v->from->in == NULL || first->is_proof) {
        return NULL;
    }
    return json_string(realpath(v->from->in, path) != NULL ? path : v->from->in);
}

struct summary {
    struct verifying *v;
    const struct verified *all, *last;
    size_t count;
    uint64_t records;
    bool one_core;
};

static void print_summary(struct cli *s, const void *arg)
{
    const struct summary *m = arg;
    char id[2 * ID_SIZE + 1];
    print_total(s->out, m->records, m->last, m->one_core);
    for (const struct verified *x = m->all; x < m->all + m->count; x++) {
        (void)fprintf(s->out, "%s, log %.8s: ", member_of(m->v, x),
                      hex_from(bytes_of(x->span.log, ID_SIZE), id));
        print_coverage(s->out, x);
        print_beginning(s->out, x);
    }
}

/* Prints the text, and returns the result. */
static json_t *report(struct verifying *v, const struct verified *all, size_t count)
{
    struct cli *s = v->s;
    struct summary m = { .v = v, .all = all, .last = all, .count = count, .one_core = true };
    json_auto_t *logs = json_array(), *absent = json_array();
    char id[2 * ID_SIZE + 1];
    bool vouched = true;
    for (size_t i = 0; i < count; i++) {
        m.records += last_of(&all[i]) - all[i].span.before;
        vouched = vouched && is_vouched(&all[i]);
        m.one_core = m.one_core && memcmp(all[i].span.core, all->span.core, ID_SIZE) == 0;
        if (strcmp(all[i].span.time, m.last->span.time) >= 0) {
            m.last = &all[i];
        }
        (void)json_array_append_new(logs, log_json(v, &all[i]));
    }
    output_section(s, print_summary, &m);
    list_absent(v, all, count, absent);
    s->problem = s->options.check && !vouched;
    if (v->repeated > 0) {
        output_text(s, "%llu repeated lines were counted once\n", N(v->repeated));
    }
    return json_pack("{sI sI ss ss sb sI sO sO so?}", "records", (json_int_t)m.records, "last",
                     (json_int_t)m.last->span.count, "core",
                     hex_from(bytes_of(m.last->span.core, ID_SIZE), id), "sealed",
                     m.last->span.time, "vouched", vouched, "repeated", (json_int_t)v->repeated,
                     "logs", logs, "absent", absent, "input", input_json(v));
}

static void advise_check(struct cli *s, const void *arg)
{
    if (((const struct verifying *)arg)->damaged) {
        (void)fputs("If a member's own file is damaged, stop that member: 'ringkeep check DIR' "
                    "names the file and the remedy.\n",
                    s->err);
    }
}

static int by_core_and_time(const void *a, const void *b)
{
    const struct verified *x = a, *y = b;
    const int by_core = memcmp(x->span.core, y->span.core, ID_SIZE);
    if (by_core != 0) {
        return by_core;
    }
    return strcmp(x->span.time, y->span.time);
}

enum err cli_audit_verify(struct cli *s)
{
    AUDIT_HEADS_SCOPED *heads = NULL;
    AUDIT_SOURCE_SCOPED from = { .s = s, .in = s->options.in };
    const bool each = s->options.all_members && from.in == NULL;
    TRY(audit_heads_read(s, true, &heads));
    struct verifying v = { .s = s, .from = &from, .heads = heads };
    enum err e;
    if (each) {
        e = audit_source_members(&from, verify_member, &v);
    } else {
        e = verify_input(&v);
    }
    if (each && v.failure[0] != '\0') {
        e = cli_error(s, ERR_SIGNATURE_INVALID,
                      "not every member's log verifies; the first "
                      "failure was %s",
                      v.failure);
    }
    const size_t count = v.verified.size / sizeof(struct verified);
    json_auto_t *result = NULL;
    if (count > 0 && (e == ERR_OK || each)) {
        qsort(v.verified.data, count, sizeof(struct verified), by_core_and_time);
        result = report(&v, (const struct verified *)(const void *)v.verified.data, count);
    }
    output_section(s, advise_check, &v);
    buf_drop(&v.verified);
    buf_drop(&v.deleted);
    TRY(e);
    return output_layout(s, json_incref(result), NULL);
}
