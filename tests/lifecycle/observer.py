# SPDX-License-Identifier: Apache-2.0
"""Records a history for tests/lib/history.py. One process creates and destroys keys, and others stay logged in and read.

Each reading client has two processes. The searcher looks for each key before it exists, as soon as it is confirmed, and
after its destruction. The holder uses one handle until the key is gone, because an empty search could make its client
leave a stale member that it would otherwise stay with. No call is repeated.
"""
import collections
import itertools
import math
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import history
from application import Application, Missing
from commands import STALE_SECONDS, Failure, eventually, require

WRITE_SECONDS, USE_SECONDS = 0.5, 0.2
LIVE_KEYS = 2


class Observer:
    def __init__(self, keyring, pin, writer, readers):
        """The writer and the readers are the directories of clients."""
        def start(client, role):
            self.applications.append(Application(f"{client}-{role}"))
            self.applications[-1].open(f"{client}/ringkeep.conf", keyring, pin)
            return self.applications[-1]
        self.applications, self.tasks, self.calls, self.pauses = [], [], [], []
        self.writer = start(writer, "writes")
        self.readers = {client: (start(client, "searches"), start(client, "holds")) for client in readers}
        self.pool, self.changed, self.done = ThreadPoolExecutor(len(self.applications)), threading.Condition(), threading.Event()
        self.labels = (f"observed{number}" for number in itertools.count())

    def call(self, application, action, key):
        began, result = time.monotonic(), "ok"
        try:
            getattr(application, {"create": "generate", "destroy": "destroy", "use": "encrypt"}[action])(key)
        except Missing:
            result = "missing"
        except Failure as failure:
            result = str(failure)
        self.calls.append(history.Call(application.name, action, key, began, time.monotonic(), result))
        return result

    def write(self):
        while not self.done.wait(WRITE_SECONDS):
            created = self.call(self.writer, "create", self.coming) == "ok"
            with self.changed:
                if created:
                    self.live.append(self.coming)
                self.coming = next(self.labels)
                self.changed.notify_all()
            if len(self.live) > LIVE_KEYS:
                key = self.live.pop(0)
                self.ended[key] = self.call(self.writer, "destroy", key), time.monotonic()

    def search(self, application):
        while not self.done.is_set():
            key = self.coming
            self.call(application, "use", key)
            with self.changed:
                self.changed.wait_for(lambda: self.coming != key or self.done.is_set())
            self.call(application, "use", key)
            application.forget_handles()
            ended = dict(self.ended)
            overdue = [old for old, (_, at) in ended.items() if at < time.monotonic() - STALE_SECONDS]
            for old in (overdue or list(ended))[-1:]:
                self.call(application, "use", old)

    def hold(self, application):
        key = None
        while not self.done.wait(USE_SECONDS):
            if key:
                destruction, _ = self.ended.get(key, (None, 0))
                result = self.call(application, "use", key)
                if destruction and (result == "missing" or destruction != "ok"):
                    key = None
            if not key and self.live:
                key = self.live[-1]
                self.call(application, "use", key)

    def start(self, *clients):
        """Begins a new history, with these readers or with all."""
        self.calls, self.pauses, self.live, self.ended, self.coming = [], [], [], {}, next(self.labels)
        self.done.clear()
        self.tasks, self.active = [self.pool.submit(self.write)], []
        for searcher, holder in map(self.readers.get, clients or self.readers):
            self.tasks += [self.pool.submit(self.search, searcher), self.pool.submit(self.hold, holder)]
            self.active += [searcher.name, holder.name]

    @contextmanager
    def pause(self):
        """Calls may fail meanwhile, but their answers must still be right."""
        span = [time.monotonic(), math.inf]
        self.pauses.append(span)
        yield
        span[1] = time.monotonic()

    def violations(self):
        found = collections.defaultdict(list)
        for line in history.violations(list(self.calls), self.active, self.pauses, STALE_SECONDS):
            found[line.partition(":")[0]].append(line)
        return found

    def wait_for_readers(self):
        eventually("the readers try a destroyed key", lambda: require(set(self.violations()) != {"idle"}, "they are idle"))

    def halt(self):
        with self.changed:
            self.done.set()
            self.changed.notify_all()

    def finish(self):
        """Ends the history once it proves something, and checks it."""
        try:
            self.wait_for_readers()
        finally:
            self.halt()
            while self.tasks:
                self.tasks.pop().result()
        for key in self.live:
            self.call(self.writer, "destroy", key)
        found = self.violations()
        require(not found, "; ".join(f"{lines[-1]} ({len(lines)} of {len(self.calls)} calls)" for lines in found.values()))

    def close(self):
        self.halt()
        for application in self.applications:
            application.process.kill()
            application.process.wait()
