# An old import path, for type checkers. See kubesim/_moved.py.
from kubesim.testing.hosting.programs import *
