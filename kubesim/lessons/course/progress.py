"""A student's progress, and the step that comes next."""

import msgspec

from kubesim.lessons.course.catalog import LIBRARY, Catalog
from kubesim.scenario import ScenarioError

# Steps that an earlier release had near the start of their course, with the step that preceded them there.
FORMER_PREDECESSORS = {"practice/compose": "practice/image"}


class CourseProgress(msgspec.Struct, frozen=True):
    """A student's progress: the completed steps, the current course and the current step.

    The built-in courses share their progress; a teacher's course has its own. Steps are stored by name, so the teacher
    can edit, add, move and remove them.
    """

    done: tuple[str, ...] = ()
    course: str = ""
    at: str = ""
    catalog: Catalog = LIBRARY

    def after(self, step: str) -> CourseProgress:
        """Returns the progress with this step marked as done."""
        return self if step in self.done else msgspec.structs.replace(self, done=(*self.done, step))

    def going(self, course: str = "", step: str = "") -> CourseProgress:
        """Returns the progress moved to a step: an id, a name, a chapter number, or "" for the first unfinished one.

        Without `course`, the current course is kept and the step may be any in the library. Raises ScenarioError if the
        course or step does not exist.
        """
        if not course and step in self.catalog.files():
            return CourseProgress(self.done, self.course, step, self.catalog)
        name = course or self.course
        found = self.catalog.read_course(name)
        known = {each.partition("/")[2]: each for each in found.steps}
        numbers = {str(number): each.steps[0] for number, each in enumerate(found.chapters, 1) if each.steps}
        first_open = next((each for each in found.steps if each not in self.done), found.steps[0])
        at = {"": first_open, **known, **numbers}.get(step, step)
        if at not in found.steps:
            argument = self.catalog.argument_for(name)
            raise ScenarioError(f'{name} has no step "{step}"; `kubesim course {argument}` lists them')
        return CourseProgress(self.done, name, at, self.catalog)

    def next_step(self) -> str:
        """The course's next step, or its first unfinished one if the current step is not in it; "" at the end."""
        steps = self.catalog.read_course(self.course).steps if self.course in self.catalog.courses() else []
        if self.at in steps and not self._is_at_former_position(steps):
            later = steps[steps.index(self.at) + 1 :]
        else:
            later = [step for step in steps if step not in self.done and step != self.at]
        return later[0] if later else ""

    def _is_at_former_position(self, steps: list[str]) -> bool:
        """Whether the student reached a step before it was moved, and so has not seen the steps that now precede it."""
        done_before = [step for step in steps[: steps.index(self.at)] if step in self.done]
        return self.catalog.directory is None and done_before == [FORMER_PREDECESSORS.get(self.at)]
