/* SPDX-License-Identifier: Apache-2.0 */
/* The process's index of the attributes in its one KMIP keyring. It is derived from the keyring and
 * never stored. Thread-safe; blocks.
 *
 * Searches that give no name use this index of up to 128 MiB in each gateway's memory, which is
 * updated every second. Each search first reloads the objects that the keyring reports as
 * changed, and then checks those that have its rarest attribute value. A range of dates narrows
 * nothing, and an HA group is listed in full to find the changes. */
#ifndef RINGKEEP_GATEWAY_KMIP_INDEX_H
#define RINGKEEP_GATEWAY_KMIP_INDEX_H

#include "gateway/kmip/object.h"

/* Runs with the index locked. `o` lacks its PKCS#11 attributes; newer objects have a higher order.
 */
typedef enum err kmip_visitor(void *arg, const struct kmip_object *o, uint64_t order);
/* Updates the index, and visits every object that matches the attributes, and possibly others.
 * `visit` may be NULL. */
enum err kmip_index_each(struct kmip_call *c,
                         struct bytes filters,
                         kmip_visitor *visit,
                         void *arg) MUST_USE;

#endif
