/* SPDX-License-Identifier: Apache-2.0 */
/* Generates the REST API's OpenAPI 3.0 document from the table of admin commands. */
#ifndef RINGKEEP_PROTO_OPENAPI_H
#define RINGKEEP_PROTO_OPENAPI_H

#include <jansson.h>

#define OPENAPI_ROOT "/api/v1" /* precedes the command's name in a route */

/* Returns NULL if out of memory. */
json_t *openapi_document(void);

#endif
