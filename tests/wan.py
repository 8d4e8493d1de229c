#!/usr/bin/env python3
"""A wide-area network between TUN devices, because not every kernel has netem.

    wan.py SETTINGS N

Creates the devices wan1 to wanN, and forwards each IPv4 packet to the device that the last byte
of its destination names.  The file SETTINGS is read again whenever it is replaced:

    RTT_MS MBIT_S REGION...
    [HOST BYTES]

Host I is in the I-th region.  Within a region there is no delay.  Each direction between two
regions is one link of MBIT_S (0: unlimited), which drops what would queue for over QUEUE_S.
HOST receives nothing more once it has received BYTES in all.
"""
from __future__ import annotations

import fcntl
import heapq
import itertools
import os
import select
import struct
import sys
import time
from pathlib import Path

TUNSETIFF, IFF_TUN_NO_PI = 0x400454ca, 0x1001
QUEUE_S = 0.1
DEVICE_QUEUE_PACKETS = 64  # read from one device before the others get their turn


def open_tun(name: str) -> int:
    fd = os.open('/dev/net/tun', os.O_RDWR | os.O_NONBLOCK)
    fcntl.ioctl(fd, TUNSETIFF, struct.pack('16sH22x', name.encode(), IFF_TUN_NO_PI))
    return fd


class Network:
    def __init__(self, settings: Path, n_hosts: int) -> None:
        self.settings = settings
        self.loaded = ''
        self.tuns = {host: open_tun(f'wan{host}') for host in range(1, n_hosts + 1)}
        self.delay_s = self.bytes_per_s = 0.0
        self.regions: dict[int, str] = {}
        self.free_at: dict[tuple[str, str], float] = {}
        self.in_flight: list[tuple[float, int, int, bytes]] = []
        self.order = itertools.count()
        self.received = dict.fromkeys(self.tuns.values(), 0)
        self.limits: dict[int, int] = {}

    def load_settings(self) -> None:
        text = self.settings.read_text()
        if text == self.loaded:
            return
        self.loaded = text
        links, *limits = text.splitlines()
        self.limits = {self.tuns[int(host)]: int(n) for host, n in map(str.split, limits)}
        rtt_ms, mbit_s, *regions = links.split()
        self.delay_s, self.bytes_per_s = float(rtt_ms) / 2000, float(mbit_s) * 1e6 / 8
        self.regions = dict(enumerate(regions, 1))

    def send(self, source: int, packet: bytes) -> None:
        if packet[0] >> 4 != 4 or packet[19] not in self.tuns:
            return
        now = arrival = time.monotonic()
        link = self.regions[source], self.regions[packet[19]]
        if link[0] != link[1]:
            start = max(now, self.free_at.get(link, 0))
            if start > now + QUEUE_S:
                return
            self.free_at[link] = start + (len(packet) / self.bytes_per_s if self.bytes_per_s else 0)
            arrival = self.free_at[link] + self.delay_s
        heapq.heappush(self.in_flight, (arrival, next(self.order), self.tuns[packet[19]], packet))

    def read_from(self, host: int) -> None:
        try:
            for _ in range(DEVICE_QUEUE_PACKETS):
                self.send(host, os.read(self.tuns[host], 1 << 16))
        except BlockingIOError:
            pass

    def deliver(self) -> None:
        while self.in_flight and self.in_flight[0][0] <= time.monotonic():
            _, _, fd, packet = heapq.heappop(self.in_flight)
            if fd in self.limits and self.received[fd] >= self.limits[fd]:
                continue
            try:
                self.received[fd] += os.write(fd, packet)
            except OSError:  # the test has taken the device down
                pass

    def run(self) -> None:
        hosts = {fd: host for host, fd in self.tuns.items()}
        while True:
            timeout = max(0, self.in_flight[0][0] - time.monotonic()) if self.in_flight else None
            ready = select.select(list(hosts), [], [], timeout)[0]
            self.load_settings()
            for fd in ready:
                self.read_from(hosts[fd])
            self.deliver()


if __name__ == '__main__':
    os.nice(-10)  # or a busy machine would add delay
    Network(Path(sys.argv[1]), int(sys.argv[2])).run()
