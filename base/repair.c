/* SPDX-License-Identifier: Apache-2.0 */
/* The file holds the counts, the latest repairs and a checksum. */
#include "base/repair.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/checksum.h"
#include "base/codec.h"
#include "base/file.h"
#include "base/log.h"
#include "base/stall.h"
#include "base/syserr.h"

#define FILE_NAME "REPAIRS"
#define MAGIC "RKHI"
#define DRAFT_MAGIC "RKRH" /* of builds before 0.6.0; such a file is ignored, and is not damage */
#define MAGIC_SIZE 4u
#define KINDS_MAX 64u /* in a file of any release */

static struct {
    pthread_mutex_t lock;   /* guards the fields below, and is never held during I/O */
    pthread_mutex_t saving; /* orders the writes of the file; taken before `lock` */
    struct repair_history history;
    const struct clock *clock;
    char path[PATH_MAX]; /* empty until repair_open */
} state = { .lock = PTHREAD_MUTEX_INITIALIZER, .saving = PTHREAD_MUTEX_INITIALIZER };

const char *repair_name(enum repair_kind kind)
{
    static const char *const names[] = {
#define REPAIR(kind, name) name,
#include "base/repair.def"
#undef REPAIR
    };
    return names[kind];
}

/* -- the format -- */

size_t repair_encode(const struct repair_history *history, uint8_t *out)
{
    struct byte_writer w = writer_of(out, REPAIR_FILE_MAX);
    write_bytes(&w, MAGIC, MAGIC_SIZE);
    write_u64(&w, history->total);
    write_u64(&w, history->audited);
    write_u32(&w, REPAIR_KINDS);
    for (unsigned i = 0; i < REPAIR_KINDS; i++) {
        write_u64(&w, history->of_kind[i]);
    }
    write_u32(&w, history->count);
    for (unsigned i = 0; i < history->count; i++) {
        const struct repair *r = &history->latest[i];
        const size_t length = strlen(r->cause);
        write_u64(&w, r->number);
        write_u64(&w, r->time_s);
        write_u32(&w, r->kind);
        write_u32(&w, (uint32_t)length);
        write_bytes(&w, r->cause, length);
    }
    write_u64(&w, checksum_of(0, bytes_of(out, REPAIR_FILE_MAX - w.left)));
    return REPAIR_FILE_MAX - w.left;
}

/* Appends the next repair, unless its kind is from a later release. */
static void decode_repair(struct byte_reader *r, struct repair_history *out)
{
    struct repair one = { .number = read_u64(r) };
    one.time_s = read_u64(r);
    const uint32_t kind = read_u32(r);
    read_bytes(r, one.cause, read_count(r, REPAIR_CAUSE - 1));
    if (kind < REPAIR_KINDS) {
        one.kind = (enum repair_kind)kind;
        out->latest[out->count++] = one;
    }
}

enum err repair_decode(struct bytes file, struct repair_history *out)
{
    *out = (struct repair_history){ 0 };
    REQUIRE(file.size >= CHECKSUM_SIZE, ERR_CORRUPT);
    const struct bytes body = bytes_of(file.data, file.size - CHECKSUM_SIZE);
    REQUIRE(get_u64(file.data + body.size) == checksum_of(0, body), ERR_CORRUPT);
    struct byte_reader r = reader_of(body);
    REQUIRE(bytes_equal(read_span(&r, MAGIC_SIZE), bytes_of(MAGIC, MAGIC_SIZE)), ERR_CORRUPT);
    out->total = read_u64(&r);
    out->audited = read_u64(&r);
    const uint32_t kinds = read_count(&r, KINDS_MAX);
    for (unsigned i = 0; i < kinds; i++) {
        const uint64_t count = read_u64(&r);
        if (i < REPAIR_KINDS) {
            out->of_kind[i] = count;
        }
    }
    const uint32_t count = read_count(&r, REPAIR_KEPT);
    for (unsigned i = 0; i < count; i++) {
        decode_repair(&r, out);
    }
    REQUIRE(reader_done(&r), ERR_CORRUPT);
    return ERR_OK;
}

/* -- the file -- */

enum err repair_read(const char *directory, struct repair_history *out)
{
    char path[PATH_MAX];
    uint8_t data[REPAIR_FILE_MAX];
    size_t size = 0;
    (void)snprintf(path, sizeof path, "%s/" FILE_NAME, directory);
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    REQUIRE(fd >= 0 || errno != ENOENT, ERR_NOTFOUND);
    REQUIRE(fd >= 0, syserr("open %s", path));
    TRY(file_read(fd, data, sizeof data, &size));
    REQUIRE(size < MAGIC_SIZE || memcmp(data, DRAFT_MAGIC, MAGIC_SIZE) != 0, ERR_NOTFOUND);
    return repair_decode(bytes_of(data, size), out);
}

static void save(void)
{
    uint8_t data[REPAIR_FILE_MAX];
    char path[PATH_MAX];
    (void)pthread_mutex_lock(&state.saving);
    (void)pthread_mutex_lock(&state.lock);
    const size_t size = repair_encode(&state.history, data);
    memcpy(path, state.path, sizeof path);
    (void)pthread_mutex_unlock(&state.lock);
    if (path[0] != '\0') {
        stall_begin(STALL_HISTORY);
        const enum err e = file_replace(path, bytes_of(data, size), 0600);
        stall_end(STALL_HISTORY);
        if (e != ERR_OK) {
            log_warn("cannot save the history of repairs: %s", syserr_text(e));
        }
    }
    (void)pthread_mutex_unlock(&state.saving);
}

void repair_open(const char *directory, const struct clock *clock)
{
    struct repair_history found;
    const enum err e = repair_read(directory, &found);
    if (e != ERR_OK) {
        found = (struct repair_history){ 0 };
    }
    (void)pthread_mutex_lock(&state.lock);
    state.history = found;
    state.clock = clock;
    (void)snprintf(state.path, sizeof state.path, "%s/" FILE_NAME, directory);
    (void)pthread_mutex_unlock(&state.lock);
    if (e != ERR_OK && e != ERR_NOTFOUND) {
        repair_note(REPAIR_HISTORY, "%s/" FILE_NAME ": %s", directory, syserr_text(e));
    }
}

/* -- recording -- */

static void append(struct repair_history *h, struct repair *one)
{
    if (h->count == REPAIR_KEPT) {
        h->count--;
        memmove(&h->latest[0], &h->latest[1], h->count * sizeof h->latest[0]);
    }
    one->number = ++h->total;
    h->of_kind[one->kind]++;
    h->latest[h->count++] = *one;
}

void repair_note(enum repair_kind kind, const char *format, ...)
{
    struct repair one = { .kind = kind };
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(one.cause, sizeof one.cause, format, arguments);
    va_end(arguments);
    log_warn("repairing this member (%s): %s", repair_name(kind), one.cause);
    (void)pthread_mutex_lock(&state.lock);
    if (state.clock != NULL) {
        one.time_s = clock_wall_s(state.clock);
    }
    append(&state.history, &one);
    (void)pthread_mutex_unlock(&state.lock);
    save();
}

void repair_excuse(enum repair_kind kind)
{
    (void)pthread_mutex_lock(&state.lock);
    for (unsigned i = state.history.count; i-- > 0;) {
        struct repair *one = &state.history.latest[i];
        if (one->kind == kind) {
            (void)snprintf(one->cause, sizeof one->cause, REPAIR_OLDER_RELEASE);
            break;
        }
    }
    (void)pthread_mutex_unlock(&state.lock);
    save();
}

bool repair_was_damage(const struct repair *one)
{
    return strncmp(one->cause, REPAIR_OLDER_RELEASE, strlen(REPAIR_OLDER_RELEASE)) != 0;
}

const struct repair *repair_last_damage(const struct repair_history *history)
{
    for (unsigned i = history->count; i-- > 0;) {
        if (repair_was_damage(&history->latest[i])) {
            return &history->latest[i];
        }
    }
    return NULL;
}

void repair_audited(uint64_t number)
{
    (void)pthread_mutex_lock(&state.lock);
    state.history.audited = number;
    (void)pthread_mutex_unlock(&state.lock);
    save();
}

uint64_t repair_last_s(void)
{
    (void)pthread_mutex_lock(&state.lock);
    const struct repair *last = repair_last_damage(&state.history);
    const uint64_t time_s = last != NULL ? last->time_s : 0;
    (void)pthread_mutex_unlock(&state.lock);
    return time_s;
}

void repair_get(struct repair_history *out)
{
    (void)pthread_mutex_lock(&state.lock);
    *out = state.history;
    (void)pthread_mutex_unlock(&state.lock);
}
