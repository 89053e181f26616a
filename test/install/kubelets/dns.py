"""Stands in for CoreDNS: A records of Services and EndpointSlices. Every answer, also a negative
one, is cached for 30 s, or for the seconds in the file dns-ttl. Nothing is forwarded."""

import http.client
import json
import socket
import ssl
import struct
import time
from pathlib import Path
from typing import Any

HOST = "10.244.0.1"
TRUST = ssl.create_default_context(cafile="api.pem")
api = http.client.HTTPSConnection(HOST, 6443, timeout=5, context=TRUST)
cache: dict[bytes, tuple[float, list[str]]] = {}


def items(path: str, retry: bool = True) -> list[Any]:
    try:
        api.request("GET", path, headers={"Authorization": "Bearer test"})
        return list(json.load(api.getresponse()).get("items", []))
    except OSError:  # the server closes an idle connection
        api.close()
        if not retry:
            raise
        return items(path, retry=False)


def resolve(labels: list[str]) -> list[str]:
    if labels[-3:] != ["svc", "cluster", "local"] or len(labels) not in (5, 6):
        return []
    *host, name, space = labels[:-3]
    for service in items(f"/api/v1/namespaces/{space}/services?fieldSelector=metadata.name={name}"):
        if service["spec"]["clusterIP"] != "None":
            return [] if host else [service["spec"]["clusterIP"]]
        slices = items(f"/apis/discovery.k8s.io/v1/namespaces/{space}/endpointslices"
                       f"?labelSelector=kubernetes.io/service-name={name}")
        return [e["addresses"][0] for s in slices for e in s["endpoints"] or []
                if e["conditions"]["ready"] and host in ([], [e.get("hostname")])]
    return []


def answer(query: bytes) -> bytes:
    labels, at = [], 12
    while query[at]:
        labels.append(query[at + 1:at + 1 + query[at]].decode().lower())
        at += 1 + query[at]
    question, now, setting = query[12:at + 5], time.time(), Path("dns-ttl")
    if question not in cache or cache[question][0] <= now:
        ttl = float(setting.exists() and setting.read_text() or 30)
        cache[question] = now + ttl, resolve(labels)
    until, found = cache[question]
    records = [struct.pack("!HHHIH", 0xC00C, 1, 1, int(until - now), 4) + socket.inet_aton(address)
               for address in found if question[-4:-2] == b"\0\1"]
    header = struct.pack("!5H", 0x8580 if found else 0x8583, 1, len(records), 0, 0)
    return query[:2] + header + question + b"".join(records)


server = socket.socket(type=socket.SOCK_DGRAM)
server.bind((HOST, 53))
while True:  # ends with the cluster
    request, client = server.recvfrom(1500)
    try:
        server.sendto(answer(request), client)
    except OSError as error:
        print(error, flush=True)
