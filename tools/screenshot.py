"""Records the README's animations from the pages of the lesson node-failure and the experiment failure-timers.

`make screenshot`, or `python -m tools.screenshot [NAME...]`; needs chromium.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing
from io import BytesIO
from pathlib import Path

import msgspec
from PIL import Image

from kubesim.lessons.scenario import load_scenario
from kubesim.lessons.scenario.library import experiments
from kubesim.serve.browser.site.experiments import all_outcomes, page_data
from kubesim.serve.browser.site.pages import page_files
from tests.e2e.browser import Browser
from tests.e2e.experiment_pages import choose, open_experiment, served_pages
from tests.e2e.lesson_pages import open_lesson

DOCS = Path(__file__).parents[1] / "docs"
LESSON = "node-failure"
EXPERIMENT = "failure-timers"
BYTES_MAX = 1_000_000
LESSON_SIZE = (960, 690)
EXPERIMENT_SIZE = (1366, 700)
COLOURS = {LESSON: 96, EXPERIMENT: 255}
SHOWN_STOPS = ("The node fails", "Ready=Unknown", "The toleration", "Eviction", "Scheduling", "Recovery")
SHOWN_CHANGES = (("toleration", "0"), ("grace", "20s"), ("toleration", "300"))  # They do not reveal the solution.
FRAME_MILLISECONDS = 100
STOP_MILLISECONDS_MIN = 5000  # The time to read a sentence.
PAUSE_MILLISECONDS_MIN = 1500
TITLE = "document.querySelector('#stops h2 span').textContent"
# Replaces the page's clock, so that the frames are evenly spaced however long a screenshot takes.
MANUAL_CLOCK = """{
  let now = 0;
  let requests = 0;
  const waiting = new Map();
  performance.now = () => now;
  window.requestAnimationFrame = (callback) => (waiting.set(++requests, callback), requests);
  window.cancelAnimationFrame = (request) => waiting.delete(request);
  window.advance = (milliseconds) => {
    now += milliseconds;
    for (const [request, callback] of [...waiting]) if (waiting.delete(request)) callback();
    for (const animation of document.getAnimations()) {
      animation.pause();
      animation.currentTime += milliseconds;
      if (animation.currentTime >= animation.effect.getComputedTiming().endTime) animation.finish();
    }
    return waiting.size > 0 || document.getAnimations().some(({ playState }) => playState === "paused");
  };
}"""

Frame = tuple[Image.Image, int]  # A picture, and its duration in milliseconds.


def frames_of_movement(browser: Browser) -> Iterator[Frame]:
    """The movement that has just begun, and a pause at its end."""
    elapsed = 0
    while browser.run(f"advance({FRAME_MILLISECONDS})"):
        yield screenshot(browser), FRAME_MILLISECONDS
        elapsed += FRAME_MILLISECONDS
    yield screenshot(browser), max(PAUSE_MILLISECONDS_MIN, STOP_MILLISECONDS_MIN - elapsed)


def screenshot(browser: Browser) -> Image.Image:
    """What the page shows now."""
    return Image.open(BytesIO(browser.picture())).convert("RGB")


def frames_of_lesson(browser: Browser, directory: Path) -> Iterator[Frame]:
    """Runs the lesson, presses Next in its report, and records SHOWN_STOPS."""
    page = directory / "run.html"
    kubesim = (sys.executable, "-m", "kubesim.cli.main", "run", LESSON, "--quiet", "--no-ask")
    subprocess.run((*kubesim, "--report", str(page)), check=True, stdout=subprocess.DEVNULL)
    browser.resize(*LESSON_SIZE)
    open_lesson(browser, page, "embed=stop&theme=light")
    for title in SHOWN_STOPS:
        while browser.run(TITLE) != title:
            if browser.run("'isLast' in document.documentElement.dataset"):
                raise SystemExit(f'the lesson has no stop "{title}"; update SHOWN_STOPS')
            browser.run("document.querySelector('#stop-next').click()")
        yield from frames_of_movement(browser)


def frames_of_experiment(browser: Browser, _directory: Path) -> Iterator[Frame]:
    """Records the initial settings and SHOWN_CHANGES."""
    path = experiments()[EXPERIMENT]
    data = page_data(load_scenario(path), all_outcomes(path))
    files = page_files() | {f"experiment-{EXPERIMENT}.json": msgspec.json.encode(data)}
    browser.resize(*EXPERIMENT_SIZE)
    with served_pages(files.get) as site:
        open_experiment(browser, f"{site}?experiment={EXPERIMENT}&embed&theme=light")
    browser.run("document.querySelector('#bar').hidden = true")
    yield list(frames_of_movement(browser))[-1]
    for setting, value in SHOWN_CHANGES:
        choose(browser, setting, value)
        yield from frames_of_movement(browser)


ANIMATIONS = {LESSON: frames_of_lesson, EXPERIMENT: frames_of_experiment}


def gif_of(frames: list[Frame], colours: int) -> bytes:
    """All frames share one palette, so that only the pixels that change are stored."""
    stills = [picture for picture, milliseconds in frames if milliseconds > FRAME_MILLISECONDS]
    width, height = stills[0].size
    sample = Image.new("RGB", (width, height * len(stills)))
    for index, picture in enumerate(stills):
        sample.paste(picture, (0, height * index))
    palette = sample.quantize(colours, Image.Quantize.MAXCOVERAGE)
    first, *others = (picture.quantize(palette=palette, dither=Image.Dither.NONE) for picture, _ in frames)
    durations = [milliseconds for _, milliseconds in frames]
    first.save(content := BytesIO(), "GIF", save_all=True, append_images=others, duration=durations, loop=0)
    return content.getvalue()


def save_animation(name: str) -> None:
    """Records one of ANIMATIONS, and saves it in docs/."""
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory,
        closing(Browser(Path(directory) / "browser")) as browser,
    ):
        browser.before_every_page(MANUAL_CLOCK)
        content = gif_of(list(ANIMATIONS[name](browser, Path(directory))), COLOURS[name])
    if len(content) > BYTES_MAX:
        raise SystemExit(f"the animation has {len(content):,} bytes, and the limit is {BYTES_MAX:,}; shorten it")
    picture = DOCS / f"{name}.gif"
    picture.write_bytes(content)
    print(f"{picture} was updated ({len(content) // 1000} kB)")


if __name__ == "__main__":
    for each in sys.argv[1:] or ANIMATIONS:
        save_animation(each)
