/* SPDX-License-Identifier: Apache-2.0 */
/* The audit log for auditors: copied, checked, searched, and a record of it proved. Checking needs no
 * core: the keys of the cores and the heads that members keep are enough. */
#include <errno.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#include "client/shell/parts.h"
#include "client/shell/verb/audit_source.h"

/* -- export ------------------------------------------------------------------------------------- */

static enum err write_piece(void *arg, struct bytes piece)
{
    return fwrite(piece.data, 1, piece.size, arg) == piece.size ? ERR_OK : ERR_IO;
}

enum err shell_audit_export(struct shell *s)
{
    const char *path = s->options.out;
    FILE *out = path == NULL ? s->out : fopen(path, "wxe");
    if (out == NULL) {
        return shell_say(s, errno == EEXIST ? ERR_EXISTS : ERR_IO, "%s: %s", path, strerror(errno));
    }
    enum err e = audit_source_copy(s, write_piece, out);
    if (path != NULL && fclose(out) != 0) {
        e = ERR_IO;
    }
    return e == ERR_IO ? shell_say(s, e, "%s: %s", path == NULL ? "standard output" : path, strerror(errno)) : e;
}

/* -- verify ---------------------------------------------------------------------------------------- */

struct checking {
    struct audit_check c;
    struct audit_known_heads heads;
    uint64_t first; /* records before the log that is read */
};

static bool identity_of(void *arg, const uint8_t core[ID_SIZE], uint8_t out[32])
{
    const struct checking *k = arg;
    for (size_t i = 0; i < k->heads.count; i++) {
        if (memcmp(k->heads.row[i].core, core, ID_SIZE) == 0) {
            memcpy(out, k->heads.row[i].identity, 32);
            return true;
        }
    }
    return false;
}

static enum err corrupt(struct audit_check *c, uint64_t at, const char *what, const char *member)
{
    (void)snprintf(c->said, sizeof c->said, "%s (%s)", what, member);
    c->at = at;
    return ERR_CORRUPT;
}

static bool is_of_log(const struct audit_known_head *h, const struct audit_check *c)
{
    return h->has_log && memcmp(h->log, c->last.log, ID_SIZE) == 0;
}

static enum err check_line(void *arg, struct bytes line)
{
    struct checking *k = arg;
    struct audit_check *c = &k->c;
    const uint64_t logs = c->logs;
    TRY(audit_check_line(c, line));
    if (c->waiting > 0 || c->line_size == 0) {
        return ERR_OK;
    }
    k->first = c->logs != logs ? c->last.count : k->first;
    for (size_t i = 0; i < k->heads.count; i++) {
        struct audit_known_head *h = &k->heads.row[i];
        if (is_of_log(h, c) && h->count == c->last.count) {
            h->seen = true;
            if (memcmp(h->root, c->last.root, AUDIT_HASH) != 0) {
                return corrupt(c, h->count, "the other members know another log up to this record", h->member);
            }
        }
    }
    return ERR_OK;
}

static enum err check_heads(struct checking *k)
{
    struct audit_check *c = &k->c;
    for (size_t i = 0; i < k->heads.count && !c->proof; i++) {
        const struct audit_known_head *h = &k->heads.row[i];
        if (is_of_log(h, c) && h->count > c->last.count) {
            return corrupt(c, c->last.count + 1, "the end was cut off: the other members know more records", h->member);
        }
        if (is_of_log(h, c) && !h->seen && h->count > k->first) {
            return corrupt(c, h->count, "the head that the other members know does not stand in this log", h->member);
        }
    }
    return ERR_OK;
}

static void show_checked(struct shell *s, const struct audit_check *c)
{
    char core[2 * ID_SIZE + 1];
    (void)hex_from(bytes_of(c->last.core, ID_SIZE), core);
    if (s->options.json) {
        output_json(s, json_pack("{sb sI sI ss ss}", "ok", 1, "records", (json_int_t)c->records, "last",
                                 (json_int_t)c->last.count, "core", core, "sealed", c->last.time));
        return;
    }
    (void)fprintf(s->out, "%llu %s as the core %s wrote %s; sealed %s, the log had %llu records then\n",
                  (unsigned long long)c->records, c->records == 1 ? "record is" : "records are", core,
                  c->records == 1 ? "it" : "them", c->last.time, (unsigned long long)c->last.count);
}

enum err shell_audit_verify(struct shell *s)
{
    struct checking *k = calloc(1, sizeof *k);
    if (k == NULL) {
        return ERR_NOMEM;
    }
    enum err e = audit_heads_read(s, &k->heads);
    audit_check_begin(&k->c, identity_of, k);
    e = e == ERR_OK ? audit_source_each(s, check_line, k) : e;
    e = e == ERR_OK ? audit_check_end(&k->c) : e;
    e = e == ERR_OK ? check_heads(k) : e;
    if (e == ERR_OK) {
        show_checked(s, &k->c);
    } else if (e == ERR_CORRUPT) {
        e = shell_say(s, ERR_SIGNATURE_INVALID, "at record %llu: %s", (unsigned long long)k->c.at, k->c.said);
    }
    free(k);
    return e;
}

/* -- search ---------------------------------------------------------------------------------------------- */

static void text_of(const json_t *value, char *out, size_t size)
{
    if (json_is_integer(value)) {
        (void)snprintf(out, size, "%llu", (unsigned long long)json_integer_value(value));
    } else {
        (void)snprintf(out, size, "%s", json_is_string(value) ? json_string_value(value) : "");
    }
}

/* "field=value", "after=TIME", "before=TIME", or a word that stands anywhere. */
static bool fits(const json_t *record, struct bytes line, const char *term)
{
    char name[LIMIT_NAME], value[LIMIT_AUDIT_LINE];
    const char *equals = strchr(term, '=');
    if (equals == NULL || equals - term >= (ptrdiff_t)sizeof name) {
        return memmem(line.data, line.size, term, strlen(term)) != NULL;
    }
    (void)snprintf(name, sizeof name, "%.*s", (int)(equals - term), term);
    const bool after = strcmp(name, "after") == 0, before = strcmp(name, "before") == 0;
    text_of(json_object_get(record, after || before ? "time" : name), value, sizeof value);
    if (after || before) {
        return after ? strcmp(value, equals + 1) >= 0 : strcmp(value, equals + 1) < 0;
    }
    return value[0] != '\0' && strcasestr(value, equals + 1) != NULL;
}

static enum err search_line(void *arg, struct bytes line)
{
    struct shell *s = arg;
    if (audit_record_number(line) == 0) {
        return ERR_OK;
    }
    json_t *record = json_loadb((const char *)line.data, line.size, 0, NULL);
    bool all = record != NULL;
    for (size_t i = 0; i < s->argument_count; i++) {
        all = all && fits(record, line, s->argument[i]);
    }
    json_decref(record);
    if (all) {
        (void)fprintf(s->out, "%.*s\n", (int)line.size, (const char *)line.data);
    }
    return ERR_OK;
}

enum err shell_audit_search(struct shell *s)
{
    return audit_source_each(s, search_line, s);
}

/* -- prove --------------------------------------------------------------------------------------------------- */

struct proving {
    uint64_t wanted;
    struct audit_path path;
    bool begun;
    struct buf out;
};

static enum err begin_tree(struct proving *p, const struct audit_seal *s)
{
    p->begun = true;
    return audit_tree_of_peaks(s->count, bytes_of(s->peak, (size_t)s->shorts * AUDIT_HASH), &p->path.tree);
}

static enum err add_line(struct proving *p, struct bytes line)
{
    TRY(buf_append(&p->out, line, (size_t)4 * LIMIT_AUDIT_LINE));
    return buf_append(&p->out, bytes_of_text("\n"), (size_t)4 * LIMIT_AUDIT_LINE);
}

static enum err prove_line(void *arg, struct bytes line)
{
    struct proving *p = arg;
    struct audit_seal seal;
    uint8_t leaf[AUDIT_HASH];
    char path[2 * LIMIT_AUDIT_LINE];
    const uint64_t n = audit_record_number(line);
    if (n != 0) {
        audit_leaf(line, leaf);
        TRY(n == p->wanted ? add_line(p, line) : ERR_OK);
        return audit_path_add(&p->path, leaf, n == p->wanted);
    }
    if (audit_seal_read(line, &seal) != ERR_OK) {
        return ERR_OK;
    }
    if (seal.mark && !p->path.found && (!p->begun || seal.count == 0)) {
        return begin_tree(p, &seal);
    }
    if (!p->path.found) {
        return ERR_OK;
    }
    TRY(add_line(p, bytes_of(path, audit_path_text(&p->path, path, sizeof path))));
    TRY(add_line(p, line));
    return ERR_CANCELLED; /* that is all */
}

enum err shell_audit_prove(struct shell *s)
{
    struct proving *p = calloc(1, sizeof *p);
    char *rest = NULL;
    if (p == NULL) {
        return ERR_NOMEM;
    }
    p->wanted = strtoull(s->argument[0], &rest, 10);
    enum err e = *rest != '\0' || p->wanted == 0
                     ? shell_say(s, ERR_USAGE, "'%s' is no number of a record: 'ringkeep audit search' shows it as n", s->argument[0])
                     : audit_source_each(s, prove_line, p);
    if (e == ERR_OK && !p->path.found) {
        e = shell_say(s, ERR_NOTFOUND, "record %s does not stand in this log, or has no seal yet", s->argument[0]);
    }
    if (e == ERR_OK && s->options.out != NULL) {
        e = shell_file_write(s, s->options.out, buf_bytes(&p->out), 0644, false);
    } else if (e == ERR_OK) {
        (void)fwrite(p->out.data, 1, p->out.size, s->out);
    }
    buf_drop(&p->out);
    free(p);
    return e;
}
