/* SPDX-License-Identifier: Apache-2.0 */
/* Keeps one TLS session for each member (resume.h). */
#include "client/link/resume.h"

#include <string.h>

void client_resume_keep(struct ringkeep_client *c, struct client_conn *conn)
{
    struct client_resume *r = &c->mux.resume[conn->member];
    struct tls_session *fresh = tls_conn_session(conn->tls);
    if (fresh != NULL) {
        tls_session_drop(r->session);
        r->session = fresh;
        r->trust = conn->trust;
        memcpy(r->address, conn->address, sizeof(r->address));
    }
    if (tls_conn_resumed(conn->tls)) {
        c->mux.resumed++;
    }
}

void client_resume_offer(struct ringkeep_client *c, struct client_conn *conn)
{
    const struct client_resume *r = &c->mux.resume[conn->member];
    if (r->session != NULL && r->trust == conn->trust && strcmp(r->address, conn->address) == 0) {
        tls_conn_resume(conn->tls, r->session);
    }
}
