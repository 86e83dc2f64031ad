/* SPDX-License-Identifier: Apache-2.0 */
/* Makes requests with libcurl. It is loaded on first use: it brings some thirty libraries, which a
 * gateway that asks no server does not need, and its symbol versions differ among systems. */
#include "http/fetch.h"

#include <curl/curl.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/file.h"
#include "base/text.h"

/* -- the library -- */

#define LIBRARY "libcurl.so.4"
#define FUNCTIONS(X)                                                                               \
    X(global_init_mem);                                                                            \
    X(easy_init);                                                                                  \
    X(easy_setopt);                                                                                \
    X(easy_perform);                                                                               \
    X(easy_getinfo);                                                                               \
    X(easy_strerror);                                                                              \
    X(easy_cleanup);                                                                               \
    X(slist_append);                                                                               \
    X(slist_free_all)
#define FIELD(name) __typeof__(curl_##name) *name
#define FIND(name) found = found && (curl.name = dlsym(library, "curl_" #name)) != NULL

static struct {
    FUNCTIONS(FIELD);
    bool ready;
} curl;

/* libcurl's memory holds tokens, and the keys of a copy from Vault. */
static void wipe_and_free(void *block)
{
    if (block != NULL) {
        bytes_wipe(block, malloc_usable_size(block));
    }
    free(block);
}

static void *move_and_wipe(void *old, size_t size)
{
    void *block = malloc(size);
    if (block != NULL && old != NULL) {
        const size_t had = malloc_usable_size(old);
        memcpy(block, old, had < size ? had : size);
        wipe_and_free(old);
    }
    return block;
}

static void load(void)
{
    void *library = dlopen(LIBRARY, RTLD_NOW);
    bool found = library != NULL;
    FUNCTIONS(FIND);
    (void)unsetenv("SSLKEYLOGFILE"); /* libcurl would write its TLS keys there */
    curl.ready = found && curl.global_init_mem(CURL_GLOBAL_DEFAULT, malloc, wipe_and_free,
                                               move_and_wipe, strdup, calloc) == CURLE_OK;
}

bool fetch_is_available(void)
{
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    (void)pthread_once(&once, load);
    return curl.ready;
}

/* -- requests -- */

bool fetch_accepts_url(const char *url)
{
    static const char *const starts[] = { "https://", "http://127.0.0.1:", "http://localhost:",
                                          "http://[::1]:" };
    const struct bytes text = bytes_of_text(url);
    if (text.size > LIMIT_FETCH_URL || text_has_control(text) || strpbrk(url, " \"\\#") != NULL) {
        return false;
    }
    for (size_t i = 0; i < sizeof(starts) / sizeof(starts[0]); i++) {
        if (bytes_start_with(text, starts[i])) {
            const char *rest = url + strlen(starts[i]);
            const size_t size = strcspn(rest, "/@");
            return size > 0 && rest[size] != '@';
        }
    }
    return false;
}

struct transfer {
    CURL *handle;
    struct curl_slist *headers, *connect_to;
    struct buf request, response;
    size_t limit;
    int cas;
    char detail[CURL_ERROR_SIZE];
};
#define SET(t, option, value)                                                                      \
    REQUIRE(curl.easy_setopt((t)->handle, CURLOPT_##option, value) == CURLE_OK, ERR_REFUSED)

static void transfer_drop(struct transfer *t)
{
    curl.easy_cleanup(t->handle);
    curl.slist_free_all(t->headers);
    curl.slist_free_all(t->connect_to);
    buf_drop(&t->request);
    buf_drop(&t->response);
    if (t->cas >= 0) {
        (void)close(t->cas);
    }
}

static int collect(const char *text, size_t size, void *out)
{
    return buf_append(out, bytes_of(text, size), LIMIT_FETCH_BODY) == ERR_OK ? 0 : -1;
}

static size_t receive(char *data, size_t size, size_t count, void *arg)
{
    struct transfer *t = arg;
    return buf_append(&t->response, bytes_of(data, size * count), t->limit) == ERR_OK ? size * count
                                                                                      : 0;
}

static enum err add_line(struct curl_slist **list, const char *start, const char *value)
{
    BUF_SCOPED line = { 0 };
    REQUIRE(!text_has_control(bytes_of_text(value)), ERR_MALFORMED); /* it could add a header */
    TRY(buf_append(&line, bytes_of_text(start), LIMIT_FETCH_BODY));
    TRY(buf_append(&line, bytes_of(value, strlen(value) + 1), LIMIT_FETCH_BODY));
    struct curl_slist *longer = curl.slist_append(*list, (const char *)line.data);
    REQUIRE(longer != NULL, ERR_NOMEM);
    *list = longer;
    return ERR_OK;
}

/* The CAs are in an anonymous file, because the libcurl of RHEL 9 takes none from memory. */
static enum err set_cas(const struct fetch *f, struct transfer *t)
{
    BUF_SCOPED all = { 0 };
    char path[sizeof "/proc/self/fd/-2147483648"];
    FD_SCOPED bundle = f->with_system_cas ? open(FETCH_SYSTEM_CAS, O_RDONLY | O_CLOEXEC) : -1;
    if (bundle >= 0) {
        TRY(buf_read(&all, bundle, LIMIT_FETCH_BODY));
        TRY(buf_append(&all, bytes_of_text("\n"), LIMIT_FETCH_BODY));
    }
    t->cas = memfd_create("fetch", MFD_CLOEXEC);
    REQUIRE(t->cas >= 0, ERR_IO);
    TRY(file_write(t->cas, buf_bytes(&all)));
    TRY(file_write(t->cas, bytes_of_text(f->ca_pem)));
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", t->cas);
    SET(t, CAINFO, path);
    if (!f->with_system_cas) {
        SET(t, CAPATH, NULL);
    }
    return ERR_OK;
}

static enum err set_request(const struct fetch *f, struct transfer *t)
{
    if (f->bearer[0] != '\0') {
        TRY(add_line(&t->headers, "Authorization: Bearer ", f->bearer));
    }
    if (f->connect_to != NULL) {
        TRY(add_line(&t->connect_to, "::", f->connect_to));
    }
    if (f->body != NULL) {
        REQUIRE(json_dump_callback(f->body, collect, &t->request, JSON_COMPACT) == 0, ERR_NOMEM);
        TRY(add_line(&t->headers, "Content-Type: ", "application/json"));
        SET(t, POSTFIELDSIZE, (long)t->request.size);
        SET(t, POSTFIELDS, t->request.data);
    }
    SET(t, URL, f->url);
    SET(t, CUSTOMREQUEST, f->method);
    SET(t, HTTPHEADER, t->headers);
    SET(t, CONNECT_TO, t->connect_to);
    return f->ca_pem[0] != '\0' ? set_cas(f, t) : ERR_OK;
}

static enum err prepare(const struct fetch *f, struct transfer *t)
{
    t->handle = curl.easy_init();
    REQUIRE(t->handle != NULL, ERR_NOMEM);
    SET(t, USERAGENT, "ringkeep/" RINGKEEP_VERSION);
    SET(t, PROXY, "");
    SET(t, NOSIGNAL, 1L);
    SET(t, TIMEOUT, (long)LIMIT_FETCH_S);
    SET(t, ERRORBUFFER, t->detail);
    SET(t, WRITEFUNCTION, receive);
    SET(t, WRITEDATA, t);
#if LIBCURL_VERSION_NUM >= 0x075700 /* before 7.87, a timeout still waits for a name lookup */
    (void)curl.easy_setopt(t->handle, CURLOPT_QUICK_EXIT, 1L);
#endif
    return set_request(f, t);
}

static json_t *fail(struct fetch *f, const char *problem, const char *detail)
{
    (void)snprintf(f->problem, sizeof(f->problem), "%s%s", problem, detail);
    return NULL;
}

json_t *fetch_parse(struct fetch *f, struct bytes body)
{
    const bool good = f->status / 100 == 2;
    if (!good) {
        (void)snprintf(f->problem, sizeof(f->problem), "the response has status %u%s", f->status,
                       f->status / 100 == 3 ? ", and redirects are not followed" : "");
        if (!f->any_status) {
            return NULL;
        }
    }
    json_auto_t *result =
        json_loadb((const char *)body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    if (json_is_object(result)) {
        return json_incref(result);
    }
    return good ? fail(f, "the response is not a JSON object", "") : NULL;
}

bool fetch_distrusted(const struct fetch *f)
{
    return f->code == CURLE_PEER_FAILED_VERIFICATION;
}

bool fetch_unconnected(const struct fetch *f)
{
    return f->code == CURLE_COULDNT_CONNECT;
}

static json_t *perform(struct fetch *f)
{
    __attribute__((cleanup(transfer_drop))) struct transfer t = {
        .limit = f->limit != 0 ? f->limit : LIMIT_FETCH_BODY, .cas = -1
    };
    const char *location = NULL;
    long status = 0;
    const enum err e = prepare(f, &t);
    if (e != ERR_OK) {
        return fail(f, "cannot compose the request: ", err_text(e));
    }
    const CURLcode code = curl.easy_perform(t.handle);
    f->code = (int)code;
    if (code == CURLE_WRITE_ERROR) {
        return fail(f, "the response is too large", "");
    }
    if (code != CURLE_OK) {
        (void)snprintf(f->problem, sizeof(f->problem), "curl: (%d) %.230s", f->code,
                       t.detail[0] != '\0' ? t.detail : curl.easy_strerror(code));
        return NULL;
    }
    (void)curl.easy_getinfo(t.handle, CURLINFO_RESPONSE_CODE, &status);
    (void)curl.easy_getinfo(t.handle, CURLINFO_REDIRECT_URL, &location);
    f->status = (unsigned)status;
    if (status / 100 == 3 && location != NULL) {
        (void)snprintf(f->location, sizeof(f->location), "%s", location);
    }
    return fetch_parse(f, buf_bytes(&t.response));
}

json_t *fetch_json(struct fetch *f)
{
    f->status = 0;
    f->code = CURLE_OK;
    f->location[0] = '\0';
    if (!fetch_accepts_url(f->url)) {
        return fail(f, "the URL must start with https:// and have no user name or spaces", "");
    }
    if (!fetch_is_available()) {
        return fail(f, "cannot load " LIBRARY ": install libcurl, and restart the gateway", "");
    }
    return perform(f);
}
