/* SPDX-License-Identifier: Apache-2.0 */
/* Runs the command line inside a test, in a temporary directory, and keeps what it printed. */
#ifndef RINGKEEP_TESTS_UNIT_CLI_CLI_RUN_H
#define RINGKEEP_TESTS_UNIT_CLI_CLI_RUN_H

#include <criterion/criterion.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "cli/internal.h"

static char directory[32] = "/tmp/cli_commands.XXXXXX";

static inline const char *in_directory(const char *name)
{
    static char paths[8][128];
    static unsigned next;
    char *path = paths[next++ % 8];
    (void)snprintf(path, 128, "%s/%s", directory, name);
    return path;
}

static inline void make_directory(void)
{
    cr_assert_not_null(mkdtemp(directory));
}

static inline void remove_directory(void)
{
    char command[64];
    (void)snprintf(command, sizeof(command), "rm -rf %s", directory);
    cr_expect_eq(system(command), 0);
}

static char out_text[16384], captured_stderr[4096];

/* Splits `line` at spaces, runs the CLI with it, captures the output and returns the exit code. */
static inline int run(const char *line)
{
    char copy[1024], *argv[32] = { NULL }, *rest = copy;
    int argc = 0;
    FILE *out = tmpfile(), *err = tmpfile();
    (void)snprintf(copy, sizeof(copy), "%s", line);
    while (rest != NULL && argc < 31) {
        argv[argc++] = strsep(&rest, " ");
    }
    const int code = cli_main(argc, argv, out, err);
    rewind(out);
    rewind(err);
    out_text[fread(out_text, 1, sizeof(out_text) - 1, out)] = '\0';
    captured_stderr[fread(captured_stderr, 1, sizeof(captured_stderr) - 1, err)] = '\0';
    (void)fclose(out);
    (void)fclose(err);
    return code;
}

static inline void write_file(const char *name, const char *text, mode_t mode)
{
    const int fd = open(in_directory(name), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
    cr_assert_geq(fd, 0);
    cr_assert_eq(write(fd, text, strlen(text)), (ssize_t)strlen(text));
    (void)fchmod(fd, mode);
    (void)close(fd);
}

static inline struct cli quiet_shell(void)
{
    struct cli s = { 0 };
    s.out = tmpfile();
    s.err = tmpfile();
    return s;
}

static inline void end_shell(struct cli *s)
{
    (void)fclose(s->out);
    (void)fclose(s->err);
}

static inline void expect_content(const char *name, const char *content)
{
    struct cli s = quiet_shell();
    BUF_SCOPED found = { 0 };
    cr_assert_eq(cli_file_read(&s, in_directory(name), 4096, &found), ERR_OK, "%s",
                 cli_last_error());
    cr_expect(bytes_equal(buf_bytes(&found), bytes_of_text(content)), "%s: %.*s", name,
              (int)found.size, (char *)found.data);
    end_shell(&s);
}

#endif
