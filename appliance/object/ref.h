/* SPDX-License-Identifier: Apache-2.0 */
/* The key that a request names: a stored object by id, or the client's own session object as a
 * blob of kind 2 (docs/internals/formats.md 2). Key operations also take an extracted blob. While
 * r->view is open; loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_REF_H
#define RINGKEEP_APPLIANCE_OBJECT_REF_H

#include "appliance/request/ops.h"

struct Ringkeep__ObjectRow;
struct op_ref {
    struct bytes blob;               /* borrowed from the message, or from `row` */
    struct Ringkeep__ObjectRow *row; /* the store's, owned */
};
#define OP_REF_SCOPED __attribute__((cleanup(op_ref_drop))) struct op_ref
void op_ref_drop(struct op_ref *ref);
/* key: a Ringkeep__KeyRef *. ERR_NOTFOUND; who has no ticket sees public ones alone. */
enum err op_ref_open(const struct request *r, const void *key, struct op_ref *out) MUST_USE;
enum err op_ref_stored(const struct request *r, struct bytes id, struct op_ref *out) MUST_USE;

#endif
