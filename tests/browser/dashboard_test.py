#!/usr/bin/env python3
"""What people see and do on the dashboard: in Chromium, on a cluster of real nodes that this test starts.

usage: dashboard_test.py --bin=DIR --chromium=FILE --chromedriver=FILE --axe=FILE [--screenshots=DIR]
"""

import argparse
import os
import pathlib
import subprocess
import sys
import tempfile
import time

from selenium import webdriver
from selenium.common.exceptions import WebDriverException
from selenium.webdriver.common.by import By
from selenium.webdriver.common.keys import Keys

ROOT = pathlib.Path(__file__).resolve().parent.parent.parent
PAGE = "http://127.0.0.1:7111/"
# What is wrong for people who see little, or use no mouse: axe-core's rules.
JUDGE = """
const done = arguments[arguments.length - 1];
axe.run(document, {resultTypes: ["violations"]}).then(
  found => done(found.violations
    .filter(({impact}) => impact === "serious" || impact === "critical")
    .map(({id, help, nodes}) => `${id}: ${help}: ${nodes.map(({html}) => html.slice(0, 120)).join(" | ")}`)),
  error => done([String(error)]));
"""


class Cluster:
    def __init__(self, home, binaries):
        self.environment = dict(os.environ, RINGFORT_CLUSTER_DIR=str(home), RINGFORT_BIN_DIR=binaries)
        self.binaries = pathlib.Path(binaries)

    def Run(self, *words):
        subprocess.run([ROOT / "scripts/cluster", *words], env=self.environment, check=True, stdout=subprocess.DEVNULL)

    def Load(self, seconds):
        return subprocess.Popen([self.binaries / "ringfort-bench", "mixed", f"--seconds={seconds}", "--keys=50", "--outstanding=8"],
                                stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)


def Await(what, holds, seconds):
    """Returns after how long it held."""
    begin = time.monotonic()
    while time.monotonic() - begin < seconds:
        try:
            if holds():
                return time.monotonic() - begin
        except WebDriverException:
            pass  # The page has just changed.
        time.sleep(0.05)
    raise AssertionError(f"after {seconds} s not yet: {what}")


class Page:
    def __init__(self, driver, axe, screenshots):
        self.driver = driver
        self.axe = pathlib.Path(axe).read_text()
        self.screenshots = screenshots

    def Text(self, selector):
        return " ".join(element.text for element in self.driver.find_elements(By.CSS_SELECTOR, selector))

    def Press(self, text):
        def Found():
            buttons = self.driver.find_elements(By.XPATH, f"//button[normalize-space()='{text}']")
            shown = [button for button in buttons if button.is_displayed()]
            return shown and (shown[0].click() or True)
        Await(f"there is a button '{text}'", Found, 5)

    def Keep(self, name):
        if self.screenshots:
            self.driver.save_screenshot(str(pathlib.Path(self.screenshots) / f"dashboard-{name}.png"))

    def CheckForAll(self):
        """Everybody can use the page, and nothing was wrong in the browser."""
        self.driver.execute_script(self.axe)
        wrong = self.driver.execute_async_script(JUDGE)
        assert not wrong, "not everybody can use the page:\n" + "\n".join(wrong)
        log = [line for line in self.driver.get_log("browser") if line["level"] == "SEVERE"]
        assert not log, f"the browser says: {log}"


def Look(page, cluster):
    driver = page.driver
    driver.set_window_size(1280, 1000)
    driver.get(PAGE)
    Await("all is well", lambda: "All is well" in page.Text("#findings"), 30)
    cells = driver.find_elements(By.CSS_SELECTOR, "#map button")
    assert len(cells) == 64, f"{len(cells)} shards"

    load = cluster.Load(14)
    Await("busy shards stand out", lambda: len({cell.get_attribute("style") for cell in cells}) > 5, 20)
    Await("the curve shows the load", lambda: driver.find_elements(By.CSS_SELECTOR, '#rates polyline[points*=","]'), 20)
    page.Keep("1280")
    page.CheckForAll()

    # By keyboard alone: one stop for all shards, and the arrows inside.
    cells[0].send_keys(Keys.ARROW_RIGHT)
    assert page.Text("#shard").startswith("Shard 1: led by node"), page.Text("#shard")
    load.terminate()
    load.wait()

    driver.execute_cdp_cmd("Emulation.setDeviceMetricsOverride", {"width": 390, "height": 844, "deviceScaleFactor": 2, "mobile": True})
    wide = driver.execute_script("return [document.documentElement.scrollWidth, innerWidth]")
    assert wide[0] <= wide[1], f"a phone has to scroll sideways: {wide}"
    page.Keep("390")
    driver.execute_cdp_cmd("Emulation.clearDeviceMetricsOverride", {})
    for scheme in ("dark", "light"):
        driver.execute_cdp_cmd("Emulation.setEmulatedMedia", {"features": [{"name": "prefers-color-scheme", "value": scheme}]})
        page.Keep(scheme)
        page.CheckForAll()


def Operate(page, cluster):
    # What it would do is said first, and can still be left.
    page.Press("pause moves")
    Await("it asks", lambda: page.Text("#asked") == "Pause all moves?", 10)
    page.Press("Leave it")
    page.Press("pause moves")
    Await("it asks", lambda: "no further move begins" in page.Text("#means"), 10)
    page.Press("Do it")
    Await("they are paused", lambda: "moves are paused" in page.Text("#where") or page.Text("#pause") == "resume moves", 10)
    page.Press("resume moves")
    Await("it asks", lambda: page.Text("#asked") == "Resume the moves?", 10)
    page.Press("Do it")
    Await("they go on", lambda: page.Text("#pause") == "pause moves", 10)

    driver = page.driver

    def Empty():
        row = next(line for line in driver.find_elements(By.CSS_SELECTOR, "#nodes tr") if line.text.startswith("4 at"))
        return row.find_element(By.CSS_SELECTOR, "button").click() or True
    Await("node 4 can be emptied", Empty, 5)
    Await("it asks", lambda: "would move" in page.Text("#means"), 10)
    page.Press("Do it")
    Await("shards move", lambda: "4 at" in page.Text("#nodes") and "draining" in page.Text("#nodes"), 10)
    Await("node 4 is empty", lambda: any(line.text.startswith("4 at") and " draining 0 0 " in line.text
                                         for line in driver.find_elements(By.CSS_SELECTOR, "#nodes tr")), 60)

    cluster.Run("kill", "3")
    took = Await("the dead node is red", lambda: driver.find_elements(By.CSS_SELECTOR, "#nodes tr.down"), 10)
    print(f"a killed node is red after {took:.2f} s")
    assert took < 2, f"only after {took:.1f} s"
    assert "3 at" in page.Text("#nodes tr.down")
    Await("it is said in words", lambda: "node 3 is down" in page.Text("#findings"), 5)
    page.Keep("node-down")
    page.CheckForAll()


def AskForTokens(page):
    """The node's refusals are played in the browser: this cluster has no rights."""
    driver = page.driver
    driver.execute_script("""
      const real = fetch;
      window.fetch = (path, options) => {
        const proof = new Headers(options.headers).get("Authorization");
        if (path !== "action" || proof === "Bearer operator") return real(path, options);
        return Promise.resolve(new Response(proof ? "it may only look" : "this needs a token", {status: proof ? 403 : 401}));
      };""")

    def Give(token):
        field = driver.find_element(By.ID, "token")
        field.clear()
        field.send_keys(token)
        page.Press("Go on")

    page.Press("pause moves")
    Await("it asks who", lambda: page.Text("#asked") == "Who are you?", 10)
    page.Press("Leave it")
    Await("it says why not", lambda: (page.Text("#asked"), page.Text("#means")) == ("That was refused", "this needs a token"), 10)
    page.Press("Leave it")
    page.Press("pause moves")
    Await("it asks who", lambda: page.Text("#asked") == "Who are you?", 10)
    Give("metrics…")
    Await("it asks for another", lambda: (page.Text("#asked"), page.Text("#means")) == ("Who are you?", "it may only look"), 10)
    Give("operator")
    Await("that one may", lambda: page.Text("#asked") == "Pause all moves?", 10)
    page.Press("Leave it")


def Main():
    parser = argparse.ArgumentParser()
    for name in ("bin", "chromium", "chromedriver", "axe"):
        parser.add_argument(f"--{name}", required=True)
    parser.add_argument("--screenshots")
    arguments = parser.parse_args()
    options = webdriver.ChromeOptions()
    options.binary_location = arguments.chromium
    for flag in ("headless=new", "disable-gpu", "disable-quic", "no-first-run", "disable-background-networking", "disable-component-update",
                 "disable-sync", "disable-dev-shm-usage"):
        options.add_argument(f"--{flag}")
    options.add_argument("--no-sandbox")  # It does not start as root with one, nor in many containers; and the page is ours.
    options.set_capability("goog:loggingPrefs", {"browser": "ALL"})
    with tempfile.TemporaryDirectory() as home:
        options.add_argument(f"--user-data-dir={home}/browser")
        cluster = Cluster(pathlib.Path(home) / "cluster", arguments.bin)
        cluster.Run("up", f"--config={ROOT / 'cluster-configs/local-5.textproto'}")
        try:
            driver = webdriver.Chrome(service=webdriver.chrome.service.Service(arguments.chromedriver), options=options)
            try:
                page = Page(driver, arguments.axe, arguments.screenshots)
                Look(page, cluster)
                AskForTokens(page)
                Operate(page, cluster)
            finally:
                driver.quit()
        finally:
            cluster.Run("down", "--wipe")
    print("the dashboard shows what it should")


if __name__ == "__main__":
    sys.exit(Main())
