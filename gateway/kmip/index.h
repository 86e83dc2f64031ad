/* SPDX-License-Identifier: Apache-2.0 */
/* The process's index of the attributes in its one KMIP keyring. It is derived from the keyring and
 * never stored. Thread-safe; blocks.
 *
 * Searches that give no name use this index, which each gateway updates every second. It has a
 * summary of bounded size for each object (summary.h). A search first reloads the objects that the
 * keyring reports as changed, and then tests every Bloom filter. It loads an object only if that
 * may match, and its summary lacks an attribute. An HA group is listed in full to find changes. */
#ifndef RINGKEEP_GATEWAY_KMIP_INDEX_H
#define RINGKEEP_GATEWAY_KMIP_INDEX_H

#include "gateway/kmip/object.h"

/* Runs on one thread at a time, maybe with the index locked. `o` may have only the attributes that
 * kmip_query_of (summary.h) selects for the filters. Newer objects have a higher order. */
typedef enum err kmip_visitor(void *arg, const struct kmip_object *o, uint64_t order);
/* Updates the index, and visits every object that matches the attributes, and possibly others.
 * Waits up to LIMIT_KMIP_INDEX_WAIT_S for another thread's update. */
enum err kmip_index_each(struct kmip_call *c,
                         struct bytes filters,
                         kmip_visitor *visit,
                         void *arg) MUST_USE;
/* The same, but it skips at little cost the objects without `protects`. */
enum err kmip_index_each_protecting(struct kmip_call *c,
                                    struct bytes filters,
                                    kmip_visitor *visit,
                                    void *arg) MUST_USE;
/* Updates the index, however long another thread's update takes. Not for a client's request. */
enum err kmip_index_update(struct kmip_call *c) MUST_USE;

#endif
