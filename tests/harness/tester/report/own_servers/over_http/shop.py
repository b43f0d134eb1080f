"""Serves a shop's price over HTTP, after a login. Its bug: a new price does not replace the page that it has cached."""

from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, HTTPServer


class Shop(BaseHTTPRequestHandler):
    price = b"0"
    page = None

    def version_string(self):
        return "shop"  # the usual one differs between versions of Python

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/price":
            Shop.price = body
        self.answer(b"done")

    def do_GET(self):
        if Shop.page is None:
            Shop.page = Shop.price
        self.answer(Shop.page)

    def answer(self, body):
        self.send_response(200)
        self.end_headers()
        self.wfile.write(body)


class Client:
    def set_price(self, price):
        self._ask("POST", "/price", str(price))

    def price(self):
        self._ask("POST", "/login", "guest")
        return int(self._ask("GET", "/price"))

    def _ask(self, method, path, body=None):
        connection = HTTPConnection("shop")
        connection.request(method, path, body)
        return connection.getresponse().read()


if __name__ == "__main__":
    HTTPServer(("", 80), Shop).serve_forever()
