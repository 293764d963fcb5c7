"""Shows what runs."""

import contextlib
import threading
import time
from collections.abc import Iterator

INTERVAL_SECONDS = 30


def say(text: str) -> None:
    print(text + "\n", end="", flush=True)  # in one write, since several threads call it


def _duration(seconds: float) -> str:
    return f"{seconds:.0f} s" if seconds < 100 else f"{seconds / 60:.0f} min"


class Progress:
    """Prints a line when an activity begins, and from its own thread while any lasts. Thread-safe."""

    def __init__(self) -> None:
        self._started = dict[str, float]()
        threading.Thread(target=self._repeat, daemon=True).start()

    @contextlib.contextmanager
    def activity(self, title: str) -> Iterator[None]:
        self._started[title] = time.monotonic()
        say(title)
        try:
            yield
        finally:
            self._started.pop(title, None)

    def _repeat(self) -> None:
        while True:
            time.sleep(INTERVAL_SECONDS)
            now = time.monotonic()
            if lines := [f"{title} for {_duration(now - started)}" for title, started in self._started.copy().items()]:
                say("; ".join(lines))
