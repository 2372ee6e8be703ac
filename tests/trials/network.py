"""Sites with distances between them, made outside the product. Each site is a network namespace.

A site has one TUN device. A relay process passes each IP packet on to its site after half a round trip, or drops it while either site is
cut off. So TCP itself meets the distance: handshakes, slow start and retransmissions take their true time. No packet leaves the sites."""
import contextlib
import ctypes
import fcntl
import heapq
import itertools
import multiprocessing
import os
import select
import signal
import socket
import struct
import subprocess
import time

from cluster import CLONE_NEWNET, enter_own_network

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x1, 0x1000
PR_SET_PDEATHSIG = 1
LIBC = ctypes.CDLL(None, use_errno=True)

WEST, EAST, EUROPE = "us-west-2", "us-east-1", "eu-west-1"
ROUND_TRIPS_MS = {(WEST, EAST): 60, (EAST, EUROPE): 80, (WEST, EUROPE): 140}


def check(result):
    if result != 0:
        raise OSError(ctypes.get_errno(), os.strerror(ctypes.get_errno()))


def round_trip_ms(a, b):
    """Between two regions; 0 inside one."""
    return ROUND_TRIPS_MS.get((a, b)) or ROUND_TRIPS_MS.get((b, a), 0)


@contextlib.contextmanager
def returning():
    """The calling thread ends up in the network namespace in which it began."""
    with open("/proc/thread-self/ns/net", "rb") as before:
        try:
            yield
        finally:
            check(LIBC.setns(before.fileno(), CLONE_NEWNET))


class Site:
    def __init__(self, region, addresses):
        self.region, self.addresses = region, addresses
        self.is_cut_off = multiprocessing.RawValue(ctypes.c_bool)  # set its value; the relay shares it
        with returning():
            check(LIBC.unshare(CLONE_NEWNET))
            self.namespace = os.open("/proc/thread-self/ns/net", os.O_RDONLY)
            self.device = os.open("/dev/net/tun", os.O_RDWR)
            fcntl.ioctl(self.device, TUNSETIFF, struct.pack("16sH22x", b"wire", IFF_TUN | IFF_NO_PI))
            commands = ["link set lo up", "link set wire txqueuelen 10000 up", *(f"address add {a} dev wire" for a in addresses),
                        "route add default dev wire"]
            subprocess.run(["ip", "-batch", "-"], input="\n".join(commands), text=True, check=True)

    @contextlib.contextmanager
    def entered(self):
        """Sockets and processes that the calling thread makes meanwhile are at this site, and stay there."""
        with returning():
            check(LIBC.setns(self.namespace, CLONE_NEWNET))
            yield


def relay(sites):
    LIBC.prctl(PR_SET_PDEATHSIG, signal.SIGKILL)
    signal.signal(signal.SIGTERM, signal.SIG_DFL)
    with contextlib.suppress(PermissionError):
        os.nice(-10)  # a busy machine should not lengthen the wires
    by_device = {site.device: site for site in sites}
    by_address = {socket.inet_aton(a): site for site in sites for a in site.addresses}
    under_way, order = [], itertools.count()
    while True:
        wait = max(0, under_way[0][0] - time.monotonic()) if under_way else None
        for device in select.select(by_device, [], [], wait)[0]:
            packet, source = os.read(device, 65536), by_device[device]
            target = by_address.get(packet[16:20]) if packet[0] >> 4 == 4 else None
            if target is not None and not source.is_cut_off.value:
                due = time.monotonic() + round_trip_ms(source.region, target.region) / 2000
                heapq.heappush(under_way, (due, next(order), target, packet))
        while under_way and under_way[0][0] <= time.monotonic():
            _, _, target, packet = heapq.heappop(under_way)
            if not target.is_cut_off.value:
                os.write(target.device, packet)


def make_sites(places):
    """A site for each (region, addresses), all connected until this process ends. Call it once, before any thread starts."""
    enter_own_network()
    sites = [Site(region, addresses) for region, addresses in places]
    multiprocessing.get_context("fork").Process(target=relay, args=(sites,), daemon=True).start()
    return sites
