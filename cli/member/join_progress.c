/* SPDX-License-Identifier: Apache-2.0 */
/* Follows the state transfer to a member that has joined, which takes longer the more the cluster
 * stores, and reports its progress on standard error. */
#include <poll.h>

#include "admin.pb-c.h"
#include "base/clock.h"
#include "cli/internal.h"
#include "cli/progress.h"

#define POLL_MS 300
#define REPORT_MS 10000u /* interval of progress lines if standard error is not a terminal */
#define STANDSTILL_MS 120000u

struct transfer_progress {
    struct progress progress;
    uint64_t bytes, size;
    uint64_t moved_ms, reported_ms; /* when the bytes last changed, and when they were last shown */
};

static void report(struct cli *s, struct transfer_progress *a, uint64_t now_ms)
{
    a->progress.total = a->size;
    if (progress_show(&a->progress, a->bytes) || now_ms - a->reported_ms < REPORT_MS) {
        return;
    }
    a->reported_ms = now_ms;
    (void)fprintf(s->err, "joined; receiving the cluster's state: %llu of %llu MiB\n",
                  (unsigned long long)(a->bytes >> 20), (unsigned long long)(a->size >> 20));
    (void)fflush(s->err);
}

static enum err ask(struct cli *s, struct cli_reply *r)
{
    Ringkeep__AdminRequest request = RINGKEEP__ADMIN_REQUEST__INIT;
    static char command[] = "member arrival";
    request.command = command;
    return admin_socket_ask(s, &request, r);
}

/* Records and shows the transfer's progress. Reports ERR_LAGGING after two minutes without any. */
static enum err check_progress(struct cli *s,
                               const struct cli_reply *r,
                               struct transfer_progress *a)
{
    const uint64_t now_ms = clock_mono_ms(clock_system());
    const uint64_t bytes = admin_socket_number(r, "arrived_bytes");
    if (bytes != a->bytes || a->moved_ms == 0) {
        a->moved_ms = now_ms;
    }
    a->bytes = bytes;
    a->size = admin_socket_number(r, "state_bytes");
    if (now_ms - a->moved_ms > STANDSTILL_MS) {
        const char *why = admin_socket_text(r, "trouble");
        return cli_error(s, ERR_LAGGING,
                         "the member joined, but its state transfer has stalled for two minutes; "
                         "it keeps retrying, see 'ringkeep status'%s%s",
                         why[0] != '\0' ? "; the last problem: " : "", why);
    }
    report(s, a, now_ms);
    return ERR_OK;
}

static enum err follow(struct cli *s, struct cli_reply *r, struct transfer_progress *a)
{
    while (admin_socket_field(r, "arrived_bytes") != NULL) {
        TRY(check_progress(s, r, a));
        (void)poll(NULL, 0, POLL_MS);
        TRY(ask(s, r));
    }
    return ERR_OK;
}

enum err join_follow_transfer(struct cli *s, struct cli_reply *r)
{
    struct transfer_progress a = { .progress = { .s = s, .what = "Receiving the cluster's state" },
                                   .reported_ms = clock_mono_ms(clock_system()) };
    const enum err e = follow(s, r, &a);
    progress_end(&a.progress);
    return e;
}
