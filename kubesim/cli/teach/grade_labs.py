"""`kubesim grade` for labs."""

from collections.abc import Sequence
from dataclasses import dataclass
from itertools import product
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from kubesim.api import json_codec
from kubesim.cli.cluster.start import hide_progress, show_progress
from kubesim.cli.learn.exercise_cluster import confirm_scripts
from kubesim.cli.learn.lab import reporting_errors
from kubesim.cli.shared.trust import consent_for
from kubesim.cli.teach.grade_report import ignored_remarks
from kubesim.cli.teach.gradescope import lab_report, write_gradescope
from kubesim.cli.visible import visible
from kubesim.grading.attempts import Grade
from kubesim.grading.labs.jobs import LabGrade, grade_submissions
from kubesim.grading.labs.limits import Limits
from kubesim.grading.labs.submissions import LabSubmission, prepare, read_students, skipped_metadata
from kubesim.grading.submissions.entries import Ignored
from kubesim.grading.submissions.students import read_student
from kubesim.labs.checker import check_dependencies
from kubesim.labs.library import LoadedLab, load_lab

NO_SANDBOX = (
    "Warning: the students' code runs with limits on time and memory, but not in a sandbox. It can read your files, "
    "use the network and forge its grade. Use a container or a virtual machine."
)


@dataclass(frozen=True)
class LabOptions:
    """The command's options. `path` has one student's submission if `is_one_student`, and otherwise a class."""

    path: Path
    is_one_student: bool
    limits: Limits
    parallel: int
    allow_scripts: bool
    prints_json: bool
    gradescope: Path | None
    seed: int | None


def grade_labs(lab_files: Sequence[Path], options: LabOptions) -> list[Grade]:
    """Grades each student in each lab, after the teacher's consent."""
    with reporting_errors(), TemporaryDirectory(prefix="kubesim-submissions-", ignore_cleanup_errors=True) as scratch:
        labs = [load_lab(str(path), consent_for(path)) for path in lab_files]
        for lab in labs:
            check_dependencies(lab)
        submissions = read_submissions(labs, options, Path(scratch))
        click.echo(NO_SANDBOX, err=True)
        if not options.allow_scripts:
            origins = dict.fromkeys(origin for each in submissions for origin in each.code_origins)
            confirm_scripts("This runs the students' programs", list(origins))
        grades = run(submissions, options)
    if options.gradescope is not None:
        write_gradescope(options.gradescope, list(map(lab_report, grades)), is_one_student=options.is_one_student)
    return [each.grade for each in grades]


def read_submissions(labs: Sequence[LoadedLab], options: LabOptions, scratch: Path) -> list[LabSubmission]:
    """A submission for each student and lab. Reports metadata, and the files that belong to no student."""
    if options.is_one_student:
        students, ignored = read_student(options.path), list[Ignored]()
    else:
        students, ignored = read_students(options.path, labs)
    graded = [lab.name for lab in labs]
    submissions = [
        prepare(name, students[name], lab, graded, scratch / str(number))
        for number, (name, lab) in enumerate(product(students, labs))
    ]
    for remark in ignored_remarks([each._asdict() for each in (*ignored, *skipped_metadata(students))]):
        click.echo(visible(remark), err=True)
    return submissions


def run(submissions: Sequence[LabSubmission], options: LabOptions) -> list[LabGrade]:
    """Checks the submissions in parallel. JSON results are printed in order as they become available."""

    def show(grade: Grade, count: int) -> None:
        if options.prints_json:
            hide_progress()
            click.echo(json_codec.dumps(grade._asdict()))
        show_progress(f"{count} of {len(submissions)} graded")

    try:
        show_progress(f"0 of {len(submissions)} graded")
        return grade_submissions(submissions, options.limits, options.parallel, show, options.seed)
    finally:
        hide_progress()
