"""A page in headless Chromium, which is driven through its debugging pipe."""

import contextlib
import itertools
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

import pytest

from cluster import PATIENCE_S, await_
from needs import path_of

CHROMIUM = path_of("chromium")
needs_browser = pytest.mark.needs("chromium")


class Page:
    """Messages are JSON, each ended by a NUL."""

    def __init__(self, url, size):
        self.directory = tempfile.mkdtemp(prefix="hive-")
        to_browser, self.output = os.pipe()
        self.input, from_browser = os.pipe()
        script = f'exec "$0" "$@" 3<&{to_browser} 4>&{from_browser}'
        self.process = subprocess.Popen(
            ["bash", "-c", script, CHROMIUM, "--headless", "--no-sandbox", "--disable-gpu", "--remote-debugging-pipe",
             "--window-size={},{}".format(*size), f"--user-data-dir={self.directory}", "about:blank"],
            pass_fds=(to_browser, from_browser), stderr=subprocess.DEVNULL)  # fmt: skip
        os.close(to_browser)
        os.close(from_browser)
        self.numbers, self.received, self.session = itertools.count(1), b"", None
        target = await_(self._find_tab, "chromium has opened a tab")
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]
        self.call("Page.navigate", url=url)
        await_(lambda: self.run("location.href != 'about:blank' && document.readyState") == "complete", "the page is there")

    def _find_tab(self):
        targets = self.call("Target.getTargets")["targetInfos"]
        return next((target["targetId"] for target in targets if target["type"] == "page"), None)

    def close(self):
        self.process.kill()
        self.process.wait()
        os.close(self.input)
        os.close(self.output)
        shutil.rmtree(self.directory, ignore_errors=True)

    def call(self, method, **parameters):
        number = next(self.numbers)
        message = {"id": number, "method": method, "params": parameters}
        if self.session:
            message["sessionId"] = self.session
        os.write(self.output, json.dumps(message).encode() + b"\0")
        deadline = time.monotonic() + PATIENCE_S
        while time.monotonic() < deadline:
            while b"\0" in self.received:
                text, self.received = self.received.split(b"\0", 1)
                answer = json.loads(text)
                if answer.get("id") == number:
                    assert "error" not in answer, answer
                    return answer["result"]
            if select.select([self.input], [], [], 1)[0]:
                self.received += os.read(self.input, 1 << 20)
        raise AssertionError(f"chromium does not answer {method}")

    def run(self, script):
        """The value of a JavaScript expression."""
        result = self.call("Runtime.evaluate", expression=script, returnByValue=True)
        assert "exceptionDetails" not in result, result["exceptionDetails"]
        return result["result"].get("value")

    def press(self, key):
        for kind in ("keyDown", "keyUp"):
            self.call("Input.dispatchKeyEvent", type=kind, key=key)


@contextlib.contextmanager
def open_page(url, size=(1000, 700)):
    page = Page(url, size)
    try:
        yield page
    finally:
        page.close()
