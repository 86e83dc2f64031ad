/* SPDX-License-Identifier: Apache-2.0 */
/* Reports what each batch item has done with a key to gateway/common/caller.h. */
#ifndef RINGKEEP_GATEWAY_KMIP_CALLERS_H
#define RINGKEEP_GATEWAY_KMIP_CALLERS_H

#include "gateway/kmip/object.h"

/* Gives the current item its request id. */
void kmip_callers_begin(struct kmip_call *c);
/* Notes an object that the item names or has made, even if the caller may not use it. */
void kmip_callers_note(struct kmip_call *c, const struct kmip_object *o);
/* Call it once the item's outcome is set. It does not block. */
void kmip_callers_end(struct kmip_call *c);

#endif
