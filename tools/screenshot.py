"""Records the README's animation from the page of the lesson node-failure.

`make screenshot`, or `python -m tools.screenshot`; needs chromium.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import closing
from io import BytesIO
from pathlib import Path

from PIL import Image

from tests.e2e.browser import Browser
from tests.e2e.lesson_pages import open_lesson

PICTURE = Path(__file__).parents[1] / "docs" / "node-failure.gif"
BYTES_MAX = 1_000_000
SIZE = (960, 690)
COLOURS = 96
SHOWN_STOPS = ("The node fails", "Ready=Unknown", "The toleration", "Eviction", "Scheduling", "Recovery")
FRAME_MILLISECONDS = 100
STOP_MILLISECONDS_MIN = 5000  # The time to read a sentence.
PAUSE_MILLISECONDS_MIN = 1500
TITLE = "document.querySelector('#stops h2 span').textContent"
# Replaces the page's clock, so that the frames are evenly spaced however long a screenshot takes.
MANUAL_CLOCK = """{
  let now = 0;
  let nextFrame;
  performance.now = () => now;
  window.requestAnimationFrame = (callback) => ((nextFrame = callback), 1);
  window.cancelAnimationFrame = () => (nextFrame = undefined);
  window.advance = (milliseconds) => {
    now += milliseconds;
    const callback = nextFrame;
    nextFrame = undefined;
    callback?.();
    for (const animation of document.getAnimations()) {
      animation.pause();
      animation.currentTime += milliseconds;
      if (animation.currentTime >= animation.effect.getComputedTiming().endTime) animation.finish();
    }
    return Boolean(nextFrame) || document.getAnimations().some(({ playState }) => playState === "paused");
  };
}"""

Frame = tuple[Image.Image, int]  # A picture, and its duration in milliseconds.


def frames_of_stop(browser: Browser) -> Iterator[Frame]:
    """The movement of the stop that has just begun, and a pause at its end."""
    elapsed = 0
    while browser.run(f"advance({FRAME_MILLISECONDS})"):
        yield screenshot(browser), FRAME_MILLISECONDS
        elapsed += FRAME_MILLISECONDS
    yield screenshot(browser), max(PAUSE_MILLISECONDS_MIN, STOP_MILLISECONDS_MIN - elapsed)


def screenshot(browser: Browser) -> Image.Image:
    """What the page shows now."""
    return Image.open(BytesIO(browser.picture())).convert("RGB")


def frames_of_lesson(browser: Browser, page: Path) -> Iterator[Frame]:
    """Presses Next until the end of the lesson, and records SHOWN_STOPS."""
    browser.resize(*SIZE)
    browser.before_every_page(MANUAL_CLOCK)
    open_lesson(browser, page, "embed=stop&theme=light")
    for title in SHOWN_STOPS:
        while browser.run(TITLE) != title:
            if browser.run("'isLast' in document.documentElement.dataset"):
                raise SystemExit(f'the lesson has no stop "{title}"; update SHOWN_STOPS')
            browser.run("document.querySelector('#stop-next').click()")
        yield from frames_of_stop(browser)


def gif_of(frames: list[Frame]) -> bytes:
    """All frames share one palette, so that only the pixels that change are stored."""
    stills = [picture for picture, milliseconds in frames if milliseconds > FRAME_MILLISECONDS]
    sample = Image.new("RGB", (SIZE[0], SIZE[1] * len(stills)))
    for index, picture in enumerate(stills):
        sample.paste(picture, (0, SIZE[1] * index))
    palette = sample.quantize(COLOURS, Image.Quantize.MAXCOVERAGE)
    first, *others = (picture.quantize(palette=palette, dither=Image.Dither.NONE) for picture, _ in frames)
    durations = [milliseconds for _, milliseconds in frames]
    first.save(content := BytesIO(), "GIF", save_all=True, append_images=others, duration=durations, loop=0)
    return content.getvalue()


def main() -> None:
    """Runs the lesson, and saves the animation of its report."""
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory:
        page = Path(directory) / "run.html"
        kubesim = (sys.executable, "-m", "kubesim.cli.main", "run", "node-failure", "--quiet", "--no-ask")
        subprocess.run((*kubesim, "--report", str(page)), check=True, stdout=subprocess.DEVNULL)
        with closing(Browser(Path(directory) / "browser")) as browser:
            content = gif_of(list(frames_of_lesson(browser, page)))
    if len(content) > BYTES_MAX:
        raise SystemExit(f"the animation has {len(content):,} bytes, and the limit is {BYTES_MAX:,}; show fewer stops")
    PICTURE.write_bytes(content)
    print(f"{PICTURE} was updated ({len(content) // 1000} kB)")


if __name__ == "__main__":
    main()
