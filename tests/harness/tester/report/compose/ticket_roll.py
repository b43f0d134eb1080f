"""The model of the servers in these tests that hand out numbered tickets."""


class Roll:
    last = 0

    def take(self, *requests):
        self.last += 1
        return self.last
