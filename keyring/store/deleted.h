/* SPDX-License-Identifier: Apache-2.0 */
/* Reads the destroyed objects that a keyring keeps for their grace period (policy 59). They have a
 * table of their own, so that nothing which uses or searches objects can find them. */
#ifndef RINGKEEP_KEYRING_STORE_DELETED_H
#define RINGKEEP_KEYRING_STORE_DELETED_H

#include "keyring/store/query.h"

#define DELETED_KEY (ID_SIZE + 8u)

/* Counts the objects that the keyring's key seals: live and deleted ones. */
uint64_t deleted_and_live(const struct Ringkeep__KeyringRow *k);
/* The days for which the keyring keeps a destroyed object. The default is not stored, so it reaches
 * every keyring at the moment when the version rises, and any that is restored or imported later.
 */
uint32_t deleted_grace_days(const struct Ringkeep__KeyringRow *k, uint64_t cluster_version);
/* When the object was created or undeleted, by the keyring's counter. Compare this and not the
 * handle to learn what came first, because an undeleted object has its old handle. */
uint64_t deleted_order_of(const struct Ringkeep__ObjectRow *object);
/* A key that follows all deleted objects of this keyring. */
struct rows_key deleted_key_after(const uint8_t keyring_id[ID_SIZE]);
enum err deleted_get(const struct store_view *v,
                     const uint8_t keyring_id[ID_SIZE],
                     uint64_t number,
                     struct Ringkeep__DeletedObjectRow **out) MUST_USE;
/* Visits a keyring's deleted objects from the number *cursor on. During each call, and after one
 * that fails, *cursor is that object's number. */
typedef enum err (*deleted_cb)(void *arg, const struct Ringkeep__DeletedObjectRow *row);
enum err deleted_each(const struct store_view *v,
                      const uint8_t keyring_id[ID_SIZE],
                      uint64_t *cursor,
                      deleted_cb cb,
                      void *arg) MUST_USE;

#endif
