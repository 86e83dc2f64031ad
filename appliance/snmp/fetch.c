/* SPDX-License-Identifier: Apache-2.0 */
/* Fetches a member's /metrics with libcurl, for ringkeep-snmp. */
#include <curl/curl.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "appliance/limits.h"
#include "appliance/monitoring/agent.h"
#include "appliance/snmp/snmp.h"
#include "base/syserr.h"

#define TOKEN_HEADER "Authorization: Bearer "

static size_t on_data(char *data, size_t size, size_t count, void *arg)
{
    if (buf_append(arg, bytes_of(data, size * count), LIMIT_METRICS) != ERR_OK) {
        return 0;
    }
    return size * count;
}

/* Builds the Authorization header from the token file. Returns NULL if the file is unreadable. */
static struct curl_slist *token_header(const char *path)
{
    char line[sizeof TOKEN_HEADER + 512] = TOKEN_HEADER;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t size = -1;
    if (fd >= 0) {
        size = read(fd, line + sizeof TOKEN_HEADER - 1, 511);
    }
    if (size <= 0) {
        (void)syserr_code(size < 0 ? errno : ENODATA, "read the token file %s", path);
    }
    if (fd >= 0) {
        (void)close(fd);
    }
    line[strcspn(line, "\r\n")] = '\0';
    struct curl_slist *header = NULL;
    if (size > 0) {
        header = curl_slist_append(NULL, line);
    }
    bytes_wipe(line, sizeof line);
    return header;
}

static void set_options(CURL *curl, const struct snmp_source *s, struct buf *out)
{
    (void)curl_easy_setopt(curl, CURLOPT_URL, s->url);
    (void)curl_easy_setopt(curl, CURLOPT_USERAGENT,
                           snmp_numbers()->read ? "ringkeep-snmp" : MONITORING_IDLE_AGENT);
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
    struct curl_slist *header = NULL;
    if (s->token != NULL) {
        header = token_header(s->token);
    }
    if (curl == NULL || (s->token != NULL && header == NULL)) {
        (void)snprintf(text, text_size, "%s",
                       curl == NULL ? "cannot initialize libcurl" : syserr_text(ERR_IO));
        curl_easy_cleanup(curl);
        return ERR_CONFIG;
    }
    buf_clear(out);
    set_options(curl, s, out);
    (void)curl_easy_setopt(curl, CURLOPT_HTTPHEADER, header);
    char detail[CURL_ERROR_SIZE] = ""; /* libcurl's message, which names the file or address */
    long os_error = 0;
    (void)curl_easy_setopt(curl, CURLOPT_ERRORBUFFER, detail);
    const CURLcode code = curl_easy_perform(curl);
    (void)curl_easy_getinfo(curl, CURLINFO_OS_ERRNO, &os_error);
    curl_slist_free_all(header);
    curl_easy_cleanup(curl);
    if (code != CURLE_OK || buf_append(out, bytes_of("", 1), LIMIT_METRICS + 1) != ERR_OK) {
        const enum err e = syserr_code((int)os_error, "fetch %s: %s", s->url,
                                       detail[0] != '\0' ? detail : curl_easy_strerror(code));
        (void)snprintf(text, text_size, "%s", syserr_text(e));
        return ERR_UNREACHABLE;
    }
    return ERR_OK;
}
