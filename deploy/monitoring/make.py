#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""Generates the alert rules and their test, the dashboard, the MIB and the metric and alert references from
appliance/monitoring/metric.def and gateway/common/metric.def.

make.py            writes the files
make.py --check    exits 1 if a file is out of date
make.py --queries  prints the dashboard's queries as rules, for promtool
"""
import json
import re
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
SOURCES = {"ringkeep": "appliance/monitoring/metric.def", "ringkeep-gateway": "gateway/common/metric.def"}  # by Prometheus job
METRICS_PAGE = HERE.parents[1] / "docs/reference/metrics.md"
ALERTS_PAGE = HERE.parents[1] / "docs/reference/alerts.md"
RUNBOOK = HERE.parents[1] / "docs/operations/troubleshooting.md"
MADE = "from the metric.def tables by deploy/monitoring/make.py"
RISES_MINUTES = 10
SIGNS = {"ABOVE": ">", "BELOW": "<", "RISES": ">"}


def arguments(text):
    """Splits a row into its arguments, ignoring commas inside quotes or parentheses."""
    parts, depth, quoted, part = [], 0, False, ""
    for i, c in enumerate(text):
        quoted ^= c == '"' and text[i - 1] != "\\"
        depth += 0 if quoted else (c == "(") - (c == ")")
        if c == "," and not quoted and depth == 0:
            parts, part = [*parts, part], ""
        else:
            part += c
    return [p.strip().strip('"') for p in [*parts, part]]


def read():
    """Parses metric.def into groups of metrics with their headings, and a list of alerts."""
    groups, alerts = [], []
    for job, line in ((job, line) for job, path in SOURCES.items() for line in (HERE.parents[1] / path).read_text().splitlines()):
        if heading := re.fullmatch(r"/\* (.*) \*/", line):
            groups.append((heading[1], []))
        elif row := re.fullmatch(r"(VALUE|SERIES|ALERT)\((.*)\)", line):
            fields = arguments(row[2])
            if row[1] == "VALUE":
                name, kind, number, _, text = fields
                groups[-1][1].append({"name": name, "kind": kind, "object": int(number), "labels": [], "help": text, "job": job})
            elif row[1] == "SERIES":
                name, kind, labels, _, text = fields
                groups[-1][1].append({"name": name, "kind": kind, "object": 0, "labels": re.findall(r"\w+", labels), "help": text, "job": job})
            else:
                alerts.append(dict(zip(("name", "severity", "metric", "test", "bound", "seconds", "text"), fields), job=job))
    by_member = {m["name"] for _, metrics in groups for m in metrics if m["labels"] == ["member"]}
    counters = {m["name"] for _, metrics in groups for m in metrics if m["kind"] == "COUNTER"}
    for alert in alerts:
        # increase() takes any fall of a gauge for a restart, and a counter stays above a bound for good.
        if (alert["test"] == "RISES") != (alert["metric"] in counters):
            sys.exit(f"{alert['name']}: use RISES for a counter, and ABOVE or BELOW for a gauge")
        alert["by_member"] = alert["metric"] in by_member
    return [(heading, metrics) for heading, metrics in groups if metrics], sorted(alerts, key=lambda a: a["severity"] != "CRITICAL")


# -- alert rules ---------------------------------------------------------------------------


def expression(alert):
    metric = f'up{{job="{alert["job"]}"}}' if alert["metric"] == "up" else alert["metric"]
    if alert["test"] == "RISES":
        metric = f"increase({metric}[{RISES_MINUTES}m])"
    return f"{metric} {SIGNS[alert['test']]} {alert['bound']}"


def runbook(alert):
    return f"{RUNBOOK.name}#{alert['name'].lower()}"


def summary(alert, instance, member):
    return f"{instance}: {alert['text']}" + (f" ({member})" if alert["by_member"] else "")


def rules(alerts):
    yield f"# SPDX-License-Identifier: Apache-2.0\n# Generated {MADE}.\n"
    yield '# The members are scraped as the job "ringkeep", and the gateways as "ringkeep-gateway".\n'
    yield "groups:\n  - name: ringkeep\n    rules:\n"
    for a in alerts:
        yield f"      - alert: {a['name']}\n        expr: {expression(a)}\n        for: {a['seconds']}s\n"
        yield f"        labels: {{ severity: {a['severity'].lower()} }}\n        annotations:\n"
        text = summary(a, "{{ $labels.instance }}", "{{ $labels.member }}")
        yield f"          summary: \"{text}\"\n          runbook: {runbook(a)}\n"


GOOD_MINUTES = 20


def test_series(alert):
    """A test series with one value per minute: first exactly at the threshold, then beyond it."""
    bound, minutes = int(alert["bound"]), 200 + int(alert["seconds"]) // 60
    if alert["test"] == "RISES":
        return f"0x{GOOD_MINUTES} {bound + 1}+{bound + 1}x{minutes}"
    return f"{bound}x{GOOD_MINUTES} {bound + (1 if alert['test'] == 'ABOVE' else -1)}x{minutes}"


def rules_test(alerts):
    yield f"# SPDX-License-Identifier: Apache-2.0\n# Generated {MADE}: promtool test rules alerts_test.yml\n"
    yield "rule_files: [alerts.yml]\nevaluation_interval: 1m\ntests:\n"
    for a in alerts:
        begins, lasts = GOOD_MINUTES + 1, -(-int(a["seconds"]) // 60)
        labels = f'job="{a["job"]}",instance="m1:9410"' + (',member="m3"' if a["by_member"] else "")
        member = ", member: m3" if a["by_member"] else ""
        yield f"  - interval: 1m\n    input_series:\n      - series: '{a['metric']}{{{labels}}}'\n        values: {test_series(a)}\n"
        yield f"    alert_rule_test:\n      - {{ eval_time: {GOOD_MINUTES}m, alertname: {a['name']}, exp_alerts: [] }}\n"
        if lasts > 0:
            yield f"      - {{ eval_time: {begins + lasts - 1}m, alertname: {a['name']}, exp_alerts: [] }}\n"
        yield f"      - eval_time: {begins + lasts + 1}m\n        alertname: {a['name']}\n        exp_alerts:\n"
        yield f"          - exp_labels: {{ severity: {a['severity'].lower()}, job: {a['job']}, instance: \"m1:9410\"{member} }}\n"
        yield f"            exp_annotations: {{ summary: \"{summary(a, 'm1:9410', 'm3')}\", runbook: \"{runbook(a)}\" }}\n"


# -- dashboard -------------------------------------------------------------------------------

SOURCE = {"type": "prometheus", "uid": "${source}"}
MEMBER, GATEWAY = 'instance=~"$member"', 'instance=~"$gateway"'
WIDTH, HEIGHT = 8, 8


def rate(metric, by, *filters):
    return f"sum by ({by}) (rate({metric}{{{','.join(filters)}}}[$__rate_interval]))"


def slowest(metric, by, *filters):
    return f"histogram_quantile(0.99, {rate(metric + '_bucket', by + ', le', *filters)})"


PANELS = [  # title, description, unit, {legend: query}
    ("Is anything wrong?", "The alerts that are firing. The troubleshooting page has a section for each.", "short",
     {"{{alertname}}": 'sum by (alertname) (ALERTS{alertname=~"Ringkeep.*",alertstate="firing"})'}),
    ("How many members and gateways serve?", "Members that accept clients, and gateways whose health check passes.", "short",
     {"members": f"sum(ringkeep_ready{{{MEMBER}}})", "gateways": f"sum(ringkeep_gateway_healthy{{{GATEWAY}}})"}),
    ("How many more voters may fail?", "At 0, the next failure stops writes. Below 0, they have stopped.", "short",
     {"spare voters": f"min(ringkeep_voters_spare{{{MEMBER}}})"}),
    ("How busy is each member?", "Requests of clients, including gateways.", "reqps",
     {"{{instance}}": rate("ringkeep_requests_total", "instance", MEMBER)}),
    ("Which requests fail at the members?", "Failed requests by kind and error.", "reqps",
     {"{{kind}} {{result}}": rate("ringkeep_requests_total", "kind, result", MEMBER, 'result!="ok"')}),
    ("How slow are the members?", "99% of the requests take less than this.", "s",
     {"{{instance}} {{kind}}": slowest("ringkeep_request_duration_seconds", "instance, kind", MEMBER)}),
    ("What do the gateways serve?", "Requests by protocol and operation.", "reqps",
     {"{{protocol}} {{operation}}": rate("ringkeep_gateway_requests_total", "protocol, operation", GATEWAY)}),
    ("Which requests fail at the gateways?", "The status is that of HTTP, KMIP or gRPC. The access log names the callers.", "reqps",
     {"{{protocol}} {{operation}} {{status}}":
      rate("ringkeep_gateway_requests_total", "protocol, operation, status", GATEWAY, 'status!~"0|200|204"')}),
    ("How slow are the gateways?", "99% of the requests take less than this, apart from those refused with status 429.", "s",
     {"{{protocol}} {{operation}}": slowest("ringkeep_gateway_request_duration_seconds", "protocol, operation", GATEWAY, 'status!="429"')}),
    ("Who is being limited?", "The ten quotas that refuse the most requests, and the gateways' own limits.", "reqps",
     {"quota {{quota}}": "topk(10, " + rate("ringkeep_gateway_quota_requests_total", "quota", GATEWAY, 'result="refused"') + " > 0)",
      "limit {{limit}}": rate("ringkeep_gateway_limits_reached_total", "limit", GATEWAY) + " > 0"}),
    ("Where does work queue up?", "Calls in a member's core, writes that wait for a majority, and entries that a member has yet to apply.", "short",
     {"{{instance}} core": f"ringkeep_core_calls_waiting{{{MEMBER}}}", "{{instance}} writes": f"ringkeep_raft_proposals_waiting{{{MEMBER}}}",
      "{{instance}} behind": f"ringkeep_raft_lag_entries{{{MEMBER}}}"}),
    ("What is filling up?", "A full store refuses new keys, a full audit log blocks changes, and a gateway without memory answers 503.", "percent",
     {"{{instance}} store": f"100 * ringkeep_store_bytes{{{MEMBER}}} / ringkeep_store_limit_bytes{{{MEMBER}}}",
      "{{instance}} audit log": f"ringkeep_audit_full_percent{{{MEMBER}}}",
      "{{instance}} gateway memory": f"100 * ringkeep_gateway_memory_used_bytes{{{GATEWAY}}} / ringkeep_gateway_memory_limit_bytes{{{GATEWAY}}}"}),
    ("How much disk space is left?", "A member whose disk is full refuses writes.", "bytes",
     {"{{instance}}": f"ringkeep_disk_free_bytes{{{MEMBER}}}"}),
    ("How old is the newest backup?", "The age of the newest backup, and of the last restore drill, on any member.", "s",
     {"backup": f"min(ringkeep_backup_age_seconds{{{MEMBER}}})", "drill": f"min(ringkeep_backup_drill_age_seconds{{{MEMBER}}})"}),
]


def check_names(groups, title, legend, query):
    """Exits unless the query's metrics exist, and have the labels that it and its legend use."""
    known = {m["name"]: m["labels"] for _, metrics in groups for m in metrics if m["kind"] != "HISTOGRAM"}
    known |= {m["name"] + "_bucket": [*m["labels"], "le"] for _, metrics in groups for m in metrics if m["kind"] == "HISTOGRAM"}
    known["ALERTS"] = ["alertname", "alertstate"]
    grouped = re.findall(r"\w+", " ".join(re.findall(r"by \((.*?)\)", query)))
    labels = {*grouped, *re.findall(r'(\w+)[=!]=?~?"', query), *re.findall(r"\{\{(\w+)", legend)} - {"instance"}
    for name in re.findall(r"\b[A-Za-z]\w*\b(?! *\()", re.sub(r"\{.*?\}|\[.*?\]|by \(.*?\)", "", query)):
        if name not in known:
            sys.exit(f"the panel '{title}' uses the unknown metric {name}")
        if missing := labels - set(known[name]):
            sys.exit(f"the panel '{title}' uses the label {min(missing)}, which {name} lacks")


def panel(position, title, text, unit, targets):
    return {"id": position + 1, "type": "timeseries", "title": title, "description": text, "datasource": SOURCE,
            "gridPos": {"h": HEIGHT, "w": WIDTH, "x": position % 3 * WIDTH, "y": position // 3 * HEIGHT},
            "fieldConfig": {"defaults": {"unit": unit}, "overrides": []},
            "targets": [{"refId": chr(ord("A") + i), "datasource": SOURCE, "expr": query, "legendFormat": legend}
                        for i, (legend, query) in enumerate(targets.items())]}


def dashboard(groups):
    for title, _, _, targets in PANELS:
        for legend, query in targets.items():
            check_names(groups, title, legend, query)
    panels = [panel(i, *row) for i, row in enumerate(PANELS)]
    choices = [
        {"name": "source", "type": "datasource", "query": "prometheus", "label": "Source"},
        {"name": "member", "type": "query", "datasource": SOURCE, "query": "label_values(ringkeep_ready, instance)", "label": "Member",
         "refresh": 2, "includeAll": True, "multi": True, "allValue": ".*", "current": {"text": "All", "value": "$__all"}},
    ]
    choices.append({**choices[-1], "name": "gateway", "label": "Gateway", "query": "label_values(ringkeep_gateway_healthy, instance)"})
    made = {"title": "Ringkeep", "uid": "ringkeep", "tags": ["ringkeep"], "schemaVersion": 36, "editable": True, "refresh": "30s",
            "time": {"from": "now-6h", "to": "now"}, "templating": {"list": choices}, "panels": panels}
    yield json.dumps(made, indent=1) + "\n"


def queries(groups):
    """The dashboard's queries as rules, which promtool can check."""
    yield "groups:\n  - name: dashboard\n    rules:\n"
    for p in json.loads("".join(dashboard(groups)))["panels"]:
        for target in p["targets"]:
            query = target["expr"].replace("$__rate_interval", "5m").replace("$member", ".*").replace("$gateway", ".*")
            yield f"      - record: panel:{p['id']}{target['refId']}\n        expr: {json.dumps(query)}\n"


# -- MIB -------------------------------------------------------------------------------------

TYPES = {"GAUGE": "RingkeepGauge64", "COUNTER": "Counter64", "BALANCE": "Integer32"}
MIB_HEAD = """RINGKEEP-MIB DEFINITIONS ::= BEGIN

-- SPDX-License-Identifier: Apache-2.0
-- Generated {made}.
-- Debian ships net-snmp without the IETF modules. So this module imports only what every MIB
-- parser has built in, spells out its own root, and defines its own textual conventions.

IMPORTS
    MODULE-IDENTITY, OBJECT-TYPE, NOTIFICATION-TYPE, Counter64, Integer32 FROM SNMPv2-SMI
    TEXTUAL-CONVENTION FROM SNMPv2-TC
    MODULE-COMPLIANCE, OBJECT-GROUP, NOTIFICATION-GROUP FROM SNMPv2-CONF;

ringkeepMIB MODULE-IDENTITY
    LAST-UPDATED "202612280000Z"
    ORGANIZATION "Ringkeep"
    CONTACT-INFO "see README.md of Ringkeep"
    DESCRIPTION "Metrics and alerts of a Ringkeep cluster member. The module is located in the net-snmp playpen
        because the project has no enterprise number."
    REVISION "202612280000Z"
    DESCRIPTION "Rename the subtree of objects to ringkeepMIBObjects, define the textual conventions here,
        and add objects about backups. No object identifier changes."
    REVISION "202612210000Z"
    DESCRIPTION "Initial version."
    ::= {{ iso org(3) dod(6) internet(1) private(4) enterprises(1) netSnmp(8072)
          netSnmpExperimental(9999) netSnmpPlaypen(9999) 1792 }}

RingkeepText ::= TEXTUAL-CONVENTION
    DISPLAY-HINT "255a"
    STATUS current
    DESCRIPTION "Printable text, encoded like DisplayString."
    SYNTAX OCTET STRING (SIZE (0..255))

RingkeepBoolean ::= TEXTUAL-CONVENTION
    STATUS current
    DESCRIPTION "A boolean, encoded like TruthValue."
    SYNTAX INTEGER {{ true(1), false(2) }}

RingkeepGauge64 ::= TEXTUAL-CONVENTION
    DISPLAY-HINT "d"
    STATUS current
    DESCRIPTION "A 64-bit value that may rise and fall, encoded like CounterBasedGauge64."
    SYNTAX Counter64

ringkeepNotifications OBJECT IDENTIFIER ::= {{ ringkeepMIB 0 }}
ringkeepMIBObjects    OBJECT IDENTIFIER ::= {{ ringkeepMIB 1 }}
ringkeepConformance   OBJECT IDENTIFIER ::= {{ ringkeepMIB 2 }}
ringkeepValues        OBJECT IDENTIFIER ::= {{ ringkeepMIBObjects 1 }}
"""
TABLES = [  # each is (name, number, description, columns), and each column is (name, type, description)
    ("Member", 2, "The cluster's members, as seen by this member.", [
        ("Name", "RingkeepText (SIZE (1..64))", "Name of the member."),
        ("Alive", "RingkeepBoolean", "Whether this member hears from the named member."),
        ("AppliedIndex", "RingkeepGauge64", "Applied index last reported by the named member.")]),
    ("Alert", 3, "All alerts. docs/operations/troubleshooting.md says what to do about each.", [
        ("Name", "RingkeepText (SIZE (1..64))", "Name of the alert."),
        ("Severity", "RingkeepText", "critical: act at once; warning: act soon."),
        ("Text", "RingkeepText", "Description of the problem."),
        ("Raised", "RingkeepBoolean", "Whether the alert is firing.")]),
]


def camel(name):
    first, *rest = name.removeprefix("ringkeep_").split("_")
    return "ringkeep" + "".join(word.capitalize() for word in (first, *rest))


def object_type(name, syntax, access, text, oid, more=""):
    return (f"\n{name} OBJECT-TYPE\n    SYNTAX {syntax}\n    MAX-ACCESS {access}\n    STATUS current\n"
            f"    DESCRIPTION \"{text}\"\n{more}    ::= {{ {oid} }}\n")


def mib_table(word, number, text, columns):
    name = f"ringkeep{word}"
    yield object_type(f"{name}Table", f"SEQUENCE OF Ringkeep{word}Entry", "not-accessible", text, f"ringkeepMIBObjects {number}")
    entry = f"Ringkeep{word}Entry"
    yield object_type(f"{name}Entry", entry, "not-accessible", "One row.", f"{name}Table 1", f"    INDEX {{ {name}Name }}\n")
    fields = ",\n".join(f"    {name}{column} {syntax.split(' (')[0]}" for column, syntax, _ in columns)
    yield f"\n{entry} ::= SEQUENCE {{\n{fields}\n}}\n"
    for i, (column, syntax, about) in enumerate(columns):
        yield object_type(f"{name}{column}", syntax, "read-only" if i else "not-accessible", about, f"{name}Entry {i + 1}")


def mib(groups):
    values = [m for _, metrics in groups for m in metrics if m["object"]]
    shown = [camel(m["name"]) for m in values] + [f"ringkeep{t[0]}{c[0]}" for t in TABLES for c in t[3][1:]]
    yield MIB_HEAD.format(made=MADE)
    for m in values:
        yield object_type(camel(m["name"]), TYPES[m["kind"]], "read-only", m["help"], f"ringkeepValues {m['object']}")
    for table in TABLES:
        yield from mib_table(*table)
    traps = ("ringkeepAlertOn", "An alert started firing."), ("ringkeepAlertOff", "An alert was resolved.")
    for i, (name, text) in enumerate(traps):
        yield (f"\n{name} NOTIFICATION-TYPE\n    OBJECTS {{ ringkeepAlertSeverity, ringkeepAlertText }}\n    STATUS current\n"
               f"    DESCRIPTION \"{text}\"\n    ::= {{ ringkeepNotifications {i + 1} }}\n")
    yield ("\nringkeepGroup OBJECT-GROUP\n    OBJECTS {\n        " + ",\n        ".join(shown) + "\n    }\n    STATUS current\n"
           "    DESCRIPTION \"All objects.\"\n    ::= { ringkeepConformance 1 }\n")
    yield ("\nringkeepTraps NOTIFICATION-GROUP\n    NOTIFICATIONS { ringkeepAlertOn, ringkeepAlertOff }\n    STATUS current\n"
           "    DESCRIPTION \"All traps.\"\n    ::= { ringkeepConformance 2 }\n")
    yield ("\nringkeepCompliance MODULE-COMPLIANCE\n    STATUS current\n    DESCRIPTION \"All objects and traps are mandatory.\"\n    MODULE\n"
           "        MANDATORY-GROUPS { ringkeepGroup, ringkeepTraps }\n    ::= { ringkeepConformance 3 }\n\nEND\n")


# -- docs ------------------------------------------------------------------------------------


def metrics_page(groups):
    yield (f"# Metrics\n\n<!-- Generated {MADE}. -->\n\n"
           "Members and gateways serve these metrics at `/metrics`; see [Monitoring](../operations/monitoring.md) and [Alerts](alerts.md).\n"
           "Names that end in `_total` are counters, and the others are gauges unless noted. A metric is absent until it has a value.\n")
    for heading, metrics in groups:
        yield f"\n## {heading}\n\n|Metric|Meaning|\n|---|---|\n"
        for m in metrics:
            labels = "{" + ",".join(m["labels"]) + "}" if m["labels"] else ""
            yield f"|`{m['name']}{labels}`|{m['help']}{' Histogram.' if m['kind'] == 'HISTOGRAM' else ''}|\n"


def duration(seconds):
    return f"{seconds // 60}m" if seconds and seconds % 60 == 0 else f"{seconds}s"


def alerts_page(alerts):
    yield (f"# Alerts\n\n<!-- Generated {MADE}. -->\n\n"
           "These are the Prometheus rules in `alerts.yml`, most urgent first. Each name links to what to do about it.\n"
           "[Monitoring](../operations/monitoring.md) explains how to install them.\n\n"
           "|Alert|Severity|Condition|For|Meaning|\n|---|---|---|---|---|\n")
    advice = RUNBOOK.read_text()
    for a in alerts:
        if f"\n### {a['name']}\n" not in advice:
            sys.exit(f"{RUNBOOK.name} needs a section '### {a['name']}' that says what to do about the alert")
        yield (f"|[{a['name']}](../operations/{runbook(a)})|{a['severity'].lower()}|`{expression(a)}`"
               f"|{duration(int(a['seconds']))}|{a['text']}|\n")


def main():
    groups, alerts = read()
    if sys.argv[1:] == ["--queries"]:
        print("".join(queries(groups)), end="")
        return 0
    made = {HERE / "alerts.yml": rules(alerts), HERE / "alerts_test.yml": rules_test(alerts),
            HERE / "dashboard.json": dashboard(groups), HERE / "RINGKEEP-MIB.txt": mib(groups),
            METRICS_PAGE: metrics_page(groups), ALERTS_PAGE: alerts_page(alerts)}
    differs = 0
    for path, parts in made.items():
        text = "".join(parts)
        if sys.argv[1:] != ["--check"]:
            path.write_text(text)
        elif not path.exists() or path.read_text() != text:
            print(f"{path.relative_to(HERE.parents[1])} is out of date: run deploy/monitoring/make.py")
            differs = 1
    return differs


if __name__ == "__main__":
    sys.exit(main())
