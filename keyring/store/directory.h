/* SPDX-License-Identifier: Apache-2.0 */
/* Manages a store's directories, store/<n>, of which store/CURRENT names the active one. A crash at
 * any step leaves CURRENT naming a complete store (docs/internals/replication.md 10). Failures are
 * ERR_IO unless stated otherwise. */
#ifndef RINGKEEP_KEYRING_STORE_DIRECTORY_H
#define RINGKEEP_KEYRING_STORE_DIRECTORY_H

#include "keyring/store/store.h"

/* These numbers stand for damaged.1 and damaged.2, the directories that are set aside. */
#define STORE_SET_ASIDE_FIRST 0x80000001u
#define STORE_SET_ASIDE_LAST 0x80000002u
/* The operator creates this file in `dir` to have a store that was set aside put back. */
#define STORE_PUT_BACK_NAME "PUT_BACK"

/* Writes dir/number, or dir/number/name if name is not NULL, to `out` (STORE_PATH bytes). */
enum err store_directory_path(const char *dir,
                              unsigned number,
                              const char *name,
                              char *out) MUST_USE;
/* Reads the number of the directory that CURRENT names, and changes nothing. ERR_NOTFOUND. */
enum err store_directory_current(const char *dir, unsigned *number) MUST_USE;
/* Lists the directories that hold a store, highest first. A crash leaves two at most.
 * ERR_TOO_LARGE. */
#define STORE_DIRECTORIES 16u
struct store_directories {
    unsigned number[STORE_DIRECTORIES], count;
};
enum err store_directory_list(const char *dir, struct store_directories *out) MUST_USE;
/* Returns the current directory, or creates a new one and sets *named to false. A store in the
 * original layout (dir/data.mdb) is moved into dir/1. ERR_CORRUPT: CURRENT is malformed, or is
 * missing beside a later store. */
enum err store_directory_begin(const char *dir, unsigned *number, bool *named) MUST_USE;
/* Creates an empty directory, removing anything that an earlier attempt left in it. */
enum err store_directory_make(const char *dir, unsigned number) MUST_USE;
/* Syncs the directory's contents, and then points CURRENT at it. */
enum err store_directory_set_current(const char *dir, unsigned number) MUST_USE;
/* Durably records when damage was found. */
enum err store_directory_note_damage(const char *dir, uint64_t now_s) MUST_USE;
/* Durably marks the directory's state as damaged, with the reason and time. */
enum err store_directory_mark(const char *dir,
                              unsigned number,
                              uint64_t now_s,
                              const char *why) MUST_USE;
enum err store_directory_unmark(const char *dir, unsigned number) MUST_USE;
bool store_directory_is_marked(const char *dir, unsigned number);
/* Returns the time of the last store_directory_note_damage, or 0 if there was none. */
uint64_t store_directory_marked_s(const char *dir);
/* Takes back store_directory_note_damage. */
void store_directory_forget_damage(const char *dir);
/* Asks the next start for a full check of the store. Safe in a signal handler. */
void store_directory_request_check(const char *dir);
bool store_directory_check_is_requested(const char *dir);
void store_directory_checked(const char *dir);
/* Renames a directory to damaged.1 or, if that exists, replaces damaged.2 with it. The first
 * damaged store is thus kept however often a repair fails. */
enum err store_directory_set_aside(const char *dir, unsigned number) MUST_USE;
/* Makes one of those two the current directory, and removes all numbered ones. After a crash, it
 * is either still set aside or the only store. */
enum err store_directory_put_back(const char *dir, unsigned set_aside) MUST_USE;
bool store_directory_put_back_is_requested(const char *dir);
void store_directory_drop_put_back_request(const char *dir);
/* Removes those two, once a verified store has replaced them. */
void store_directory_drop_set_aside(const char *dir);
/* Removes a directory that is no longer in use, including its files. */
void store_directory_remove(const char *dir, unsigned number);
/* Removes all directories of a store that is not open, and CURRENT. Safe to repeat after a
 * crash. */
enum err store_directory_clear(const char *dir) MUST_USE;
/* Removes every directory except `keep`, and any leftover copies. */
enum err store_directory_sweep(const char *dir, unsigned keep) MUST_USE;
/* Returns ERR_FULL unless `size` bytes fit on the disk with LIMIT_DISK_FLOOR to spare. */
enum err store_directory_free_space(const char *dir, uint64_t size) MUST_USE;

#endif
