/* SPDX-License-Identifier: Apache-2.0 */
/* Words a state as the options of `key config`, for messages that advise that command. Pure. */
#ifndef RINGKEEP_PROTO_KEY_RESTRICTION_OPTIONS_H
#define RINGKEEP_PROTO_KEY_RESTRICTION_OPTIONS_H

#include "proto/key/restriction.h"

/* The options that set these parts to these flags. Each begins with a space. */
#define RESTRICTION_OPTIONS 80u
const char *restriction_options(uint32_t parts, uint32_t flags, char out[RESTRICTION_OPTIONS]);

#endif
