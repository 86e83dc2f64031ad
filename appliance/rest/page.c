/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the web page's files, which are compiled into the daemon so that they match its
 * version. */
#include <string.h>

#include "appliance/rest/internal.h"
#include "proto/openapi.h"

#define FILE_IN(name, path)                                                                        \
    __asm__(".pushsection .rodata\n"                                                               \
            ".global page_" name ", page_" name "_end\n"                                           \
            ".hidden page_" name ", page_" name "_end\n"                                           \
            "page_" name ": .incbin \"" path "\"\n"                                                \
            "page_" name "_end: .byte 0\n"                                                         \
            ".popsection\n")
FILE_IN("html", "appliance/rest/page/index.html");
FILE_IN("css", "appliance/rest/page/page.css");
FILE_IN("js", "appliance/rest/page/page.js");
extern const uint8_t page_html[], page_html_end[], page_css[], page_css_end[], page_js[],
    page_js_end[];

static const struct {
    const char *path, *type;
    const uint8_t *begin, *end;
} files[] = {
    { "/", "text/html; charset=utf-8", page_html, page_html_end },
    { "/page.css", "text/css; charset=utf-8", page_css, page_css_end },
    { "/page.js", "text/javascript; charset=utf-8", page_js, page_js_end },
};

bool page_answer(const char *path, struct rest_answer *out)
{
    if (strcmp(path, "/api/openapi.json") == 0) {
        reply_json(200, openapi_document(), out);
        return true;
    }
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        const size_t size = (size_t)(files[i].end - files[i].begin);
        if (strcmp(path, files[i].path) == 0) {
            *out = (struct rest_answer){ .status = 200, .type = files[i].type };
            if (buf_append(&out->text, bytes_of(files[i].begin, size), LIMIT_METRICS) != ERR_OK) {
                out->status = 500;
            }
            return true;
        }
    }
    return false;
}
