/* SPDX-License-Identifier: Apache-2.0 */
/* Tests what is read from rsyslog's configuration and statistics. */
#include <criterion/criterion.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/file.h"
#include "host/rsyslog/rsyslog.h"

#define INPUT "input(type=\"imfile\" file=\"./*.log\")\n"
#define TCP "action(type=\"omfwd\" target=\"logs\" port=\"6514\" protocol=\"tcp\"\n"
#define TLS                                                                                        \
    TCP "streamDriverAuthMode=\"x509/name\" streamDriverPermittedPeers=\"logs\"\n"                 \
        "streamDriver.CAFile=\"/ca\")\n"
#define SAMPLE(at, disk, size, taken)                                                              \
#at " ringkeep-audit queue[DA]: origin=core.queue size=" #disk " enqueued=0 maxqsize=9 \n" #at \
        " ringkeep-audit queue: origin=core.queue size=" #size " enqueued=" #taken                 \
        " maxqsize=9 \n"

static char root[] = "/tmp/base-rsyslog.XXXXXX";

static void begin(void)
{
    cr_assert(mkdtemp(root) != NULL && chdir(root) == 0 && mkdir("rsyslog.d", 0700) == 0);
}

static void end(void)
{
    (void)unlink("rsyslog.d/a.conf");
    (void)unlink("rsyslog.d/site.conf");
    (void)unlink("rsyslog.d/" RSYSLOG_OWN_FILE);
    (void)unlink("more");
    (void)unlink("rsyslog.conf");
    (void)unlink("stats");
    (void)rmdir("rsyslog.d");
    (void)rmdir(root);
}

static void put(const char *path, const char *text)
{
    cr_assert_eq(file_save(path, bytes_of_text(text), 0600, FILE_NO_SYNC), ERR_OK);
}

Test(rsyslog, the_configuration_decides_how_the_server_is_tried, .init = begin, .fini = end)
{
    static const struct {
        const char *main, *file;
        bool forwards;
        enum rsyslog_trial trial;
    } rows[] = {
        { "", INPUT TLS, true, RSYSLOG_TRY_TLS },
        { "", INPUT TCP, true, RSYSLOG_TRY_TCP },
        { "$DefaultNetstreamDriverCertFile /c\n", INPUT TLS, true, RSYSLOG_TRY_TCP },
        { "", INPUT "action(type=\"omrelp\" target=\"a\" port=\"1\")", true, RSYSLOG_TRY_TCP },
        { "", INPUT "action(type=\"omfwd\" target=\"a\" port=\"1\")", true, RSYSLOG_TRY_NOTHING },
        { "", INPUT TLS TCP, true, RSYSLOG_TRY_NOTHING },
        { "", "#" INPUT TLS, false, RSYSLOG_TRY_NOTHING },
        { "", "input(file=\"/*.log\")\n" TLS, false, RSYSLOG_TRY_NOTHING },
        { "", INPUT, false, RSYSLOG_TRY_NOTHING },
    };
    static struct rsyslog_config c;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        put("rsyslog.conf", rows[i].main);
        put("rsyslog.d/a.conf", rows[i].file);
        rsyslog_read_config(".", ".", &c);
        cr_expect_eq(c.forwards, rows[i].forwards, "row %zu", i);
        cr_expect_eq(c.server.trial, rows[i].trial, "row %zu", i);
        cr_expect_not(c.enabled);
    }
}

#define IMFILE "module(load=\"imfile\")\n"
#define DROP_INS "$IncludeConfig ./rsyslog.d/*.conf\n"

Test(rsyslog, finds_where_the_site_loads_imfile, .init = begin, .fini = end)
{
    static const struct {
        const char *main, *early, *late;
        enum rsyslog_load load;
    } rows[] = {
        { DROP_INS, "", "", RSYSLOG_NOT_LOADED },
        { "#" IMFILE "/*\n" IMFILE "*/\n" DROP_INS, INPUT, "", RSYSLOG_NOT_LOADED },
        { IMFILE DROP_INS, "", "", RSYSLOG_LOADED_EARLY },
        { "$ModLoad /lib/imfile.so # old\n" DROP_INS, "", "", RSYSLOG_LOADED_EARLY },
        { "include(\n file=\"more\"\n)\n" DROP_INS, "", "", RSYSLOG_LOADED_EARLY },
        { DROP_INS, "module(\n  load = \"imfile\"\n)\n", "", RSYSLOG_LOADED_EARLY },
        { DROP_INS, "*.* /var/log/all\n/* a */" IMFILE, "", RSYSLOG_LOADED_EARLY },
        { DROP_INS, "", IMFILE, RSYSLOG_LOADED_LATE },
        { "$IncludeConfig ./rsyslog.d/\n", "", "$IncludeConfig more\n", RSYSLOG_LOADED_LATE },
        { DROP_INS IMFILE, "", "", RSYSLOG_LOADED_LAST },
        { "$IncludeConfig rsyslog.conf\n", "", "", RSYSLOG_NOT_LOADED },
    };
    static struct rsyslog_config c;
    put("more", IMFILE);
    put("rsyslog.d/" RSYSLOG_OWN_FILE, IMFILE);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        put("rsyslog.conf", rows[i].main);
        put("rsyslog.d/a.conf", rows[i].early);
        put("rsyslog.d/site.conf", rows[i].late);
        rsyslog_read_config(".", ".", &c);
        cr_expect_eq(c.other_imfile, rows[i].load, "row %zu", i);
        cr_expect(c.has_imfile && !c.other_statistics, "row %zu", i);
    }
}

Test(rsyslog, finds_the_account_in_each_syntax, .init = begin, .fini = end)
{
    static const struct {
        const char *text, *user, *group;
    } rows[] = {
        { "#$PrivDropToUser a\n$FileOwner a\n", "", "" },
        { "$PrivDropToUser a\n$privdroptogroup\tb\n", "a", "b" },
        { "$PrivDropToUserID 7\n$PrivDropToGroupID 8\n", "7", "8" },
        { "global(privdrop.user.name=\"a\"\n privdrop.group.name=\"b\")\n", "a", "b" },
        { "global(privdrop.user.id=\"7\" privdrop.group.id=\"8\")\n", "7", "8" },
    };
    static struct rsyslog_config c;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        put("rsyslog.conf", rows[i].text);
        rsyslog_read_config(".", ".", &c);
        cr_expect_str_eq(c.account.user, rows[i].user, "row %zu", i);
        cr_expect_str_eq(c.account.group, rows[i].group, "row %zu", i);
    }
}

Test(rsyslog, a_receipt_counts_only_if_new_and_for_the_server, .init = begin, .fini = end)
{
    static const struct rsyslog_server server = { .host = "logs", .port = "6514" };
    cr_expect_not(rsyslog_has_receipt("stats", &server, 100));
    put("stats", "99 logs 6514\n100 other 6514\n100 logs 65140\n100 logs 6514");
    cr_expect_not(rsyslog_has_receipt("stats", &server, 100));
    cr_expect(rsyslog_has_receipt("stats", &server, 99));
}

Test(rsyslog, a_busy_queue_is_not_a_stuck_one, .init = begin, .fini = end)
{
    static const struct {
        const char *text;
        unsigned samples;
        bool stuck;
    } rows[] = {
        { SAMPLE(100, 0, 0, 7), 1, false },
        { SAMPLE(100, 0, 7, 7), 1, true },
        { SAMPLE(95, 0, 3, 10) SAMPLE(100, 0, 5, 15), 2, false },
        { SAMPLE(95, 0, 3, 10) SAMPLE(100, 0, 6, 15), 2, true },
        { SAMPLE(95, 0, 0, 10) SAMPLE(100, 0, 2, 2), 2, true }, /* after a restart */
        { SAMPLE(95, 4, 0, 0) SAMPLE(100, 4, 0, 0), 2, true },
        { SAMPLE(100, 0, 0, 7) "105 ringkeep-audit queue: size=1", 1, false }, /* half written */
    };
    struct rsyslog_queue q;
    rsyslog_read_queue("stats", &q);
    cr_expect_not(rsyslog_queue_is_current(&q, 0), "there is no file");
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        put("stats", rows[i].text);
        rsyslog_read_queue("stats", &q);
        cr_expect_eq(q.samples, rows[i].samples, "row %zu", i);
        cr_expect_eq(q.stuck, rows[i].stuck, "row %zu", i);
        cr_expect(rsyslog_queue_is_current(&q, 100 + RSYSLOG_SILENT_S), "row %zu", i);
        cr_expect_not(rsyslog_queue_is_current(&q, 101 + RSYSLOG_SILENT_S), "row %zu", i);
    }
}
