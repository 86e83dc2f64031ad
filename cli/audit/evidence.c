/* SPDX-License-Identifier: Apache-2.0 */
/* Accounts for every log that the heads or the input name. The heads are refreshed before the logs
 * are read, so they cover all that happened before the command began, however busy a member is. */
#include "cli/audit/evidence.h"

#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include "base/text.h"
#include "client/base/limits.h"
#include "cli/audit/verify.h"
#include "cli/format.h"
#include "cli/internal.h"
#include "cli/progress.h"
#include "proto/audit/date.h"
#include "proto/envelope.h"

#define LOGS_MAX 2048u
#define GAP_TEXT 512u
#define CUT_OFF_S 86400u /* how long a member that misses its removal can serve existing logins */
#define N(number) ((unsigned long long)(number))

struct log {
    uint8_t id[ID_SIZE], core[ID_SIZE];
    const char *member;
    const struct audit_known_head *head; /* or NULL */
    uint64_t before, count;              /* the input has records before + 1 to count */
    uint64_t encrypted;                  /* records that could not be decrypted */
    uint64_t left, joined; /* the last records of the core leaving and entering a cluster */
    char key[AUDIT_KEY_TEXT];
    char began[AUDIT_EVIDENCE_TIME]; /* its first seal in the input, or "" if it has none */
    char encrypted_until[AUDIT_EVIDENCE_TIME];
    char removed[AUDIT_EVIDENCE_TIME]; /* when its member was removed */
    char failure[GAP_TEXT];            /* how it contradicts its head */
    bool unreachable;
};

struct reading {
    struct audit_evidence *v;
    struct audit_known_heads *heads;
    struct buf batch[LIMIT_AUDIT_BATCH + 1]; /* records that wait for their seal */
    struct log log[LOGS_MAX];
    size_t logs;
    char restored[AUDIT_EVIDENCE_TIME]; /* when the cluster was last restored, or "" */
    struct cli shown; /* a copy for the progress line, which read_member's attempt would hide */
    struct progress progress;
    uint64_t bytes;
};

enum err audit_evidence_gap(struct audit_evidence *v,
                            const char *reason,
                            const char *member,
                            const char *until,
                            const char *format,
                            ...)
{
    char text[GAP_TEXT], printable[GAP_TEXT];
    va_list arguments;
    if (until[0] != '\0' && strcmp(until, v->after) < 0) {
        return ERR_OK;
    }
    va_start(arguments, format);
    (void)vsnprintf(text, sizeof text, format, arguments);
    va_end(arguments);
    json_t *gap = json_pack("{ss ss? ss? ss}", "reason", reason, "member", member, "until",
                            until[0] == '\0' ? NULL : until, "text",
                            text_printable(bytes_of_text(text), printable, sizeof printable));
    REQUIRE(json_array_append_new(v->gaps, gap) == 0, ERR_NOMEM);
    return ERR_OK;
}

static void keep_later(char kept[AUDIT_EVIDENCE_TIME], const char *time)
{
    if (strcmp(time, kept) > 0) {
        (void)text_printable(bytes_of_text(time), kept, AUDIT_EVIDENCE_TIME);
    }
}

static enum err log_of(struct reading *r, const uint8_t *core, const uint8_t *id, struct log **out)
{
    for (*out = r->log; *out < r->log + r->logs; ++*out) {
        if (id_equal((*out)->id, id) && id_equal((*out)->core, core)) {
            return ERR_OK;
        }
    }
    REQUIRE(r->logs < LOGS_MAX, ERR_TOO_LARGE);
    r->logs++;
    memcpy((*out)->id, id, ID_SIZE);
    memcpy((*out)->core, core, ID_SIZE);
    /* Only the seals of cores that the heads name pass verification. */
    (*out)->member = audit_heads_of_core(r->heads, core)->member;
    return ERR_OK;
}

/* -- records -- */

/* Follows the events that begin or end a log's part in the cluster. */
static enum err follow(struct reading *r, struct log *l, uint64_t n, const json_t *record)
{
    const char *what = format_field(record, "what"), *time = format_field(record, "time");
    uint8_t core[ID_SIZE];
    if (strcmp(what, "core left the cluster") == 0 || strcmp(what, "core erased") == 0) {
        l->left = n;
    } else if (strcmp(what, "master key taken from another core") == 0 && n > l->joined) {
        l->joined = n;
    } else if (strcmp(what, "cluster restored from a backup") == 0) {
        keep_later(r->restored, time);
        return audit_evidence_gap(r->v, "restored", NULL, time,
                                  "the cluster was restored from a backup: search its earlier "
                                  "logs with --in and the heads that you saved then");
    } else if (strcmp(what, "member removed") == 0 &&
               hex_to(format_field(record, "object"), core, sizeof core) == ERR_OK) {
        for (size_t i = 0; i < r->logs; i++) {
            if (id_equal(r->log[i].core, core)) {
                keep_later(r->log[i].removed, time);
            }
        }
    }
    return ERR_OK;
}

static enum err take_record(struct reading *r, struct log *l, struct bytes line, const char *sealed)
{
    uint8_t plain[AUDIT_PLAIN];
    char key[AUDIT_KEY_TEXT], id[2 * ID_SIZE + 1];
    if (audit_is_encrypted(line, key) &&
        audit_keys_decrypt(&r->v->from->keys, key, &line, plain) != ERR_OK) {
        l->encrypted++;
        memcpy(l->key, key, sizeof key);
        keep_later(l->encrypted_until, sealed);
        return ERR_OK;
    }
    json_auto_t *record = json_loadb((const char *)line.data, line.size, JSON_ALLOW_NUL, NULL);
    if (record == NULL) {
        (void)snprintf(l->failure, sizeof l->failure, "a record is not JSON");
        return ERR_OK;
    }
    if (format_is(record, "result", "OK")) {
        TRY(follow(r, l, audit_record_number(line), record));
    }
    (void)hex_from(bytes_of(l->id, ID_SIZE), id);
    REQUIRE(json_object_set_new(record, "member", json_string(l->member)) == 0 &&
                json_object_set_new(record, "log", json_string(id)) == 0,
            ERR_NOMEM);
    return r->v->record(r->v->arg, record);
}

static enum err on_line(void *arg, const struct audit_check *run, struct bytes line)
{
    struct reading *r = arg;
    const struct audit_seal *seal = &run->last;
    struct log *l = NULL;
    r->bytes += line.size + 1;
    if (r->bytes >= LIMIT_AUDIT_QUIET_BYTES) {
        output_progress(&r->progress, r->bytes);
    }
    if (audit_record_number(line) != 0) {
        buf_clear(&r->batch[run->waiting]);
        return buf_append(&r->batch[run->waiting], line, LIMIT_AUDIT_LINE);
    }
    TRY(log_of(r, seal->core, seal->log, &l));
    if (l->began[0] == '\0' || seal->count < l->before) {
        l->before = seal->count;
        (void)text_printable(bytes_of_text(seal->time), l->began, sizeof l->began);
    }
    if (seal->count > l->count) {
        l->count = seal->count;
    }
    for (unsigned i = 0; !seal->mark && i < seal->hash_count; i++) {
        TRY(take_record(r, l, buf_bytes(&r->batch[i]), seal->time));
    }
    return ERR_OK;
}

static enum err on_failed(void *arg, const char *member, const uint8_t *log, const char *what)
{
    struct reading *r = arg;
    for (size_t i = 0; log != NULL && i < r->logs; i++) {
        if (id_equal(r->log[i].id, log)) {
            (void)snprintf(r->log[i].failure, GAP_TEXT, "%s", what);
            return ERR_OK;
        }
    }
    return audit_evidence_gap(r->v, "unverified", member, "", "verification failed: %s", what);
}

/* -- gaps -- */

/* The time after which the log can have had no more records, or "" if that is unknown. */
static void end_of(const struct reading *r, const struct log *l, char out[AUDIT_EVIDENCE_TIME])
{
    uint64_t removed_s = 0;
    bool earlier = true; /* the core has had no head since the restore */
    out[0] = '\0';
    for (const struct log *other = r->log; other < r->log + r->logs; other++) {
        if (!id_equal(other->core, l->core) || other->head == NULL) {
            continue;
        }
        if (other != l && audit_head_is_current(other->head)) {
            keep_later(out, other->began);
        } else if (other->head->removed && date_parse(other->removed, &removed_s) == ERR_OK) {
            audit_time_text(removed_s + CUT_OFF_S, out);
        }
        earlier = earlier && other->head->removed && strcmp(other->head->sealed, r->restored) < 0;
    }
    if (earlier && out[0] == '\0') {
        keep_later(out, r->restored); /* a restore removes all members, without a record for each */
    }
}

static enum err judge_end(const struct reading *r, const struct log *l, const char *id)
{
    struct audit_evidence *v = r->v;
    const struct audit_known_head *h = l->head;
    const bool removed = h != NULL && h->removed;
    char end[AUDIT_EVIDENCE_TIME];
    end_of(r, l, end);
    if (removed && !h->has_log) {
        char core[2 * ID_SIZE + 1];
        return audit_evidence_gap(
            v, "missing", l->member, end,
            "these heads name no log of core %.8s: search its files with --in and earlier heads",
            hex_from(bytes_of(l->core, ID_SIZE), core));
    }
    if (l->began[0] == '\0') {
        return audit_evidence_gap(v, "missing", l->member, end,
                                  "log %.8s%s is missing: search an archive that has it with --in",
                                  id, removed ? " of this removed member" : "");
    }
    if (l->failure[0] != '\0') {
        return audit_evidence_gap(v, "unverified", l->member, end, "log %.8s: %s", id, l->failure);
    }
    if (h != NULL && audit_head_is_current(h)) {
        if (h->refreshed) {
            return ERR_OK;
        }
        return audit_evidence_gap(v, "unconfirmed", l->member, "",
                                  "the member did not confirm its head, so records after %s may "
                                  "be missing",
                                  h->sealed);
    }
    if (removed && l->left > l->joined) {
        return ERR_OK;
    }
    return audit_evidence_gap(v, "ended", l->member, end,
                              "log %.8s may have had more than these %llu records, because %s", id,
                              N(l->count),
                              removed ? "it does not show the removed member leaving"
                                      : "it was rolled back or lost, or is newer than the heads");
}

static enum err judge(const struct reading *r, const struct log *l)
{
    char id[2 * ID_SIZE + 1];
    (void)hex_from(bytes_of(l->id, ID_SIZE), id);
    if (l->before > 0) {
        TRY(audit_evidence_gap(r->v, "deleted", l->member, l->began,
                               "records 1 to %llu of log %.8s were deleted or left out: search an "
                               "archive that has them with --in",
                               N(l->before), id));
    }
    if (l->encrypted > 0) {
        TRY(audit_evidence_gap(r->v, "encrypted", l->member, l->encrypted_until,
                               "%llu records are encrypted: give the Auditor's key %s with "
                               "--decrypt-key",
                               N(l->encrypted), l->key));
    }
    if (l->unreachable) {
        return ERR_OK;
    }
    return judge_end(r, l, id);
}

/* -- reading -- */

static enum err read_input(void *arg)
{
    struct reading *r = arg;
    return audit_verify_observed(r->v->from, r->heads,
                                 &(struct audit_observer){ r, on_line, on_failed });
}

/* Whatever one member sends or withholds, the logs of the others are still read. */
static enum err read_member(struct reading *r, struct log *l)
{
    struct audit_source *from = r->v->from;
    struct failure f = { "" };
    from->member = l->member;
    const enum err e = cli_attempt(from->s, read_input, r, &f);
    from->member = NULL;
    if (e == ERR_OK || e == ERR_ROLE || e == ERR_NOMEM) {
        return cli_report(from->s, e, &f);
    }
    l->unreachable = true;
    return audit_evidence_gap(r->v, "unreachable", l->member, "", "its log was not read (%s)",
                              f.text[0] == '\0' ? err_text(e) : f.text);
}

static enum err read_all(struct reading *r)
{
    const struct audit_source *from = r->v->from;
    TRY(audit_heads_read(from->s, true, &r->heads));
    for (size_t i = 0; i < r->heads->count; i++) {
        const struct audit_known_head *h = &r->heads->row[i];
        struct log *l = NULL;
        if (envelope_is_recovery(h->core)) {
            continue; /* a saved file of heads may list recovery keys, which have no log */
        }
        TRY(log_of(r, h->core, h->log, &l));
        if (l->head == NULL || audit_head_is_current(h)) {
            l->head = h;
        }
        keep_later(r->v->as_of, h->sealed);
    }
    if (from->in != NULL) {
        TRY(read_input(r));
    }
    for (size_t i = 0; from->in == NULL && i < r->logs; i++) {
        if (r->log[i].head != NULL && audit_head_is_current(r->log[i].head)) {
            TRY(read_member(r, &r->log[i]));
        }
    }
    for (size_t i = 0; i < r->logs; i++) {
        TRY(judge(r, &r->log[i]));
    }
    return ERR_OK;
}

enum err audit_evidence_read(struct audit_evidence *v)
{
    struct reading *r = calloc(1, sizeof *r);
    REQUIRE(r != NULL, ERR_NOMEM);
    r->v = v;
    r->shown = *v->from->s;
    r->progress = (struct progress){ .s = &r->shown, .what = "Verifying the logs" };
    const enum err e = read_all(r);
    progress_clear();
    for (size_t i = 0; i <= LIMIT_AUDIT_BATCH; i++) {
        buf_drop(&r->batch[i]);
    }
    audit_heads_drop(&r->heads);
    free(r);
    return e;
}
