/* SPDX-License-Identifier: Apache-2.0 */
/* Lets a client note in a template what it has narrowed, for the core to keep with the key. */
#ifndef RINGKEEP_CLIENT_BASE_NARROWING_H
#define RINGKEEP_CLIENT_BASE_NARROWING_H

#include "proto/key/narrowing.h"

enum err client_narrowing_add(struct buf *list, uint32_t type, enum narrowing_cause cause) MUST_USE;
/* Whether the member explained this thread's last failure with a narrowed template. */
bool client_narrowing_explains(void);

#endif
