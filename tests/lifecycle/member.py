# SPDX-License-Identifier: Apache-2.0
"""One member's machine: its directory, address and processes."""
import os
import signal
from contextlib import contextmanager
from pathlib import Path

from commands import BASE, CALL_SECONDS, eventually, fields, note, require, run, spawn, transcript

SO = "--so-pin-file secrets/so.pin"


class Member:
    def __init__(self, name, host):
        self.name, self.process, self.tampered = name, None, False
        self.known_peers = set()
        Path(name).mkdir()
        self.configure(host)
        self.start()
        self.initialize()

    def __str__(self):
        return self.name

    @property
    def serves(self):
        return self.process is not None and not self.tampered

    def configure(self, host):
        note(f"{self}/ringkeepd.conf has the address {host}")
        self.host, self.endpoint = host, f"{host}:{BASE + 1792}"
        Path(f"{self}/ringkeepd.conf").write_text(f"[member]\nname = {self}\nclient = {self.endpoint}\npeer = {host}:{BASE + 1793}\n"
                                                 f"admin = {host}:{BASE + 1795}\n[paths]\nsocket = ctl/admin.sock\n")

    def admin(self, command, **options):
        return run(f"ringkeep --socket {self}/ctl/admin.sock --pins secrets/{self}.cores {command}", **options)

    def query(self, command):
        return fields(self.admin(f"--json {command}", record=False))

    def is_healthy(self):
        return self.admin("status --check", codes=(0, 8), record=False).returncode == 0

    def wait(self, command, field, *values):
        def check():
            value = self.query(command).get(field)
            require(value in values, f"it is {value}")
        eventually(f"'{command}' at {self} shows {field} {values[0]}", check)

    def wait_unsealed(self):
        self.wait("status", "state", "authorized")

    def initialize(self):
        self.wait("status", "state", "uninitialised")
        Path(f"secrets/{self}.cores").unlink(missing_ok=True)
        self.admin(f"init {self} --policy modules=1 {SO}")

    def authorize(self, co):
        self.wait("status", "state", "sealed")
        self.admin(f"cluster unseal {co}")
        self.wait_unsealed()

    def start(self, log="start.log"):
        self.process = spawn(self.name, f"ringkeep-run --dir {Path(self.name).resolve()} --bin {os.environ['BIN']} --workers 1 {os.environ['SWAP_OPTION']}", log)

    @contextmanager
    def crashed(self):
        self.stop(crash=True)
        yield
        self.start()
        self.wait_unsealed()

    def stop(self, crash=False):
        """A crash gives the daemon no time to hand over."""
        if self.process is None:
            return
        if self.process.poll() is None:
            launcher = int(Path(f"{self}/run.pid").read_text())
            if crash:
                transcript.append(f"kill -KILL $(pgrep -x ringkeepd -P $(cat {self}/run.pid))")
                daemon = int(run(f"pgrep -x ringkeepd -P {launcher}", record=False).stdout)
                with open(os.environ["RINGKEEP_DEATH_LOG"], "a") as log:
                    print("expected", daemon, "KILL", file=log)
                os.kill(daemon, signal.SIGKILL)
            transcript.append(f"kill $(cat {self}/run.pid)")
            os.kill(launcher, signal.SIGTERM)
            self.process.wait(CALL_SECONDS)
        self.process = None
