/* SPDX-License-Identifier: Apache-2.0 */
/* ringkeep-module runs one module for one keyring. Its only descriptor is a socket to a worker. It
 * never sees the keyring's keys, and confines itself before it reads any code. */
#include <stdio.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "hsm-sim/exit.h"
#include "hsm-sim/module/sandbox_module.h"
#include "hsm-sim/limits.h"
#include "hsm-sim/module/imports.h"

#define WORKER_FD 3

static struct module_packet calls, answer, results;
static struct module_run run;
static uint32_t fuel_limit;

static struct bytes receive(struct module_packet *p)
{
    module_packet_wipe(p);
    const ssize_t size = read(WORKER_FD, p->data, sizeof p->data);
    if (size <= 0) {
        _exit(HSM_STOP);
    }
    p->size = (size_t)size;
    return bytes_of(p->data, p->size);
}

static void send_results(void)
{
    if (write(WORKER_FD, results.data, results.size) <= 0) {
        _exit(HSM_STOP);
    }
    module_packet_wipe(&results);
    module_packet_wipe(&answer);
}

static void ask(struct module_message *m)
{
    module_packet_put(&results, m);
    send_results();
    struct bytes rest = receive(&answer);
    if (!module_message_next(&rest, m)) {
        _exit(HSM_RESTART);
    }
}

static bool call_import(int import,
                        struct interpreter_memory memory,
                        const uint32_t *arguments,
                        int64_t *result)
{
    run.memory = memory;
    return module_import_call(&run, import, arguments, result);
}

static const char *load(const struct module_message *m)
{
    const struct interpreter_options options = { (uint32_t)m->wide,   LIMIT_MODULE_DEPTH,
                                                 LIMIT_MODULE_LOCALS, LIMIT_MODULE_TABLE,
                                                 module_import_find,  call_import };
    fuel_limit = m->number;
    return interpreter_load(m->data.data, m->data.size, &options);
}

/* Runs a batch of calls until time or reply space runs out. The worker resends the rest later. */
static void serve(struct bytes rest)
{
    const uint64_t until_ms = clock_mono_ms(clock_system()) + LIMIT_MODULE_BATCH_MS;
    struct module_message m;
    bool in_time = true;
    while (in_time && module_packet_has_space(&results) && module_message_next(&rest, &m)) {
        module_run_begin(&run, &m);
        const char *why;
        if (m.kind == MODULE_LOAD) {
            why = load(&m);
        } else {
            why = interpreter_run(fuel_limit);
        }
        if (why != NULL) {
            module_run_fail(&run, why);
        }
        module_run_end(&run, &results);
        in_time = clock_mono_ms(clock_system()) < until_ms;
    }
    send_results();
}

int main(void)
{
    int type = 0;
    socklen_t size = sizeof type;
    if (getsockopt(WORKER_FD, SOL_SOCKET, SO_TYPE, &type, &size) != 0) {
        (void)fputs("ringkeep-module: only ringkeep-run starts this program\n", stderr);
        return HSM_CONFIG;
    }
    /* A module that loops must not take the processor from the workers and the daemon. */
    (void)setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, 0) + LIMIT_MODULE_NICE);
    if (!module_confine(WORKER_FD)) {
        perror("ringkeep-module: cannot lock its memory or confine itself");
        return HSM_CONFIG;
    }
    run.ask = ask;
    for (;;) {
        serve(receive(&calls));
    }
}
