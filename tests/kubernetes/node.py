# SPDX-License-Identifier: Apache-2.0
"""Runs rendered pods with podman, and prepares their volumes as a kubelet would. `podman kube play` has no
StatefulSets, fsGroup or subPath."""
import json
import os
import re
import shutil
import subprocess
import threading
import time
from concurrent.futures import ThreadPoolExecutor

from network import IPV6, NODE, WORK, Network, run, selects
from secret_store import SecretStore

NAMESPACE = "security-infrastructure-production"  # makes the members' addresses longer than 63 characters
PODMAN = ["podman", f"--root={WORK}/storage", f"--network-config-dir={WORK}/networks", "--cgroup-manager=cgroupfs", "--events-backend=none",
          "--runtime=runc"]  # Docker's runtime; crun refuses hosts that mix cgroup versions
WAIT_SECONDS = 240


def wait(what, condition):
    deadline = time.monotonic() + WAIT_SECONDS
    while not (result := condition()):
        assert time.monotonic() < deadline, f"timed out: {what}"
        time.sleep(1)
    return result


def each(function, items):
    with ThreadPoolExecutor() as pool:
        return list(pool.map(function, items))


def share(path, group):
    """Imitates fsGroup at its worst, when the storage driver applies it at every mount."""
    path.mkdir(exist_ok=True)
    run("chgrp", "-hR", group, path)
    run("chmod", "-R", "ug+rwX", path)
    run("find", path, "-type", "d", "-exec", "chmod", "g+s", "{}", "+")


def project(path, files, mode, group):
    """Writes or updates a Secret or ConfigMap volume: root's files behind symbolic links."""
    version = path / f"..{time.monotonic_ns()}"
    version.mkdir(parents=True)
    for name, content in files.items():
        file = version / name
        file.write_bytes(content)
        os.chown(file, 0, group)
        file.chmod(mode | 0o440)
    (path / "..new").symlink_to(version.name)
    (path / "..new").replace(path / "..data")
    present = set(os.listdir(path)) - {"..data", version.name}
    for name in files.keys() - present:
        (path / name).symlink_to(f"..data/{name}")
    for name in present - files.keys():
        (shutil.rmtree if name.startswith("..") else os.unlink)(path / name)


class Pod:
    def __init__(self, node, name, owner):
        self.node, self.name, self.owner = node, name, owner["spec"]
        self.spec, self.labels = self.owner["template"]["spec"], self.owner["template"]["metadata"]["labels"]
        self.containers = {c["name"]: c for c in self.spec["containers"]}
        self.group = self.spec["securityContext"]["fsGroup"]
        self.netns, self.address = node.network.attach()
        self.host = f"[{self.address}]" if IPV6 else self.address
        self.volumes, self.dns_names, self.may_exit = {}, [], self.spec.get("restartPolicy") == "Never"
        self.followed = []
        for service, content in node.all("Service").items():
            if selects({"matchLabels": content["spec"]["selector"]}, self.labels):
                own = service == self.owner.get("serviceName") and content["spec"]["publishNotReadyAddresses"]
                self.dns_names.append(f"{name + '.' if own else ''}{service}.{node.store.namespace}.svc.cluster.local")

    def secret_files(self, source):
        def read():
            return self.node.store.files(source["secretName"])
        paths = {item["key"]: item["path"] for item in source.get("items", [])}
        wait(source["secretName"], lambda: source.get("optional") or (read() and paths.keys() <= read().keys()))
        return {paths.get(key, key): value for key, value in read().items() if key in paths or not paths}

    def mount(self):
        for claim in self.owner.get("volumeClaimTemplates", []):
            path = self.volumes[claim["metadata"]["name"]] = WORK / f"{claim['metadata']['name']}-{self.name}"
            (path / "lost+found").mkdir(0o700, parents=True, exist_ok=True)
            share(path, self.group)
        for volume in self.spec["volumes"]:
            path = self.volumes[volume["name"]] = WORK / f"{self.netns}-{volume['name']}"
            if "emptyDir" in volume:
                share(path, self.group)
                path.chmod(0o2777)
            elif "secret" in volume:
                project(path, self.secret_files(volume["secret"]), volume["secret"].get("defaultMode", 0o644), self.group)
                if volume["secret"].get("optional"):
                    self.followed.append((path, volume["secret"]))
            elif volume["configMap"]["name"] == "kube-root-ca.crt":  # Kubernetes puts it in every namespace
                project(path, {"ca.crt": (WORK / "api.crt").read_bytes()}, 0o644, self.group)
            else:
                texts = self.node.all("ConfigMap")[volume["configMap"]["name"]]["data"]
                project(path, {key: text.encode() for key, text in texts.items()}, 0o644, self.group)

    def follow_secrets(self):
        for path, source in self.followed:
            files = self.secret_files(source)
            if files != {file.name: file.read_bytes() for file in (path / "..data").iterdir()}:
                project(path, files, source.get("defaultMode", 0o644), self.group)

    def volume_options(self, container):
        for mount in container["volumeMounts"]:
            root = self.volumes[mount["name"]]
            path = root / mount.get("subPath", "")
            if not path.exists():
                path.mkdir()
                path.chmod(root.stat().st_mode)
            yield f"--volume={path}:{mount['mountPath']}:{'ro' if mount.get('readOnly') else 'rw'}"
        if self.spec.get("automountServiceAccountToken", True):
            path = WORK / f"{self.netns}-account"
            project(path, self.node.store.account(self.node.rules(self.spec["serviceAccountName"])), 0o640, self.group)
            yield f"--volume={path}:/var/run/secrets/kubernetes.io/serviceaccount:ro"

    def start(self, container):
        """The memory request serves as the limit. Nothing restarts a container, so any exit is noticed."""
        security, resources = container["securityContext"], container["resources"]
        assert security["readOnlyRootFilesystem"] and not self.spec.get("shareProcessNamespace")
        env = {"KUBERNETES_SERVICE_HOST": NODE, "KUBERNETES_SERVICE_PORT": "443"}
        for e in container.get("env", []):
            env[e["name"]] = e["value"] if "value" in e else {"metadata.name": self.name}[e["valueFrom"]["fieldRef"]["fieldPath"]]
        memory = resources["requests"]["memory"].replace("Mi", "m")
        run(*PODMAN, "run", "--detach", "--pull=never", f"--name={self.name}.{container['name']}", f"--hostname={self.name}",
            f"--network=ns:/run/netns/{self.netns}", "--no-hosts", f"--volume={WORK}/resolv.conf:/etc/resolv.conf:ro", "--http-proxy=false",
            f"--user={security['runAsUser']}:{security['runAsGroup']}", f"--group-add={self.group}", "--passwd=false",
            "--cap-drop=ALL", "--security-opt=no-new-privileges", "--read-only", "--read-only-tmpfs=false", "--image-volume=ignore",
            "--ulimit=memlock=65536", "--ulimit=nofile=4096", "--ulimit=nproc=4096", "--log-driver=k8s-file", f"--cgroup-parent=/{WORK.name}",
            f"--memory={memory}", f"--memory-swap={memory}", f"--cpus={resources['limits'].get('cpu', 0)}",
            *self.volume_options(container), *(f"--env={key}={value}" for key, value in env.items()),
            *(["--entrypoint=" + json.dumps(container["command"])] if "command" in container else []),
            container["image"], *(re.sub(r"\$\((\w+)\)", lambda m: env[m[1]], word) for word in container.get("args", [])))

    def probe(self, kind):
        for container in self.containers.values():
            if get := container.get(kind + "Probe", {}).get("httpGet"):
                port = next(p["containerPort"] for p in container["ports"] if p["name"] == get["port"])
                url = f"{get.get('scheme', 'HTTP')}://{self.host}:{port}{get['path']}"
                return run("curl", "-fgk", "--noproxy", "*", "-m", container[kind + "Probe"]["timeoutSeconds"], url, check=False).returncode == 0
        raise AssertionError(f"{self.name} has no {kind} probe")

    def wait_ready(self):
        wait(f"{self.name} is ready", lambda: self.probe("readiness"))

    def exec(self, container, *command, **options):
        return run(*PODMAN, "exec", "-i", f"{self.name}.{container}", *command, **options)

    def spawn(self, container, *command):
        return subprocess.Popen([*PODMAN, "exec", "-i", f"{self.name}.{container}", *command],
                                stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True, bufsize=1)

    def log(self, container):
        done = run(*PODMAN, "logs", f"{self.name}.{container}", check=False)
        return done.stdout + done.stderr

    def states(self):
        return [c["State"] for c in json.loads(run(*PODMAN, "inspect", *(f"{self.name}.{c}" for c in self.containers)).stdout)]

    def stop(self, kill):
        names = [f"{self.name}.{c}" for c in self.containers]
        for name, state in zip(self.containers, self.states()):
            assert not state["OOMKilled"] and "death of" not in self.log(name), f"a process of {self.name}.{name} died"
            assert state["Running"] or self.may_exit, f"{self.name}.{name} has exited"
        run(*PODMAN, "stop", "--time", 0 if kill else self.spec.get("terminationGracePeriodSeconds", 30), *names)
        assert kill or all(state["ExitCode"] != 137 for state in self.states()), f"{self.name} ignored SIGTERM"
        run(*PODMAN, "rm", *names)


class Node:
    def __init__(self, images):
        os.umask(0o022)
        self.network, self.objects, self.pods = Network(), [], {}
        self.store = SecretStore(NAMESPACE)
        for archive, image in images.items():
            run(*PODMAN, "tag", run(*PODMAN, "load", "--quiet", "--input", WORK / archive).stdout.split()[-1], image)
        threading.Thread(target=self.follow_secrets, daemon=True).start()

    def follow_secrets(self):
        """A running pod sees its optional Secrets appear, change and disappear."""
        while True:
            for pod in list(self.pods.values()):
                pod.follow_secrets()
            time.sleep(1)

    def all(self, kind):
        return {o["metadata"]["name"]: o for o in self.objects if o["kind"] == kind}

    def rules(self, account):
        subject = {"kind": "ServiceAccount", "name": account, "namespace": self.all("ServiceAccount")[account]["metadata"]["namespace"]}
        return [rule for binding in self.all("RoleBinding").values() if subject in binding["subjects"]
                for rule in self.all("Role")[binding["roleRef"]["name"]]["rules"]]

    def publish(self):
        self.network.publish(self.pods.values(), [policy["spec"] for policy in self.all("NetworkPolicy").values()])

    def create(self, name, owner):
        pod = self.pods[name] = Pod(self, name, owner)
        pod.mount()
        self.publish()
        for container in pod.containers.values():
            pod.start(container)
        return pod

    def delete(self, *names, kill=False, lose=()):
        each(lambda name: self.pods[name].stop(kill), names)
        for pod in map(self.pods.pop, names):
            run("ip", "netns", "delete", pod.netns)
            for volume in lose:
                shutil.rmtree(pod.volumes[volume])
        self.publish()
