import time
import uuid

import requests


class Agent:
    def book(self, guest: str) -> list[int]:
        while True:
            booking = {"guest": guest, "key": uuid.uuid4().hex}
            try:
                return requests.post("http://hotel:8000/bookings", json=booking, timeout=1).json()
            except requests.RequestException:
                time.sleep(0.5)
