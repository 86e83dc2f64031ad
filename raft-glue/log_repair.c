/* SPDX-License-Identifier: Apache-2.0 */
/* Sets a damaged Raft log aside, cuts off a torn write, and rewrites the term and vote. */
#include "raft-glue/log_repair.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#include "base/syserr.h"
#include "raft-glue/log_directory.h"
#include "raft-glue/log_segment.h"

enum { VOTE_SIZE = 4 * sizeof(uint64_t) };
static const char *const vote_files[2] = { "metadata1", "metadata2" };

/* -- moving files -- */

static enum err move(const char *from_dir, const char *from, const char *to_dir, const char *to)
{
    char old_path[PATH_MAX], new_path[PATH_MAX];
    TRY(log_path(old_path, from_dir, from));
    TRY(log_path(new_path, to_dir, to));
    if (rename(old_path, new_path) != 0 && errno != ENOENT) {
        return syserr("rename %s to %s", old_path, new_path);
    }
    return ERR_OK;
}

static enum err remove_log_files(const char *dir)
{
    LOG_FILES_SCOPED files = { 0 };
    char path[PATH_MAX];
    TRY(log_files_list(dir, &files));
    for (unsigned i = 0; i < files.count; i++) {
        TRY(log_path(path, dir, files.file[i].name));
        if (remove(path) != 0) {
            return syserr("remove %s", path);
        }
    }
    return ERR_OK;
}

/* Gives a log that was set aside its final name, and deletes the one that had it. */
static enum err retire(const char *dir, const char *name)
{
    char path[PATH_MAX];
    TRY(log_path(path, dir, name));
    if (rmdir(path) == 0) {
        return file_sync_directory(dir); /* it was empty, and is not worth an earlier log */
    }
    if (log_has(dir, LOG_DAMAGED)) {
        TRY(log_path(path, dir, LOG_DAMAGED));
        TRY(remove_log_files(path));
    }
    TRY(move(dir, name, dir, LOG_DAMAGED));
    return file_sync_directory(dir);
}

static enum err set_aside(const char *dir)
{
    LOG_FILES_SCOPED files = { 0 };
    char moving[PATH_MAX], repairing[PATH_MAX];
    TRY(log_path(moving, dir, LOG_MOVING));
    TRY(log_path(repairing, dir, LOG_REPAIRING));
    TRY(file_make_directory(moving, 0700, NULL));
    TRY(log_files_list(dir, &files));
    for (unsigned i = 0; i < files.count; i++) {
        TRY(move(dir, files.file[i].name, moving, files.file[i].name));
    }
    TRY(file_sync_directory(moving));
    TRY(file_sync_directory(dir));
    if (rename(moving, repairing) == 0) {
        return file_sync_directory(dir);
    }
    if (errno != ENOTEMPTY && errno != EEXIST) {
        return syserr("rename %s to %s", moving, repairing);
    }
    return retire(dir, LOG_MOVING);
}

enum err log_repair_finish(const char *dir)
{
    if (!log_has(dir, LOG_REPAIRING)) {
        return ERR_OK;
    }
    return retire(dir, LOG_REPAIRING);
}

enum err log_repair_spare_snapshot(const char *dir, const struct log_check *check)
{
    char meta[LOG_FILE_NAME + sizeof ".meta"];
    if (check->spare_snapshot[0] == '\0') {
        return ERR_OK;
    }
    (void)snprintf(meta, sizeof meta, "%s.meta", check->spare_snapshot);
    TRY(move(dir, meta, dir, "snapshot.meta.damaged"));
    TRY(move(dir, check->spare_snapshot, dir, "snapshot.damaged"));
    return file_sync_directory(dir);
}

/* -- rewriting files -- */

static enum err cut_segment(const char *dir, const struct log_check *check)
{
    char path[PATH_MAX];
    TRY(log_path(path, dir, check->cut));
    FD_SCOPED fd = open(path, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || ftruncate(fd, (off_t)check->cut_at) != 0) {
        return syserr("truncate %s", path);
    }
    return file_sync(fd, path);
}

/* Both damaged files go first, so that no crash leaves one of them beside a new one. */
static enum err write_vote(const char *dir, struct log_vote value)
{
    char path[2][PATH_MAX];
    for (unsigned i = 0; i < 2; i++) {
        TRY(log_path(path[i], dir, vote_files[i]));
        TRY(file_set_aside(path[i]));
    }
    for (unsigned i = 0; i < 2 && value.term != 0; i++) {
        uint8_t content[VOTE_SIZE] = { 0 };
        struct byte_writer w = writer_of(content, sizeof content);
        write_u64(&w, LOG_FORMAT);
        write_u64(&w, 1 + i);
        write_u64(&w, value.term);
        write_u64(&w, value.vote);
        TRY(file_replace(path[i], bytes_of(content, sizeof content), 0600));
    }
    return ERR_OK;
}

enum err log_repair_trim_vote(const char *dir)
{
    char path[PATH_MAX];
    for (unsigned i = 0; i < 2; i++) {
        TRY(log_path(path, dir, vote_files[i]));
        if (truncate(path, VOTE_SIZE) != 0 && errno != ENOENT) {
            return syserr("truncate %s", path);
        }
    }
    return ERR_OK;
}

static enum err mark_repairing(const char *dir)
{
    char path[PATH_MAX];
    TRY(log_path(path, dir, LOG_REPAIRING));
    return file_make_directory(path, 0700, NULL);
}

enum err log_repair(const char *dir,
                    const struct log_check *check,
                    const struct log_verdict *verdict)
{
    if (verdict->rejoins) {
        TRY(mark_repairing(dir));
    }
    if (verdict->vote != LOG_VOTE_SOUND) {
        TRY(write_vote(dir, verdict->value));
    }
    if (verdict->log_lost) {
        return set_aside(dir);
    }
    if (check->cut[0] != '\0') {
        TRY(cut_segment(dir, check));
    }
    return log_repair_spare_snapshot(dir, check);
}
