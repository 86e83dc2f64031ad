/* SPDX-License-Identifier: Apache-2.0 */
/* What wrong authorization data does to a key at this member. Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_AUTHORIZE_H
#define RINGKEEP_APPLIANCE_OBJECT_AUTHORIZE_H

#include <stdint.h>

struct request;
struct Ringkeep__ObjectInfo;

/* Sets the field that tells a client the key's failed attempts, and whether they lock it. */
void op_key_describe_failures(const struct request *r,
                              uint32_t failed,
                              struct Ringkeep__ObjectInfo *info);

#endif
