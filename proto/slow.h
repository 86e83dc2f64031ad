/* SPDX-License-Identifier: Apache-2.0 */
/* Recognizes requests that take seconds because they generate or validate a large RSA key. They get
 * longer deadlines, and a member runs one at a time. Only the core can read an incoming key, so its
 * size is estimated; a wrong estimate affects only scheduling. */
#ifndef RINGKEEP_PROTO_SLOW_H
#define RINGKEEP_PROTO_SLOW_H

#include "proto/core.h"

/* Whether importing or unwrapping `size` bytes probably yields an RSA key above 4096 bits. */
bool slow_import(struct bytes template_list, size_t size);
bool slow_unwrap(struct bytes template_list, size_t size);
bool slow_request(const struct core_request *r);

#endif
