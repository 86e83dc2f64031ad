/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes the HTTP request parser. Where a request ends and what it contains must not depend on how
 * its bytes are split, and the memory budget must balance. fuzz_web covers the connections.
 * Every input is also read as a PROXY header, a list of proxies and X-Forwarded-For. */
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

static void parse_proxy_header(struct bytes data)
{
    uint8_t client[NET_ADDRESS] = { 0 }, again[NET_ADDRESS] = { 0 };
    size_t size = 0, used = 0;
    if (proxy_header_parse(data, &size, client) != ERR_OK) {
        fuzz_must(bytes_all_zero(bytes_of(client, NET_ADDRESS)), "a bad header names no client");
        return;
    }
    fuzz_must(size <= data.size && (size > 0 || data.size < LIMIT_PROXY_HEADER),
              "a bounded header");
    for (size_t part = 0; part <= size; part++) {
        fuzz_must(proxy_header_parse(bytes_of(data.data, part), &used, again) == ERR_OK &&
                      used == (part == size ? size : 0),
                  "a split header waits for its end");
    }
    fuzz_must(memcmp(client, again, NET_ADDRESS) == 0, "later bytes do not change the client");
}

static void parse_forwarded(struct bytes data)
{
    static const uint8_t real[NET_ADDRESS] = { [10] = 0xff, 0xff, 192, 0, 2, 1 };
    static const char appended[] = ", 192.0.2.1, 10.1.2.3";
    struct proxy_list any = { 0 }, listed = { 0 };
    char text[512 + sizeof appended] = "";
    uint8_t client[NET_ADDRESS];
    bool found = false;
    bytes_copy((uint8_t *)text, bytes_of(data.data, data.size < 512 ? data.size : 512));
    if (proxy_list_add(&any, text) && any.count > 0) {
        fuzz_must(proxy_list_has(&any, any.ranges[0].address), "a network contains its address");
    }
    memcpy(text + strlen(text), appended, sizeof appended);
    fuzz_must(proxy_list_add(&listed, "10.0.0.0/9"), "a valid network");
    proxy_forwarded_parse(&listed, text, &found, client);
    fuzz_must(found && memcmp(client, real, NET_ADDRESS) == 0,
              "a client cannot choose its address");
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_message one, split;
    char text[16];
    parse_proxy_header(bytes_of(data, size));
    parse_forwarded(bytes_of(data, size));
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
    static const char v2[] = "\r\n\r\n\0\r\nQUIT\n\x21\x11\0\x0c"
                             "fromdestppPPrest";
    fuzz_seed("proxy2", bytes_of(v2, sizeof v2));
    fuzz_seed("proxy1", bytes_of_text("PROXY TCP6 2001:db8::1 ::1 1 65535\r\nrest"));
    fuzz_seed("forwarded", bytes_of_text("unknown, [2001:db8::1]:80,[::1], 192.0.2.9:1"));
    fuzz_seed("networks", bytes_of_text("10.0.0.0/9, 2001:db8::/127 ::1"));
    fuzz_seed("list", bytes_of_text("LIST /%6b?a=%31+2&b" HEAD "Cookie: b=1; a=2\r\nE:\r\n\r\n"));
    fuzz_seed("length", bytes_of_text("PUT http://h/" HEAD
                                      "Expect: 100-continue\r\nContent-Length: 2\r\n\r\n{}GET"));
    fuzz_seed("chunks",
              bytes_of_text("POST /" HEAD
                            "Transfer-Encoding: chunked\r\n\r\n1;a=b\r\nx\r\n0\r\nT: t\r\n\r\n"));
    fuzz_seed("upgrade",
              bytes_of_text("OPTIONS *" HEAD "Connection: upgrade\r\nUpgrade: h2c\r\n\r\n"));
}
