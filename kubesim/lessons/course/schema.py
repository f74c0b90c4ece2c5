"""The fields of course.yaml."""

import re

from pydantic import Field, field_validator

from kubesim.scenario.spec.model import Model

NAME_LENGTH_MAX = 63


def name_from(text: str) -> str:
    """The course name for a directory's name: `Class 8` gives `class-8`. It is "" without ASCII letters or digits."""
    return re.sub(r"[^a-z0-9]+", "-", text.lower())[:NAME_LENGTH_MAX].strip("-")


class Chapter(Model):
    """A group of related steps. A break is a chapter without steps."""

    title: str = Field(description="The chapter's heading.")
    minutes: int = Field(ge=0, description="The time that a student needs.")
    about: str = Field("", description="An introduction.")
    steps: tuple[str, ...] = Field(
        (), description="Each is lesson/, experiment/, drill/, exercise/ or practice/, and a name."
    )
    subtitle: str = Field("", description="A few words for the chapter's card on the home page.")
    outcome: str = Field("", description="What a student has learned; on the last page once the chapter is done.")


class Course(Model):
    """A course: chapters with lessons, experiments and exercises."""

    name: str = Field("", description="Identifies the course in links and in progress. Default: the directory's name.")
    title: str = Field(description="The course's heading.")
    about: str = Field(description="One or two sentences about the course.")
    chapters: tuple[Chapter, ...] = Field(description="The chapters, in order.")
    assumes: tuple[str, ...] = Field((), description="What a student should already know; shown on the first page.")
    outcomes: tuple[str, ...] = Field((), description="Like a chapter's outcome, but shown once no step is open.")

    @field_validator("name")
    @classmethod
    def _check_name(cls, name: str) -> str:
        if name != name_from(name):
            raise ValueError(f'expected at most {NAME_LENGTH_MAX} lowercase letters, digits and "-", as in class-8')
        return name

    @property
    def steps(self) -> list[str]:
        """The steps of all chapters, in order."""
        return [step for chapter in self.chapters for step in chapter.steps]

    @property
    def all_outcomes(self) -> tuple[str, ...]:
        """What a student has learned after all steps: the outcomes of the chapters, and those of the course."""
        return (*(chapter.outcome for chapter in self.chapters if chapter.outcome), *self.outcomes)
