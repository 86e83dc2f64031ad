/* SPDX-License-Identifier: Apache-2.0 */
/* `client renew`: replaces this client's certificate for each cluster in its configuration. */
#include "base/clock.h"
#include "base/crypt/x509.h"
#include "base/syserr.h"
#include "client/base/owned_file.h"
#include "client/link/lineage.h"
#include "cli/internal.h"
#include "cli/format.h"

#define CERTIFICATE 4096u

static enum err check_lineage(struct client_call *call, void *arg)
{
    return client_lineage_check(call, arg);
}

static enum err check_written(struct cli *s, const char *path, enum err e)
{
    REQUIRE(e == ERR_OK,
            cli_error(s, e, "cannot write %s: run this as its owner, in a writable location (%s)",
                      path, syserr_text(e)));
    return ERR_OK;
}

/* Renews the certificate for one cluster. With --json, the details go to standard error. */
static enum err renew_one(struct cli *s, struct ringkeep_client *c)
{
    const char *path = c->config.certificate;
    char what[CLIENT_PATH + 32], end[FORMAT_TIME_SIZE];
    uint8_t der[CERTIFICATE];
    size_t size = sizeof(der);
    int64_t left_s = 0;
    c->read_only = true; /* or it might renew twice */
    TRY(check_written(s, path, client_renewal_probe(c)));
    const enum err e = (enum err)ringkeep_renew(c, der, &size);
    if (e != ERR_OK) {
        (void)snprintf(what, sizeof(what), "renewing the certificate %s", path);
        return client_use_fail(s, e, what);
    }
    TRY(check_written(s, path, owned_file_certificate(path, bytes_of(der, size))));
    const uint64_t now_s = clock_wall_s(clock_system());
    TRY(x509_cert_remaining_s(bytes_of(der, size), now_s, &left_s));
    format_time((uint64_t)((int64_t)now_s + left_s), end);
    (void)fprintf(output_is_json(s) ? s->err : s->out, "written  %s\nends     %s\n", path, end);
    bool stranded = false;
    struct client_request r = { .attempt = check_lineage, .arg = &stranded };
    if (client_call_run(c, &r) == ERR_OK && stranded) {
        return cli_error(
            s, ERR_IDENTITY,
            "the certificate is renewed, but too few known members can sign the login key: %s",
            CLIENT_TRUST_ADVICE);
    }
    return ERR_OK;
}

enum err cli_client_renew(struct cli *s)
{
    CLIENT_SCOPED *c = NULL;
    enum err last_error = ERR_OK;
    TRY(client_use_open(s, &c));
    for (struct ringkeep_client *at = c; at != NULL; at = at->more) {
        const enum err e = renew_one(s, at);
        /* still renew the other clusters' certificates */
        if (e != ERR_OK) {
            last_error = e;
        }
    }
    TRY(last_error);
    return output_values(s, "{}");
}
