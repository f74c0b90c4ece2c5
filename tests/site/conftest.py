"""The fixtures of a served cluster also apply here."""

from tests.serve.conftest import home as home
from tests.serve.conftest import profile as profile
