/* SPDX-License-Identifier: Apache-2.0 */
/* A login's link to the host's agent (proto/agent.h). It ends with the login's ticket, which tells
 * the agent to forget that ticket. One thread at a time holds it, and may then use it without the
 * client's lock. All functions require that lock, and none of them waits. */
#ifndef RINGKEEP_CLIENT_LINK_AGENT_H
#define RINGKEEP_CLIENT_LINK_AGENT_H

#include "client/link/state.h"
#include "proto/agent.h"

enum client_lease { LEASE_NONE, LEASE_ASKED, LEASE_HELD };

struct client_agent {
    bool held, ended;
    int socket;           /* or -1 */
    uint64_t check_at_ms; /* when to connect, or to see whether the agent is still there */
    struct agent_board *board;
    struct agent_cell *cell; /* NULL until the agent has sent it */
    /* The holder's fields */
    bool broken;
    uint32_t asked, pulse;
    enum client_lease lease;
    uint64_t present_at_ms; /* the ticket is not presented before then */
};

/* Writes the path of the agent's socket, which is beside the configuration. It needs no lock. */
enum err client_agent_socket(const struct client_config *c, char out[CLIENT_PATH]) MUST_USE;
/* Returns the login's link, or NULL if it has no agent or another thread holds the link. */
struct client_agent *client_agent_hold(struct ringkeep_client *c, struct client_login *login);
/* Disconnects if the holder has set `broken`. */
void client_agent_release(struct ringkeep_client *c, struct client_agent *a);
/* These two free *link unless it is NULL, and set it to NULL. The second is for a forked child, and
 * leaves the parent's connection alone. */
void client_agent_end(struct client_agent **link);
void client_agent_forked(struct client_agent **link);

/* The newest state that the client has seen, and a newer one that it learns of. A position in
 * another recovery epoch is ignored. */
struct agent_position client_agent_position(const struct ringkeep_client *c);
void client_agent_advance(struct ringkeep_client *c, const struct agent_position *to);

#endif
