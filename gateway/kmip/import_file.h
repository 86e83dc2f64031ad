/* SPDX-License-Identifier: Apache-2.0 */
/* Parses the entries of a file for kmip-import (docs/integrations/kmip.md). No I/O. */
#ifndef RINGKEEP_GATEWAY_KMIP_IMPORT_FILE_H
#define RINGKEEP_GATEWAY_KMIP_IMPORT_FILE_H

#include <jansson.h>

#include "gateway/kmip/object.h"

/* Sets the attributes of `o`, and writes one structure such as Symmetric Key to `object`. Adds the
 * names of the attributes that Ringkeep does not keep to the JSON object `dropped`. */
enum err kmip_import_entry(struct kmip_call *c,
                           json_t *entry,
                           struct kmip_object *o,
                           struct ttlv_writer *object,
                           json_t *dropped) MUST_USE;

#endif
