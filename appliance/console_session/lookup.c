/* SPDX-License-Identifier: Apache-2.0 */
/* Finds the console's address and its client, for its routes and its admin commands. */
#include <stdio.h>

#include "appliance/command/find.h"
#include "appliance/console/identity.h"

#include <command.pb-c.h>

void console_url(const struct settings *s, char out[CONSOLE_PATH])
{
    const char *url = s->console.url, *port = strrchr(s->rest_listen, ':'),
               *host_end = strrchr(s->client, ':');
    if (url[0] != '\0') {
        (void)snprintf(out, CONSOLE_PATH, "%s%s", url, url[strlen(url) - 1] == '/' ? "" : "/");
    } else if (s->console.listen[0] != '\0' || port == NULL || host_end == NULL) {
        (void)snprintf(out, CONSOLE_PATH, "http://%s/", s->console.listen);
    } else if (settings_is_local(s->rest_listen)) {
        (void)snprintf(out, CONSOLE_PATH, "https://%s/", s->rest_listen);
    } else { /* the host that the member's certificate names */
        (void)snprintf(out, CONSOLE_PATH, "https://%.*s%.6s/", (int)(host_end - s->client),
                       s->client, port);
    }
}

const char *console_identity_path(const struct appliance *a,
                                  const char *name,
                                  char out[CONSOLE_PATH])
{
    (void)snprintf(out, CONSOLE_PATH, "%s/console/%.32s", a->settings->tls, name);
    return out;
}

enum err console_identity_row(const struct appliance *a,
                              const struct store_view *view,
                              uint8_t hash[X509_SPKI_HASH],
                              Ringkeep__ClientRow **row)
{
    BUF_SCOPED spki = { 0 };
    char path[CONSOLE_PATH];
    TRY(x509_key_spki(console_identity_path(a, "client.key", path), &spki, hash));
    return query_client(view, hash, row);
}

bool console_identity_has(const struct appliance *a,
                          const struct store_view *view,
                          const uint8_t keyring_id[ID_SIZE],
                          uint8_t hash[X509_SPKI_HASH])
{
    ROW_SCOPED Ringkeep__ClientRow *row = NULL;
    return console_identity_row(a, view, hash, &row) == ERR_OK && !row->revoked &&
           query_assigned(view, hash, keyring_id) == ERR_OK;
}
