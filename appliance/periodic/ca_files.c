/* SPDX-License-Identifier: Apache-2.0 */
/* Derives the TLS files from the cluster row, so the next run repairs an interrupted update. */
#include "appliance/periodic/ca_files.h"

#include <unistd.h>

#include "appliance/client_listener/listener.h"
#include "base/crypt/x509_chain.h"

#include <command.pb-c.h>

#include "proto/wire.h"

#define PREVIOUS "server-previous.crt"
#define MARGIN_S 3600u

struct path {
    char text[SETTINGS_PATH + 64];
};

static const char *path_of(const struct appliance *a, const char *name, struct path *p)
{
    settings_tls_path(a->settings, name, p->text, sizeof p->text);
    return p->text;
}

static bool serves_overlap(const struct appliance *a,
                           const Ringkeep__ClusterRow *c,
                           struct bytes der)
{
    return ca_of(c)->phase == CA_OVERLAP && x509_cert_signed_by(der, ca_certificate(c, 1)) &&
           x509_cert_is_current(der, clock_wall_s(a->clock) + MARGIN_S);
}

enum err ca_files_write_server(const struct appliance *a, struct bytes certificate)
{
    ROW_SCOPED Ringkeep__ClusterRow *c = NULL;
    BUF_SCOPED old = { 0 };
    struct path p;
    bool changed = false;
    TRY(query_cluster_now(a->store, &c));
    if (x509_cert_read(path_of(a, "server.crt", &p), &old) == ERR_OK &&
        serves_overlap(a, c, buf_bytes(&old)) && x509_cert_same_key(buf_bytes(&old), certificate)) {
        TRY(x509_cert_write(path_of(a, PREVIOUS, &p), buf_bytes(&old)));
    } else {
        (void)unlink(path_of(a, PREVIOUS, &p));
    }
    const struct bytes chain[] = { certificate, wire_bytes(ca_of(c)->link) };
    return x509_chain_write(path_of(a, "server.crt", &p), chain, 2, &changed);
}

static enum err write_all(const struct appliance *a,
                          const Ringkeep__ClusterRow *c,
                          struct bytes server,
                          bool *changed)
{
    const struct bytes chain[] = { server, wire_bytes(ca_of(c)->link) };
    struct bytes all[1 + LIMIT_CA_EARLIER];
    struct path p;
    for (size_t age = 0; age <= LIMIT_CA_EARLIER; age++) {
        all[age] = ca_certificate(c, age);
    }
    TRY(x509_chain_write(path_of(a, "ca-clients.crt", &p), all, 1 + LIMIT_CA_EARLIER, changed));
    const unsigned trusted = ca_of(c)->phase == CA_OVERLAP ? 2 : 1;
    TRY(x509_chain_write(path_of(a, "ca.crt", &p), all, trusted, changed));
    if (server.size > 0) {
        return x509_chain_write(path_of(a, "server.crt", &p), chain, 2, changed);
    }
    return ERR_OK;
}

enum err ca_files_write(const struct appliance *a, const Ringkeep__ClusterRow *c, bool *renew)
{
    BUF_SCOPED server = { 0 }, previous = { 0 };
    struct path p;
    bool changed = false;
    *renew = x509_cert_read(path_of(a, "server.crt", &p), &server) != ERR_OK ||
             !x509_cert_signed_by(buf_bytes(&server), ca_certificate(c, 0)) ||
             (x509_cert_read(path_of(a, PREVIOUS, &p), &previous) == ERR_OK &&
              !serves_overlap(a, c, buf_bytes(&previous)));
    if (c->ca == NULL) {
        (void)unlink(path_of(a, "ca-clients.crt", &p)); /* stale after restoring an old backup */
        return ERR_OK;
    }
    const enum err e = write_all(a, c, *renew ? bytes_of(NULL, 0) : buf_bytes(&server), &changed);
    if (changed && a->clients != NULL && client_listener_listening(a->clients)) {
        if (ca_of(c)->phase == CA_FOR_CAUSE) {
            client_listener_drop_all(a->clients);
        }
        TRY(client_listener_reload(a->clients));
    }
    return e;
}
