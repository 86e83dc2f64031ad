# SPDX-License-Identifier: Apache-2.0
"""Imitates the controller of the members' StatefulSet, and the API's view of its pods."""
import hashlib
import json


def revision(spec):
    return hashlib.sha256(json.dumps(spec["template"], sort_keys=True).encode()).hexdigest()[:10]


class Controller:
    def __init__(self, node, name):
        self.node, self.name, self.evicted, self.replaced = node, name, set(), []
        node.store.routes.update({("get", "apps", "statefulsets"): self.get_set, ("list", "", "pods"): self.list_pods,
                                  ("create", "", "pods/eviction"): self.evict})

    @property
    def spec(self):
        return self.node.all("StatefulSet")[self.name]["spec"]

    @property
    def names(self):
        return [f"{self.name}-{i}" for i in range(self.spec["replicas"])]

    def is_ready(self, name):
        pod = self.node.pods.get(name)
        return bool(pod) and name not in self.evicted and pod.probe("readiness")

    def get_set(self, *_):
        return 200, {"metadata": {"generation": 1}, "spec": self.spec, "status": {"observedGeneration": 1, "updateRevision": revision(self.spec)}}

    def describe(self, pod):
        ready = self.is_ready(pod.name)
        deletion = {"deletionTimestamp": "2026-01-01T00:00:00Z"} if pod.name in self.evicted else {}
        return {"metadata": {"name": pod.name, "uid": pod.netns, "labels": {"controller-revision-hash": revision(pod.owner)}, **deletion},
                "status": {"conditions": [{"type": "Ready", "status": str(ready)}],
                           "containerStatuses": [{"name": "daemon", "started": ready or (not deletion and pod.probe("startup"))}]}}

    def list_pods(self, _, query):
        wanted = dict(term.split("=") for term in query["labelSelector"].split(","))
        return 200, {"items": [self.describe(pod) for pod in list(self.node.pods.values()) if wanted.items() <= pod.labels.items()]}

    def evict(self, name, body):
        budget = self.node.all("PodDisruptionBudget")[f"{self.name}-members"]["spec"]
        if body["deleteOptions"]["preconditions"]["uid"] != self.node.pods[name].netns:
            return 409, "the pod has another UID"
        exempt = budget.get("unhealthyPodEvictionPolicy") == "AlwaysAllow" and not self.is_ready(name)
        if not exempt and sum(other == name or not self.is_ready(other) for other in self.names) > budget["maxUnavailable"]:
            return 429, "the disruption budget forbids it"
        self.evicted.add(name)
        return 201, {}

    def roll(self):
        """With the Parallel policy, a rolling update waits only for the pods that it has already replaced."""
        for name in reversed(self.names):
            if name in self.node.pods and revision(self.node.pods[name].owner) != revision(self.spec):
                self.evicted.add(name)
            if not self.is_ready(name):
                return

    def reconcile(self):
        """A pod that the scenario has deleted stays away, as if its node were down."""
        if self.spec.get("updateStrategy", {}).get("type") != "OnDelete":
            self.roll()
        for name in sorted(self.evicted):
            self.node.delete(name)
            self.node.create(name, {"spec": self.spec})
            self.evicted.remove(name)
            self.replaced.append(name)
