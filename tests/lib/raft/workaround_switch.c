/* SPDX-License-Identifier: Apache-2.0 */
#include "tests/lib/raft/workaround_switch.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "raft-glue/limits.h"
#include "tests/sim/mutants.h"

enum mutant mutant_on;
static unsigned taken_out = WORKAROUND_COUNT;

static const char *const names[] = {
#define X(name, fault, text, tests) #name,
#include "raft-glue/workarounds/workarounds.def"
#undef X
};

__attribute__((constructor)) static void read_environment(void)
{
    const char *name = getenv("RINGKEEP_WITHOUT");
    for (unsigned i = 0; name != NULL && i < WORKAROUND_COUNT; i++) {
        taken_out = strcmp(name, names[i]) == 0 ? i : taken_out;
    }
    if (name != NULL && taken_out == WORKAROUND_COUNT) {
        (void)fprintf(stderr, "error: RINGKEEP_WITHOUT=%s: there is no such fence\n", name);
        exit(2);
    }
}

void workaround_take_out(enum workaround which)
{
    taken_out = which;
}

bool workaround_is_out(enum workaround which)
{
    return taken_out == (unsigned)which;
}

bool mutant_takes_out(unsigned workaround)
{
    return workaround == taken_out;
}

uint64_t mutant_clock(void)
{
    return 0;
}
