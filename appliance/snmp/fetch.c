/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches a member's /metrics with libcurl, for ringkeep-snmp. */
#include <curl/curl.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "appliance/snmp/snmp.h"

#define TOKEN_HEADER "Authorization: Bearer "

static size_t on_data(char *data, size_t size, size_t count, void *arg)
{
    return buf_append(arg, bytes_of(data, size * count), LIMIT_METRICS) == ERR_OK ? size * count
                                                                                  : 0;
}

/* The header with what the file holds; NULL: it cannot be read. */
static struct curl_slist *token_header(const char *path)
{
    char line[sizeof TOKEN_HEADER + 512] = TOKEN_HEADER;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    const ssize_t size = fd < 0 ? -1 : read(fd, line + sizeof TOKEN_HEADER - 1, 511);
    if (fd >= 0) {
        (void)close(fd);
    }
    line[strcspn(line, "\r\n")] = '\0';
    struct curl_slist *header = size <= 0 ? NULL : curl_slist_append(NULL, line);
    bytes_wipe(line, sizeof line);
    return header;
}

static void set_options(CURL *curl, const struct snmp_source *s, struct buf *out)
{
    (void)curl_easy_setopt(curl, CURLOPT_URL, s->url);
    (void)curl_easy_setopt(curl, CURLOPT_PROXY, "");
    (void)curl_easy_setopt(curl, CURLOPT_NOSIGNAL, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_FAILONERROR, 1L);
    (void)curl_easy_setopt(curl, CURLOPT_TIMEOUT_MS, (long)LIMIT_REQUEST_MS);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEFUNCTION, on_data);
    (void)curl_easy_setopt(curl, CURLOPT_WRITEDATA, out);
    if (s->ca != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_CAINFO, s->ca);
    }
    if (s->certificate != NULL) {
        (void)curl_easy_setopt(curl, CURLOPT_SSLCERT, s->certificate);
        (void)curl_easy_setopt(curl, CURLOPT_SSLKEY, s->key);
    }
}

enum err snmp_fetch(const struct snmp_source *s, struct buf *out, char *text, size_t text_size)
{
    CURL *curl = curl_easy_init();
    struct curl_slist *header = s->token == NULL ? NULL : token_header(s->token);
    if (curl == NULL || (s->token != NULL && header == NULL)) {
        (void)snprintf(text, text_size, "%s cannot be read", curl == NULL ? "libcurl" : s->token);
        curl_easy_cleanup(curl);
        return ERR_CONFIG;
    }
    buf_clear(out);
    set_options(curl, s, out);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, header);
    const CURLcode code = curl_easy_perform(curl);
    curl_slist_free_all(header);
    curl_easy_cleanup(curl);
    if (code != CURLE_OK || buf_append(out, bytes_of("", 1), LIMIT_METRICS + 1) != ERR_OK) {
        (void)snprintf(text, text_size, "%s: %s", s->url, curl_easy_strerror(code));
        return ERR_UNREACHABLE;
    }
    return ERR_OK;
}
