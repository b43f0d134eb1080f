"""Keeps one note in a file, and serves it over TCP. Its bug: after a restart it reads the oldest note of the file."""

import socket
from pathlib import Path

FILE = Path("notes")


def main():
    note = FILE.read_bytes().split()[0] if FILE.exists() else b"empty"
    listener = socket.create_server(("", 7000))
    while True:
        with listener.accept()[0] as peer:
            command, _, argument = peer.recv(100).partition(b" ")
            if command == b"write":
                with FILE.open("ab") as file:
                    file.write(argument + b"\n")
                note = argument
            peer.sendall(note)


class Client:
    def write(self, text):
        self._ask(f"write {text}")

    def read(self):
        return self._ask("read")

    def _ask(self, request):
        with socket.create_connection(("notes", 7000)) as peer:
            peer.sendall(request.encode())
            return peer.recv(100).decode()


if __name__ == "__main__":
    main()
