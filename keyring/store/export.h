/* SPDX-License-Identifier: Apache-2.0 */
/* The replicated state as rows of a backup (docs/internals/formats.md 10): all that a cluster would
 * miss, each thing once, and the same rows again after a restore. */
#ifndef RINGKEEP_KEYRING_STORE_EXPORT_H
#define RINGKEEP_KEYRING_STORE_EXPORT_H

#include "keyring/store/store.h"

/* The table numbers of a backup file, from tables.def. A file lists its tables in ascending order,
 * and the rows of each by key. Keys are those of the store. */
enum export_table {
#define BACKUP(kind, number, min, max) EXPORT_##kind = (number),
#define NO_BACKUP
#define RECORDS(id, name, backup, ...) backup
#define RAW(id, name, backup, digest) backup
#include "keyring/store/tables.def"
#undef BACKUP
#undef NO_BACKUP
};

struct export_kind {
    enum store_table table;
    size_t key_min, key_max;
};
/* NULL: no table has this number. */
const struct export_kind *export_kind_of(unsigned number);

/* Another result than ERR_OK ends it and is given back. key and value are borrowed. */
typedef enum err (*export_cb)(void *arg, unsigned table, struct bytes key, struct bytes value);
enum err export_rows(const struct store_view *v, export_cb cb, void *arg) MUST_USE;
/* One keyring for another cluster: its row, then its objects. ERR_NOTFOUND. */
enum err export_keyring(const struct store_view *v,
                        const uint8_t keyring_id[ID_SIZE],
                        export_cb cb,
                        void *arg) MUST_USE;

#endif
