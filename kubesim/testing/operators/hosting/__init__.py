"""Runs a user's program against a simulated cluster, and serves it the API and its webhook requests.

`programs` runs a Python program in this interpreter, and `executables` any other program as a child process.
"""
