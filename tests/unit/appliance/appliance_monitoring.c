/* SPDX-License-Identifier: Apache-2.0 */
/* Tests the metrics table, what is counted and reported, label escaping, and the [monitoring]
 * settings. */
#include <criterion/criterion.h>

#include "tests/lib/fixture/appliance.h"

#include "appliance/limits.h"
#include "appliance/monitoring/internal.h"
#include "appliance/web/internal.h"

static const char *const values[] = {
#define VALUE(name, type, object, source, help) #name,
#define SERIES(name, type, labels, writer, help)
#define ALERT(name, severity, metric, test, bound, seconds, text)
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef ALERT
};
static const unsigned objects[] = {
#define VALUE(name, type, object, source, help) (object),
#define ALERT(name, severity, metric, test, bound, seconds, text)
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef ALERT
};
static const char *const alerted[] = {
#define VALUE(name, type, object, source, help)
#define ALERT(name, severity, metric, test, bound, seconds, text) #metric,
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
#undef ALERT
};
static const char *const series[] = {
#define VALUE(name, type, object, source, help)
#define SERIES(name, type, labels, writer, help) #name,
#define ALERT(name, severity, metric, test, bound, seconds, text)
#include "appliance/monitoring/metric.def"
#undef VALUE
#undef SERIES
#undef ALERT
};

Test(metrics, metric_names_and_snmp_object_numbers_are_unique, .timeout = 60)
{
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) {
        for (size_t j = 0; j < i; j++) {
            cr_expect_str_neq(values[i], values[j]);
            cr_expect_neq(objects[i], objects[j], "%s and %s", values[i], values[j]);
        }
    }
}

Test(metrics, every_alert_refers_to_an_existing_metric, .timeout = 60)
{
    for (size_t i = 0; i < sizeof alerted / sizeof alerted[0]; i++) {
        bool found = strcmp(alerted[i], "up") == 0;
        for (size_t j = 0; j < sizeof values / sizeof values[0]; j++) {
            found = found || strcmp(alerted[i], values[j]) == 0;
        }
        for (size_t j = 0; j < sizeof series / sizeof series[0]; j++) {
            found = found || strcmp(alerted[i], series[j]) == 0;
        }
        cr_expect(found, "%s", alerted[i]);
    }
}

Test(metrics, label_values_escape_quotes_newlines_and_invalid_utf8, .timeout = 60)
{
    static const struct {
        const char *text, *is;
    } rows[] = {
        { "payments", "payments" },
        { "a\"b\\c", "a\\\"b\\\\c" },
        { "a\nb", "a\\\\x0ab" },
        { "Z\xc3\xbcrich \xe2\x82\xac \xf0\x9f\x94\x91",
          "Z\xc3\xbcrich \xe2\x82\xac \xf0\x9f\x94\x91" },
        { "cut \xe2\x82", "cut \\\\xe2\\\\x82" },
        { "\xc0\xae", "\\\\xc0\\\\xae" },            /* an overlong encoding of a dot */
        { "\xed\xa0\x80", "\\\\xed\\\\xa0\\\\x80" }, /* a UTF-16 surrogate */
        { "\xf4\x90\x80\x80", "\\\\xf4\\\\x90\\\\x80\\\\x80" },
    };
    char out[MONITORING_LABEL];
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        monitoring_label(rows[i].text, out);
        cr_expect_str_eq(out, rows[i].is);
    }
    char longest[2 * MONITORING_LABEL];
    memset(longest, 0xff, sizeof longest);
    longest[sizeof longest - 1] = '\0';
    monitoring_label(longest, out);
    cr_expect_lt(strlen(out), MONITORING_LABEL);
}

/* -- a member with monitoring enabled -- */

static void begin(struct appliance_fixture *k, struct monitoring **w)
{
    fixture_start(k);
    k->settings.monitoring_keyrings = true;
    strcpy(k->settings.raft, "/tmp");
    cr_assert_eq(monitoring_open(&k->a, w), ERR_OK);
    fixture_spin(k);
}

static char *text_of(struct monitoring *w, struct monitoring_snapshot *f)
{
    BUF_SCOPED out = { 0 };
    monitoring_take_snapshot(w, f);
    cr_assert_eq(monitoring_text(w, f, &out), ERR_OK);
    return strndup((const char *)out.data, out.size);
}

#define EXPECT_LINE(text, line)                                                                    \
    cr_expect_not_null(strstr(text, "\n" line "\n"), "%s\n%s", line, text)

Test(metrics, answered_requests_are_counted_by_kind_and_result, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    static struct monitoring_snapshot f;
    Ringkeep__Hello hello = fixture_hello();
    begin(&fixture, &w);
    fixture_connect(&fixture, true);
    cr_assert_eq(fixture_ask(&fixture, FRAME_HELLO, &hello)->error, ERR_OK);
    cr_assert_eq(fixture_ask(&fixture, FRAME_HELLO, &hello)->error, ERR_OK);
    hello.major = PROTOCOL_MAJOR + 1;
    cr_assert_eq(fixture_ask(&fixture, FRAME_HELLO, &hello)->error, ERR_UNSUPPORTED);
    char *text = text_of(w, &f);
    EXPECT_LINE(text, "ringkeep_requests_total{kind=\"hello\",strict=\"none\",result=\"ok\"} 2");
    EXPECT_LINE(text,
                "ringkeep_requests_total{kind=\"hello\",strict=\"none\",result=\"unsupported\"} 1");
    EXPECT_LINE(
        text,
        "ringkeep_request_duration_seconds_bucket{kind=\"hello\",strict=\"none\",le=\"+Inf\"} 3");
    EXPECT_LINE(text, "ringkeep_request_duration_seconds_count{kind=\"hello\",strict=\"none\"} 3");
    EXPECT_LINE(text, "ringkeep_keyrings 1");
    EXPECT_LINE(text, "ringkeep_clients 2");
    cr_expect_null(strstr(text, "kind=\"sign\""));
    cr_expect_null(strstr(text, "nan"));
    free(text);
    monitoring_close(w);
}

/* Such a request has no start time, so its duration would be recorded as the machine's uptime. */
Test(metrics, a_request_begun_before_monitoring_started_is_not_counted, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    Ringkeep__Random random = RINGKEEP__RANDOM__INIT;
    random.size = 16;
    begin(&fixture, &w);
    fixture_connect(&fixture, true);
    struct counts *counts = fixture.a.counts;
    fixture.a.counts = NULL;
    fixture.hold_core = true;
    fixture_send(&fixture, FRAME_RANDOM, &random);
    while (fixture.calls[CORE_RANDOM] == 0) {
        cr_assert(fixture_read(&fixture));
    }
    fixture.a.counts = counts; /* enables monitoring, as a SIGHUP may */
    fixture.hold_core = false;
    cr_assert_not_null(fixture_receive(&fixture, &ringkeep__reply__descriptor, 60));
    cr_expect_eq(counts_answered(counts, FRAME_RANDOM, 0), 0);
    cr_assert_eq(fixture_ask(&fixture, FRAME_RANDOM, &random)->error, ERR_OK);
    cr_expect_eq(counts_answered(counts, FRAME_RANDOM, 0), 1);
    monitoring_close(w);
}

Test(metrics, requests_are_counted_per_keyring_and_timed, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    static struct monitoring_snapshot f;
    uint8_t id[ID_SIZE];
    struct counted r = { .kind = FRAME_SIGN, .strict = POLICY_STRICT_LEASE, .keyring_id = id };
    begin(&fixture, &w);
    sample_id(id, 'K', 1);
    r.arrived_ns = counts_begin(&fixture.a);
    fixture.now_ms += 3;
    counts_request(&fixture.a, &r, 1);
    r.result = ERR_KEY_USAGE;
    counts_request(&fixture.a, &r, 1);
    sample_id(id, 'K', 77); /* a keyring that no longer exists */
    counts_request(&fixture.a, &r, 1);
    char *text = text_of(w, &f);
    EXPECT_LINE(text, "ringkeep_keyring_requests_total{keyring=\"one\",result=\"ok\"} 1");
    EXPECT_LINE(text, "ringkeep_keyring_requests_total{keyring=\"one\",result=\"failed\"} 1");
    EXPECT_LINE(
        text,
        "ringkeep_request_duration_seconds_bucket{kind=\"sign\",strict=\"lease\",le=\"0.0025\"} 0");
    EXPECT_LINE(
        text,
        "ringkeep_request_duration_seconds_bucket{kind=\"sign\",strict=\"lease\",le=\"0.005\"} 3");
    EXPECT_LINE(text,
                "ringkeep_request_duration_seconds_sum{kind=\"sign\",strict=\"lease\"} 0.009");
    free(text);
    monitoring_close(w);
}

Test(metrics, per_keyring_counters_stop_at_the_keyring_limit, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    uint8_t id[ID_SIZE] = { 0 };
    const struct counted r = { .kind = FRAME_SIGN, .arrived_ns = 1, .keyring_id = id };
    begin(&fixture, &w);
    for (uint64_t i = 0; i < LIMIT_KEYRINGS + 10; i++) {
        put_u64(id, i * COUNTS_KEYRINGS); /* all ids hash to the same slot */
        counts_request(&fixture.a, &r, 1);
    }
    cr_expect_eq(fixture.a.counts->keyrings_used, LIMIT_KEYRINGS);
    cr_expect_eq(counts_answered(fixture.a.counts, FRAME_SIGN, 0), LIMIT_KEYRINGS + 10);
    monitoring_close(w);
}

/* The fixture's certificates are dummies, so none counts as expiring, but every row is scanned. */
Test(metrics, client_certificates_are_scanned_in_chunks, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    static struct monitoring_snapshot f;
    begin(&fixture, &w);
    for (unsigned i = 0; i < LIMIT_EXPIRING_ROWS; i++) {
        char name[32];
        (void)snprintf(name, sizeof name, "client-%u", i);
        sample_no_request(&fixture.f.sample);
        sample_client_put(&fixture.f.command, &fixture.f.sample, 10 + i, name);
        fixture_apply_command(&fixture);
    }
    monitoring_take_snapshot(w, &f);
    cr_expect_not(w->walk.complete);
    cr_expect_gt(w->walk.from_size, 0);
    monitoring_take_snapshot(w, &f);
    cr_expect(w->walk.complete);
    cr_expect_eq(w->walk.from_size, 0);
    cr_expect_gt(f.seen.clients, LIMIT_EXPIRING_ROWS);
    monitoring_close(w);
}

static struct bytes real_certificate;
static void edit_certificate(void *message)
{
    Ringkeep__ClientPut *m = message;
    m->cert =
        (ProtobufCBinaryData){ real_certificate.size, (uint8_t *)(uintptr_t)real_certificate.data };
}

Test(metrics, a_client_whose_certificate_expires_soon_is_named, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    static struct monitoring_snapshot f;
    char key[128], cert[128];
    int64_t ends_s = 0;
    BUF_SCOPED der = { 0 };
    begin(&fixture, &w);
    fixture_tls_path(&fixture, "ends.key", key);
    fixture_tls_path(&fixture, "ends.crt", cert);
    cr_assert_eq(x509_make_identity(key, cert, "web"), ERR_OK);
    cr_assert_eq(x509_cert_read(cert, &der), ERR_OK);
    cr_assert_eq(x509_cert_remaining_s(buf_bytes(&der), 0, &ends_s), ERR_OK);
    real_certificate = buf_bytes(&der);
    sample_no_request(&fixture.f.sample);
    fixture.f.sample.edit = edit_certificate;
    sample_client_put(&fixture.f.command, &fixture.f.sample, 10, "edge");
    fixture_apply_command(&fixture);
    char *text = text_of(w, &f);
    EXPECT_LINE(text, "ringkeep_client_certificates_ending 0");
    free(text);
    fixture.f.sample.stamp_s = (uint64_t)ends_s - 86400; /* also sets the fixture's wall clock */
    text = text_of(w, &f);
    EXPECT_LINE(text, "ringkeep_client_certificates_ending 1");
    EXPECT_LINE(text, "ringkeep_client_certificate_seconds{client=\"edge\"} 86400");
    free(text);
    monitoring_close(w);
}

Test(metrics, a_member_without_a_cluster_exports_no_raft_metrics, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    struct monitoring *w = NULL;
    static struct monitoring_snapshot f;
    fixture_start(&fixture);
    fixture.fresh = true;
    cr_assert_eq(monitoring_open(&fixture.a, &w), ERR_OK);
    fixture_spin(&fixture);
    char *text = text_of(w, &f);
    EXPECT_LINE(text, "ringkeep_ready 0");
    cr_expect_null(strstr(text, "\nringkeep_raft_has_leader"));
    cr_expect_null(strstr(text, "\nringkeep_voters_spare"));
    free(text);
    monitoring_close(w);
}

Test(ready, the_readiness_check_names_what_is_missing, .timeout = 60)
{
    APPLIANCE_FIXTURE_SCOPED fixture;
    fixture_start(&fixture);
    cr_expect_str_eq(monitoring_unready(&fixture.a), "the client listener is not open yet");
    fixture.state = CORE_MEMBER;
    core_port_refresh(fixture.a.port, NULL, NULL);
    fixture_spin(&fixture);
    cr_expect_not_null(strstr(monitoring_unready(&fixture.a), "ringkeep cluster unseal"));
}

/* -- settings --------------------------------------------------------------------------------- */

static enum err read_monitoring_section(const char *lines,
                                        struct settings *s,
                                        char *error,
                                        size_t size)
{
    char path[] = "/tmp/ringkeep-conf-XXXXXX";
    const int fd = mkstemp(path);
    assert(fd >= 0);
    (void)dprintf(fd,
                  "[member]\nname = m1\nclient = 127.0.0.1:1\npeer = 127.0.0.1:2\nadmin = "
                  "127.0.0.1:3\n[monitoring]\n%s",
                  lines);
    (void)close(fd);
    const enum err e = settings_read(path, s, error, size);
    (void)unlink(path);
    return e;
}

Test(monitoring_settings, a_non_loopback_listener_requires_authentication, .timeout = 60)
{
    static const struct {
        const char *lines;
        enum err is;
    } rows[] = {
        { "", ERR_OK },
        { "listen = 127.0.0.1:9410\n", ERR_OK },
        { "listen = 127.8.8.8:9410\n", ERR_OK },
        { "listen = [::1]:9410\n", ERR_OK },
        { "listen = 0.0.0.0:9410\n", ERR_CONFIG },
        { "listen = [::]:9410\n", ERR_CONFIG },
        { "listen = 192.0.2.1:9410\n", ERR_CONFIG },
        { "listen = 192.0.2.1:9410\ntoken = t\n", ERR_OK },
        { "listen = 192.0.2.1:9410\nclients = ca.crt\n", ERR_OK },
        { "listen = localhost:9410\n", ERR_CONFIG },
        { "listen = 9410\n", ERR_CONFIG },
        { "listen = 127.0.0.1:9410\n[watch]\ntoken = t\n", ERR_CONFIG },
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct settings s;
        char error[256] = "";
        cr_expect_eq(read_monitoring_section(rows[i].lines, &s, error, sizeof error), rows[i].is,
                     "%s%s", rows[i].lines, error);
        cr_expect_eq(error[0] == '\0', rows[i].is == ERR_OK, "%s", rows[i].lines);
    }
}

Test(monitoring_settings, a_configured_client_ca_must_be_a_readable_certificate, .timeout = 60)
{
    static struct settings s;
    char directory[] = "/tmp/ringkeep-watch-XXXXXX", key[64], cert[64];
    cr_assert_not_null(mkdtemp(directory));
    (void)snprintf(key, sizeof key, "%s/server.key", directory);
    (void)snprintf(cert, sizeof cert, "%s/server.crt", directory);
    cr_expect(web_client_ca_is_valid(&s, WEB_MONITORING), "without the setting none is needed");
    (void)snprintf(s.monitoring_clients, sizeof s.monitoring_clients, "%s/nothing", directory);
    cr_expect_not(web_client_ca_is_valid(&s, WEB_MONITORING));
    cr_assert_eq(x509_make_identity(key, cert, "m1"), ERR_OK);
    (void)snprintf(s.monitoring_clients, sizeof s.monitoring_clients, "%s", key);
    cr_expect_not(web_client_ca_is_valid(&s, WEB_MONITORING), "a key is no certificate");
    (void)snprintf(s.monitoring_clients, sizeof s.monitoring_clients, "%s", cert);
    cr_expect(web_client_ca_is_valid(&s, WEB_MONITORING));
    cr_assert(unlink(key) == 0 && unlink(cert) == 0 && rmdir(directory) == 0);
}
