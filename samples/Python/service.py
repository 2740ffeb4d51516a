#!/usr/bin/env python3
"""Registers a service instance, discovers the others and elects a leader, through Paxi's HTTP API.

Usage: service.py NAME ADDRESS REPLICA_URL...

List the nearest replica first. If the cluster has access control, set PAXI_TOKEN.
"""

import http.client
import json
import os
import sys
import threading
import time
import urllib.error
import urllib.parse
import urllib.request
import uuid

INSTANCES = "services/web/instances/"
ELECTION = "services/web/leader"
LAST_RUN = "services/web/last-run"
TTL = 10  # Seconds after which a dead instance loses its key and its leadership.
TIMEOUT = 5  # A watch sends an event every 2 s, so a longer silence means that the replica has failed.
OUTAGE = (OSError, http.client.HTTPException)


class Replicas:
    """Sends requests to one replica, and moves to the next when that fails. Each thread has its own."""

    def __init__(self, urls):
        self.urls = list(urls)

    def open(self, method, route, key, body=None, headers=(), accept=(), **query):
        """Returns the response if it is a success or its status is in `accept`."""
        url = f"{self.urls[0]}/v1/{route}/{urllib.parse.quote(key, safe='')}?{urllib.parse.urlencode(query)}"
        request = urllib.request.Request(url, body and body.encode(), dict(headers), method=method)
        if "PAXI_TOKEN" in os.environ:
            request.add_header("Authorization", f"Bearer {os.environ['PAXI_TOKEN']}")
        try:
            response = urllib.request.urlopen(request, timeout=TIMEOUT + query.get("wait", 0))
        except urllib.error.HTTPError as error:
            if error.status not in accept:
                raise OSError(f"{error.status} {error.read().decode().strip()}") from error
            response = error
        return response

    def call(self, *arguments, **options):
        """Returns the status and the JSON body."""
        with self.open(*arguments, **options) as response:
            return response.status, json.loads(response.read() or "null")

    def repeat(self, step):
        while True:
            try:
                step(self)
            except OUTAGE as error:
                sys.stderr.write(f"{self.urls[0]}: {error}\n")
                self.urls.append(self.urls.pop(0))
                time.sleep(0.5)


def events(response):
    """Parses server-sent events. An event that the end of the connection cuts off is dropped."""
    fields = {}
    for line in response:
        if line != b"\n":
            name, _, value = line.rstrip(b"\n").partition(b": ")
            fields[name] = value
        else:
            yield fields[b"event"].decode(), fields.get(b"id"), json.loads(fields[b"data"])
            fields = {}


def now():
    """Seconds on a monotonic clock that keeps running while the machine is suspended, as a lock's TTL does."""
    if sys.platform == "linux":
        return time.clock_gettime(time.CLOCK_BOOTTIME)
    if sys.platform == "darwin":
        return time.clock_gettime(time.CLOCK_MONOTONIC_RAW)
    return time.monotonic()


def report(text):
    sys.stdout.write(text + "\n")
    sys.stdout.flush()


class Service:
    def __init__(self, name, address):
        self.name, self.address = name, address
        self.instances = {}
        self.is_stale = False  # Whether the replica is cut off, so that the instances may be out of date.
        self.position = {}  # The header with which the watch resumes.
        self.lock = None
        self.acquisition = uuid.uuid4()  # With this ID, any replica continues a request that got no response.
        self.valid_until = 0

    def is_leader(self):
        """Call this before each action that only the leader may take."""
        return now() < self.valid_until

    def register(self, paxi):
        """Keeps this instance's key alive. It returns if the key has expired, and is then called again."""
        key = INSTANCES + self.name
        paxi.call("PUT", "kv", key, self.address, ttl=TTL)
        while paxi.call("POST", "renew", key, accept=[404])[0] == 200:
            time.sleep(TTL / 3)

    def discover(self, paxi):
        """Keeps self.instances current. During a reload, it still has the previous list."""
        with paxi.open("GET", "watch", INSTANCES, headers=self.position, prefix="true", state="true") as response:
            known, is_ready = dict(self.instances), False
            for event, event_id, data in events(response):
                if event == "error":
                    raise OSError(data["detail"])
                if event == "reset":
                    known, is_ready = {}, False
                elif event == "ready":
                    is_ready = True
                elif event == "put":
                    known[data["key"].removeprefix(INSTANCES)] = data.get("value")
                elif event == "delete":
                    known.pop(data["key"].removeprefix(INSTANCES), None)
                if event in ("ready", "progress") and data.get("stale", False) != self.is_stale:
                    self.is_stale = not self.is_stale
                    report("the instances may be out of date" if self.is_stale else "the replica has a quorum again")
                self.position = {"Last-Event-ID": event_id}
                if is_ready and known != self.instances:
                    self.instances = dict(known)
                    report(f"instances: {json.dumps(known, sort_keys=True)}")
        raise OSError("the watch has ended")

    def elect(self, paxi):
        """Waits for the leadership, or renews it. The handle of the lock works at every replica."""
        if self.lock is None:
            status, lock = paxi.call(
                "POST", "lock", ELECTION, self.name, accept=[409], id=self.acquisition, ttl=TTL, wait=5
            )
            if status == 409:
                return
            self.lock, self.acquisition = lock, uuid.uuid4()
            report(f"elected with fence {lock['fence']}")

        handle = {"Paxi-Lock": self.lock["handle"]}
        sent_at = now()
        status, renewed = paxi.call("PUT", "lock", ELECTION, headers=handle, accept=[410])
        if status == 410:
            self.lock, self.valid_until = None, 0
            report("no longer the leader")
            return

        self.valid_until = sent_at + renewed["valid_for"]
        if self.is_leader():
            # The store refuses this write if the lock has expired, even if this process was paused just now.
            paxi.call("PUT", "kv", LAST_RUN, self.name, headers=handle, accept=[410])
        time.sleep(TTL / 5)


def main():
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    service = Service(sys.argv[1], sys.argv[2])
    urls = [url.rstrip("/") for url in sys.argv[3:]]
    for step in service.register, service.discover:
        threading.Thread(target=Replicas(urls).repeat, args=[step], daemon=True).start()
    try:
        Replicas(urls).repeat(service.elect)
    except KeyboardInterrupt:
        pass


if __name__ == "__main__":
    main()
