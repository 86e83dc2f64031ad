/* SPDX-License-Identifier: Apache-2.0 */
/* Handles the step TRANSACTION_NAMES (proto/transaction.h). Loop thread. */
#ifndef RINGKEEP_APPLIANCE_OBJECT_NAMES_H
#define RINGKEEP_APPLIANCE_OBJECT_NAMES_H

#include "appliance/request/request.h"

void names_answer(struct request *r);

#endif
