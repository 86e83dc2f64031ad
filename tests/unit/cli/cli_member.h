/* SPDX-License-Identifier: Apache-2.0 */
/* A fake member that serves a private admin socket, and a helper that runs the CLI against it. */
#ifndef RINGKEEP_TESTS_UNIT_CLI_CLI_MEMBER_H
#define RINGKEEP_TESTS_UNIT_CLI_CLI_MEMBER_H

#include <criterion/criterion.h>

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "admin.pb-c.h"
#include "cli/internal.h"
#include "proto/frame.h"

#define PAGE 512u
#define FIELDS 24u

/* -- fake member -- */

struct reply {
    Ringkeep__AdminReply m;
    Ringkeep__AdminField field[FIELDS], *fields[FIELDS];
    Ringkeep__AdminRow row[PAGE], *rows[PAGE];
    Ringkeep__AdminField cell[PAGE][6], *cells[PAGE][6];
    char text[PAGE][80];
};
typedef void (*answer_cb)(const Ringkeep__AdminRequest *request, struct reply *r);

static struct {
    char directory[40], path[64];
    int listener;
    answer_cb answer;
    enum { ANSWERS_NORMALLY, ANSWERS_NOTHING, ANSWERS_NOISE } answers;
    unsigned asked;
    pthread_t thread;
} member;

static char *text(const char *t)
{
    return (char *)(uintptr_t)t;
}

static void put(Ringkeep__AdminField *f, const char *name, const char *value, uint64_t number)
{
    ringkeep__admin_field__init(f);
    f->name = text(name);
    f->text = text(value);
    f->has_number = value == NULL;
    f->number = number;
}

static void add_field(struct reply *r, const char *name, const char *value, uint64_t number)
{
    Ringkeep__AdminField *f = &r->field[r->m.n_fields];
    put(f, name, value, number);
    r->fields[r->m.n_fields++] = f;
}

/* Serves one request. Returns false if the client disconnected or the connection must be closed. */
static bool serve(int fd)
{
    static struct reply r;
    static uint8_t in[LIMIT_FRAME_ADMIN];
    MESSAGE_SCOPED *arena = NULL;
    BUF_SCOPED out = { 0 };
    struct frame f = { 0 };
    size_t size = 0, used = 0;
    void *message = NULL;
    while (used == 0) {
        const ssize_t n = recv(fd, in + size, sizeof in - size, 0);
        if (n <= 0) {
            return false;
        }
        size += (size_t)n;
        cr_assert_eq(frame_parse(bytes_of(in, size), LIMIT_FRAME_ADMIN, &f, &used), ERR_OK);
    }
    cr_assert_eq(message_unpack(&ringkeep__admin_request__descriptor, f.payload, &arena, &message),
                 ERR_OK);
    memset(&r, 0, sizeof r);
    ringkeep__admin_reply__init(&r.m);
    r.m.fields = r.fields;
    r.m.rows = r.rows;
    member.asked++;
    member.answer(message, &r);
    if (member.answers != ANSWERS_NORMALLY) {
        (void)!write(fd, "no frame at all, but some text",
                     member.answers == ANSWERS_NOISE ? 30 : 0);
        return false;
    }
    cr_assert_eq(
        message_append(&out, FRAME_ADMIN | FRAME_REPLY, f.request, &r.m, LIMIT_FRAME_ADMIN),
        ERR_OK);
    cr_assert_eq(send(fd, out.data, out.size, MSG_NOSIGNAL), (ssize_t)out.size);
    return true;
}

static void *run_member(void *arg)
{
    int fd = -1;
    (void)arg;
    while ((fd = accept(member.listener, NULL, NULL)) >= 0) {
        while (serve(fd)) {
        }
        (void)close(fd);
    }
    return NULL;
}

static void open_member(answer_cb answer)
{
    struct sockaddr_un at = { .sun_family = AF_UNIX };
    (void)snprintf(member.directory, sizeof member.directory, "/tmp/cli_replies.XXXXXX");
    cr_assert_not_null(mkdtemp(member.directory));
    (void)snprintf(member.path, sizeof member.path, "%s/s", member.directory);
    memcpy(at.sun_path, member.path, strlen(member.path) + 1);
    member.answer = answer;
    member.listener = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    cr_assert_eq(bind(member.listener, (const struct sockaddr *)&at, sizeof at), 0);
    cr_assert_eq(listen(member.listener, 8), 0);
    cr_assert_eq(pthread_create(&member.thread, NULL, run_member, NULL), 0);
}

static void close_member(void)
{
    (void)shutdown(member.listener, SHUT_RDWR);
    (void)pthread_join(member.thread, NULL);
    (void)close(member.listener);
    (void)unlink(member.path);
    (void)rmdir(member.directory);
}

/* -- running the CLI -- */

static char out_text[1 << 20], captured_err[8192];

static void read_back(FILE *f, char *to, size_t size)
{
    rewind(f);
    to[fread(to, 1, size - 1, f)] = '\0';
    (void)fclose(f);
}

static inline int run(const char *line)
{
    char copy[512], *argv[32] = { NULL }, *rest = copy;
    int argc = 0;
    FILE *out = tmpfile(), *err = tmpfile();
    (void)snprintf(copy, sizeof copy, "ringkeep --socket %s %s", member.path, line);
    while (rest != NULL && argc < 31) {
        argv[argc++] = strsep(&rest, " ");
    }
    const int code = cli_main(argc, argv, out, err);
    read_back(out, out_text, sizeof out_text);
    read_back(err, captured_err, sizeof captured_err);
    return code;
}

#endif
