# SPDX-License-Identifier: Apache-2.0
"""Acts as KMIP applications: kmip_names.py HOST PORT APPLICATION:STEP:NAME[:ARGUMENT]...

The file APPLICATION.NAME has the identifier and the value of the key that the application must find under that name."""
import os
import sys
import threading
from pathlib import Path

from kmip import enums
from kmip.core.factories.attributes import AttributeFactory
from kmip.pie.client import ProxyKmipClient
from kmip.pie.exceptions import KmipOperationFailure
from kmip.pie.objects import SymmetricKey

AES, Reason = enums.CryptographicAlgorithm.AES, enums.ResultReason
RACES = 5


def name_attribute(name):
    return AttributeFactory().create_attribute(enums.AttributeType.NAME, name)


def failure(call):
    try:
        call()
    except KmipOperationFailure as error:
        return error
    raise AssertionError("the request has succeeded")


class Application:
    def __init__(self, name, host=sys.argv[1]):
        self.name = name
        self.kmip = ProxyKmipClient(host, int(sys.argv[2]), cert=f"{name}/client.crt", key=f"{name}/client.key", ca=f"{name}/ca.crt",
                                    config_file=os.devnull)
        self.kmip.open()

    def locate(self, name):
        return self.kmip.locate(attributes=[name_attribute(name)])

    def known(self, name):
        return Path(f"{self.name}.{name}").read_text().split()

    def remember(self, name, uid):
        Path(f"{self.name}.{name}").write_text(f"{uid} {self.kmip.get(uid).value.hex()}\n")

    def lacks(self, name):
        assert self.locate(name) == []

    def register(self, name):
        self.lacks(name)
        self.remember(name, self.kmip.register(SymmetricKey(AES, 256, os.urandom(32), name=name)))

    def finds(self, name):
        uid, value = self.known(name)
        assert self.locate(name) == [uid] and self.kmip.get(uid).value.hex() == value

    def taken(self, name):
        assert "another object has the name" in str(failure(lambda: self.kmip.create(AES, 256, name=name)))

    def rekey(self, name):
        old = self.known(name)[0]
        self.remember(name, self.kmip.rekey(old))
        assert self.known(name)[0] != old

    def rename(self, name, to):
        self.kmip.modify_attribute(self.known(name)[0], attribute=name_attribute(to))
        os.rename(f"{self.name}.{name}", f"{self.name}.{to}")

    def destroy(self, name):
        self.kmip.destroy(self.known(name)[0])

    def misses(self, uid):
        """The answer is the same as for an identifier that nobody has."""
        assert str(failure(lambda: self.kmip.get(uid))) == str(failure(lambda: self.kmip.get("unused")))

    def fails(self, name):
        """No request says that the key is missing, gives another key, or replaces it."""
        uid, value = self.known(name)
        for call in lambda: self.locate(name), lambda: self.kmip.create(AES, 256, name=name):
            assert failure(call).reason == Reason.GENERAL_FAILURE
        if uid == "1":
            assert failure(lambda: self.kmip.get(uid)).reason == Reason.GENERAL_FAILURE
        else:
            assert self.kmip.get(uid).value.hex() == value

    def ambiguous(self, name):
        for call in lambda: self.locate(name), lambda: self.kmip.create(AES, 256, name=name):
            assert "owners have this name" in str(failure(call))

    def races(self, name, neighbor):
        """Two applications create one name at two gateways each. Each application gets it once."""
        clients = [Application(each, host) for each in (self.name, neighbor) for host in ("127.0.0.1", "127.0.0.2")]
        for text in (f"{name}{i}" for i in range(RACES)):
            start, won, lost = threading.Barrier(len(clients)), [], []

            def create(client):
                start.wait()
                try:
                    won.append((client.name, client.kmip.create(AES, 256, name=text)))
                except KmipOperationFailure as error:
                    lost.append(str(error))

            threads = [threading.Thread(target=create, args=(client,)) for client in clients]
            for thread in threads:
                thread.start()
            for thread in threads:
                thread.join()
            assert len(won) == len(dict(won)) == 2 and all("another object has the name" in error for error in lost), (won, lost)
            assert all(client.locate(text) == [dict(won)[client.name]] for client in clients)


for step in sys.argv[3:]:
    print(step, flush=True)
    application, method, *arguments = step.split(":")
    getattr(Application(application), method)(*arguments)
