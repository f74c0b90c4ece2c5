"""HTML pages: a recorded run as a single file for any browser, the comparison of two runs, and the dashboard."""

from typing import TYPE_CHECKING

from kubesim.by_need import by_need

if TYPE_CHECKING:
    from kubesim.web.assets import part_of
    from kubesim.web.report import ReportError, live_page, report_of
    from kubesim.web.run_data import LEFT_OUT, Key, change_of, data_of
else:
    __getattr__ = by_need(__name__, {
        "assets": "part_of",
        "report": "ReportError live_page report_of",
        "run_data": "LEFT_OUT Key change_of data_of",
    })  # fmt: skip

__all__ = ["LEFT_OUT", "Key", "ReportError", "change_of", "data_of", "live_page", "part_of", "report_of"]
