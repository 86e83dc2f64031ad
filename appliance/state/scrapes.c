/* SPDX-License-Identifier: Apache-2.0 */
/* Passes the last requests for the metrics from the HTTP threads to the checklist. */
#include "appliance/state/scrapes.h"

#include <pthread.h>
#include <stdio.h>
#include <string.h>

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static struct scrapes last;

void scrapes_note(const char *from, bool served, uint64_t now_ms)
{
    struct scrape s = { .at_ms = now_ms };
    (void)snprintf(s.from, sizeof s.from, "%s", from);
    (void)pthread_mutex_lock(&lock);
    if (served && strcmp(last.refused.from, from) == 0) {
        last.refused.from[0] = '\0';
    }
    *(served ? &last.served : &last.refused) = s;
    (void)pthread_mutex_unlock(&lock);
}

struct scrapes scrapes_last(void)
{
    (void)pthread_mutex_lock(&lock);
    const struct scrapes copy = last;
    (void)pthread_mutex_unlock(&lock);
    return copy;
}
