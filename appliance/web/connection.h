/* SPDX-License-Identifier: Apache-2.0 */
/* Connections of the HTTP door, and what is said on them. listener.c opens and closes, connection.c
 * speaks HTTP. Not for others. */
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
    bool shut; /* gives its place up */
    int fd;
    uint64_t number;
    /* An address; of IPv6 the network, since whoever has one has all of it. */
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
    struct talk_wait *wait; /* for the admin door */
};

/* An answer of the admin door that is to come. */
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

/* The library's callbacks: of connections, and of the admin door's answers. */
lws_callback_function talk_on_http, talk_on_answer;
void talk_leave(struct place *p);
/* Answers are under way that a new certificate need not cut off. */
bool talk_waits(const struct web_listener *d);
/* As struct core_origin has it; zero: not known. */
void talk_address(int fd, uint8_t out[16]);

#endif
