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
CHOSEN = 'instance=~"$member"'
WIDTH, HEIGHT = 8, 7
FIRST = [  # the overview panels: title, unit, expression, legend
    ("Members serving", "short", f"sum(ringkeep_ready{{{CHOSEN}}})", "members"),
    ("Spare voters", "short", f"min(ringkeep_voters_spare{{{CHOSEN}}})", "voters"),
    ("Alerts", "short", 'sum by (alertname) (ALERTS{alertname=~"Ringkeep.*",alertstate="firing"})', "{{alertname}}"),
    ("Requests per second", "reqps", f"sum by (kind) (rate(ringkeep_requests_total{{{CHOSEN}}}[$__rate_interval]))", "{{kind}}"),
    ("Failed requests per second", "reqps",
     f'sum by (kind, result) (rate(ringkeep_requests_total{{{CHOSEN},result!="ok"}}[$__rate_interval]))', "{{kind}} {{result}}"),
    ("Request latency, 99th percentile", "s",
     f"histogram_quantile(0.99, sum by (kind, le) (rate(ringkeep_request_duration_seconds_bucket{{{CHOSEN}}}[$__rate_interval])))", "{{kind}}"),
]


def unit(name):
    return next((u for end, u in (("_seconds", "s"), ("_bytes", "bytes"), ("_seconds_total", "s")) if name.endswith(end)), "short")


def panel(number, position, title, unit_name, query, legend, text=""):
    return {"id": number, "type": "timeseries", "title": title, "description": text, "datasource": SOURCE,
            "gridPos": {"h": HEIGHT, "w": WIDTH, "x": position % 3 * WIDTH, "y": position // 3 * HEIGHT},
            "fieldConfig": {"defaults": {"unit": unit_name}, "overrides": []},
            "targets": [{"refId": "A", "datasource": SOURCE, "expr": query, "legendFormat": legend}]}


def metric_panel(number, position, m):
    legend = " ".join(["{{instance}}", *(f"{{{{{label}}}}}" for label in m["labels"])])
    chosen = CHOSEN if m["job"] == "ringkeep" else 'instance=~"$gateway"'
    query = f"{m['name']}{{{chosen}}}"
    if m["kind"] == "COUNTER":
        query = f"rate({query}[$__rate_interval])"
    return panel(number, position, m["name"], unit(m["name"]), query, legend, m["help"])


def dashboard(groups):
    panels = [panel(i + 1, i, *row) for i, row in enumerate(FIRST)]
    number, y = len(FIRST) + 1, 2 * HEIGHT
    for heading, metrics in groups:
        inner = [m for m in metrics if m["kind"] != "HISTOGRAM"]
        row = {"id": number, "type": "row", "title": heading, "collapsed": True, "gridPos": {"h": 1, "w": 24, "x": 0, "y": y},
               "panels": [metric_panel(number + 1 + i, i, m) for i, m in enumerate(inner)]}
        for one in row["panels"]:
            one["gridPos"]["y"] += y + 1
        panels.append(row)
        number, y = number + 1 + len(inner), y + 1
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
    def all_panels(panels):
        for p in panels:
            yield from all_panels(p["panels"]) if "panels" in p else [p]
    yield "groups:\n  - name: dashboard\n    rules:\n"
    for p in all_panels(json.loads("".join(dashboard(groups)))["panels"]):
        query = p["targets"][0]["expr"].replace("$__rate_interval", "5m").replace("$member", ".*").replace("$gateway", ".*")
        yield f"      - record: panel:{p['id']}\n        expr: {json.dumps(query)}\n"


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
