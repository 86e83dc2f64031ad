# SPDX-License-Identifier: Apache-2.0
"""The pods' network: a bridge, a namespace per pod, DNS, and NetworkPolicies as nftables rules."""
import os
import signal
import subprocess
from pathlib import Path

WORK = Path(os.environ["WORK"])
IPV6 = os.environ.get("IPV6") == "yes"
PREFIX, SUFFIX, FAMILY = ("2001:db8::", "/64 nodad", "ip6") if IPV6 else ("192.0.2.", "/24", "ip")
NODE = PREFIX + "1"


def run(*command, text="", check=True):
    done = subprocess.run(list(map(str, command)), input=text, capture_output=True, text=True, timeout=600, check=False)
    assert not check or done.returncode == 0, f"{command}: exit {done.returncode}: {done.stdout}{done.stderr}"
    return done


def selects(selector, labels):
    return selector["matchLabels"].items() <= labels.items()


def firewall(pod, pods, policies):
    """All pods share one Kubernetes namespace, so a namespaceSelector matches none. The node may always connect."""
    lines = ["flush ruleset", "table inet pod {"]
    for kind, hook, side, field in ("Ingress", "input", "from", "saddr"), ("Egress", "output", "to", "daddr"):
        own = [p for p in policies if selects(p["podSelector"], pod.labels) and kind in p["policyTypes"]]
        if not own:
            continue
        lines += [f"chain {hook} {{ type filter hook {hook} priority 0; policy drop;", "ct state established,related accept",
                  "meta l4proto ipv6-icmp accept", f"{FAMILY} saddr {NODE} accept", f"{hook[0]}if lo accept"]
        for rule in (rule for policy in own for rule in policy[kind.lower()]):
            peers = [f"{FAMILY} {field} {other.address}" for peer in rule.get(side, []) for other in pods
                     if list(peer) == ["podSelector"] and selects(peer["podSelector"], other.labels)]
            lines += [f"{peer} {port.get('protocol', 'TCP').lower()} dport {port['port']} accept"
                      for peer in (peers if rule.get(side) else [""]) for port in rule["ports"]]
        lines.append("}")
    return "\n".join([*lines, "}\n"])


class Network:
    def __init__(self):
        self.last = 1
        run("ip", "-batch", "-", text=f"""link set lo up
            link add pods address 02:00:00:00:00:01 up type bridge
            address add {NODE}{SUFFIX} dev pods\n""")
        (WORK / "names").touch()
        (WORK / "resolv.conf").write_text(f"nameserver {NODE}\n")
        (WORK / "resolv.conf").chmod(0o644)
        run("dnsmasq", "--conf-file=/dev/null", "--no-resolv", "--no-hosts", "--local=/#/", "--user=root",
            f"--addn-hosts={WORK}/names", f"--pid-file={WORK}/dns.pid")

    def attach(self):
        """Returns a new namespace and its address. No address is used twice."""
        self.last += 1
        name, address = f"pod{self.last}", PREFIX + str(self.last)
        run("ip", "netns", "add", name)
        run("ip", "link", "add", name, "master", "pods", "up", "type", "veth", "peer", "eth0", "netns", name)
        run("ip", "-n", name, "-batch", "-", text=f"link set lo up\nlink set eth0 up\naddress add {address}{SUFFIX} dev eth0\n")
        return name, address

    @staticmethod
    def publish(pods, policies):
        for pod in pods:
            run("nsenter", f"--net=/run/netns/{pod.netns}", "nft", "-f", "-", text=firewall(pod, pods, policies))
        (WORK / "names.new").write_text("".join(f"{pod.address} {name}\n" for pod in pods for name in pod.dns_names))
        (WORK / "names.new").replace(WORK / "names")
        os.kill(int((WORK / "dns.pid").read_text()), signal.SIGHUP)
