/* SPDX-License-Identifier: Apache-2.0 */
/* Fuzzes what the console parses beyond HTTP, which fuzz_web covers: a list's parameters and rows,
 * a provider's URLs, and a peer's load history. A page must be a slice of the whole sorted list. */
#include <string.h>

#include "tests/fuzz/fuzz.h"
#include "tests/lib/fixture/appliance.h" /* stands in for the cluster, which is not linked */

#include "appliance/console/internal.h"
#include "appliance/limits.h"
#include "appliance/state/load.h"

static json_t *page_of(json_t *in, const json_t *rows)
{
    json_auto_t *copy = json_copy(in);
    json_t *page = NULL;
    struct paging p = { .count = 0 };
    if (paging_open(&p, copy) == ERR_OK) {
        paging_add_all(&p, rows);
        page = paging_result(&p);
    }
    paging_drop(&p);
    return page;
}

static void check_paging(json_t *in)
{
    const json_t *rows = json_object_get(in, "rows");
    json_auto_t *page = page_of(in, rows);
    (void)json_object_del(in, "offset");
    (void)json_object_set_new(in, "limit", json_integer(LIMIT_CONSOLE_PAGE));
    json_auto_t *full = page_of(in, rows);
    const json_t *part = json_object_get(page, "rows"), *all = json_object_get(full, "rows");
    const size_t offset = (size_t)json_integer_value(json_object_get(page, "offset"));
    for (size_t i = 0; i < json_array_size(part) && offset + i < LIMIT_CONSOLE_PAGE; i++) {
        fuzz_must(json_array_get(part, i) == json_array_get(all, offset + i), "a slice");
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct load_sum sum = { .first = 0 };
    json_auto_t *in = json_loadb((const char *)data, size, 0, NULL);
    const char *url = json_string_value(json_object_get(in, "url"));
    const enum err e = load_add(&sum, bytes_of(data, size));
    fuzz_must((e == ERR_OK) == (size == sizeof sum.step), "only a whole history");
    if (url != NULL && console_is_safe_url(url) && url[4] == ':') {
        const char *host = url + strlen("http://");
        fuzz_must(strcspn(host, "/") <= strcspn(host, "@?"), "no other host behind loopback");
    }
    check_paging(in);
    return 0;
}

void fuzz_seeds(void)
{
    static const struct load history;
    fuzz_seed("load", bytes_of(history.step, sizeof history.step));
    fuzz_seed("url", bytes_of_text("{\"url\":\"http://127.0.0.1:80/token\"}"));
    fuzz_seed(
        "page",
        bytes_of_text(
            "{\"sort\":\"a\",\"order\":\"desc\",\"search\":\"\",\"offset\":1,\"limit\":1,"
            "\"rows\":[{\"a\":\"x10\"},{\"a\":\"X9\"},{\"a\":3},{},{\"a\":\"x09\"},{\"a\":2}]}"));
}
