"""resolver.py ADDRESS FILE SECONDS: a name server for those that FILE names.

A line is an address and a name, as in /etc/hosts, read anew for each question.
Who asks for another name hears that there is none; who asks when there is no
FILE hears nothing.  It takes SECONDS to answer, and ends with the directory.
"""
import os
import socket
import struct
import sys
import threading
import time


def name_at(packet, at):
    labels = []
    while packet[at]:
        labels.append(packet[at + 1:at + 1 + packet[at]].decode())
        at += 1 + packet[at]
    return '.'.join(labels), at + 1


def answer(packet, names):
    name, end = name_at(packet, 12)
    kind, = struct.unpack('>H', packet[end:end + 2])
    found = [a for a, n in names if n == name and kind == 1]
    known = any(n == name for _, n in names)
    code = 0x8580 | (0 if known else 3)
    head = packet[:2] + struct.pack('>5H', code, 1, len(found), 0, 0)
    return head + packet[12:end + 4] + b''.join(
        b'\xc0\x0c' + struct.pack('>HHIH', 1, 1, 0, 4) + socket.inet_aton(a)
        for a in found)


def serve(server, packet, who):
    _, path, seconds = sys.argv[1:]
    time.sleep(float(seconds))
    try:
        with open(path) as names:
            known = [line.split() for line in names]
    except FileNotFoundError:
        return
    server.sendto(answer(packet, known), who)


def main():
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind((sys.argv[1], 53))
    server.settimeout(1)
    while os.path.isdir(os.path.dirname(sys.argv[2])):
        try:
            question = server.recvfrom(4096)
        except TimeoutError:
            continue
        threading.Thread(target=serve, args=(server, *question)).start()


main()
