/* SPDX-License-Identifier: Apache-2.0 */
/* Exports the replicated state as the rows of a backup (docs/internals/formats.md 10). The export
 * contains everything that a restored cluster needs, without duplicates, and yields the same rows
 * again after a restore. */
#ifndef RINGKEEP_KEYRING_STORE_EXPORT_H
#define RINGKEEP_KEYRING_STORE_EXPORT_H

#include "keyring/store/store.h"

/* The table numbers of a backup file, from tables.def. A file lists its tables in ascending order,
 * and the rows of each by key. Keys are those of the store. */
enum export_table {
#define BACKUP(kind, number, min, max) EXPORT_##kind = (number),
#define NO_BACKUP
#define RECORDS(id, name, backup, ...) backup
#define RAW(id, name, backup, owner, sealed, digest) backup
#include "keyring/store/tables.def"
#undef BACKUP
#undef NO_BACKUP
};

struct export_kind {
    enum store_table table;
    size_t key_min, key_max;
};
/* Looks up a table by its number in backup files. Returns NULL for an unknown number. */
const struct export_kind *export_kind_of(unsigned number);

/* A result other than ERR_OK stops the export and is returned. key and value are borrowed. */
typedef enum err (*export_cb)(void *arg, unsigned table, struct bytes key, struct bytes value);
enum err export_rows(const struct store_view *v, export_cb cb, void *arg) MUST_USE;
/* Exports one keyring for migration: its row, then its objects. ERR_NOTFOUND. */
enum err export_keyring(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        export_cb cb,
                        void *arg) MUST_USE;

#endif
