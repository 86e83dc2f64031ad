/* SPDX-License-Identifier: Apache-2.0 */
/* Connections of the HTTP listener. Private to listener.c, which opens and closes them, and
 * connection.c, which speaks HTTP. */
#ifndef RINGKEEP_APPLIANCE_WEB_CONNECTION_H
#define RINGKEEP_APPLIANCE_WEB_CONNECTION_H

#include <libwebsockets.h>

#include "appliance/rest/rest.h"
#include "appliance/web/internal.h"

#define TALK_CHUNK 16384u
#define TALK_FROM 16u

struct talk_wait;
struct place {
    bool used;
    bool shut; /* is giving up its slot */
    int fd;
    uint64_t number;
    /* The peer's address. For IPv6 only the network, since one host can use all of it. */
    uint8_t from[TALK_FROM];
    enum web_site site;
    bool heard; /* its one request has come */
    /* The answer; .text NULL: there is none yet. */
    struct web_answer answer;
    bool begun, bare; /* its head is sent; has no body */
    size_t sent;
    /* REST: between the head of a request and its answer. */
    bool asks;
    struct rest_visit visit;
    struct buf body;
    struct talk_wait *wait; /* for the admin listener */
};

/* A pending reply from the admin listener. */
struct talk_wait {
    struct rest_call *call; /* NULL: unused */
    struct place *p;        /* NULL: the connection has gone */
    struct lws *wsi;        /* p's */
};

struct web_listener {
    struct web *w;
    struct lws_context *context;
    struct lws_vhost *host[WEB_SITES]; /* NULL: not open */
    int listen_fd[WEB_SITES];
    uint64_t count;
    struct timespec certificate; /* of its file, as it was loaded */
    bool secret, renewed;
    char cert[SETTINGS_PATH + 64], key[SETTINGS_PATH + 64];
    struct place place[WEB_SITES][LIMIT_WEB_CONNECTIONS];
    struct talk_wait wait[LIMIT_REST_CALLS];
    uint8_t chunk[LWS_PRE + TALK_CHUNK];
};

/* The library's callbacks for connections and for the admin listener's replies. */
lws_callback_function talk_on_http, talk_on_answer;
void talk_leave(struct place *p);
/* True if responses are pending that a certificate reload should not interrupt. */
bool talk_waits(const struct web_listener *d);
/* As struct core_origin has it; zero: not known. */
void talk_address(int fd, uint8_t out[16]);

#endif
