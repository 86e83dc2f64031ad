/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what is generated for REST from the command tables: the OpenAPI document and
 * docs/reference/rest-routes.md. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <string.h>

#include "cli/cli.h"
#include "proto/openapi.h"

/* REST must offer exactly the commands that the CLI sends to a member. */
Test(rest, the_openapi_document_has_one_path_per_admin_command, .timeout = 60)
{
    json_t *document = openapi_document(), *paths = json_object_get(document, "paths");
    size_t count = 0;
    for (size_t n = 0;; n++) {
        const struct cli_command *shown = command_at(n);
        if (shown == NULL) {
            break;
        }
        const struct cli_command *asked = command_admin(shown->name);
        char path[LIMIT_NAME + 1];
        (void)snprintf(path, sizeof path, "/%s", answer_wire_name(shown->name));
        for (char *blank; (blank = strchr(path, ' ')) != NULL;) {
            *blank = '/';
        }
        cr_expect_eq(json_object_get(paths, path) != NULL, asked != NULL, "%s", path);
        count += asked == shown ? 1 : 0;
    }
    cr_expect_eq(json_object_size(paths), count);
    json_decref(document);
}

Test(rest, the_route_reference_matches_the_command_tables, .timeout = 60)
{
    static char made[262144], kept[262144];
    static char command[] = "ringkeep", manual[] = "manual", rest[] = "rest";
    char *argv[] = { command, manual, rest, NULL };
    FILE *out = tmpfile(), *page = fopen("docs/reference/rest-routes.md", "r");
    cr_assert(out != NULL && page != NULL);
    cr_assert_eq(cli_main(3, argv, out, stderr), 0);
    rewind(out);
    made[fread(made, 1, sizeof made - 1, out)] = '\0';
    kept[fread(kept, 1, sizeof kept - 1, page)] = '\0';
    cr_expect_str_eq(made, kept, "build/dev/ringkeep manual rest >docs/reference/rest-routes.md");
    (void)fclose(out);
    (void)fclose(page);
}
