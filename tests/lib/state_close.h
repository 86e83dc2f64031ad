/* SPDX-License-Identifier: Apache-2.0 */
/* Frees the tables that the daemon keeps until it exits. Each function accepts NULL. */
#ifndef RINGKEEP_TESTS_LIB_STATE_CLOSE_H
#define RINGKEEP_TESTS_LIB_STATE_CLOSE_H

#include <assert.h>
#include <stdlib.h>

#include "appliance/state/catalogue.h"
#include "appliance/state/logins.h"
#include "appliance/state/sessions.h"

static inline void catalogue_close(struct catalogue *c)
{
    if (c != NULL) {
        catalogue_sweep(c, UINT64_MAX);
        assert(catalogue_size(c) == 0);
    }
    free(c);
}

static inline void logins_close(struct logins *l)
{
    assert(l == NULL || logins_waiting(l) == 0);
    free(l);
}

static inline void sessions_close(struct sessions *s)
{
    assert(s == NULL || sessions_count(s) == 0);
    free(s);
}

#endif
