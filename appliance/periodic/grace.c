/* SPDX-License-Identifier: Apache-2.0 */
/* Tracks the grace periods of soft-deleted keyrings by the boot clock, and saves them to a file of
 * records: keyring id, until_s, seen_ms. A checksum follows them. Release 0.5.0 writes none, and
 * ignores it because it is shorter than a record. */
#include "appliance/periodic/grace.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "base/checksum.h"
#include "base/clock.h"
#include "base/codec.h"
#include "base/file.h"
#include "base/log.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#define RECORD (ID_SIZE + 16u)
#define FILE_MAX ((size_t)LIMIT_KEYRINGS * RECORD + CHECKSUM_SIZE)

static enum err read_entries(struct grace *g, struct bytes file)
{
    const struct bytes records = bytes_of(file.data, file.size / RECORD * RECORD);
    const size_t rest = file.size - records.size;
    REQUIRE(rest == 0 || (rest == CHECKSUM_SIZE &&
                          get_u64(file.data + records.size) == checksum_of(0, records)),
            ERR_CORRUPT);
    for (struct byte_reader r = reader_of(records); g->count < records.size / RECORD; g->count++) {
        struct grace_entry *e = &g->entry[g->count];
        read_bytes(&r, e->keyring_id, ID_SIZE);
        e->until_s = read_u64(&r);
        e->seen_ms = read_u64(&r);
    }
    return ERR_OK;
}

void grace_open(struct grace *g, const char *directory, const struct clock *clock)
{
    size_t size = 0;
    (void)snprintf(g->path, sizeof g->path, "%s/grace", directory);
    g->count = 0;
    g->counted_ms = g->saved_ms = clock_boot_ms(clock);
    FD_SCOPED fd = open(g->path, O_RDONLY | O_CLOEXEC);
    if (fd < 0) {
        return;
    }
    uint8_t *file = malloc(FILE_MAX);
    if (file == NULL || file_read(fd, file, FILE_MAX, &size) != ERR_OK ||
        read_entries(g, bytes_of(file, size)) != ERR_OK) {
        log_warn("%s is damaged or unreadable, which delays the purge of deleted keyrings",
                 g->path);
    }
    free(file);
}

static enum err write_entries(const struct grace *g)
{
    BUF_SCOPED data = { 0 };
    for (size_t i = 0; i < g->count; i++) {
        uint8_t record[RECORD];
        memcpy(record, g->entry[i].keyring_id, ID_SIZE);
        put_u64(record + ID_SIZE, g->entry[i].until_s);
        put_u64(record + ID_SIZE + 8, g->entry[i].seen_ms);
        TRY(buf_append(&data, bytes_of(record, sizeof record), FILE_MAX));
    }
    uint8_t checksum[CHECKSUM_SIZE];
    put_u64(checksum, checksum_of(0, buf_bytes(&data)));
    TRY(buf_append(&data, bytes_of(checksum, sizeof checksum), FILE_MAX));
    return file_replace(g->path, buf_bytes(&data), 0600);
}

void grace_save(struct grace *g)
{
    g->saved_ms = g->counted_ms;
    if (g->count > 0 && write_entries(g) != ERR_OK) {
        log_warn("cannot write %s: %s; a restart will delay the purge of deleted keyrings", g->path,
                 strerror(errno));
    }
}

/* Merges the old entries with the store's rows; both are sorted by id. */
struct merge {
    const struct grace *old;
    size_t next;
    struct grace_entry *entry;
    size_t count;
    uint64_t passed_ms, wall_s;
    grace_due due;
    void *arg;
};

static uint64_t seen_ms(struct merge *m, const struct grace_entry *e)
{
    for (; m->next < m->old->count; m->next++) {
        const struct grace_entry *old = &m->old->entry[m->next];
        const int order = memcmp(old->keyring_id, e->keyring_id, ID_SIZE);
        if (order >= 0) {
            if (order == 0 && e->until_s <= old->until_s) {
                return old->seen_ms + m->passed_ms;
            }
            return 0;
        }
    }
    return 0;
}

static enum err merge_row(void *arg, struct bytes key, const Ringkeep__SoftDeletedRow *row)
{
    struct merge *m = arg;
    const Ringkeep__KeyringRow *k = row->keyring;
    const uint64_t days = k->has_grace_days ? k->grace_days : LIMIT_GRACE_DAYS;
    if (key.size != ID_SIZE || m->count == LIMIT_KEYRINGS) {
        return ERR_CORRUPT;
    }
    struct grace_entry *e = &m->entry[m->count++];
    memcpy(e->keyring_id, key.data, ID_SIZE);
    e->until_s = row->until_s;
    e->seen_ms = seen_ms(m, e);
    if (e->until_s <= m->wall_s && e->seen_ms >= days * DAY_S * 1000) {
        m->due(m->arg, e->keyring_id);
    }
    return ERR_OK;
}

void grace_count(struct grace *g,
                 const struct store_view *view,
                 const struct clock *clock,
                 grace_due due,
                 void *arg)
{
    const uint64_t now_ms = clock_boot_ms(clock);
    struct merge m = { .old = g,
                       .passed_ms = now_ms - g->counted_ms,
                       .wall_s = clock_wall_s(clock),
                       .due = due,
                       .arg = arg };
    g->counted_ms = now_ms;
    if (store_count(view, STORE_SOFT_DELETED) == 0) {
        if (g->count > 0) {
            (void)unlink(g->path);
        }
        g->count = 0;
        return;
    }
    m.entry = malloc(sizeof g->entry);
    if (m.entry != NULL &&
        query_each_soft_deleted(view, bytes_of(NULL, 0), merge_row, &m) == ERR_OK) {
        memcpy(g->entry, m.entry, m.count * sizeof *m.entry);
        g->count = m.count;
    }
    free(m.entry);
    if (now_ms - g->saved_ms >= LIMIT_GRACE_SAVE_MS) {
        grace_save(g);
    }
}
