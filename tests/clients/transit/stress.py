# SPDX-License-Identifier: Apache-2.0
"""Size limits, a slow sender, and rotation and load while the leader is killed."""
import concurrent.futures
import os
import signal
import threading
import time

from common import FIRST, SECOND, Api, allow, b64, eventually, run


def check_every_ciphertext_fits_a_decrypt_request(api):
    associated = b64(bytes(49088))
    for kind, sizes in (("aes256-gcm96", (65508, 65520, 65521, 65536, 65537, 25034752)), ("chacha20-poly1305", (65509, 65520))):
        for size in sizes:
            text = b64(os.urandom(size))
            sealed = api.put("transit/encrypt/" + kind, type=kind, plaintext=text, associated_data=associated)["ciphertext"]
            assert api.put("transit/decrypt/" + kind, ciphertext=sealed, associated_data=associated)["plaintext"] == text
        api.refuses(400, "too long", "transit/encrypt/" + kind, plaintext=b64(bytes(sizes[-1] + 1)))


def check_a_slow_sender_gets_408(api):
    status, answer = api.send("PUT", "transit/random", b"{", {"Content-Length": "100"})
    assert status == 408 and answer["errors"]


def check_a_token_overtakes_a_greedy_one(api):
    api.put("transit/keys/slow", type="ecdsa-p521")
    modest = api.issue(allow("transit/sign/slow"))
    modest.put("transit/sign/slow", input="")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        greedy = pool.submit(api.put, "transit/sign/slow", batch_input=[{"input": ""}] * 10000)
        served = 0
        while not greedy.done():
            modest.put("transit/sign/slow", input="")
            served += 1
    assert len(greedy.result()["batch_results"]) == 10000 and served >= 50, served
    return f"{served} requests during one batch"


def check_two_gateways_rotate_while_the_leader_dies(api):
    sealed, versions, finished = [], [], threading.Event()

    def rotate(address):
        own = Api(address=address)
        for _ in range(500):
            versions.append(own.put("transit/keys/busy/rotate")["latest_version"])
            text = b64(os.urandom(16))
            sealed.append((text, own.put("transit/encrypt/busy", plaintext=text)))

    def use(address):
        own, count = Api(address=address), 0
        while not finished.wait(0.01):
            own.put("transit/encrypt/steady", batch_input=[{"plaintext": ""}] * 10)
            count += 10
        return count

    api.put("transit/keys/busy")
    with concurrent.futures.ThreadPoolExecutor(4) as pool:
        rotations, uses = ([pool.submit(work, at) for at in (FIRST, SECOND)] for work in (rotate, use))
        try:
            eventually(lambda: len(versions) >= 100)
            for pid in os.environ["LEADER_PIDS"].split():
                os.kill(int(pid), signal.SIGKILL)
            for rotation in rotations:
                rotation.result()
        finally:
            finished.set()
    assert sorted(versions) == list(range(2, 1002))
    for address in (FIRST, SECOND):
        opened = Api(address=address).put("transit/decrypt/busy", batch_input=[item for _, item in sealed])["batch_results"]
        assert [item["plaintext"] for item in opened] == [text for text, _ in sealed]
    return f"{len(versions)} rotations, {len(sealed)} ciphertexts, {sum(u.result() for u in uses)} other operations, no error"


def check_keys_work_without_a_majority(api):
    time.sleep(2)  # outlasts the caches
    sealed = api.put("transit/encrypt/steady", plaintext="AAAA")
    assert api.put("transit/decrypt/steady", **sealed)["plaintext"] == "AAAA"
    api.refuses(503, "", "transit/keys/steady/rotate")
    api.refuses(503, "", "transit/rewrap/steady", ciphertext=sealed["ciphertext"])  # the others may have rotated the key
    assert api.put("transit/rewrap/steady", **sealed)["key_version"] == sealed["key_version"]


run(globals())
