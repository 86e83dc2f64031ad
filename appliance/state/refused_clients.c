/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps the list of refused clients, and limits how often each is logged. */
#include "appliance/state/refused_clients.h"

#include <stdio.h>
#include <string.h>

#include "base/log.h"
#include "base/text.h"
#include "proto/version.h"

#define NAMES_TEXT 700u /* leaves space for the rest of the advice */
#define SOFTWARE_TEXT 64u

static struct refused_client *find(struct refused_clients *list, const char *name)
{
    for (unsigned i = 0; i < LIMIT_REFUSED_CLIENTS; i++) {
        if (strcmp(list->entry[i].name, name) == 0) {
            return &list->entry[i];
        }
    }
    return NULL;
}

/* Returns NULL if the list is full. Evicting an entry would also forget when it was logged. */
static struct refused_client *find_or_add(struct refused_clients *list,
                                          const char *name,
                                          uint64_t now_ms)
{
    struct refused_client *c = find(list, name);
    for (unsigned i = 0; c == NULL && i < LIMIT_REFUSED_CLIENTS; i++) {
        if (now_ms >= list->entry[i].shown_until_ms && now_ms >= list->entry[i].quiet_until_ms) {
            c = &list->entry[i];
            (void)snprintf(c->name, sizeof c->name, "%s", name);
        }
    }
    return c;
}

void refused_clients_add(struct refused_clients *list,
                         const char *name,
                         uint32_t minor,
                         const char *software,
                         uint64_t now_ms)
{
    char shown[SOFTWARE_TEXT];
    struct refused_client *c = find_or_add(list, name, now_ms);
    uint64_t *quiet_until_ms = c != NULL ? &c->quiet_until_ms : &list->quiet_until_ms;
    if (c != NULL) {
        c->shown_until_ms = now_ms + LIMIT_REFUSED_SHOWN_MS;
    }
    if (now_ms < *quiet_until_ms) {
        return;
    }
    *quiet_until_ms = now_ms + (c != NULL ? LIMIT_REFUSED_LOG_MS : LIMIT_REFUSED_UNLISTED_MS);
    (void)text_printable(bytes_of_text(software != NULL ? software : "unknown"), shown,
                         sizeof shown);
    log_warn("client %s is refused because it runs a release before " RELEASE_FLOOR
             ": move it to " RELEASE_FLOOR " or later; protocol=%u software=%s",
             name, (unsigned)minor, shown);
}

/* The entry stays quiet, because old and new programs can share one certificate and take turns. */
void refused_clients_clear(struct refused_clients *list, const char *name)
{
    struct refused_client *c = find(list, name);
    if (c != NULL) {
        c->shown_until_ms = 0;
    }
}

bool refused_clients_advice(const struct refused_clients *list,
                            uint64_t now_ms,
                            char out[REFUSED_CLIENTS_TEXT])
{
    char names[NAMES_TEXT] = "", name[LIMIT_NAME + 1];
    bool more = false;
    unsigned count = 0;
    for (unsigned i = 0; i < LIMIT_REFUSED_CLIENTS; i++) {
        const struct refused_client *c = &list->entry[i];
        const size_t used = strlen(names);
        if (now_ms >= c->shown_until_ms) {
            continue;
        }
        count++;
        if (used + strlen(", ") + strlen(c->name) >= sizeof names) {
            more = true;
        } else {
            (void)snprintf(names + used, sizeof names - used, "%s%s", used > 0 ? ", " : "",
                           text_printable(bytes_of_text(c->name), name, sizeof name));
        }
    }
    (void)snprintf(out, REFUSED_CLIENTS_TEXT,
                   "move these clients or gateways to release " RELEASE_FLOOR
                   " or later, because this member refuses the older release that they run: %s%s",
                   names,
                   more || count == LIMIT_REFUSED_CLIENTS ? "; its log names any others" : "");
    return count > 0;
}
