"""ask.py FOLDER PORT: asks a channel for its version with the TLS settings of FISCO's Python SDK. Prints the node's serial and the answer."""

import json
import socket
import ssl
import struct
import sys

folder, port = sys.argv[1], int(sys.argv[2])
context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
context.maximum_version = ssl.TLSVersion.TLSv1_2
context.check_hostname = False
context.set_ecdh_curve("secp256k1")
context.load_verify_locations(f"{folder}/ca.crt")
context.load_cert_chain(f"{folder}/sdk.crt", f"{folder}/sdk.key")

HEADER = struct.Struct(">IH32si")
body = json.dumps({"jsonrpc": "2.0", "id": 1, "method": "getClientVersion", "params": []}).encode()
with context.wrap_socket(socket.create_connection(("127.0.0.1", port), timeout=60)) as channel:
    channel.sendall(HEADER.pack(HEADER.size + len(body), 0x12, b"1" * 32, 0) + body)
    answer = channel.makefile("rb")
    length, *_ = HEADER.unpack(answer.read(HEADER.size))
    print(channel.getpeercert()["serialNumber"], answer.read(length - HEADER.size).decode())
