/* SPDX-License-Identifier: Apache-2.0 */
/* What comes after a join: the cluster's state moves to the new member, which takes as
 * long as there is much of it. Shown on standard error meanwhile. */
#include <poll.h>
#include <string.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "client/cli/internal.h"

#define POLL_MS 300
#define REPORT_MS 10000u /* where standard error is no terminal: a line each */
#define STANDSTILL_MS 120000u

struct arrival {
    uint64_t bytes, size;
    uint64_t moved_ms, reported_ms; /* when the bytes last changed, and when they were last shown */
};

static uint64_t number_of(const struct cli_reply *r, const char *name)
{
    const Ringkeep__AdminField *f = admin_socket_field(r, name);
    return f == NULL ? 0 : f->number;
}

static void report(struct cli *s, struct arrival *a, uint64_t now_ms)
{
    const bool terminal = isatty(fileno(s->err)) == 1;
    if (!terminal && now_ms - a->reported_ms < REPORT_MS) {
        return;
    }
    a->reported_ms = now_ms;
    (void)fprintf(s->err, "%sjoined; its state is on its way: %llu of %llu MiB%s",
                  terminal ? "\r" : "", (unsigned long long)(a->bytes >> 20),
                  (unsigned long long)(a->size >> 20), terminal ? "" : "\n");
    (void)fflush(s->err);
}

static enum err ask(struct cli *s, struct cli_reply *r)
{
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    static char command[] = "member arrival";
    request.command = command;
    return admin_socket_ask(s, &request, r);
}

/* ERR_LAGGING: nothing more has come for two minutes. */
static enum err look(struct cli *s, const struct cli_reply *r, struct arrival *a)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const uint64_t bytes = number_of(r, "arrived_bytes");
    if (bytes != a->bytes || a->moved_ms == 0) {
        a->moved_ms = now_ms;
    }
    a->bytes = bytes;
    a->size = number_of(r, "state_bytes");
    if (now_ms - a->moved_ms > STANDSTILL_MS) {
        const Ringkeep__AdminField *why = admin_socket_field(r, "trouble");
        return cli_error(s, ERR_LAGGING,
                         "joined, but nothing of its state has come for two minutes; it is tried "
                         "on: see ringkeep status%s%s",
                         why != NULL && why->text[0] != '\0' ? "; the last trouble: " : "",
                         why != NULL ? why->text : "");
    }
    report(s, a, now_ms);
    return ERR_OK;
}

enum err arrival_follow(struct cli *s, struct cli_reply *r)
{
    struct arrival a = { .reported_ms = clock_mono_ms(clock_system()) };
    bool waited = false;
    while (admin_socket_field(r, "arrived_bytes") != NULL) {
        TRY(look(s, r, &a));
        (void)poll(NULL, 0, POLL_MS);
        TRY(ask(s, r));
        waited = true;
    }
    if (waited && isatty(fileno(s->err)) == 1) {
        (void)fputc('\n', s->err);
    }
    return ERR_OK;
}
