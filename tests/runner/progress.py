"""Shows what runs, and estimates the time that is left."""

import threading
import time

INTERVAL_SECONDS = 30


def say(text: str) -> None:
    print(text, flush=True)


def _duration(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 100 else f"{seconds / 60:.0f} min"


class Progress:
    """Prints a line when an activity begins, and from its own thread while that lasts.

    Estimates are in seconds on two cores. They are scaled by how the finished suites compared with theirs.
    """

    def __init__(self, estimates: bool) -> None:
        self._estimates = estimates
        self._expected = self._measured = 300.0  # so that one short suite does not decide the scale
        self._activity = ("", time.monotonic(), 0.0, 0.0)
        threading.Thread(target=self._repeat, daemon=True).start()

    def scaled(self, seconds: float) -> float:
        return seconds * self._measured / self._expected

    def compare(self, expected: float, measured: float) -> None:
        self._expected += expected
        self._measured += measured

    def begin(self, title: str, seconds: float, later_seconds: float) -> None:
        self._activity = (title, time.monotonic(), seconds, later_seconds)
        say(title + self._left())

    def end(self) -> None:
        self._activity = ("", *self._activity[1:])

    def _left(self) -> str:
        if not self._estimates:
            return ""
        _, started, seconds, later = self._activity
        left = max(self.scaled(seconds) - (time.monotonic() - started), 0) + self.scaled(later)
        return f"; about {_duration(left)} left in all" if left >= 1 else "; taking longer than estimated"

    def _repeat(self) -> None:
        while True:
            time.sleep(INTERVAL_SECONDS)
            title, started, _, _ = self._activity
            if title:
                say(f"{title} for {_duration(time.monotonic() - started)}{self._left()}")
