/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the files of an offline Raft log for damage, without modifying them. */
#include "raft-glue/log_check.h"

#include <dirent.h>
#include <fcntl.h>
#include <raft.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/parse.h"
#include "base/syserr.h"
#include "raft-glue/workarounds/manifest.h"
#include "raft-glue/workarounds/payload.h"

enum {
    FORMAT = 1,
    BATCH_HEAD = 16,
    ENTRY_HEAD = 16,
    METADATA = 32,
    META_HEAD = 32,
    MAX_SEGMENTS = 4096
};

struct segment {
    char name[64];
    bool open;
    uint64_t from; /* first index, or the sequence number of an open segment */
};

struct reading {
    const char *dir;
    struct log_check *out;
    struct segment *segment; /* array of MAX_SEGMENTS */
    unsigned count;
    uint64_t next;                    /* index of the next entry; 0: not known */
    struct replica_manifest manifest; /* of the first snapshot that was read */
};

/* -- helpers -- */

static void add_problem(struct log_check *out, const char *file, const char *what, uint64_t at)
{
    if (out->problems < LIMIT_CHECK_PROBLEMS) {
        struct log_problem *t = &out->problem[out->problems];
        (void)snprintf(t->file, sizeof(t->file), "%s", file);
        (void)snprintf(t->what, sizeof(t->what), "%s (at %llu)", what, (unsigned long long)at);
    }
    out->problems++;
}

/* Continues libraft's CRC-32 from `crc`: polynomial 0x04c11db7, high bit first, no inversion. */
static uint32_t crc_of(struct bytes b, uint32_t crc)
{
    static const uint32_t polynomial = 0x04c11db7u;
    for (size_t i = 0; i < b.size; i++) {
        crc ^= (uint32_t)b.data[i] << 24;
        for (unsigned bit = 0; bit < 8; bit++) {
            crc = (crc << 1) ^ ((crc & 0x80000000u) != 0 ? polynomial : 0);
        }
    }
    return crc;
}

/* Maps a file until unmap_file. The size is 0 if the file is empty or unreadable. */
static struct bytes map_file(const char *dir, const char *name)
{
    char path[512];
    struct stat st;
    (void)snprintf(path, sizeof(path), "%s/%s", dir, name);
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return bytes_of(NULL, 0);
    }
    void *at = MAP_FAILED;
    const size_t size = fstat(fd, &st) == 0 ? (size_t)st.st_size : 0;
    if (size > 0) {
        at = mmap(NULL, size, PROT_READ, MAP_PRIVATE, fd, 0);
    }
    (void)close(fd);
    return at == MAP_FAILED ? bytes_of(NULL, 0) : bytes_of(at, size);
}

static void unmap_file(struct bytes file)
{
    if (file.size > 0) {
        (void)munmap((void *)(uintptr_t)file.data, file.size);
    }
}

static struct bytes part(struct bytes file, size_t at, size_t size)
{
    return bytes_of(file.data + at, size);
}

/* Parses a decimal number that `end` must follow. Skips `end` too, unless it is the final NUL. */
static bool read_number(const char **at, char end, uint64_t *out)
{
    char *stop = NULL;
    if (**at < '0' || **at > '9') {
        return false;
    }
    *out = decimal_prefix(*at, &stop);
    const bool valid = *stop == end;
    *at = valid && end != '\0' ? stop + 1 : stop;
    return valid;
}

/* -- entries --------------------------------------------------------------------------------- */

/* Commands and barriers carry their index (B6, B19). */
static bool index_is_right(unsigned type, struct bytes data, uint64_t index)
{
    struct bytes command;
    if (type == RAFT_COMMAND) {
        return payload_read(data, index, &command) == ERR_OK;
    }
    return type == RAFT_CHANGE ||
           (type == RAFT_BARRIER && data.size == 8 && get_u64(data.data) == index);
}

/* Returns the size of the batch at `at`, or 0 if there is no valid batch. */
static size_t batch_size(struct bytes file, size_t at, size_t *head)
{
    const size_t left = file.size - at;
    if (left < BATCH_HEAD) {
        return 0;
    }
    const uint64_t count = get_u64(file.data + at + 8);
    if (count == 0 || count > (left - BATCH_HEAD) / ENTRY_HEAD) {
        return 0;
    }
    *head = BATCH_HEAD + (size_t)count * ENTRY_HEAD;
    uint64_t size = *head;
    for (size_t e = at + BATCH_HEAD; e < at + *head; e += ENTRY_HEAD) {
        size += get_u32(file.data + e + 12);
    }
    return size <= left ? (size_t)size : 0;
}

static void check_entries(
    struct reading *r, const char *name, struct bytes file, size_t at, size_t head)
{
    size_t data = at + head;
    for (size_t e = at + BATCH_HEAD; e < at + head; e += ENTRY_HEAD) {
        const uint32_t size = get_u32(file.data + e + 12);
        if (r->next != 0 && !index_is_right(file.data[e + 8], part(file, data, size), r->next)) {
            add_problem(r->out, name, "an entry contains a different index", r->next);
        }
        data += size;
        r->out->entries++;
        r->out->first = r->out->first == 0 ? r->next : r->out->first;
        r->out->last = r->next;
        r->next += r->next != 0 ? 1 : 0;
    }
}

static bool is_zero_from(struct bytes file, size_t at)
{
    return bytes_all_zero(part(file, at, file.size - at));
}

/* Checks what follows the last batch. An open segment ends in zeros. */
static void check_end(struct reading *r, const struct segment *s, struct bytes file, size_t at)
{
    if (at == file.size) {
        return;
    }
    if (!s->open) {
        add_problem(r->out, s->name, "data after the last batch", at);
    } else if (!is_zero_from(file, at)) {
        add_problem(r->out, s->name, "data after an empty batch; truncated at the next start", at);
    }
}

static void check_segment(struct reading *r, const struct segment *s, struct bytes file)
{
    size_t at = 8, head = 0, size = 0;
    const bool fresh = s->open && (file.size < 8 || get_u64(file.data) == 0);
    if (fresh) {
        if (!bytes_all_zero(file)) {
            add_problem(r->out, s->name, "content without a format number", 0);
        }
        return; /* a preallocated, unused segment */
    }
    if (file.size < 8 || get_u64(file.data) != FORMAT) {
        add_problem(r->out, s->name, "not a segment of format 1", 0);
        return;
    }
    while ((size = batch_size(file, at, &head)) != 0) {
        const uint8_t *b = file.data + at;
        if (get_u32(b) != crc_of(part(file, at + 8, head - 8), 0)) {
            add_problem(r->out, s->name, "a batch header does not match its checksum", at);
            return; /* the header's lengths cannot be trusted */
        }
        if (get_u32(b + 4) != crc_of(part(file, at + head, size - head), 0)) {
            add_problem(r->out, s->name, "a batch's data does not match its checksum", at);
        }
        check_entries(r, s->name, file, at, head);
        at += size;
    }
    check_end(r, s, file, at);
}

/* -- snapshots and metadata ------------------------------------------------------------------- */

static void check_snapshot(struct reading *r, const char *meta)
{
    char name[64];
    uint64_t term = 0, index = 0;
    struct replica_manifest m;
    const char *at = meta + strlen("snapshot-");
    if (!read_number(&at, '-', &term) || !read_number(&at, '-', &index)) {
        add_problem(r->out, meta, "invalid snapshot name", 0);
        return;
    }
    (void)snprintf(name, sizeof(name), "%.*s", (int)(strlen(meta) - strlen(".meta")), meta);
    const struct bytes head = map_file(r->dir, meta);
    const struct bytes data = map_file(r->dir, name);
    if (head.size < META_HEAD || get_u64(head.data) != FORMAT ||
        get_u64(head.data + 8) != crc_of(part(head, 16, head.size - 16), 0)) {
        add_problem(r->out, meta, "does not match its checksum", 0);
    }
    if (manifest_read(data, &m) != ERR_OK || m.index != index) {
        add_problem(r->out, name, "not a Ringkeep manifest", 0);
    } else if (r->manifest.index == 0) {
        r->manifest = m;
    } else if (memcmp(m.cluster_id, r->manifest.cluster_id, ID_SIZE) != 0 ||
               memcmp(m.recovery_epoch, r->manifest.recovery_epoch, ID_SIZE) != 0) {
        add_problem(r->out, name, "its cluster or recovery epoch differs from the other snapshot's",
                    index);
    }
    r->out->snapshots++;
    r->out->snapshot = index > r->out->snapshot ? index : r->out->snapshot;
    unmap_file(head);
    unmap_file(data);
}

/* Uses the newer of the two metadata files. One may be torn, since they are written alternately. */
static void check_metadata(struct reading *r)
{
    static const char *const names[] = { "metadata1", "metadata2" };
    uint64_t version = 0;
    for (unsigned i = 0; i < 2; i++) {
        const struct bytes file = map_file(r->dir, names[i]);
        if (file.size == METADATA && get_u64(file.data) == FORMAT &&
            get_u64(file.data + 8) > version) {
            version = get_u64(file.data + 8);
            r->out->term = get_u64(file.data + 16);
        }
        unmap_file(file);
    }
    if (version == 0) {
        add_problem(r->out, "metadata1, metadata2", "neither holds a term", 0);
    }
}

/* -- the directory --------------------------------------------------------------------- */

static void classify_file(struct reading *r, const char *name)
{
    struct segment s = { .open = false };
    uint64_t to = 0;
    const size_t size = strlen(name);
    (void)snprintf(s.name, sizeof(s.name), "%.63s", name);
    if (size > 5 && strncmp(name, "snapshot-", 9) == 0 && strcmp(name + size - 5, ".meta") == 0) {
        check_snapshot(r, name);
        return;
    }
    s.open = strncmp(name, "open-", 5) == 0;
    const char *at = s.open ? name + 5 : name;
    const bool known = s.open ? read_number(&at, '\0', &s.from)
                              : read_number(&at, '-', &s.from) && read_number(&at, '\0', &to);
    if (!known) {
        return; /* not part of the log */
    }
    if (r->count < MAX_SEGMENTS) {
        r->segment[r->count++] = s;
    }
}

static int by_log_order(const void *a, const void *b)
{
    const struct segment *x = a, *y = b;
    if (x->open != y->open) {
        return x->open ? 1 : -1;
    }
    return x->from < y->from ? -1 : x->from > y->from;
}

static void check_segments(struct reading *r)
{
    qsort(r->segment, r->count, sizeof(*r->segment), by_log_order);
    /* Without a closed segment, the log begins at 1 or after the snapshot. */
    r->next = r->out->snapshot == 0 ? 1 : r->out->snapshot + 1;
    for (unsigned i = 0; i < r->count; i++) {
        const struct segment *s = &r->segment[i];
        const struct bytes file = map_file(r->dir, s->name);
        if (!s->open) {
            if (r->out->entries > 0 && s->from != r->next) {
                add_problem(r->out, s->name, "does not follow the previous segment", s->from);
            }
            r->next = s->from;
        }
        check_segment(r, s, file);
        r->out->segments++;
        unmap_file(file);
    }
}

bool log_is_truncated(const char *dir, uint64_t index)
{
    DIR *d = opendir(dir);
    bool cut = d != NULL;
    const struct dirent *entry = NULL;
    while (cut && (entry = readdir(d)) != NULL) {
        uint64_t first = 0, last = 0;
        const char *at = entry->d_name;
        const bool closed = read_number(&at, '-', &first) && read_number(&at, '\0', &last);
        cut = !closed || last < index;
    }
    if (d != NULL) {
        (void)closedir(d);
    }
    return cut;
}

enum err log_check(const char *dir, struct log_check *out)
{
    struct reading r = { .dir = dir, .out = out };
    *out = (struct log_check){ 0 };
    DIR *d = opendir(dir);
    r.segment = calloc(MAX_SEGMENTS, sizeof(*r.segment));
    if (d == NULL || r.segment == NULL) {
        if (d != NULL) {
            (void)closedir(d);
        }
        free(r.segment);
        return syserr("read the directory %s", dir);
    }
    const struct dirent *entry = NULL;
    while ((entry = readdir(d)) != NULL) {
        classify_file(&r, entry->d_name);
    }
    (void)closedir(d);
    if (r.count + out->snapshots > 0) {
        check_metadata(&r);
    }
    check_segments(&r);
    free(r.segment);
    return ERR_OK;
}
