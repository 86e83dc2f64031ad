/* SPDX-License-Identifier: Apache-2.0 */
/* The attribute with which the core attributes a derived key's signatures to its base key. */
#ifndef RINGKEEP_PROTO_KEY_DERIVED_FROM_H
#define RINGKEEP_PROTO_KEY_DERIVED_FROM_H

/* The base key's object id, in a derived key whose signatures are recorded. Ignored in templates.
 */
#define DERIVED_FROM_ATTRIBUTE 0xd24b0082u

#endif
