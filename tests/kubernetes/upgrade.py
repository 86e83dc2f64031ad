# SPDX-License-Identifier: Apache-2.0
"""Checks `helm upgrade` from the chart of the last release. It needs no containers: the Job's script runs with a fake curl."""
import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

REPO = Path(__file__).resolve().parents[2]
CHART, RENDER = REPO / "deploy/helm", REPO / "build/go/render"
RELEASED, RELEASE = re.findall(r"^LAST_RELEASE=(\w+) # (.*)", (REPO / "tests/lib/release_build.sh").read_text(), re.M)[0]
VALUES = {"image": {"repository": "localhost/ringkeep"}, "example": {"enabled": True}}
IMMUTABLE = {"StatefulSet": ["selector", "serviceName", "podManagementPolicy", "volumeClaimTemplates"], "Deployment": ["selector"],
             "Service": ["clusterIP", "ipFamilies"], "Job": ["template", "podFailurePolicy"]}
SET = "StatefulSet", "hsm"
CURL = r"""curl() {
    printf '%s\n' "$@" >>calls
    case ${*: -1} in
    */metrics) cat metrics && return ;;
    */statefulsets/hsm) cp set response ;;
    */pods\?*) cp list response ;;
    *) return 1 ;;
    esac
    echo 200
}
"""


def output(*command, given=None):
    return subprocess.check_output(command, input=json.dumps(given).encode())


def render(chart, revision, **more):
    text = output(RENDER, chart, "hsm", "ringkeep", str(revision), given={**VALUES, **more})
    return {(o["kind"], o["metadata"]["name"]): o for o in json.loads(text)}


class Upgrade(unittest.TestCase):
    def setUp(self):
        self.work = Path(self.enterContext(tempfile.TemporaryDirectory()))
        subprocess.run(["tar", "-xC", self.work], input=output("git", "-C", REPO, "archive", RELEASED, "deploy/helm"), check=True)
        self.old = render(self.work / "deploy/helm", 1)
        self.new = render(CHART, 2)

    def run_job(self, script, **answers):
        files = next(o["data"] for o in self.new.values() if script in o.get("data", {}))
        for name, text in {**files, **answers, "token": "t"}.items():
            (self.work / name).write_text(re.sub(r"/tmp|/config|/monitoring|/var/run/\S+", str(self.work), text))
        env = {"RELEASE": "hsm", "NAMESPACE": "ringkeep", "DOMAIN": "invalid", "WAIT_SECONDS": "0", "PATH": os.environ["PATH"],
               "KUBERNETES_SERVICE_HOST": "api.invalid", "KUBERNETES_SERVICE_PORT": "443"}
        return subprocess.run(["bash", "-c", f"{CURL}. ./{script}"], cwd=self.work, env=env, capture_output=True, text=True, timeout=120)

    def test_no_immutable_field_changes(self):
        for key in self.old.keys() & self.new.keys():
            self.assertEqual(self.old[key].get("roleRef"), self.new[key].get("roleRef"))
            for field in IMMUTABLE.get(key[0], []):
                self.assertEqual(self.old[key]["spec"].get(field), self.new[key]["spec"].get(field), (key, field))
        self.assertEqual({name[:12] for _, name in self.old.keys() - self.new.keys()}, {"hsm-setup-1-", "hsm-rollout-"})

    def test_the_old_values_can_be_reused(self):
        chart = shutil.copytree(CHART, self.work / "reused")
        shutil.copy(self.work / "deploy/helm/values.yaml", chart)
        self.assertEqual(render(chart, 2)[SET], self.new[SET])

    def test_the_grace_period_is_declared_only_if_it_is_given(self):
        for setup, expected in ({}, []), ({"keyGraceDays": 0}, ["0"]), ({"keyGraceDays": 7}, ["7"]):
            text = "".join(o.get("data", {}).get("cluster.conf", "") for o in render(CHART, 2, setup=setup).values())
            self.assertEqual(re.findall(r"^key_grace_days = (.*)", text.split("[member ")[0], re.M), expected)

    def test_a_held_cluster_gets_the_old_image_with_its_old_settings(self):
        def settings(objects):
            return sorted((name, text) for o in objects.values() for name, text in o.get("data", {}).items() if name.endswith(".conf"))
        back = render(CHART, 3, image={**VALUES["image"], "tag": RELEASE})
        self.assertEqual(settings(back), settings(self.old))
        old, new = (objects[SET]["spec"]["template"]["spec"] for objects in (self.old, back))
        old["containers"][-1]["command"][2] = "unseal"  # 1.0.0 has both names of this command
        for pod in old, new:  # what unsealing has gained, which the step `rollback` of scenario.py runs with the old image
            pod["volumes"] = [v for v in pod["volumes"] if not re.match("unseal|password", v["name"])]
            for container in pod["containers"]:
                container["env"] = [e for e in container["env"] if e["name"] != "RINGKEEP_UNSEAL_CONF"]
                container["volumeMounts"] = [m for m in container["volumeMounts"] if not re.match("unseal|password", m["name"])]
        self.assertEqual(new, old)
        metrics = output("git", "-C", REPO, "show", f"{RELEASED}:appliance/monitoring/metric.def").decode()
        for metric in re.findall(r"ringkeep_\w+", (CHART / "scripts/rollout.sh").read_text()):
            self.assertIn(f"VALUE({metric},", metrics)

    def test_no_member_is_restarted_while_another_is_damaged(self):
        status = {"metadata": {}, "spec": {"replicas": 3}, "status": {"updateRevision": "new"}}
        pods = [{"metadata": {"name": f"hsm-{i}", "uid": "u"}, "status": {"conditions": [{"type": "Ready", "status": "True"}]}} for i in range(3)]
        for spare, damaged, end in (1, 1, "hsm-1 has a damaged store"), (0, 0, "hsm-1 reports no spare voter"), (1, 0, "cannot reach"):
            job = self.run_job("rollout.sh", set=json.dumps(status), list=json.dumps({"items": pods}),
                               metrics=f"ringkeep_voters_spare {spare}\nringkeep_state_damaged {damaged}\n")
            self.assertIn(end, job.stderr)
            self.assertEqual("hsm-2/eviction" in (self.work / "calls").read_text(), spare > damaged)


unittest.main()
