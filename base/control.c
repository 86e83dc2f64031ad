/* SPDX-License-Identifier: Apache-2.0 */
/* Encodes, transfers and stores the launcher's control messages. */
#include "base/control.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <string.h>
#include <sys/socket.h>

#include "base/codec.h"
#include "base/file.h"
#include "base/syserr.h"

#define FORMAT 1u

void control_wipe(struct control *m)
{
    bytes_wipe(m, sizeof *m);
}

static bool is_printable(uint8_t c)
{
    return c >= ' ' && c != 0x7f;
}

void control_set_text(struct control *m, const char *text, size_t max_size)
{
    size_t size = strnlen(text, max_size < LIMIT_CONTROL_TEXT ? max_size : LIMIT_CONTROL_TEXT);
    while (size > 0 && ((uint8_t)text[size] & 0xc0u) == 0x80u) {
        size--;
    }
    memmove(m->text, text, size);
    bytes_wipe(m->text + size, sizeof m->text - size);
    for (size_t i = 0; i < size; i++) {
        if (!is_printable((uint8_t)m->text[i])) {
            m->text[i] = ' ';
        }
    }
}

size_t control_encode(const struct control *m, uint8_t out[CONTROL_MAX])
{
    const size_t size = strnlen(m->text, LIMIT_CONTROL_TEXT);
    struct byte_writer w = writer_of(out, CONTROL_MAX);
    write_u8(&w, FORMAT);
    write_u8(&w, m->op);
    write_u16(&w, m->dry_run);
    write_u32(&w, (uint32_t)m->error);
    write_u32(&w, m->tag);
    write_u64(&w, m->time_s);
    write_bytes(&w, m->text, size);
    return CONTROL_HEAD + size;
}

enum err control_decode(struct bytes b, struct control *out)
{
    struct byte_reader in = reader_of(b);
    struct control m = { 0 };
    REQUIRE(b.size <= CONTROL_MAX && read_u8(&in) == FORMAT, ERR_MALFORMED);
    m.op = read_u8(&in);
    const uint16_t dry_run = read_u16(&in);
    m.dry_run = dry_run != 0;
    m.error = err_from_wire(read_u32(&in));
    m.tag = read_u32(&in);
    m.time_s = read_u64(&in);
    const struct bytes text = read_span(&in, in.left);
    if (in.bad || m.op < CONTROL_TAMPER || m.op > CONTROL_FILE || dry_run > 1) {
        return ERR_MALFORMED;
    }
    for (size_t i = 0; i < text.size; i++) {
        REQUIRE(is_printable(text.data[i]), ERR_MALFORMED);
    }
    *out = m;
    bytes_copy(out->text, text);
    return ERR_OK;
}

enum err control_send(int fd, const struct control *m)
{
    uint8_t frame[CONTROL_MAX];
    const size_t size = control_encode(m, frame);
    const bool sent = send(fd, frame, size, MSG_DONTWAIT | MSG_NOSIGNAL) == (ssize_t)size;
    bytes_wipe(frame, sizeof frame);
    REQUIRE(sent, ERR_UNREACHABLE);
    return ERR_OK;
}

enum err control_receive(int fd, unsigned wait_ms, struct control *out)
{
    uint8_t frame[CONTROL_MAX + 1];
    struct pollfd p = { .fd = fd, .events = POLLIN };
    if (poll(&p, 1, (int)wait_ms) != 1) {
        return ERR_TIMEOUT;
    }
    const ssize_t size = recv(fd, frame, sizeof frame, MSG_DONTWAIT);
    enum err e = ERR_UNREACHABLE;
    if (size > 0) {
        e = control_decode(bytes_of(frame, (size_t)size), out);
    }
    bytes_wipe(frame, sizeof frame);
    return e;
}

struct packet {
    uint8_t frame[CONTROL_MAX + 1];
    _Alignas(struct cmsghdr) uint8_t rights[CMSG_SPACE(sizeof(int))];
    struct iovec part;
    struct msghdr message;
};

static void packet_init(struct packet *p)
{
    memset(p, 0, sizeof *p);
    p->part = (struct iovec){ p->frame, sizeof p->frame };
    p->message.msg_iov = &p->part;
    p->message.msg_iovlen = 1;
    p->message.msg_control = p->rights;
    p->message.msg_controllen = sizeof p->rights;
}

enum err control_send_file(int fd, const struct control *m, int file)
{
    struct packet p;
    const struct cmsghdr head = { .cmsg_len = CMSG_LEN(sizeof file),
                                  .cmsg_level = SOL_SOCKET,
                                  .cmsg_type = SCM_RIGHTS };
    packet_init(&p);
    p.part.iov_len = control_encode(m, p.frame);
    memcpy(p.rights, &head, sizeof head);
    memcpy(p.rights + CMSG_LEN(0), &file, sizeof file);
    const bool sent = sendmsg(fd, &p.message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
    bytes_wipe(&p, sizeof p);
    REQUIRE(sent, ERR_UNREACHABLE);
    return ERR_OK;
}

enum err control_receive_file(int fd, struct control *out, int *file)
{
    struct packet p;
    struct cmsghdr head;
    packet_init(&p);
    *file = -1;
    const ssize_t size = recvmsg(fd, &p.message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC);
    if (size <= 0) {
        if (size < 0 && errno == EAGAIN) {
            return ERR_TIMEOUT;
        }
        return ERR_UNREACHABLE;
    }
    memcpy(&head, p.rights, sizeof head);
    if (head.cmsg_type == SCM_RIGHTS && head.cmsg_len == CMSG_LEN(sizeof *file)) {
        memcpy(file, p.rights + CMSG_LEN(0), sizeof *file);
    }
    const enum err e = control_decode(bytes_of(p.frame, (size_t)size), out);
    bytes_wipe(&p, sizeof p);
    return e;
}

/* The daemon must be able to read these files, regardless of root's umask. */
enum err control_save(const char *path, const struct control *m)
{
    uint8_t frame[CONTROL_MAX];
    TRY(file_replace(path, bytes_of(frame, control_encode(m, frame)), 0644));
    REQUIRE(chmod(path, 0644) == 0, syserr("chmod %s", path));
    return ERR_OK;
}

enum err control_load(const char *path, struct control *out)
{
    uint8_t frame[CONTROL_MAX + 1];
    size_t size = 0;
    FD_SCOPED fd = open(path, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0) {
        if (errno == ENOENT) {
            return ERR_NOTFOUND;
        }
        return syserr("open %s", path);
    }
    TRY(file_read(fd, frame, sizeof frame, &size));
    return control_decode(bytes_of(frame, size), out);
}
