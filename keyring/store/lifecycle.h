/* SPDX-License-Identifier: Apache-2.0 */
/* Defines the values of the `owner` and `sealed` columns of tables.def. Thread-safe. */
#ifndef RINGKEEP_KEYRING_STORE_LIFECYCLE_H
#define RINGKEEP_KEYRING_STORE_LIFECYCLE_H

#include "keyring/store/store.h"

enum table_owner { TABLE_OF_MEMBER, TABLE_OF_CLUSTER, TABLE_OF_KEYRING, TABLE_OF_OBJECT };
enum table_sealing { TABLE_PLAIN, TABLE_RESEALED, TABLE_EXPIRING };

enum table_owner lifecycle_owner(enum store_table table);

#endif
