/* SPDX-License-Identifier: Apache-2.0 */
/* Recovers from quorum loss: appends a configuration to a stopped member's Raft log, in which that
 * member is the only voter. */
#include "raft-glue/recover.h"

#include <raft.h>
#include <stdio.h>
#include <uv.h>

#include "base/mutant.h"
#include "base/syserr.h"
#include "raft-glue/transport.h"

/* These are static because raft_uv keeps pointers to them and is never closed. */
static uv_loop_t loop;
static struct transport transport;
static struct raft_io io;

static enum err open_log(const char *raft_dir, char *text, size_t text_size)
{
    (void)snprintf(text, text_size, "raft: %s: cannot be opened", raft_dir);
    const int code = uv_loop_init(&loop);
    if (code != 0) {
        (void)snprintf(text, text_size, "raft: %s",
                       syserr_text(syserr_code(code, "create an event loop")));
        return ERR_NOMEM;
    }
    transport_init(&transport, &loop, NULL);
    TRY(transport_open_io(&transport, raft_dir, 1000, &io));
    if (io.init(&io, 1, "0.0.0.0:0") != 0) {
        (void)snprintf(text, text_size, "raft: %s: %s", raft_dir, io.errmsg);
        return ERR_IO;
    }
    return ERR_OK;
}

bool recover_has_more(struct rollback_point a, struct rollback_point b)
{
    if (mutant(by_index)) {
        return a.index > b.index;
    }
    return rollback_before(b, a);
}

enum err recover_alone(
    const char *raft_dir, uint64_t raft_id, const char *address, char *text, size_t text_size)
{
    struct raft_configuration alone;
    raft_configuration_init(&alone);
    TRY(open_log(raft_dir, text, text_size));
    if (raft_configuration_add(&alone, raft_id, address, RAFT_VOTER) != 0) {
        return ERR_NOMEM;
    }
    const int rc = io.recover(&io, &alone);
    raft_configuration_close(&alone);
    (void)snprintf(text, text_size, "raft: %s: %s", raft_dir, io.errmsg);
    REQUIRE(rc == 0, ERR_IO);
    return ERR_OK;
}
