/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the HTTP request parser. Where a request ends and what it contains must not depend on how
 * its bytes are split, and the memory budget must balance. fuzz_web covers the connections. */
#include <string.h>

#include "tests/fuzz/fuzz.h"

#include "base/limits.h"
#include "http/message.h"

#define BODY 40000u

static struct http_budget budget = { .limit = (size_t)4 * BODY };

static size_t parse(struct http_message *m, struct bytes data, size_t step)
{
    size_t at = 0;
    *m = (struct http_message){ .r = { .query = "", .body_limit = BODY }, .budget = &budget };
    while (at < data.size && m->status == 0 && m->stage != HTTP_COMPLETE) {
        const bool in_head = m->stage < HTTP_IN_BODY;
        at +=
            http_parse(m, bytes_of(data.data + at, data.size - at < step ? data.size - at : step));
        if (in_head && m->stage == HTTP_IN_BODY && m->status == 0) {
            http_admit_body(m);
            at += http_parse(m, bytes_of(data.data + at, 0));
        }
    }
    return m->status == 0 && m->stage == HTTP_COMPLETE ? at : 0;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_message one, split;
    char text[16];
    const size_t end = parse(&one, bytes_of(data, size), size);
    const size_t split_end = parse(&split, bytes_of(data, size), 1 + size % 7);
    fuzz_must(end == split_end || size > LIMIT_HTTP_HEAD, "the same end");
    if (end > 0 && split_end > 0) {
        fuzz_must(bytes_equal(buf_bytes(&one.head), buf_bytes(&split.head)), "the same head");
        fuzz_must(bytes_equal(bytes_of(one.r.body, one.r.body_size),
                              bytes_of(split.r.body, split.r.body_size)),
                  "the same body");
        fuzz_must(http_header(&one.r, "content-length") == NULL ||
                      http_header(&one.r, "transfer-encoding") == NULL,
                  "one framing");
        (void)http_cookie(&one.r, "a", text, sizeof text);
        (void)http_query(&one.r, "a", text, sizeof text);
        while (http_query_next(&one.r.query, text, sizeof text) != ERR_NOTFOUND) {
        }
    }
    http_message_drop(&one);
    http_message_drop(&split);
    fuzz_must(budget.used == 0 && budget.of_share[0] == 0, "the budget is returned");
    return 0;
}

#define HEAD " HTTP/1.1\r\nHost: h\r\n"
void fuzz_seeds(void)
{
    fuzz_seed("list", bytes_of_text("LIST /%6b?a=%31+2&b" HEAD "Cookie: b=1; a=2\r\nE:\r\n\r\n"));
    fuzz_seed("length", bytes_of_text("PUT http://h/" HEAD
                                      "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n{}GET"));
    fuzz_seed("chunks",
              bytes_of_text("POST /" HEAD
                            "Transfer-Encoding: chunked\r\n\r\n1;a=b\r\nx\r\n0\r\nT: t\r\n\r\n"));
    fuzz_seed("upgrade",
              bytes_of_text("OPTIONS *" HEAD "Connection: upgrade\r\nUpgrade: h2c\r\n\r\n"));
}
