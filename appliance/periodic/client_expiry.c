/* SPDX-License-Identifier: Apache-2.0 */
/* Scans client certificates incrementally for those that expire soon. */
#include "appliance/periodic/client_expiry.h"

#include <stdio.h>
#include <string.h>

#include "base/clock.h"
#include "base/crypt/x509.h"
#include "keyring/store/query.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define CHUNK 100u /* clients per second, so LIMIT_CLIENTS take about two minutes */

static void note(struct expiry_found *f, const Ringkeep__ClientRow *row, uint64_t now_s)
{
    int64_t left_s = 0;
    if (row->revoked || x509_cert_remaining_s(wire_bytes(row->cert), now_s, &left_s) != ERR_OK ||
        left_s >= LIMIT_EXPIRING_DAYS * DAY_S) {
        return;
    }
    if (f->clients++ == 0 || left_s < f->first_s) {
        f->first_s = left_s;
        (void)snprintf(f->first, sizeof f->first, "%s", row->name);
    }
}

/* Scans the next CHUNK clients. Returns ERR_NOTFOUND when it reaches the end of the table. */
static enum err take_chunk(struct expiry *e, const struct appliance *a)
{
    STORE_VIEW_SCOPED *view = NULL;
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, value;
    TRY(store_view_open(a->store, &view));
    TRY(store_cursor_open(view, STORE_CLIENTS, bytes_of(NULL, 0), bytes_of(e->next, sizeof e->next),
                          &cursor));
    for (unsigned i = 0; i < CHUNK; i++) {
        ROW_SCOPED Ringkeep__ClientRow *row = NULL;
        TRY(store_cursor_next(cursor, &key, &value));
        TRY(rows_unpack(STORE_CLIENTS, value, &row));
        note(&e->found, row, clock_wall_s(a->clock));
    }
    TRY(store_cursor_next(cursor, &key, &value));
    memcpy(e->next, key.data, sizeof e->next);
    return ERR_OK;
}

void expiry_check(struct expiry *e, const struct appliance *a)
{
    if (take_chunk(e, a) == ERR_NOTFOUND) {
        e->last = e->found;
        e->last.complete = true;
        e->found = (struct expiry_found){ .clients = 0 };
        memset(e->next, 0, sizeof e->next);
    }
}
