/* SPDX-License-Identifier: Apache-2.0 */
/* Writes an application's directory as the manifest of a Kubernetes Secret. */
#include <ctype.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/crypt/base64.h"
#include "cli/app/app.h"

#define SECRET_MAX 1048576u /* Kubernetes' limit */

static enum err append(struct buf *out, const char *text)
{
    return buf_append(out, bytes_of_text(text), SECRET_MAX);
}

static enum err append_file(struct cli *s, const char *directory, const char *name, struct buf *out)
{
    BUF_SCOPED content = { 0 };
    char path[CLI_PATH];
    uint8_t *at = NULL;
    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    if (access(path, F_OK) != 0) {
        return ERR_OK;
    }
    TRY(app_read_file(s, directory, name, &content));
    TRY(append(out, "  "));
    TRY(append(out, name));
    TRY(append(out, ": \""));
    TRY(buf_reserve(out, BASE64_SIZE(content.size), SECRET_MAX, &at));
    out->size += strlen(base64_from(buf_bytes(&content), (char *)at));
    return append(out, "\"\n");
}

static enum err append_header(const char *name, struct buf *out)
{
    TRY(append(out, "apiVersion: v1\nkind: Secret\nmetadata:\n  name: ringkeep-"));
    for (const unsigned char *c = (const unsigned char *)name; *c != '\0'; c++) {
        const char plain = (char)(isalnum(*c) ? tolower(*c) : '-');
        TRY(append(out, (const char[]){ plain, '\0' }));
    }
    return append(out, "\ndata:\n");
}

enum err app_secret_check(struct cli *s,
                          const char *name,
                          const char *directory,
                          const char *const *files)
{
    BUF_SCOPED old = { 0 }, start = { 0 };
    struct stat st;
    const char *path = s->options.kubernetes;
    if (lstat(path, &st) != 0) {
        return ERR_OK;
    }
    if (S_ISREG(st.st_mode)) {
        TRY(cli_file_read(s, path, SECRET_MAX, &old));
    }
    TRY(append_header(name, &start));
    const size_t header_size = start.size;
    TRY(append_file(s, directory, files[0], &start));
    REQUIRE(old.data != NULL && start.size > header_size && old.size >= start.size &&
                bytes_equal(bytes_of(old.data, start.size), buf_bytes(&start)) &&
                memmem(old.data, old.size, "\n---", 4) == NULL,
            cli_error(s, ERR_USAGE,
                      "%s is not a Secret with this application's name and password, or was "
                      "edited; give --kubernetes "
                      "a new file",
                      path));
    return ERR_OK;
}

enum err app_secret_write(struct cli *s,
                          const char *name,
                          const char *directory,
                          const char *const *files)
{
    TRY(app_secret_check(s, name, directory, files));
    return app_secret_replace(s, name, directory, files);
}

enum err app_secret_replace(struct cli *s,
                            const char *name,
                            const char *directory,
                            const char *const *files)
{
    BUF_SCOPED text = { 0 };
    TRY(append_header(name, &text));
    for (; *files != NULL; files++) {
        TRY(append_file(s, directory, *files, &text));
    }
    return cli_file_write(s, s->options.kubernetes, buf_bytes(&text), 0600, true);
}

/* -- reading -- */

/* Whether every line after the header is an intact file of an application. */
static bool has_only_files(const char *text, size_t header_size)
{
    size_t lines = 0, found = 0;
    for (const char *c = text + header_size - 1; *c != '\0'; c++) {
        lines += c[0] == '\n' && c[1] != '\n' && c[1] != '\0';
    }
    for (const char *const *f = app_files; *f != NULL; f++) {
        BUF_SCOPED content = { 0 };
        found += app_secret_file(text, *f, &content) == ERR_OK;
    }
    return lines == found;
}

enum err app_secret_read(struct cli *s, const char *name, const char *cluster_id, struct buf *out)
{
    BUF_SCOPED header = { 0 }, config = { 0 };
    const char *path = s->options.kubernetes;
    TRY(cli_file_text(s, path, SECRET_MAX, out));
    TRY(append_header(name, &header));
    const char *text = (const char *)out->data;
    REQUIRE(strncmp(text, (const char *)header.data, header.size) == 0 &&
                has_only_files(text, header.size) &&
                app_secret_file(text, "ringkeep.conf", &config) == ERR_OK &&
                memmem(config.data, config.size, cluster_id, strlen(cluster_id)) != NULL,
            cli_error(s, ERR_USAGE,
                      "%s is not this application's Secret for this cluster, or was edited; give "
                      "--kubernetes a new file",
                      path));
    return ERR_OK;
}
