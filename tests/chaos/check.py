#!/usr/bin/env python3
# SPDX-License-Identifier: Apache-2.0
"""check.py DIR [CLIENT..]: checks the record of a `make chaos` run (history/*, scan.*, objects.*, events). Reports
violations and exits 1 if there are any. Writes history.json for porcupine, and the run's last lines to `last`.
CLIENT lists the clients of the strict keyring."""
import bisect
import collections
import glob
import json
import os
import sys

WRITES = ("create", "set", "destroy")
MAX_PRINTED = 10  # per kind of violation


def read(pattern):
    for path in sorted(glob.glob(pattern)):
        with open(path, encoding="ascii") as f:
            for line in f:
                yield json.loads(line)


class Run:
    def __init__(self, directory, strict):
        self.dir, self.strict = directory, strict
        self.calls = sorted(read(f"{directory}/history/*"), key=lambda c: c["s"])
        self.scan = list(read(f"{directory}/scan.*"))
        self.events = list(read(f"{directory}/events"))
        self.wrong = collections.Counter()
        self.by_object = collections.defaultdict(list)
        for c in self.calls:
            if c["o"]:
                self.by_object[c["o"]].append(c)

    def violation(self, kind, text):
        self.wrong[kind] += 1
        if self.wrong[kind] <= MAX_PRINTED:
            print(f"error: {kind}: {text}")

    # -- each object -------------------------------------------------------------------

    def check_presence(self, seen):
        """Checks that every acknowledged creation and destruction is reflected in the final scan."""
        for label, calls in self.by_object.items():
            created = [c for c in calls if c["op"] == "create"]
            destroyed = [c for c in calls if c["op"] == "destroy" and c["r"] in ("ok", "maybe")]
            if created and created[0]["r"] == "ok" and not destroyed and label not in seen:
                self.violation("lost", f"{label} was created and is not there")
            if any(c["r"] == "ok" for c in destroyed) and label in seen:
                self.violation("lost", f"{label} was destroyed and is there")

    def check_value(self, label, rows):
        """Checks that the final value was not written before another acknowledged change began."""
        sets = [c for c in self.by_object[label] if c["op"] == "set" and c["r"] in ("ok", "maybe")]
        latest = max((c["s"] for c in sets if c["r"] == "ok"), default=0)
        allowed = {c["v"] for c in sets if c["r"] == "maybe" or c["f"] > latest}
        if not any(c["r"] == "ok" for c in sets):
            allowed.add(0)
        if rows[0]["v"] not in allowed:
            self.violation("lost", f"{label} has the value {rows[0]['v']}, which an acknowledged change has replaced")

    def check_scan(self):
        seen = collections.defaultdict(list)
        for row in self.scan:
            if row["op"] == "scan":
                seen[row["o"]].append(row)
        if sum(r["op"] == "scanned" and r["r"] == "ok" for r in self.scan) < 2:
            self.violation("unread", "a keyring could not be listed, so nothing is known of its objects")
            return {}
        for label, rows in seen.items():
            if len(rows) > 1:
                self.violation("duplicates", f"{label} is there {len(rows)} times")
            if label not in self.by_object:
                self.violation("duplicates", f"{label} is there and was never made")
            self.check_value(label, rows)
        self.check_presence(seen)
        return seen

    def check_members(self):
        """Checks that each member's store reflects the acknowledged writes, and that all stores hold the same ids."""
        alive, dead = set(), set()
        for label, calls in self.by_object.items():
            created = [c for c in calls if c["op"] == "create" and c["r"] == "ok"]
            ends = [c["r"] for c in calls if c["op"] == "destroy" and c["r"] != "none"]
            if created and not ends:
                alive.add(created[0]["id"])
            if created and "ok" in ends:
                dead.add(created[0]["id"])
        stores = collections.defaultdict(set)
        for path in glob.glob(f"{self.dir}/objects.*"):
            with open(path, encoding="ascii") as f:
                reply = json.load(f)
            if "rows" not in reply:
                self.violation("unread", f"{os.path.basename(path)}: {reply}")
                continue
            ids = [r["id"] for r in reply["rows"]]
            if len(set(ids)) != len(ids):
                self.violation("duplicates", f"an id stands twice in {os.path.basename(path)}")
            stores[path.split(".")[-2]].update(ids)
        for member, ids in sorted(stores.items()):
            for missing in alive - ids:
                self.violation("lost", f"{member} has no {missing}")
            for back in dead & ids:
                self.violation("lost", f"{member} still has {back}")
        if len({frozenset(ids) for ids in stores.values()}) > 1:
            self.violation("differ", "the members hold different objects")

    def check_uses(self):
        """Checks that no client uses a key after learning of its destruction. In the strict keyring, no client
        may use it once the destruction is acknowledged; in the other keyring, late uses are only counted."""
        late = strict = 0
        for label, calls in self.by_object.items():
            destroyed = [c for c in calls if c["op"] == "destroy" and c["r"] in ("ok", "none")]
            told = {c["p"]: min(d["f"] for d in destroyed if d["p"] == c["p"]) for c in destroyed}
            acknowledged = min((c["f"] for c in destroyed if c["r"] == "ok"), default=None)
            for c in calls:
                if c["op"] in ("use", "sign") and c["r"] == "wrong":
                    self.violation("signatures", f"{label}: one does not verify")
                if c["op"] != "use":
                    continue
                after = acknowledged is not None and c["s"] > acknowledged
                used = c["r"] in ("ok", "wrong")
                strict += after and c["p"] in self.strict
                if used and c["p"] in told and c["s"] > told[c["p"]]:
                    self.violation("stale", f"{c['p']} used {label} after it destroyed it")
                elif used and after and c["p"] in self.strict:
                    self.violation("stale", f"{c['p']} used {label} of the strict keyring after its destruction was acknowledged")
                late += used and after
        return late, strict

    # -- gaps ------------------------------------------------------------------------------

    def gaps(self):
        ends = sorted(c["f"] for c in self.calls if c["op"] in WRITES and c["r"] == "ok")
        longest = max((b - a for a, b in zip(ends, ends[1:])), default=0)
        after = []
        begun = sorted((c["s"], c["f"]) for c in self.calls if c["op"] in WRITES and c["r"] == "ok")
        starts = [s for s, _ in begun]
        for e in self.events:
            if e["kind"] == "kill leader" and "failed" not in e:
                rest = [f for _, f in begun[bisect.bisect(starts, e["s"]):]]
                before = [f for _, f in begun if f > e["b"]]
                if rest and before:
                    after.append(min(rest) - e["s"])
        return longest // 10**6, sorted(a // 10**6 for a in after)

    def is_sign(self, strict):
        return lambda c: c["op"] == "sign" and c["r"] == "ok" and (c["p"] in self.strict) == strict

    def sign_line(self, keyring, strict):
        own = collections.defaultdict(list)
        for c in filter(self.is_sign(strict), self.calls):
            own[c["p"]].append(c["f"])
        waits = [(b - a) // 10**6 for f in own.values() for a, b in zip(f, f[1:])]
        return f"longest signing gap with {keyring} {max(waits, default=0)} ms; {sum(w > 200 for w in waits)} of {len(waits)} over 200 ms"

    def by_fault(self, gaps):
        """Formats the longest (start, end) gap for each kind of fault that was active or had just ended."""
        found = collections.Counter()
        for start, end in gaps:
            kinds = {e["kind"] for e in self.events if e["kind"] != "heal" and e["s"] < end and e["s"] + (e["seconds"] + 2) * 10**9 > start}
            for kind in kinds or {"none"}:
                found[kind] = max(found[kind], (end - start) // 10**6)
        return ", ".join(f"{k} {v}" for k, v in found.most_common()) or "none"

    def long_gaps(self, chosen, min_ms):
        """Returns the (start, end) intervals over min_ms between one client's consecutive successes."""
        last, found = {}, []
        for c in sorted((c for c in self.calls if chosen(c)), key=lambda c: c["f"]):
            if c["p"] in last and c["f"] - last[c["p"]] > min_ms * 10**6:
                found.append((last[c["p"]], c["f"]))
            last[c["p"]] = c["f"]
        return found

    def last_lines(self, late, strict):
        done = collections.Counter(e["kind"] for e in self.events if e["kind"] != "heal" and "failed" not in e)
        writes = sum(c["op"] in WRITES and c["r"] == "ok" for c in self.calls)
        maybe = sum(c["op"] in WRITES and c["r"] == "maybe" for c in self.calls)
        longest, after = self.gaps()
        p = lambda list_, part: list_[min(len(list_) - 1, int(len(list_) * part))] if list_ else 0
        errors = collections.Counter(c["e"] for c in self.calls if c["r"] in ("fail", "maybe"))
        failed = ", ".join(f"{n} times error {e}" for e, n in errors.most_common())
        return [
            f"calls {len(self.calls)}, of which the client was told an error {sum(errors.values())}" + (f": {failed}" if failed else ""),
            f"fault kinds {len(done)}, events {sum(done.values())}: " + ", ".join(f"{k} {n}" for k, n in sorted(done.items())),
            f"acknowledged writes {writes}, outcome unknown {maybe}, lost {self.wrong['lost']}, duplicates {self.wrong['duplicates']}",
            f"stale uses {self.wrong['stale']}, of {strict} that were asked for in the strict keyring after a destruction was acknowledged "
            f"(late uses in the other by clients that were not told: {late})",
            f"signatures {sum(c['op'] == 'sign' and c['r'] == 'ok' for c in self.calls)}, that do not verify {self.wrong['signatures']}",
            "write gaps of a client over 1000 ms, longest by the faults around them: " + self.by_fault(self.long_gaps(lambda c: c["op"] in WRITES and c["r"] == "ok", 1000)),
            "signing gaps over 200 ms, longest by the faults around them: " + self.by_fault(self.long_gaps(self.is_sign(False), 200)),
            "the same with keys of the strict keyring, which need a majority: " + self.by_fault(self.long_gaps(self.is_sign(True), 200)),
            f"longest write gap {longest} ms; after a leader's death {len(after)} times, median {p(after, 0.5)} ms, p99 {p(after, 0.99)} ms, longest {p(after, 1)} ms",
            self.sign_line("keys of the strict keyring", True),
            self.sign_line("other keys", False),
        ]


def main():
    run = Run(sys.argv[1], sys.argv[2:])
    seen = run.check_scan()
    run.check_members()
    late, strict = run.check_uses()
    writes = sum(c["op"] in WRITES and c["r"] == "ok" for c in run.calls)
    if writes < 100:
        run.violation("idle", f"only {writes} writes were acknowledged")
    end = max((c["f"] for c in run.calls), default=0) + 1
    with open(f"{run.dir}/history.json", "w", encoding="ascii") as out:
        for label, calls in run.by_object.items():
            row = seen.get(label)
            calls = [c for c in calls if c["op"] in WRITES + ("get", "use") and c["r"] not in ("fail", "no") and not c.get("weak")]
            if any(c["op"] == "create" for c in calls) and not run.wrong["unread"]:
                calls.append({"op": "get", "o": label, "v": row[0]["v"] if row else 0, "r": "ok" if row else "none", "s": end, "f": end + 1})
                for c in calls:
                    out.write(json.dumps({k: c[k] for k in ("op", "o", "v", "r", "s", "f")}) + "\n")
    with open(f"{run.dir}/last", "w", encoding="ascii") as out:
        out.write("\n".join(run.last_lines(late, strict)) + "\n")
    sys.exit(1 if run.wrong else 0)


main()
