/* SPDX-License-Identifier: Apache-2.0 */
/* Serves the console's files, which are compiled into the daemon so that they match its version.
 * build.mk generates console.js and console.css from page/. */
#include "appliance/console/internal.h"

#define EMBED(name, path)                                                                          \
    __asm__(".pushsection .rodata\n"                                                               \
            ".global page_" name "\n"                                                              \
            ".hidden page_" name "\n"                                                              \
            "page_" name ": .incbin \"" path "\"\n"                                                \
            ".byte 0\n"                                                                            \
            ".popsection\n")
EMBED("html", "appliance/console/page/index.html");
EMBED("css", "console.css");
EMBED("js", "console.js");
extern const char page_html[], page_css[], page_js[];

static const struct {
    const char *path, *type, *text;
} files[] = {
    { "/", "text/html; charset=utf-8", page_html },
    { "/console.css", "text/css; charset=utf-8", page_css },
    { "/console.js", "text/javascript; charset=utf-8", page_js },
};

bool console_send_file(struct http_request *r, const char *path)
{
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        if (strcmp(path, files[i].path) == 0) {
            http_reply(r, &(struct http_response){ .status = 200,
                                                   .type = files[i].type,
                                                   .body = bytes_of_text(files[i].text) });
            return true;
        }
    }
    return false;
}
