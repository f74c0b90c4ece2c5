"""Records the animations in docs/, and takes the manual's pictures in docs/pictures/.

`make screenshot`, or `python -m tools.screenshot [NAME...]`; needs chromium. A NAME is a key of ANIMATIONS or PICTURES.
"""

import re
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import chdir, closing, contextmanager
from functools import partial
from io import BytesIO
from pathlib import Path

import msgspec
from PIL import Image, ImageChops, ImageOps

from kubesim.scenario import find_scenario, load_scenario
from kubesim.scenario.library import experiments
from kubesim.site.builder.drills import HOME_DRILL, HOME_FILE, drill_data, drill_file, home_round
from kubesim.site.builder.experiments import all_outcomes, page_data
from kubesim.site.builder.pages import page_files
from tests.e2e.conftest import Served
from tests.e2e.support.browser import Browser
from tests.e2e.support.experiment_pages import choose, open_experiment, served_pages
from tests.e2e.support.lesson_pages import MOVING, count_stops, open_lesson, visit_stops
from tests.e2e.support.live_pages import open_figure
from tests.seeding import SEEDED_PROFILE

DOCS = Path(__file__).parents[1] / "docs"
LESSON = "node-failure"
EXPERIMENT = "failure-timers"
BYTES_MAX = 1_000_000
LESSON_SIZE = (960, 690)
EXPERIMENT_SIZE = (1366, 700)
TURN_SIZE = (1366, 690)
PAGE_SIZE = (1200, 640)
MARGIN = 16
# For each figure: a lesson, and the title of a stop that shows it.
FIGURE_STOPS = {
    "cluster": ("scheduler-down", "Pending"),
    "chart": ("memory-leak", "A restart"),
    "dependencies": ("image-pull-failure", "The delay doubles"),
    "control-loop": ("desired-and-actual-state", "Compare"),
    "request": ("admission-policy", "Denied"),
    "list-and-watch": ("informer-cache", "More events"),
    "rolling-update": ("rolling-update", "A Pod is ready"),
    "scheduler": ("bin-packing-or-spreading", "Score"),
    "kubelet": ("crash-loop", "The delay doubles"),
    "node-failure": ("node-failure", "The grace period"),
    "request-path": ("service-without-endpoints", "A typo in a label"),
    "service": ("path-of-a-packet", "More connections"),
    "raft": ("etcd-leader-dies", "Election timers"),
}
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


def report_of(lesson: str, directory: Path) -> Path:
    """Runs a lesson, and returns its report."""
    page = directory / "run.html"
    Served(directory).kubesim("run", lesson, "--quiet", "--no-ask", "--report", str(page))
    return page


def frames_of_lesson(browser: Browser, directory: Path) -> Iterator[Frame]:
    """Runs the lesson, presses Next in its report, and records SHOWN_STOPS."""
    browser.resize(*LESSON_SIZE)
    open_lesson(browser, report_of(LESSON, directory), "embed=stop&theme=light")
    for title in SHOWN_STOPS:
        while browser.run(TITLE) != title:
            if browser.run("'isLast' in document.documentElement.dataset"):
                raise SystemExit(f'the lesson has no stop "{title}"; update SHOWN_STOPS')
            browser.run("document.querySelector('#stop-next').click()")
        yield from frames_of_movement(browser)


def show_experiment(browser: Browser) -> None:
    """Opens EXPERIMENT with its initial settings."""
    path = experiments()[EXPERIMENT]
    data = page_data(load_scenario(path), all_outcomes(path))
    files = page_files() | {f"experiment-{EXPERIMENT}.json": msgspec.json.encode(data)}
    browser.resize(*EXPERIMENT_SIZE)
    with served_pages(files.get) as site:
        open_experiment(browser, f"{site}?experiment={EXPERIMENT}&embed&theme=light")
    browser.run("document.querySelector('#bar').hidden = true")


def frames_of_experiment(browser: Browser, _directory: Path) -> Iterator[Frame]:
    """Records the initial settings and SHOWN_CHANGES."""
    show_experiment(browser)
    yield list(frames_of_movement(browser))[-1]
    for setting, value in SHOWN_CHANGES:
        choose(browser, setting, value)
        yield from frames_of_movement(browser)


ANIMATIONS = {LESSON: frames_of_lesson, EXPERIMENT: frames_of_experiment}


def picture_of_figure(lesson: str, title: str, browser: Browser, directory: Path) -> Image.Image:
    """The figure of a stop, without the rest of the page."""
    stops = visit_stops(browser, report_of(lesson, directory), "theme=light&ask=0")
    if not any(browser.run(TITLE) == title for _ in stops):
        raise SystemExit(f'the lesson {lesson} has no stop "{title}"; update FIGURE_STOPS')
    browser.until(f"!{MOVING}")
    box = browser.run("document.querySelector('#figure').getBoundingClientRect().toJSON()")
    figure = screenshot(browser).crop((box["left"], box["top"], box["right"], box["bottom"]))
    return ImageOps.expand(figure.crop(ImageChops.invert(figure).getbbox()), MARGIN, "white")


def picture_of_report(lesson: str, fragment: str, browser: Browser, directory: Path) -> Image.Image:
    """A lesson's page with a URL fragment."""
    open_lesson(browser, report_of(lesson, directory), f"theme=light&{fragment}")
    browser.until(f"!{MOVING}")
    return screenshot(browser)


def picture_of_template(browser: Browser, directory: Path) -> Image.Image:
    """The question of the lesson that `kubesim new scenario` creates."""
    lesson = str(directory / "my-lesson")
    Served(directory).kubesim("new", "scenario", lesson)
    return picture_of_report(lesson, "stop=2", browser, directory)


def picture_of_counterexample(module: str, name: str, stop: int, browser: Browser, directory: Path) -> Image.Image:
    """A counterexample that the tutorial on property tests finds. `stop` counts from the last one, which is 0."""
    tutorial = (DOCS / "tutorials" / "first-property-test.md").read_text("utf-8")
    for file, text in re.findall(r'title="(.*?)"\n(.*?)```', tutorial, re.DOTALL):
        (directory / file).write_text(text, "utf-8")
    run_module = partial(Served(directory).try_, sys.executable, "-m")  # Both commands exit with 1.
    with chdir(directory):
        run_module("pytest", SEEDED_PROFILE, f"{module}.py")
        run_module("kubesim.cli.main", "run", f".kubesim/{module}/{name}", "--report", "run.html")
    for number in visit_stops(browser, directory / "run.html", "theme=light"):
        browser.until(f"!{MOVING}")
        if number == count_stops(browser) - stop:
            break
    return screenshot(browser)


def picture_of_experiment(browser: Browser, _directory: Path) -> Image.Image:
    """EXPERIMENT with its initial settings."""
    show_experiment(browser)
    return screenshot(browser)


def picture_of_turn(query: str, browser: Browser, _directory: Path) -> Image.Image:
    """The home page or the scheduler's drill, after a wrong choice."""
    drill = drill_data(load_scenario(find_scenario(HOME_DRILL)))
    files = page_files() | {HOME_FILE: home_round(), drill_file(HOME_DRILL): drill}
    browser.resize(*TURN_SIZE)
    browser.prefer_reduced_motion()
    with served_pages(files.get) as site:
        browser.open(f"{site}?{query}&theme=light")
        browser.until("document.querySelector('.option')")
    browser.run("document.querySelectorAll('.option')[2].dispatchEvent(new Event('click', {bubbles: true}))")
    return screenshot(browser)


def picture_of_dashboard(browser: Browser, directory: Path) -> Image.Image:
    """A running cluster with a Deployment, and the panel of a node."""
    served = Served(directory)
    served.kubesim("start", "--nodes", "3")
    try:
        served.kubesim("kubectl", "--", "create", "deployment", "web", "--image=nginx", "--replicas=4")
        served.kubesim("kubectl", "--", "rollout", "status", "deployment/web")
        open_figure(browser, served, fragment="#theme=light&show=Node node-2")
        browser.until(f"['4/4', 'Power off'].every((text) => document.body.textContent.includes(text)) && !{MOVING}")
        return screenshot(browser)
    finally:
        served.kubesim("delete")


def picture_of_comparison(browser: Browser, directory: Path) -> Image.Image:
    """The timelines in the report that compares LESSON with its recording of a real minikube."""
    page = directory / "report.html"
    Served(directory).kubesim("compare", "scenario", LESSON, "--recorded", "--report", str(page))
    browser.open(page.as_uri())
    browser.until("document.body.innerText.includes('agree')")
    browser.run("scrollBy(0, document.querySelector('table').getBoundingClientRect().bottom + 1)")
    return screenshot(browser)


PICTURES: dict[str, Callable[[Browser, Path], Image.Image]] = {
    **{f"figure-{name}": partial(picture_of_figure, *stop) for name, stop in FIGURE_STOPS.items()},
    "lesson": picture_of_template,
    "panel": partial(picture_of_report, "rolling-update", "stop=5&open=controller-manager"),
    "counterexample": partial(picture_of_counterexample, "test_web", "rollout", 2),
    "race": partial(picture_of_counterexample, "test_cordon", "cordon", 3),
    "experiment": picture_of_experiment,
    "home": partial(picture_of_turn, ""),
    "drill": partial(picture_of_turn, f"drill={HOME_DRILL}&level=2&round=2"),
    "dashboard": picture_of_dashboard,
    "comparison": picture_of_comparison,
}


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


@contextmanager
def new_browser() -> Iterator[tuple[Browser, Path]]:
    """A browser and a temporary directory."""
    with (
        tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as directory,
        closing(Browser(Path(directory) / "browser")) as browser,
    ):
        yield browser, Path(directory)


def save_picture(name: str) -> None:
    """Takes one of PICTURES, and saves it in docs/pictures/."""
    with new_browser() as (browser, directory):
        browser.resize(*PAGE_SIZE)
        browser.prefer_reduced_motion()
        picture = PICTURES[name](browser, directory)
    path = DOCS / "pictures" / f"{name}.png"
    picture.quantize(255, Image.Quantize.MAXCOVERAGE).save(path, optimize=True)
    print(f"{path} was updated ({path.stat().st_size // 1000} kB)")


def save_animation(name: str) -> None:
    """Records one of ANIMATIONS, and saves it in docs/."""
    with new_browser() as (browser, directory):
        browser.before_every_page(MANUAL_CLOCK)
        content = gif_of(list(ANIMATIONS[name](browser, directory)), COLOURS[name])
    if len(content) > BYTES_MAX:
        raise SystemExit(f"the animation has {len(content):,} bytes, and the limit is {BYTES_MAX:,}; shorten it")
    picture = DOCS / f"{name}.gif"
    picture.write_bytes(content)
    print(f"{picture} was updated ({len(content) // 1000} kB)")


if __name__ == "__main__":
    for each in sys.argv[1:] or [*ANIMATIONS, *PICTURES]:
        save = save_animation if each in ANIMATIONS else save_picture
        save(each)
