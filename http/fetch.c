/* SPDX-License-Identifier: Apache-2.0 */
/* Runs curl. Its options and CAs are anonymous files, so no writable directory is needed. */
#include "http/fetch.h"

#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/child.h"
#include "base/file.h"
#include "base/text.h"

#define MAX_ARGUMENTS 16u
#define STATUS_DIGITS 3u
#define CA_PATH "/proc/self/fd/3" /* CHILD_EXTRA_FD */

json_t *fetch_arguments(const char *ca_path, unsigned timeout_s)
{
    json_auto_t *arguments =
        json_pack("[s s s s s s s o s s]", "--disable", "--globoff", "--silent", "--show-error",
                  "--stderr", "-", "--max-time", json_sprintf("%u", timeout_s), "--config", "-");
    json_auto_t *trust = json_pack("[s s s s]", "--cacert", ca_path, "--capath", "/nonexistent");
    if (ca_path[0] == '\0' || json_array_extend(arguments, trust) == 0) {
        return json_incref(arguments);
    }
    return NULL;
}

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

/* Appends a line of curl's configuration. `start` includes the opening quote. */
static enum err add_option(struct buf *out, const char *start, struct bytes value)
{
    TRY(buf_append(out, bytes_of_text(start), LIMIT_FETCH_BODY));
    for (size_t i = 0; i < value.size; i++) {
        REQUIRE(value.data[i] >= ' ', ERR_MALFORMED); /* JSON text never has these */
        const bool escaped = value.data[i] == '"' || value.data[i] == '\\';
        if (escaped) {
            TRY(buf_append(out, bytes_of_text("\\"), LIMIT_FETCH_BODY));
        }
        TRY(buf_append(out, bytes_of(value.data + i, 1), LIMIT_FETCH_BODY));
    }
    return buf_append(out, bytes_of_text("\"\n"), LIMIT_FETCH_BODY);
}

static int collect(const char *text, size_t size, void *out)
{
    if (buf_append(out, bytes_of(text, size), LIMIT_FETCH_BODY) == ERR_OK) {
        return 0;
    }
    return -1;
}

static enum err write_options(const struct fetch *f, struct buf *out)
{
    BUF_SCOPED body = { 0 };
    TRY(add_option(out, "url \"", bytes_of_text(f->url)));
    TRY(add_option(out, "write-out \"\\n", bytes_of_text("%{redirect_url}%{http_code}")));
    if (f->bearer[0] != '\0') {
        TRY(add_option(out, "header \"Authorization: Bearer ", bytes_of_text(f->bearer)));
    }
    if (f->with_system_cas && f->ca_pem[0] != '\0') { /* curl keeps its directory of CAs */
        TRY(add_option(out, "cacert \"", bytes_of_text(CA_PATH)));
    }
    if (f->connect_to != NULL) {
        TRY(add_option(out, "connect-to \"::", bytes_of_text(f->connect_to)));
    }
    if (f->method != NULL) {
        TRY(add_option(out, "request \"", bytes_of_text(f->method)));
    }
    if (f->body == NULL) {
        return ERR_OK;
    }
    REQUIRE(json_dump_callback(f->body, collect, &body, JSON_COMPACT) == 0, ERR_NOMEM);
    TRY(add_option(out, "header \"", bytes_of_text("Content-Type: application/json")));
    return add_option(out, "data-raw \"", buf_bytes(&body));
}

static bool open_anonymous(struct bytes content, int *fd)
{
    *fd = memfd_create("fetch", MFD_CLOEXEC);
    return *fd >= 0 && file_write(*fd, content) == ERR_OK && lseek(*fd, 0, SEEK_SET) == 0;
}

/* curl takes one file of CAs, so the system's and the given ones are joined. Requests share that
 * file until either changes. Each curl opens it by CA_PATH, and so has its own offset. */
static struct {
    pthread_mutex_t lock;
    int fd;
    struct stat bundle;
    struct buf given;
} joined = { .lock = PTHREAD_MUTEX_INITIALIZER, .fd = -1 };

static bool is_unchanged(const struct stat *a, const struct stat *b)
{
    return a->st_dev == b->st_dev && a->st_ino == b->st_ino && a->st_size == b->st_size &&
           a->st_ctim.tv_sec == b->st_ctim.tv_sec && a->st_ctim.tv_nsec == b->st_ctim.tv_nsec;
}

static enum err update_joined(int bundle, struct bytes given)
{
    BUF_SCOPED all = { 0 };
    struct stat now;
    REQUIRE(fstat(bundle, &now) == 0, ERR_IO);
    if (is_unchanged(&now, &joined.bundle) && bytes_equal(given, buf_bytes(&joined.given))) {
        return ERR_OK;
    }
    TRY(buf_read(&all, bundle, LIMIT_FETCH_BODY));
    TRY(buf_append(&all, bytes_of_text("\n"), LIMIT_FETCH_BODY));
    TRY(buf_append(&all, given, LIMIT_FETCH_BODY));
    buf_clear(&joined.given); /* so that nothing matches after a failure */
    if (joined.fd >= 0) {
        (void)close(joined.fd);
    }
    REQUIRE(open_anonymous(buf_bytes(&all), &joined.fd), ERR_IO);
    joined.bundle = now;
    return buf_append(&joined.given, given, LIMIT_FETCH_BODY);
}

static bool open_cas(const struct fetch *f, int *fd)
{
    FD_SCOPED bundle = -1;
    if (f->with_system_cas && f->ca_pem[0] != '\0') {
        bundle = open(FETCH_SYSTEM_CAS, O_RDONLY | O_CLOEXEC);
    }
    if (bundle < 0) {
        return open_anonymous(bytes_of_text(f->ca_pem), fd);
    }
    (void)pthread_mutex_lock(&joined.lock);
    if (update_joined(bundle, bytes_of_text(f->ca_pem)) == ERR_OK) {
        *fd = fcntl(joined.fd, F_DUPFD_CLOEXEC, 0);
    } else {
        errno = EIO;
    }
    (void)pthread_mutex_unlock(&joined.lock);
    return *fd >= 0;
}

/* Returns 0 or an errno value. */
static int start(const struct fetch *f, struct bytes options, int *output, pid_t *pid)
{
    const bool only_given = f->ca_pem[0] != '\0' && !f->with_system_cas;
    json_auto_t *arguments = fetch_arguments(only_given ? CA_PATH : "", LIMIT_FETCH_S);
    const char *argv[MAX_ARGUMENTS + 2] = { FETCH_PROGRAM };
    char *const environment[] = { NULL };
    FD_SCOPED input = -1;
    FD_SCOPED ca = -1;
    int ends[2];
    if (arguments == NULL) {
        return ENOMEM;
    }
    for (size_t i = 0; i < MAX_ARGUMENTS; i++) {
        argv[i + 1] = json_string_value(json_array_get(arguments, i));
    }
    if (!open_anonymous(options, &input) || !open_cas(f, &ca) || pipe2(ends, O_CLOEXEC) != 0) {
        return errno;
    }
    const struct child_options child = { .argv = argv,
                                         .environment = environment,
                                         .stdio = { input, ends[1], -1 },
                                         .isolated = true,
                                         .extra = ca };
    const int error = child_start(&child, pid);
    (void)close(ends[1]);
    *output = ends[0];
    return error;
}

static json_t *fail(struct fetch *f, const char *problem, const char *detail)
{
    (void)snprintf(f->problem, sizeof(f->problem), "%s%s", problem, detail);
    return NULL;
}

json_t *fetch_parse(struct fetch *f, struct bytes output, bool succeeded)
{
    f->status = 0;
    f->location[0] = '\0';
    if (!succeeded || output.size < STATUS_DIGITS) {
        if (!bytes_start_with(output, "curl: ")) {
            return fail(f, "the response is incomplete", "");
        }
        (void)snprintf(f->problem, sizeof(f->problem), "%.*s", (int)output.size,
                       (const char *)output.data);
        f->problem[strcspn(f->problem, "\n")] = '\0';
        return NULL;
    }
    const size_t size = output.size - STATUS_DIGITS;
    for (size_t i = size; i < output.size; i++) {
        f->status = f->status * 10 + (output.data[i] & 0xfu);
    }
    const uint8_t *line = memrchr(output.data, '\n', size);
    if (f->status / 100 == 3 && line != NULL) {
        (void)snprintf(f->location, sizeof(f->location), "%.*s",
                       (int)(output.data + size - line - 1), (const char *)line + 1);
    }
    if (f->status / 100 != 2) {
        (void)snprintf(f->problem, sizeof(f->problem), "the response has status %u%s", f->status,
                       f->status / 100 == 3 ? ", and redirects are not followed" : "");
        if (!f->any_status) {
            return NULL;
        }
    }
    json_auto_t *result = json_loadb((const char *)output.data, size, JSON_REJECT_DUPLICATES, NULL);
    if (json_is_object(result)) {
        return json_incref(result);
    }
    if (f->status / 100 != 2) {
        return NULL;
    }
    return fail(f, "the response is not a JSON object", "");
}

bool fetch_distrusted(const struct fetch *f)
{
    return f->status == 0 && bytes_start_with(bytes_of_text(f->problem), "curl: (60)");
}

json_t *fetch_json(struct fetch *f)
{
    BUF_SCOPED options = { 0 };
    BUF_SCOPED output = { 0 };
    FD_SCOPED from = -1;
    pid_t pid = 0;
    int status = -1;
    f->status = 0;
    if (!fetch_accepts_url(f->url)) {
        return fail(f, "the URL must start with https:// and have no user name or spaces", "");
    }
    const enum err written = write_options(f, &options);
    if (written != ERR_OK) {
        return fail(f, "cannot compose the request: ", err_text(written));
    }
    const int error = start(f, buf_bytes(&options), &from, &pid);
    if (error != 0) {
        return fail(f, "cannot run " FETCH_PROGRAM ": ", strerror(error));
    }
    const enum err e = buf_read(&output, from, f->limit != 0 ? f->limit : LIMIT_FETCH_BODY);
    (void)child_wait(pid, e == ERR_OK ? LIMIT_FETCH_S * 1000u : 0, &status);
    if (e == ERR_TOO_LARGE) {
        return fail(f, "the response is too large", "");
    }
    return fetch_parse(f, buf_bytes(&output), e == ERR_OK && status == 0);
}
