/* SPDX-License-Identifier: Apache-2.0 */
/* Paces a call that waits for its approval. Each attempt is audited, so the pauses grow. */
#include "client/link/approval.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/limits.h"
#include "client/base/text.h"

#define PAUSE_LAST_S 30u

static uint64_t least(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

bool client_approval_wait(uint64_t *waited_s)
{
    const char *wanted = secure_getenv("RINGKEEP_APPROVAL_WAIT");
    char *end = NULL;
    if (wanted == NULL || wanted[0] == '\0') {
        return false;
    }
    const uint64_t most_s = least(strtoull(wanted, &end, 10), LIMIT_APPROVAL_S);
    if (*end != '\0' || wanted[0] == '-') {
        (void)fprintf(stderr, "ringkeep: RINGKEEP_APPROVAL_WAIT must be a number of seconds\n");
        return false;
    }
    if (*waited_s >= most_s) {
        return false;
    }
    if (*waited_s == 0) {
        (void)fprintf(stderr, "ringkeep: waiting: %s\n", client_text_get());
    }
    const uint64_t pause_s = least(least(1 + *waited_s / 8, PAUSE_LAST_S), most_s - *waited_s);
    (void)sleep((unsigned)pause_s);
    *waited_s += pause_s;
    return true;
}
