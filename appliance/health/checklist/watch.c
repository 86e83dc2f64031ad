/* SPDX-License-Identifier: Apache-2.0 */
/* Looks for gateways that have gone and rotations that are overdue (keyring/store/watched.h). Each
 * round does a bounded part of the work, and `status` only reads the results. A running gateway
 * confirms its logins every second, so even an idle one has a connection to some member. */
#include <stdio.h>
#include <string.h>

#include "appliance/command/step.h"
#include "appliance/health/checklist/internal.h"
#include "base/utc.h"
#include "proto/stored/schedule.h"

#include <command.pb-c.h>

#define GONE_MS 15000u      /* outlasts a gateway's restart, and its move to another member */
#define OVERDUE_S 7200u     /* outlasts the pause of an hourly timer */
#define ROTATION_ROWS 4096u /* for each round */

/* -- gateways -- */

/* Members that are down or sealed serve no gateway. A minority cannot tell: it may be cut off. */
static void look_for(const struct evidence *e, const struct watched_gateway *g, struct sighting *s)
{
    unsigned serving = 0, answers = 0;
    s->connected = false;
    for (unsigned i = 0; i < e->count; i++) {
        const struct cluster_member *m = &e->member[i];
        const struct facts *f = e->facts[i];
        if ((m->self || m->alive) && m->authorized) {
            serving++;
            answers += f != NULL && f->gateways.complete;
        }
        s->connected |= f != NULL && (gateways_include(&f->gateways, g->id) ||
                                      gateways_include(&f->gateways, g->previous));
    }
    if (g->retired || s->connected || answers < serving || serving * 2 < e->count) {
        s->missed_ms = 0;
    } else if (s->missed_ms == 0) {
        s->missed_ms = clock_mono_ms(e->a->clock);
    }
}

static struct sighting sighting_of(const struct watch *w, const char *name)
{
    for (unsigned i = 0; i < w->known.count; i++) {
        if (strcmp(w->known.gateway[i].name, name) == 0) {
            return w->seen[i];
        }
    }
    return (struct sighting){ .connected = false };
}

static bool is_gone(const struct appliance *a, struct sighting s)
{
    return s.missed_ms != 0 && clock_mono_ms(a->clock) - s.missed_ms >= GONE_MS;
}

static enum err watch_gateways(struct checklist *c, const struct store_view *view)
{
    struct watch now = c->watch;
    struct evidence e;
    TRY(watched_gateways(view, &now.known));
    survey_evidence(c->task.a, view, 0, &e);
    for (unsigned i = 0; i < now.known.count; i++) {
        now.seen[i] = sighting_of(&c->watch, now.known.gateway[i].name);
        look_for(&e, &now.known.gateway[i], &now.seen[i]);
    }
    c->watch = now;
    return ERR_OK;
}

const char *checklist_gateway_presence(const struct appliance *a, const char *name)
{
    if (a->checklist == NULL) {
        return "unknown";
    }
    const struct sighting s = sighting_of(&a->checklist->watch, name);
    if (s.connected) {
        return "connected";
    }
    return is_gone(a, s) ? "gone" : "unknown";
}

/* -- rotations -- */

static void note_overdue(struct overdue *o,
                         const struct store_view *view,
                         const uint8_t keyring_id[ID_SIZE],
                         uint64_t due_s)
{
    ROW_SCOPED Ringkeep__KeyringRow *keyring = NULL;
    const bool is_new = o->keys == 0 || !id_equal(o->keyring_id, keyring_id);
    const bool is_first = o->keys == 0 || due_s < o->due_s;
    if ((is_new || is_first) && query_keyring(view, keyring_id, &keyring) != ERR_OK) {
        return; /* it is deleted */
    }
    o->keys++;
    o->keyrings += is_new;
    memcpy(o->keyring_id, keyring_id, ID_SIZE);
    if (is_first) {
        o->due_s = due_s;
        (void)snprintf(o->label, sizeof o->label, "%s", keyring->label);
    }
}

/* Returns ERR_NOTFOUND at the end of the table. */
static enum err watch_rotations(struct watch *w, const struct store_view *view, uint64_t now_s)
{
    STORE_CURSOR_SCOPED *cursor = NULL;
    struct bytes key, due;
    TRY(store_cursor_open(view, STORE_ROTATIONS, bytes_of(NULL, 0), rows_key_bytes(&w->next),
                          &cursor));
    for (unsigned i = 0; i < ROTATION_ROWS; i++) {
        TRY(store_cursor_next(cursor, &key, &due));
        REQUIRE(key.size == ID_SIZE + sizeof(uint64_t) && due.size == sizeof(uint64_t),
                ERR_CORRUPT);
        const uint64_t due_s = rows_get_be64(due.data);
        if (due_s < now_s && now_s - due_s >= OVERDUE_S &&
            rows_get_be64(key.data + ID_SIZE) != SCHEDULES_COMPLETE) {
            note_overdue(&w->found, view, key.data, due_s);
        }
    }
    TRY(store_cursor_next(cursor, &key, &due));
    w->next = rows_key_pair(key, bytes_of(NULL, 0));
    return ERR_OK;
}

/* -- both -- */

void watch_round(struct checklist *c)
{
    STORE_VIEW_SCOPED *view = NULL;
    const struct appliance *a = c->task.a;
    struct watch *w = &c->watch;
    if (store_view_open(a->store, &view) == ERR_OK && watch_gateways(c, view) == ERR_OK &&
        watch_rotations(w, view, clock_wall_s(a->clock)) != ERR_OK) {
        w->overdue = w->found;
        w->found = (struct overdue){ .keys = 0 };
        w->next.size = 0;
    }
}

void checklist_put_next_watched(struct admin_request *r)
{
    char gone[CHECKLIST_NAMES] = "", due[32] = "";
    if (r->a->checklist == NULL) {
        return;
    }
    const struct watch *w = &r->a->checklist->watch;
    for (unsigned i = 0; i < w->known.count; i++) {
        if (is_gone(r->a, w->seen[i])) {
            CHECK_APPEND(gone, "%s%s", gone[0] == '\0' ? "" : ", ", w->known.gateway[i].name);
        }
    }
    if (gone[0] != '\0') {
        admin_step(r, TODO("start-gateways", gone, RINGKEEP("client", "revoke", "NAME")),
                   "start the gateways that are connected to no member or hang: %s; if they are "
                   "running, use 'ringkeep-gateway check' there; if one is retired, ",
                   gone);
    }
    const struct overdue *o = &w->overdue;
    if (o->keys > 0) {
        (void)utc_format(o->due_s, "%Y-%m-%d %H:%M UTC", due, sizeof due);
        admin_step(
            r,
            TODO("rotate-keys", o->label,
                 RINGKEEP("key", "rotate", finding_word(o->label, "KEYRING"), "--if-due")),
            "scheduled rotations are overdue (keys: %u, keyrings: %u), the oldest in keyring "
            "%s since %s: start a gateway that logs in as its KRCO or, hourly on a client, ",
            o->keys, o->keyrings, o->label, due);
    }
}
