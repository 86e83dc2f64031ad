/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files of a Raft log for damage, without modifying them. */
#include "raft-glue/log_check.h"

#include <raft.h>
#include <stdio.h>
#include <string.h>

#include "raft-glue/log_directory.h"
#include "raft-glue/log_segment.h"
#include "raft-glue/workarounds/manifest.h"

enum { PREAMBLE = 16 /* bytes that libraft reads wherever a batch may begin */ };

struct reading {
    const char *dir;
    const struct log_check_options *options;
    struct log_check *out;
    struct log_files files;
    const struct log_file *snapshot;  /* the newest one's metadata, or NULL */
    struct replica_manifest manifest; /* the newest snapshot's; zero unless it is intact */
    const struct log_file *segment;   /* the one being read */
    uint64_t next;                    /* index of the next entry */
    bool renumbered;                  /* of the segments so far */
};

/* -- findings -- */

static void add_problem(struct log_check *out, const char *file, const char *what, uint64_t at)
{
    if (out->problems < LIMIT_CHECK_PROBLEMS) {
        struct log_problem *t = &out->problem[out->problems];
        (void)snprintf(t->file, sizeof(t->file), "%s", file);
        (void)snprintf(t->what, sizeof(t->what), "%.68s (at %llu)", what, (unsigned long long)at);
    }
    out->problems++;
}

/* Adds a problem that makes the log unusable. */
static void add_damage(struct log_check *out, const char *file, const char *what, uint64_t at)
{
    if (out->facts.damage[0] == '\0') {
        (void)snprintf(out->facts.damage, LOG_CAUSE, "%.79s: %.68s", file, what);
    }
    add_problem(out, file, what, at);
}

/* Reads a file. One that is gone or damaged is returned as ERR_OK with *readable false. */
static enum err read_file(const struct reading *r,
                          const char *name,
                          bool skip_unused,
                          struct log_content *out,
                          bool *readable)
{
    const enum err e = log_content_read(r->dir, name, skip_unused, out);
    REQUIRE(e != ERR_NOTFOUND || r->options->live_index == 0, ERR_BUSY);
    *readable = e == ERR_OK;
    if (e == ERR_NOTFOUND || e == ERR_CORRUPT) {
        return ERR_OK;
    }
    return e;
}

/* -- term and vote -- */

static enum err read_vote(const struct reading *r, const char *name, struct log_vote_file *out)
{
    LOG_CONTENT_SCOPED file = { 0 };
    const enum err e = log_content_read(r->dir, name, false, &file);
    if (e == ERR_NOTFOUND || (e == ERR_OK && file.size == 0)) {
        out->state = LOG_VOTE_ABSENT; /* a crash can leave a new file empty */
        return ERR_OK;
    }
    REQUIRE(e == ERR_OK || e == ERR_CORRUPT, e);
    struct byte_reader in = reader_of(bytes_of(file.data, file.size));
    const uint64_t format = read_u64(&in);
    out->version = read_u64(&in);
    out->value.term = read_u64(&in);
    out->value.vote = read_u64(&in);
    const bool valid = e == ERR_OK && reader_done(&in) && format == LOG_FORMAT && out->version != 0;
    out->state = valid ? LOG_VOTE_READ : LOG_VOTE_MALFORMED;
    return ERR_OK;
}

static enum err read_votes(const struct reading *r)
{
    static const char *const names[] = { "metadata1", "metadata2" };
    uint64_t version = 0;
    for (unsigned i = 0; i < 2; i++) {
        struct log_vote_file *file = &r->out->facts.vote[i];
        TRY(read_vote(r, names[i], file));
        if (file->state == LOG_VOTE_READ && file->version > version) {
            version = file->version;
            r->out->term = file->value.term;
        }
    }
    return ERR_OK;
}

/* -- snapshots -- */

static bool meta_is_intact(struct bytes file)
{
    struct byte_reader in = reader_of(file);
    const uint64_t format = read_u64(&in);
    const uint64_t sum = read_u64(&in);
    const struct bytes covered = bytes_of(in.at, in.left);
    (void)read_u64(&in); /* the configuration's index */
    const uint64_t size = read_u64(&in);
    return !in.bad && format == LOG_FORMAT && size != 0 && size == in.left &&
           sum == log_checksum(covered);
}

/* Epochs are random, so the one before a recovery shares few bytes with the one after it. */
static bool epoch_is_altered(const uint8_t a[ID_SIZE], const uint8_t b[ID_SIZE])
{
    unsigned equal = 0;
    for (unsigned i = 0; i < ID_SIZE; i++) {
        if (a[i] == b[i]) {
            equal++;
        }
    }
    return equal >= ID_SIZE / 2 && equal < ID_SIZE;
}

/* A manifest has no checksum, so it is compared with its name and the newest manifest. Its state
 * index is compared with the entries later. */
static const char *fault_of_manifest(const struct reading *r,
                                     const struct log_file *meta,
                                     struct bytes data,
                                     struct replica_manifest *m)
{
    const uint8_t *cluster_id = r->options->cluster_id;
    const bool has_newer = r->manifest.index != 0;
    if (manifest_read(data, m) != ERR_OK || m->index != meta->number[1]) {
        return "not a Ringkeep manifest";
    }
    if (cluster_id == NULL && has_newer) {
        cluster_id = r->manifest.cluster_id;
    }
    if (cluster_id != NULL && memcmp(m->cluster_id, cluster_id, ID_SIZE) != 0) {
        return "names another cluster";
    }
    if (has_newer && epoch_is_altered(m->recovery_epoch, r->manifest.recovery_epoch)) {
        return "its recovery epoch differs from the other snapshot's";
    }
    return NULL;
}

/* Call for the newest snapshot first. libraft loads only that one. */
static enum err check_snapshot(struct reading *r, const struct log_file *meta)
{
    LOG_CONTENT_SCOPED head = { 0 };
    LOG_CONTENT_SCOPED data = { 0 };
    struct replica_manifest m = { 0 };
    char name[LOG_FILE_NAME] = "";
    bool has_head = false, has_data = false;
    (void)snprintf(name, sizeof name, "%.*s", (int)(strlen(meta->name) - strlen(".meta")),
                   meta->name);
    if (!log_has(r->dir, name)) {
        return ERR_OK; /* a crash leaves this, and libraft removes it */
    }
    TRY(read_file(r, meta->name, false, &head, &has_head));
    TRY(read_file(r, name, false, &data, &has_data));
    const char *file = name;
    const char *fault = fault_of_manifest(r, meta, bytes_of(data.data, data.size), &m);
    if (!has_head || !meta_is_intact(bytes_of(head.data, head.size))) {
        file = meta->name;
        fault = "does not match its checksum";
    }
    r->out->snapshots++;
    if (r->snapshot == NULL) {
        r->snapshot = meta;
        r->out->snapshot = meta->number[1];
    }
    if (fault == NULL && r->snapshot == meta) {
        r->manifest = m;
    } else if (r->snapshot == meta) {
        add_damage(r->out, file, fault, 0);
    } else if (fault != NULL) {
        add_problem(r->out, file, fault, 0);
        memcpy(r->out->spare_snapshot, name, sizeof name);
    }
    return ERR_OK;
}

/* -- segments -- */

static void on_entry(void *arg, const struct log_entry *entry)
{
    struct reading *r = arg;
    struct log_check *out = r->out;
    const uint64_t index = r->next++;
    if (entry->type != RAFT_CHANGE && log_entry_index(entry) != index && !r->renumbered) {
        r->renumbered = true;
        add_damage(out, r->segment->name, "an entry contains a different index", index);
    }
    if (entry->type == RAFT_COMMAND && index > r->manifest.state_index &&
        index <= r->manifest.index) {
        add_damage(out, r->snapshot->name, "its manifest omits a command", index);
        r->manifest.state_index = r->manifest.index;
    }
    out->entries++;
    if (out->first == 0) {
        out->first = index;
    }
    out->last = index;
    if (out->facts.damage[0] == '\0' && index >= out->snapshot) {
        out->facts.end = (struct rollback_point){ entry->term, index };
    }
}

static void note_end(struct reading *r, const struct log_segment *s, size_t size)
{
    const struct log_file *f = r->segment;
    const bool is_closed = f->kind == LOG_CLOSED;
    if (r->out->excess != LOG_EXCESS_NONE && (s->used != 0 || s->end != LOG_END_CLEAN)) {
        add_damage(r->out, f->name, "follows a segment whose end is missing", 0);
    } else if (s->end == LOG_END_DAMAGED) {
        add_damage(r->out, f->name, s->what, s->used);
    } else if (s->end == LOG_END_TORN && s->stray) {
        r->out->excess = LOG_EXCESS_STRAY;
        add_problem(r->out, f->name, "data after an empty batch; truncated at the next start",
                    s->used);
    } else if (s->end == LOG_END_TORN) {
        r->out->excess = LOG_EXCESS_TORN;
        add_problem(r->out, f->name, "its last write is incomplete; truncated at the next start",
                    s->used);
    } else if (is_closed && r->next != f->number[1] + 1) {
        add_damage(r->out, f->name, "does not hold the entries that its name states", r->next);
    }
    /* libraft frees memory twice if it runs into the end of an open segment. */
    const size_t left = size - s->used;
    const bool is_short = left > 0 && left < PREAMBLE + (s->used == 0 ? sizeof(uint64_t) : 0);
    if (!is_closed && (s->end == LOG_END_TORN || (is_short && r->out->cut[0] == '\0'))) {
        memcpy(r->out->cut, f->name, sizeof f->name);
        r->out->cut_at = s->used;
    }
}

static enum err check_segment(struct reading *r, const struct log_file *f)
{
    LOG_CONTENT_SCOPED file = { 0 };
    struct log_segment s;
    const bool open = f->kind == LOG_OPEN;
    const uint64_t live = r->options->live_index;
    bool readable = false;
    if (open && live != 0 && r->next > live) {
        return ERR_OK;
    }
    TRY(read_file(r, f->name, open && live != 0, &file, &readable));
    r->segment = f;
    r->out->segments++;
    if (!readable) {
        add_damage(r->out, f->name, "cannot be read", 0);
        return ERR_OK;
    }
    if (!open) {
        r->next = f->number[0];
    }
    log_segment_read(bytes_of(file.data, file.size), open, on_entry, r, &s);
    if (!open || live == 0 || r->next <= live) {
        note_end(r, &s, file.size);
    }
    return ERR_OK;
}

/* Finds the segments that libraft loads: the open ones, and before them the last closed ones that
 * have no gap. A crash while a snapshot is installed can leave others. */
static void select_segments(struct reading *r, unsigned *from, unsigned *to)
{
    const struct log_file *file = r->files.file;
    unsigned closed = 0;
    for (*to = 0; *to < r->files.count && file[*to].kind <= LOG_OPEN; ++*to) {
        if (file[*to].kind == LOG_CLOSED) {
            closed++;
        }
    }
    *from = closed > 0 ? closed - 1 : 0;
    if (closed == 0) {
        return;
    }
    if (closed == *to && file[*from].number[1] < r->out->snapshot) {
        *from = *to;
        return;
    }
    while (*from > 0 && file[*from - 1].number[1] + 1 == file[*from].number[0]) {
        --*from;
    }
    const bool overlaps = *from > 0 && file[*from - 1].number[1] >= file[*from].number[0];
    if (overlaps || file[*from].number[0] > r->out->snapshot + 1) {
        add_damage(r->out, file[*from].name, "does not follow the previous segment or snapshot",
                   file[*from].number[0]);
    }
}

static enum err check_segments(struct reading *r)
{
    struct log_check *out = r->out;
    unsigned from = 0, to = 0;
    if (r->snapshot != NULL) {
        out->facts.end = (struct rollback_point){ r->snapshot->number[0], out->snapshot };
    }
    r->next = out->snapshot + 1;
    select_segments(r, &from, &to);
    for (unsigned i = from; i < to; i++) {
        TRY(check_segment(r, &r->files.file[i]));
    }
    if (r->snapshot != NULL && r->next <= out->snapshot) {
        add_damage(out, r->snapshot->name, "the entries end before this snapshot", r->next - 1);
    }
    return ERR_OK;
}

/* -- the directory -- */

static enum err check_files(struct reading *r)
{
    if (log_has(r->dir, LOG_MOVING)) {
        add_damage(r->out, LOG_MOVING, "a damaged log is partly set aside", 0);
    }
    r->out->facts.repairing = log_has(r->dir, LOG_REPAIRING);
    TRY(log_files_list(r->dir, &r->files));
    TRY(read_votes(r));
    for (unsigned i = r->files.count; i > 0; i--) {
        if (r->files.file[i - 1].kind != LOG_SNAPSHOT_META) {
            continue;
        }
        TRY(check_snapshot(r, &r->files.file[i - 1]));
    }
    return check_segments(r);
}

enum err log_check_with(const char *dir,
                        const struct log_check_options *options,
                        struct log_check *out)
{
    struct reading r = { .dir = dir, .options = options, .out = out };
    *out = (struct log_check){ 0 };
    const enum err e = check_files(&r);
    log_files_free(&r.files);
    return e;
}

enum err log_check(const char *dir, struct log_check *out)
{
    static const struct log_check_options none = { 0 };
    return log_check_with(dir, &none, out);
}

bool log_is_truncated(const char *dir, uint64_t index)
{
    LOG_FILES_SCOPED files = { 0 };
    bool cut = log_files_list(dir, &files) == ERR_OK;
    for (unsigned i = 0; cut && i < files.count; i++) {
        cut = files.file[i].kind != LOG_CLOSED || files.file[i].number[1] < index;
    }
    return cut;
}
