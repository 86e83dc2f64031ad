/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-bench, the load generator that bench/lib.sh runs. It prints "figure" lines.
 *   ringkeep-bench fdatasync DIR SECONDS
 *   ringkeep-bench WORK CONF KEYRING PIN_FILE SECONDS DEPTH MEMBERS DAEMON_PIDS CORE_PIDS [KEYS] */
#include <stdlib.h>
#include <string.h>

#include "bench/bench.h"

static double seconds_of(const char *text)
{
    const double s = strtod(text, NULL);
    if (s < 0.1 || s > 600) {
        bench_fail("'%s' is no number of seconds from 0.1 to 600", text);
    }
    return s;
}

int main(int count, char **arguments)
{
    struct bench_options o = { 0 };
    if (count == 4 && strcmp(arguments[1], "fdatasync") == 0) {
        bench_fdatasync(arguments[2], seconds_of(arguments[3]));
        return 0;
    }
    if (count != 10 && count != 11) {
        bench_fail("see the head of bench/bench_main.c");
    }
    o.work = arguments[1];
    o.conf = arguments[2];
    o.keyring = arguments[3];
    o.pin_file = arguments[4];
    o.seconds = seconds_of(arguments[5]);
    o.depth = (unsigned)strtoul(arguments[6], NULL, 10);
    o.members = (unsigned)strtoul(arguments[7], NULL, 10);
    if (o.depth == 0 || o.depth > BENCH_DEPTH_MAX) {
        bench_fail("1 to %u calls in flight, not '%s'", BENCH_DEPTH_MAX, arguments[6]);
    }
    if (count == 11) {
        o.keys = (unsigned)strtoul(arguments[10], NULL, 10);
    }
    if (o.keys > BENCH_KEYS_MAX) {
        bench_fail("at most %u keys, not %u", BENCH_KEYS_MAX, o.keys);
    }
    bench_pids_read(arguments[8], o.pids.daemon, &o.pids.daemons);
    bench_pids_read(arguments[9], o.pids.core, &o.pids.cores);
    bench_work_run(&o);
    return 0;
}
