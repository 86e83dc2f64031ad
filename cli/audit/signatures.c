/* SPDX-License-Identifier: Apache-2.0 */
/* Indexes the recorded signatures, and looks each document up. A certificate must match a record in
 * both digest and signature: another key can sign the same digest, and anyone can attach a recorded
 * signature to other content. */
#include "cli/audit/signatures.h"

#include <stdlib.h>
#include <string.h>

#include "base/crypt/signature.h"
#include "base/minimum.h"
#include "base/text.h"
#include "cli/audit/documents.h"
#include "cli/audit/marks.h"
#include "cli/format.h"
#include "cli/internal.h"
#include "cli/progress.h"
#include "proto/audit/signature.h"
#include "proto/key/pkcs11_numbers.h"

#define SIGNATURES_MAX 4000000u
#define DIGEST_MIN 20u /* digests are indexed by this much, because ECDSA ignores their excess */
#define TAG 12u        /* bytes of a signature that are compared, after its leading zeros */
#define TAG_TEXT (2 * TAG + 1)
#define SERIAL_MAX 32u
#define ECDSA_HALF 72u

struct signature {
    char *record;      /* as JSON text, which needs far less memory than its parsed form */
    const json_t *key; /* its row of audit_marks.keys */
    struct audit_digest digest;
    char tag[TAG_TEXT], time[AUDIT_EVIDENCE_TIME];
    bool raw_rsa, external_mu;
    struct signature *same_digest;
    size_t arrival;
    bool explained;
};

struct matching {
    const struct audit_question *q;
    struct cli *s;
    struct audit_marks marks;
    struct audit_evidence evidence;
    struct buf signatures; /* an array of struct signature */
    size_t count;
    bool overflowed;
    json_t *seen;                    /* the log and number of each */
    json_t *by_digest, *by_tag;      /* positions in that array */
    json_t *rows, *keys, *documents; /* fields of the answer */
    size_t selected;
    bool raw_rsa, external_mu; /* a signature was made in a way that can hide its document */
    bool refuted, uncertain;
};

static struct signature *signature_at(const struct matching *m, size_t i)
{
    return (struct signature *)(void *)m->signatures.data + i;
}

static struct signature *look_up(const struct matching *m, const json_t *index, const char *key)
{
    const json_t *at = json_object_get(index, key);
    if (at == NULL) {
        return NULL;
    }
    return signature_at(m, (size_t)json_integer_value(at));
}

static bool is_selected(const struct signature *g)
{
    return json_object_get(g->key, "selected") != NULL;
}

/* A certificate does not tell how many zeros pad ECDSA's r in a record. */
static void tag_of(struct bytes signature, char out[TAG_TEXT])
{
    while (signature.size > 0 && signature.data[0] == 0) {
        signature = bytes_of(signature.data + 1, signature.size - 1);
    }
    (void)hex_from(bytes_of(signature.data, (size_t)minimum(signature.size, TAG)), out);
}

static bool read_hex(const char *text, struct audit_digest *out)
{
    const size_t size = strlen(text) / 2;
    const bool valid = size <= sizeof out->value && hex_to(text, out->value, size) == ERR_OK;
    out->size = valid ? size : 0;
    return valid;
}

/* -- the index -- */

static bool has_mechanism(const json_t *record, unsigned long mechanism)
{
    char text[24];
    (void)snprintf(text, sizeof text, "0x%lx", mechanism);
    return format_is(record, "mechanism", text);
}

static enum err add_signature(struct matching *m, const json_t *record, const json_t *key)
{
    struct signature g = { .key = key, .arrival = m->count };
    struct audit_digest start;
    char position[64];
    (void)snprintf(position, sizeof position, "%s %lld", format_field(record, "log"),
                   json_integer_value(json_object_get(record, "n")));
    /* A log that was rolled back can have two records of one number. */
    if (json_equal(json_object_get(m->seen, position), json_object_get(record, "signature"))) {
        return ERR_OK;
    }
    (void)json_object_set(m->seen, position, json_object_get(record, "signature"));
    (void)read_hex(format_field(record, "digest"), &g.digest);
    (void)read_hex(format_field(record, "signature"), &start);
    tag_of(bytes_of(start.value, start.size), g.tag);
    (void)snprintf(g.time, sizeof g.time, "%s", format_field(record, "time"));
    g.raw_rsa = has_mechanism(record, CKM_RSA_X_509);
    g.external_mu = has_mechanism(record, CKM_ML_DSA_EXTERNAL_MU);
    TRY(buf_append(&m->signatures, bytes_of(&g, sizeof g), SIGNATURES_MAX * sizeof g));
    struct signature *added = signature_at(m, m->count++);
    added->record = json_dumps(record, JSON_COMPACT);
    REQUIRE(added->record != NULL, ERR_NOMEM);
    return ERR_OK;
}

static enum err on_record(void *arg, json_t *record)
{
    struct matching *m = arg;
    const struct audit_question *q = m->q;
    const char *time = format_field(record, "time");
    json_t *key = NULL;
    TRY(audit_marks_add(&m->marks, record, &key));
    if (key != NULL && q->selects(q->arg, record)) {
        REQUIRE(json_object_set_new(key, "selected", json_true()) == 0, ERR_NOMEM);
    }
    if (key == NULL || !format_is(record, "what", AUDIT_SIGNATURE_MADE) ||
        strcmp(time, q->after) < 0 || (q->before[0] != '\0' && strcmp(time, q->before) >= 0)) {
        return ERR_OK;
    }
    if (m->count == SIGNATURES_MAX) {
        m->overflowed = true;
        return ERR_OK;
    }
    return add_signature(m, record, key);
}

static int by_time(const void *a, const void *b)
{
    const struct signature *x = a, *y = b;
    const int order = strcmp(x->time, y->time);
    if (order != 0) {
        return order;
    }
    return (x->arrival > y->arrival) - (x->arrival < y->arrival);
}

static enum err build_index(struct matching *m)
{
    char hex[2 * DIGEST_MIN + 1];
    if (m->count > 1) {
        qsort(m->signatures.data, m->count, sizeof(struct signature), by_time);
    }
    for (size_t i = m->count; i-- > 0;) {
        struct signature *g = signature_at(m, i);
        if (!is_selected(g)) {
            continue;
        }
        json_auto_t *at = json_integer((json_int_t)i);
        m->selected++;
        m->raw_rsa = m->raw_rsa || g->raw_rsa;
        m->external_mu = m->external_mu || g->external_mu;
        REQUIRE(json_object_set(m->by_tag, g->tag, at) == 0, ERR_NOMEM);
        if (g->digest.size >= DIGEST_MIN) {
            g->same_digest =
                look_up(m, m->by_digest, hex_from(bytes_of(g->digest.value, DIGEST_MIN), hex));
            REQUIRE(json_object_set(m->by_digest, hex, at) == 0, ERR_NOMEM);
        }
    }
    return ERR_OK;
}

/* -- documents -- */

static enum err append_record(json_t *records, const struct signature *g)
{
    REQUIRE(json_array_append_new(records, json_loads(g->record, JSON_ALLOW_NUL, NULL)) == 0,
            ERR_NOMEM);
    return ERR_OK;
}

/* The record of the signature that the document carries, or NULL. */
static const struct signature *carried_by(const struct matching *m, const struct audit_document *d)
{
    uint8_t raw[2 * ECDSA_HALF];
    char tag[TAG_TEXT];
    if (d->is.signature.size == 0) {
        return NULL;
    }
    if (ecdsa_from_der(d->is.signature, ECDSA_HALF, raw)) {
        tag_of(bytes_of(raw, ECDSA_HALF), tag);
    } else {
        tag_of(d->is.signature, tag);
    }
    return look_up(m, m->by_tag, tag);
}

static bool is_structure(const struct audit_document *d)
{
    return d->is.body.size > 0;
}

static bool has_digest(const struct signature *g, const struct audit_digest *h)
{
    return g->digest.size >= DIGEST_MIN &&
           memcmp(g->digest.value, h->value, (size_t)minimum(g->digest.size, h->size)) == 0;
}

/* A call that was retried leaves several signatures of one digest by one key. */
static bool repeats(const struct signature *g, const struct signature *own)
{
    return own != NULL && g->key == own->key &&
           (strcmp(g->tag, own->tag) == 0 || has_digest(own, &g->digest));
}

/* Explains each signature of a file, or a structure's `own` signature and its repetitions. They are
 * appended to `records`, unless that is NULL. */
static enum err explain(struct matching *m,
                        const struct audit_document *d,
                        const struct signature *own,
                        json_t *records)
{
    char hex[2 * DIGEST_MIN + 1];
    for (const struct audit_digest *h = d->digest; h < d->digest + d->digests; h++) {
        struct signature *g =
            look_up(m, m->by_digest, hex_from(bytes_of(h->value, DIGEST_MIN), hex));
        for (; g != NULL; g = g->same_digest) {
            if ((is_structure(d) && !repeats(g, own)) || !has_digest(g, h)) {
                continue;
            }
            g->explained = true;
            if (records != NULL && append_record(records, g) != ERR_OK) {
                return ERR_NOMEM;
            }
        }
    }
    return ERR_OK;
}

static enum err on_known(void *arg, const struct audit_document *d)
{
    struct matching *m = arg;
    char path[CLI_PATH];
    const struct signature *own = carried_by(m, d);
    if (d->flaw != NULL) {
        progress_clear();
        cli_warning(m->s, "not fully read: %s %s",
                    text_printable(bytes_of_text(d->path), path, sizeof path), d->flaw);
    }
    if (d->parts == 0) {
        const json_int_t count = json_integer_value(json_object_get(m->documents, d->is.kind));
        REQUIRE(json_object_set_new(m->documents, d->is.kind, json_integer(count + 1)) == 0,
                ERR_NOMEM);
    }
    return explain(m, d, own, NULL);
}

/* Why a document without a matching record may have been signed even so, or NULL. */
static const char *doubt_about(const struct matching *m,
                               const struct audit_document *d,
                               const struct signature *own)
{
    if (own != NULL) {
        return "carries a recorded signature, but with another digest: it was signed if openssl "
               "verifies it, and otherwise altered";
    }
    if (d->flaw != NULL) {
        return d->flaw;
    }
    if (json_array_size(m->evidence.gaps) > 0) {
        return "has no record, but records may be missing";
    }
    if (m->raw_rsa || (m->external_mu && !is_structure(d))) {
        return "has no record, but raw RSA or ML-DSA's external mu was used, which can hide what "
               "is signed: list those signatures with --known";
    }
    return NULL;
}

static enum err on_asked(void *arg, const struct audit_document *d)
{
    struct matching *m = arg;
    char path[CLI_PATH], serial[2 * SERIAL_MAX + 1];
    json_auto_t *records = json_array();
    const struct signature *own = carried_by(m, d);
    const char *verdict = "signed", *doubt = NULL;
    REQUIRE(records != NULL, ERR_NOMEM);
    TRY(explain(m, d, own, records));
    if (json_array_size(records) == 0) {
        if (d->parts > 0 && d->flaw == NULL) {
            return ERR_OK; /* the question was about its contents */
        }
        doubt = doubt_about(m, d, own);
        verdict = doubt == NULL ? "not signed while marked" : "unknown";
        m->refuted = m->refuted || doubt == NULL;
        m->uncertain = m->uncertain || doubt != NULL;
        if (own != NULL) {
            TRY(append_record(records, own));
        }
    }
    (void)hex_from(bytes_of(d->is.serial.data, (size_t)minimum(d->is.serial.size, SERIAL_MAX)),
                   serial);
    json_t *row = json_pack("{ss ss ss* ss ss* sO}", "file",
                            text_printable(bytes_of_text(d->path), path, sizeof path), "kind",
                            d->is.kind, "serial", serial[0] == '\0' ? NULL : serial, "verdict",
                            verdict, "why", doubt, "records", records);
    REQUIRE(json_array_append_new(m->rows, row) == 0, ERR_NOMEM);
    return ERR_OK;
}

/* -- the questions -- */

static enum err ask_signed(struct matching *m)
{
    const struct cli_options *o = &m->s->options;
    if (m->q->digest != NULL) {
        struct audit_document d = { .path = m->q->digest, .is.kind = "digest", .digests = 1 };
        REQUIRE(
            read_hex(d.path, d.digest) && d.digest->size >= DIGEST_MIN,
            cli_error(
                m->s, ERR_USAGE,
                "audit search: give the complete digest in hexadecimal, as sha256sum prints it"));
        return on_asked(m, &d);
    }
    for (size_t i = 0; i < o->signed_file_count; i++) {
        const size_t before = json_array_size(m->rows);
        TRY(audit_documents_each(m->s, o->signed_file[i], false, on_asked, m));
        REQUIRE(json_array_size(m->rows) > before,
                cli_error(m->s, ERR_USAGE, "audit search: %s has no files to look up",
                          o->signed_file[i]));
    }
    return ERR_OK;
}

static enum err ask_known(struct matching *m)
{
    const struct cli_options *o = &m->s->options;
    for (size_t i = 0; i < o->known_count; i++) {
        TRY(audit_documents_each(m->s, o->known[i], true, on_known, m));
    }
    for (size_t i = 0; i < m->count; i++) {
        const struct signature *g = signature_at(m, i);
        if (is_selected(g) && !g->explained) {
            TRY(append_record(m->rows, g));
        }
    }
    m->refuted = json_array_size(m->rows) > 0;
    m->uncertain = json_array_size(m->evidence.gaps) > 0;
    return ERR_OK;
}

/* The logs are read first, so that a running CA has stored what they show by the time that its
 * files are read. */
static enum err answer(struct matching *m)
{
    struct cli *s = m->s;
    struct audit_evidence *v = &m->evidence;
    const bool known = s->options.known_count > 0;
    TRY(audit_evidence_read(v));
    TRY(audit_marks_end(&m->marks, v, m->keys));
    if (m->overflowed) {
        TRY(audit_evidence_gap(
            v, "limit", NULL, "",
            "only %u signatures were compared: divide the search with after= and before=",
            SIGNATURES_MAX));
    }
    TRY(build_index(m));
    if (known) {
        TRY(ask_known(m));
    } else {
        TRY(ask_signed(m));
    }
    json_auto_t *all = json_pack(
        "{sb sb ss ss ss sI sO* sO sO sO}", "ok", 1, "complete", json_array_size(v->gaps) == 0,
        "after", m->q->after, "before", m->q->before, "heads_sealed", v->as_of, "signatures",
        (json_int_t)m->selected, "known", known ? m->documents : NULL, "keys", m->keys, "gaps",
        v->gaps, known ? "unexplained" : "documents", m->rows);
    REQUIRE(all != NULL, ERR_NOMEM);
    audit_signatures_report(s, all);
    s->problem = m->refuted;
    if (m->uncertain && !m->refuted) {
        s->code = cli_exit_code(ERR_UNREACHABLE);
    }
    return ERR_OK;
}

enum err audit_signatures_answer(const struct audit_question *q)
{
    struct matching m = { .q = q, .s = q->from->s };
    m.evidence = (struct audit_evidence){
        .from = q->from, .record = on_record, .arg = &m, .after = q->after
    };
    json_auto_t *owner = json_pack("[{} {} {} {} {} {} [] [] []]");
    REQUIRE(json_unpack(owner, "[oooooo ooo]", &m.marks.keys, &m.marks.uncommitted, &m.seen,
                        &m.by_digest, &m.by_tag, &m.documents, &m.rows, &m.keys,
                        &m.evidence.gaps) == 0,
            ERR_NOMEM);
    const enum err e = answer(&m);
    for (size_t i = 0; i < m.count; i++) {
        free(signature_at(&m, i)->record);
    }
    buf_drop(&m.signatures);
    return e;
}
