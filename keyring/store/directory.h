/* SPDX-License-Identifier: Apache-2.0 */
/* The folders of a store: store/<n>, of which store/CURRENT names one. A crash at any step
 * leaves one whole store with a name (docs/internals/replication.md 10). ERR_IO unless said
 * otherwise. */
#ifndef RINGKEEP_KEYRING_STORE_DIRECTORY_H
#define RINGKEEP_KEYRING_STORE_DIRECTORY_H

#include "keyring/store/store.h"

/* dir/number, or dir/number/name. out has STORE_PATH bytes. */
enum err store_directory_path(const char *dir,
                              unsigned number,
                              const char *name,
                              char *out) MUST_USE;
/* The folder that CURRENT names; ERR_NOTFOUND. Changes nothing. */
enum err store_directory_current(const char *dir, unsigned *number) MUST_USE;
/* The named folder; else a fresh one is made (named: false). A store of the first
 * layout (dir/data.mdb) is moved into dir/1. ERR_CORRUPT. */
enum err store_directory_begin(const char *dir, unsigned *number, bool *named) MUST_USE;
/* Makes an empty folder, after what an earlier attempt left in it. */
enum err store_directory_make(const char *dir, unsigned number) MUST_USE;
/* CURRENT names number from now on; its content is synced before. */
enum err store_directory_name(const char *dir, unsigned number) MUST_USE;
/* The folder's state is damaged, durably, for this reason, since now_s. */
enum err store_directory_mark(const char *dir,
                              unsigned number,
                              uint64_t now_s,
                              const char *why) MUST_USE;
bool store_directory_is_marked(const char *dir, unsigned number);
/* When a folder of this store was marked last; 0: never. */
uint64_t store_directory_marked_s(const char *dir);
/* Removes the files of a folder that nobody opens any more, and the folder. */
void store_directory_remove(const char *dir, unsigned number);
/* Removes the store of a member that nobody has open: its folders and its name. Again after a
 * crash: no harm. */
enum err store_directory_clear(const char *dir) MUST_USE;
/* Removes every folder but this one, and copies that were left behind. */
enum err store_directory_sweep(const char *dir, unsigned keep) MUST_USE;
/* ERR_FULL unless size bytes fit on the disk with LIMIT_DISK_FLOOR to spare. */
enum err store_directory_free_space(const char *dir, uint64_t size) MUST_USE;

#endif
