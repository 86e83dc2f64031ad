/* SPDX-License-Identifier: Apache-2.0 */
/* Paces a call that waits for its approval, and routes the requests of an approved command. */
#include "client/link/approval.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/limits.h"
#include "base/minimum.h"
#include "base/parse.h"
#include "client/base/text.h"
#include "proto/frame.h"

#define MAX_PAUSE_S 30u
#define PINS_MAX 32u

static _Thread_local struct {
    const uint8_t *keyring_id;
    unsigned member;
} pins[PINS_MAX];
static _Thread_local unsigned pin_count;

/* The pauses grow, because every attempt adds an audit record. */
bool client_approval_wait(uint64_t *waited_s)
{
    const char *wanted = secure_getenv("RINGKEEP_APPROVAL_WAIT");
    char *end = NULL;
    if (wanted == NULL || wanted[0] == '\0') {
        return false;
    }
    const uint64_t max_wait_s = minimum(decimal_prefix(wanted, &end), LIMIT_APPROVAL_S);
    if (*end != '\0' || wanted[0] == '-') {
        (void)fprintf(stderr, "ringkeep: RINGKEEP_APPROVAL_WAIT must be a number of seconds\n");
        return false;
    }
    if (*waited_s >= max_wait_s) {
        return false;
    }
    if (*waited_s == 0) {
        (void)fprintf(stderr, "ringkeep: waiting: %s\n", client_text_get());
    }
    const uint64_t pause_s =
        minimum(minimum(1 + *waited_s / 8, MAX_PAUSE_S), max_wait_s - *waited_s);
    (void)sleep((unsigned)pause_s);
    *waited_s += pause_s;
    return true;
}

bool client_approval_can_pin(void)
{
    return pin_count < PINS_MAX;
}

void client_approval_unpin(const uint8_t *keyring_id)
{
    for (unsigned i = 0; i < pin_count; i++) {
        if (pins[i].keyring_id == keyring_id) {
            pin_count--;
            memmove(pins + i, pins + i + 1, (pin_count - i) * sizeof pins[0]);
            return;
        }
    }
}

void client_approval_pin(const uint8_t *keyring_id, unsigned member)
{
    client_approval_unpin(keyring_id);
    if (client_approval_can_pin()) {
        pins[pin_count].keyring_id = keyring_id;
        pins[pin_count++].member = member;
    }
}

uint64_t client_approval_excluded(const uint8_t *keyring_id, unsigned frame_type)
{
    const bool guarded = frame_type == FRAME_DESTROY || frame_type == FRAME_CLONE ||
                         frame_type == FRAME_SET_ATTRIBUTES || frame_type == FRAME_ENCRYPT ||
                         frame_type == FRAME_UNDELETE || frame_type == FRAME_PURGE ||
                         frame_type == FRAME_RESTRICT || frame_type == FRAME_APPROVAL_GRANT;
    for (unsigned i = 0; guarded && keyring_id != NULL && i < pin_count; i++) {
        if (memcmp(pins[i].keyring_id, keyring_id, ID_SIZE) == 0) {
            return ~(UINT64_C(1) << pins[i].member);
        }
    }
    return 0;
}
