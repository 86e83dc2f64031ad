/* SPDX-License-Identifier: Apache-2.0 */
/* Connects to the agent in the course of calls, which meanwhile take the direct path. */
#include "client/link/agent.h"

#include <stdlib.h>

#include "base/file.h"
#include "base/os/os.h"
#include "base/os/shared.h"
#include "client/base/text.h"

#define CHECK_MS 1000u

static void disconnect(struct client_agent *a)
{
    os_socket_close(&a->socket);
    if (a->board != NULL) {
        os_pages_unmap(a->board, sizeof *a->board);
    }
    if (a->cell != NULL) {
        os_pages_unmap(a->cell, sizeof *a->cell);
    }
    *a = (struct client_agent){ .socket = -1, .check_at_ms = a->check_at_ms };
}

static enum err take_memory(struct client_agent *a)
{
    int fds[AGENT_FDS];
    uint8_t version = 0;
    TRY(os_shared_receive(a->socket, &version, fds, AGENT_FDS));
    a->board = os_shared_map(fds[AGENT_FD_BOARD], sizeof *a->board, false);
    a->cell = os_shared_map(fds[AGENT_FD_CELL], sizeof *a->cell, true);
    file_close(&fds[AGENT_FD_BOARD]);
    file_close(&fds[AGENT_FD_CELL]);
    REQUIRE(version == AGENT_VERSION && a->board != NULL && a->cell != NULL, ERR_PROTOCOL);
    return ERR_OK;
}

enum err client_agent_socket(const struct client_config *c, char out[CLIENT_PATH])
{
    const size_t directory = os_path_directory_size(c->path);
    REQUIRE(directory + sizeof AGENT_SOCKET <= CLIENT_PATH, ERR_CONFIG);
    memcpy(out, c->path, directory);
    memcpy(out + directory, AGENT_SOCKET, sizeof AGENT_SOCKET);
    return ERR_OK;
}

static void check(const struct ringkeep_client *c, struct client_agent *a)
{
    char path[CLIENT_PATH];
    a->check_at_ms = c->now_ms + CHECK_MS;
    if (a->socket >= 0 && os_socket_ended(a->socket)) {
        disconnect(a);
    }
    if (a->socket < 0 && client_agent_socket(&c->config, path) == ERR_OK) {
        a->socket = os_shared_connect(path);
        client_debug("agent: %s %s", a->socket < 0 ? "cannot use" : "connected to", path);
    }
}

struct client_agent *client_agent_hold(struct ringkeep_client *c, struct client_login *login)
{
    if (login->agent == NULL) {
        login->agent = malloc(sizeof *login->agent);
        if (login->agent == NULL) {
            return NULL;
        }
        /* A login that makes only one call never connects. */
        *login->agent = (struct client_agent){ .socket = -1 };
        return NULL;
    }
    struct client_agent *a = login->agent;
    if (a->held) {
        return NULL;
    }
    if (c->now_ms >= a->check_at_ms) {
        check(c, a);
    }
    if (a->socket >= 0 && a->cell == NULL && take_memory(a) == ERR_PROTOCOL) {
        disconnect(a);
    }
    a->held = a->cell != NULL;
    return a->held ? a : NULL;
}

void client_agent_release(struct ringkeep_client *c, struct client_agent *a)
{
    a->held = false;
    if (a->ended) {
        client_agent_end(&a);
    } else if (a->broken) {
        client_update_clock(c);
        a->check_at_ms = c->now_ms + CHECK_MS;
        disconnect(a);
    }
}

void client_agent_end(struct client_agent **link)
{
    struct client_agent *a = *link;
    *link = NULL;
    if (a == NULL) {
        return;
    }
    if (a->socket >= 0) {
        os_socket_shutdown(a->socket);
    }
    a->ended = true;
    if (!a->held) {
        disconnect(a);
        free(a);
    }
}

void client_agent_forked(struct client_agent **link)
{
    if (*link != NULL) {
        os_socket_close(&(*link)->socket); /* the child has not inherited the memory */
        free(*link);
        *link = NULL;
    }
}

struct agent_position client_agent_position(const struct ringkeep_client *c)
{
    struct agent_position p = { .index = c->index };
    memcpy(p.epoch, c->recovery_epoch, ID_SIZE);
    return p;
}

void client_agent_advance(struct ringkeep_client *c, const struct agent_position *to)
{
    if (c->have_recovery_epoch && to->index > c->index && id_equal(to->epoch, c->recovery_epoch)) {
        c->index = to->index;
    }
}
