/* SPDX-License-Identifier: Apache-2.0 */
/* Checks the addresses and files of [console]. */
#include <stdio.h>
#include <strings.h>

#include "appliance/console/internal.h"
#include "base/syserr.h"

#define HTTP "http://"
#define HTTPS "https://"

bool console_is_loopback(const char *authority)
{
    char address[LIMIT_ADDRESS];
    const char *colon = strrchr(authority, ':');
    const bool has_port = colon != NULL && colon[1 + strspn(colon + 1, "0123456789")] == '\0';
    const int size = (int)(has_port ? (size_t)(colon - authority) : strlen(authority));
    return snprintf(address, sizeof address, "%.*s:1", size, authority) < (int)sizeof address &&
           (strcasecmp(address, "localhost:1") == 0 || settings_is_local(address));
}

bool console_is_safe_url(const char *url)
{
    char authority[LIMIT_ADDRESS];
    for (const unsigned char *at = (const unsigned char *)url; *at != '\0'; at++) {
        if (*at <= ' ' || *at > '~' || strchr("\"'\\#", *at) != NULL) {
            return false;
        }
    }
    if (strncmp(url, HTTP, strlen(HTTP)) != 0) {
        return strncmp(url, HTTPS, strlen(HTTPS)) == 0 && url[strlen(HTTPS)] != '\0';
    }
    url += strlen(HTTP);
    return snprintf(authority, sizeof authority, "%.*s", (int)strcspn(url, "/"), url) <
               (int)sizeof authority &&
           console_is_loopback(authority);
}

static const char *problem_of(const struct settings_console *s)
{
    if (s->listen[0] != '\0' && !settings_is_local(s->listen)) {
        return "listen has no TLS and must be on loopback, such as 127.0.0.1:1790; other machines "
               "use [rest] listen";
    }
    const char *path = "invalid";
    if (console_is_safe_url(s->url)) {
        path = strchr(s->url + strlen(HTTPS), '/');
    }
    if (s->url[0] != '\0' && path != NULL && strcmp(path, "/") != 0) {
        return "url must be an HTTPS address without a path, such as https://m1.example.com:8443";
    }
    if ((s->issuer[0] == '\0') != (s->client_id[0] == '\0')) {
        return "oidc_issuer and oidc_client_id must be given together";
    }
    if (s->issuer[0] != '\0' && !console_is_safe_url(s->issuer)) {
        return "oidc_issuer must be an HTTPS address, such as https://id.example.com";
    }
    return NULL;
}

enum err console_check(const struct settings_console *s, char *text, size_t size)
{
    BUF_SCOPED secret = { 0 };
    const char *problem = problem_of(s);
    if (problem != NULL) {
        (void)snprintf(text, size, "[console] %s", problem);
        return ERR_CONFIG;
    }
    const enum err e = console_oidc_secret(s, &secret);
    if (e != ERR_OK) {
        (void)snprintf(text, size, "[console] oidc_secret_file: %s",
                       e == ERR_IO ? syserr_text(e)
                                   : "it must contain the client secret and be readable only by "
                                     "its owner: run chmod 600");
        return ERR_CONFIG;
    }
    return ERR_OK;
}
