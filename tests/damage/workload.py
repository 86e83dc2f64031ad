# SPDX-License-Identifier: Apache-2.0
"""What the applications do during a trial, and what they must see."""
import threading
import time
from contextlib import contextmanager

from application import CKO_PRIVATE_KEY, TEXT, Missing
from commands import WAIT_FACTOR, Failure, require, run

PIN = "secrets/demo.pin"
SIGNATURE_SECONDS, CALL_SECONDS = 2 * WAIT_FACTOR, 12 * WAIT_FACTOR
KEYS = 24  # enough for a store of several pages
ROUND_SECONDS, ROUNDS_PER_WRITE = 0.2, 4


class Workload:
    def __init__(self, application):
        self.ciphertexts, self.destroyed, self.made = {}, [], 0
        self.slowest = {}
        self.command("operator", "key create demo --type ec:P-256 --label signer")
        for _ in range(KEYS):
            self.create(application)
        self.command("operator", "key create demo named")
        self.command("operator", "encrypt demo named --in m1/ringkeepd.conf --out retired")
        self.command("operator", "key rotate demo named")

    def withdraw_keys(self, application):
        """Called after the older copies are taken, so that those still hold these keys."""
        self.command("operator", "key config demo named --min-decryption 2")
        self.destroy_oldest(application)

    def command(self, client, line, **options):
        return run(f"ringkeep --config {client}/ringkeep.conf {line} --pin-file {PIN}", record=False, **options)

    def timed(self, what, seconds, call, *arguments, **options):
        began = time.monotonic()
        try:
            result = call(*arguments, **options)
        except Missing:
            raise
        except Failure as failure:
            raise Failure(f"a {what} failed after {time.monotonic() - began:.1f} s: {failure}") from None
        took = time.monotonic() - began
        self.slowest[what] = max(took, self.slowest.get(what, 0))
        require(took <= seconds, f"a {what} took {took:.1f} s")
        return result

    def create(self, application):
        self.made += 1
        label = f"key{self.made}"
        self.timed("write", CALL_SECONDS, application.generate, label)
        self.ciphertexts[label] = application.encrypt(label)

    def destroy_oldest(self, application):
        label = next(iter(self.ciphertexts))
        self.timed("write", CALL_SECONDS, application.destroy, label)
        self.destroyed.append((label, self.ciphertexts.pop(label)))

    def check_key(self, application, label):
        plain = self.timed("search", CALL_SECONDS, application.decrypt, label, self.ciphertexts[label])
        require(plain == TEXT, f"{label} decrypts old data wrongly")

    def check_destroyed(self, application, label, ciphertext):
        try:
            self.timed("search", CALL_SECONDS, application.decrypt, label, ciphertext)
        except Missing:
            return
        raise Failure(f"the destroyed key {label} works again")

    def check_logins(self, client):
        self.timed("login", CALL_SECONDS, self.command, client, "encrypt demo named --in retired --out /dev/null")
        refusal = self.timed("login", CALL_SECONDS, self.command, client, "decrypt demo named --in retired --out /dev/null", codes=None)
        require(refusal.returncode != 0 and "version" in refusal.stderr, f"the retired version: exit {refusal.returncode}: {refusal.stderr}")

    def check_all(self, application):
        application.forget_handles()
        for label in self.ciphertexts:
            self.check_key(application, label)
        for destroyed in self.destroyed[:1] + self.destroyed[-KEYS:]:
            self.check_destroyed(application, *destroyed)
        application.verify("signer", application.sign("signer"))

    def one_round(self, application, number):
        application.forget_handles()
        self.timed("search", CALL_SECONDS, application.find, CKO_PRIVATE_KEY, "signer")
        self.timed("signature", SIGNATURE_SECONDS, application.sign, "signer")
        labels = list(self.ciphertexts)
        for label in labels[number % ROUNDS_PER_WRITE::ROUNDS_PER_WRITE]:
            self.check_key(application, label)
        self.check_destroyed(application, *self.destroyed[0])
        if number % ROUNDS_PER_WRITE == 0:
            self.create(application)
            self.timed("signature", SIGNATURE_SECONDS, application.sign, "signer")
            self.destroy_oldest(application)
        if number % (2 * ROUNDS_PER_WRITE) == 1:
            self.check_logins(application.name)

    @contextmanager
    def running(self, application):
        """Keeps the application busy. Yields a function that waits for further rounds."""
        done, progress, failures = threading.Event(), threading.Semaphore(0), []

        def work():
            number = 0
            try:
                while not done.wait(ROUND_SECONDS):
                    self.one_round(application, number)
                    number += 1
                    progress.release()
            except Exception as error:
                failures.append(error)

        def wait_rounds(count):
            while progress.acquire(blocking=False):
                pass
            while count > 0 and thread.is_alive():
                count -= progress.acquire(timeout=ROUND_SECONDS)
        thread = threading.Thread(target=work)
        thread.start()
        try:
            yield wait_rounds
        finally:
            done.set()
            thread.join()
            if failures:
                raise failures[0]
