/* SPDX-License-Identifier: Apache-2.0 */
/* Stores what a client tells `status` to watch (keyring/store/watched.h). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_WATCHED_H
#define RINGKEEP_APPLIANCE_OBJECT_WATCHED_H

#include "appliance/request/request.h"

/* Answers a Uses that has `gateway` or `schedule`. */
void op_watch(struct request *r);

#endif
