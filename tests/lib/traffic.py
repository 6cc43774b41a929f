"""Clients of a web application that ends each answer with the number of the visit."""

import threading
from concurrent.futures import ThreadPoolExecutor

from cluster import await_, call


def visit(address):
    answer = call(address, "GET", "/", token=None)
    assert answer.status == 200, answer
    return int(answer.body.split()[-1])


class Traffic:
    """One client for each address. Nothing is retried, and a failure ends the test."""

    def __init__(self, addresses, pause_s=0.02):
        self.pause_s = pause_s
        self.visits, self.end, self.pool = [], threading.Event(), ThreadPoolExecutor(len(addresses))
        self.clients = [self.pool.submit(self.send, address) for address in addresses]

    def send(self, address):
        while not self.end.wait(self.pause_s):
            self.visits.append(visit(address))

    def goes_on(self, what):
        wanted = len(self.visits) + 60
        await_(lambda: len(self.visits) >= wanted or any(client.done() for client in self.clients), "requests are answered")
        assert not [client.exception() for client in self.clients if client.done()], what

    def close(self):
        self.end.set()
        self.pool.shutdown()
