"""Minimal versions of standard library modules that Monty lacks, sufficient for scripts in manifests.

They run inside the sandbox and reach the container through the module `_container`, which `process.py` implements.
"""

SOCKET_SERVER = """
import _container

class TCPServer:
    allow_reuse_address = True
    def __init__(self, server_address, RequestHandlerClass, bind_and_activate=True):
        self.server_address = server_address
        self.server_port = server_address[1]
        self.handler = RequestHandlerClass
    def __enter__(self):
        return self
    def __exit__(self, *args):
        return False
    def server_close(self):
        pass
    def handle_request(self):
        request = _container.accept(self.server_address[1], self.server_address[0])
        handler = self.handler(request, (request[0], 40000), self)
        _container.reply(handler.code, handler.said, handler.wfile.data)
    def serve_forever(self, poll_interval=0.5):
        while True:
            self.handle_request()

class ThreadingTCPServer(TCPServer):
    pass
"""
HTTP_SERVER = """
import os, sys, time
from socketserver import TCPServer

class HTTPServer(TCPServer):
    pass

class ThreadingHTTPServer(TCPServer):
    pass

class _Headers:
    def __init__(self, values):
        self.values = values
    def get(self, name, default=None):
        return self.values.get(name.lower(), default)
    def __getitem__(self, name):
        return self.get(name)
    def __contains__(self, name):
        return name.lower() in self.values
    def items(self):
        return self.values.items()

class _Sent:
    def __init__(self):
        self.data = b""
    def write(self, data):
        self.data += data
        return len(data)

class _Received:
    def __init__(self, data):
        self.data = data
    def read(self, size=-1):
        found = self.data if size < 0 else self.data[:size]
        self.data = self.data[len(found):]
        return found

class BaseHTTPRequestHandler:
    def __init__(self, request, client_address, server):
        self.command = request[1]
        self.path = request[2]
        self.requestline = request[1] + " " + request[2] + " HTTP/1.1"
        self.headers = _Headers(request[3])
        self.rfile = _Received(request[4])
        self.wfile = _Sent()
        self.client_address = client_address
        self.server = server
        self.code = 200
        self.said = {}
        if hasattr(self, "do_" + self.command):
            getattr(self, "do_" + self.command)()
        else:
            self.send_error(501, "Unsupported method ('" + self.command + "')")
    def send_response(self, code, message=None):
        self.code = int(code)
        self.log_request(self.code)
    def send_header(self, keyword, value):
        self.said[keyword] = str(value)
    def end_headers(self):
        pass
    def send_error(self, code, message="", explain=None):
        self.send_response(code)
        self.send_header("Content-Type", "text/html;charset=utf-8")
        self.wfile.write(("<h1>Error response</h1><p>Error code: %d</p><p>Message: %s.</p>" % (code, message)).encode())
    def log_request(self, code="-", size="-"):
        self.log_message('"%s" %s %s', self.requestline, str(code), str(size))
    def log_message(self, format, *args):
        moment = time.strftime("%d/%b/%Y %H:%M:%S")
        print("%s - - [%s] %s" % (self.client_address[0], moment, format % args), file=sys.stderr)

class SimpleHTTPRequestHandler(BaseHTTPRequestHandler):
    def do_GET(self):
        path = os.getcwd().rstrip("/") + self.path.split("?")[0]
        if path.endswith("/"):
            path += "index.html"
        try:
            data = open(path, "rb").read()
        except OSError:
            self.send_error(404, "File not found")
            return
        self.send_response(200)
        self.send_header("Content-Type", "text/html" if path.endswith(".html") else "text/plain")
        self.end_headers()
        self.wfile.write(data)
"""
REQUEST = """
import _container

class Request:
    def __init__(self, url, data=None, headers={}, method=None):
        self.full_url = url
        self.data = data
        self.headers = headers
        self.method = method or ("POST" if data else "GET")

class _Response:
    def __init__(self, url, status, headers, body):
        self.url = url
        self.status = status
        self.code = status
        self.headers = headers
        self.body = body
    def read(self):
        return self.body
    def getcode(self):
        return self.status
    def __enter__(self):
        return self
    def __exit__(self, *args):
        return False

def urlopen(url, data=None, timeout=0):
    asked = Request(url, data) if isinstance(url, str) else url
    sent = (dict(asked.headers), asked.data or b"", timeout)
    status, headers, body = _container.fetch(asked.method, asked.full_url, *sent)
    if status >= 400:
        raise OSError("HTTP Error %d" % status)
    return _Response(asked.full_url, status, headers, body)
"""
LOGGING = """
import sys, time
DEBUG, INFO, WARNING, ERROR, CRITICAL = 10, 20, 30, 40, 50
_names = {10: "DEBUG", 20: "INFO", 30: "WARNING", 40: "ERROR", 50: "CRITICAL"}
_settings = {"level": 30, "format": "%(levelname)s:%(name)s:%(message)s", "datefmt": None, "stream": None}

def basicConfig(level=30, format=None, datefmt=None, stream=None, handlers=None, force=False):
    _settings["level"] = level if isinstance(level, int) else {n: v for v, n in _names.items()}[level]
    _settings["format"] = format or _settings["format"]
    _settings["datefmt"] = datefmt
    _settings["stream"] = stream

class Logger:
    def __init__(self, name):
        self.name = name
    def setLevel(self, level):
        _settings["level"] = level
    def log(self, level, message, *args):
        if level < _settings["level"]:
            return
        now = time.time()
        date = time.strftime(_settings["datefmt"] or "%Y-%m-%d %H:%M:%S")
        if not _settings["datefmt"]:
            date += ",%03d" % int(now * 1000 % 1000)
        text = str(message) % args if args else str(message)
        known = {"asctime": date, "levelname": _names.get(level, str(level)), "name": self.name, "message": text}
        line = _settings["format"]
        for name, value in known.items():
            line = line.replace("%(" + name + ")s", value)
        print(line, file=_settings["stream"] or sys.stderr)
    def debug(self, message, *args):
        self.log(10, message, *args)
    def info(self, message, *args):
        self.log(20, message, *args)
    def warning(self, message, *args):
        self.log(30, message, *args)
    def error(self, message, *args):
        self.log(40, message, *args)
    def critical(self, message, *args):
        self.log(50, message, *args)
    def exception(self, message, *args):
        self.log(40, message, *args)

def getLogger(name=None):
    return Logger(name or "root")

_root = Logger("root")
debug, info, warning, error, critical = _root.debug, _root.info, _root.warning, _root.error, _root.critical
exception = _root.exception
"""
SOCKET = """
import _container, os
AF_INET, SOCK_STREAM, SOCK_DGRAM = 2, 1, 2
gaierror = OSError
timeout = TimeoutError

def gethostname():
    return _container.hostname()

def gethostbyname(name):
    return _container.resolve(name)

class _Connection:
    def close(self):
        pass
    def __enter__(self):
        return self
    def __exit__(self, *args):
        return False

def create_connection(address, timeout=0):
    _container.connect(address[0], address[1], timeout or 0)
    return _Connection()
"""
SUBPROCESS = """
import _container
PIPE, STDOUT, DEVNULL = -1, -2, -3

class CompletedProcess:
    def __init__(self, args, returncode, stdout, stderr):
        self.args = args
        self.returncode = returncode
        self.stdout = stdout
        self.stderr = stderr

def run(args, shell=False, capture_output=False, text=False, check=False, stdout=None, stderr=None):
    words = ["/bin/sh", "-c", args] if shell else list(args)
    code, out = _container.run(words)
    kept = capture_output or stdout == -1
    if not kept:
        print(out.decode(), end="")
    if check and code:
        raise RuntimeError("Command '%s' returned non-zero exit status %d." % (args, code))
    return CompletedProcess(args, code, (out.decode() if text else out) if kept else None, "" if text else b"")

def check_output(args, shell=False, text=False, stderr=None):
    return run(args, shell=shell, capture_output=True, text=text, check=True).stdout

def call(args, shell=False):
    return run(args, shell=shell).returncode
"""
LIBRARY = {
    "http": "",
    "http.server": HTTP_SERVER,
    "logging": LOGGING,
    "platform": "import _container\ndef node():\n    return _container.hostname()\ndef python_version():\n"
    "    return '3.14.0'\ndef system():\n    return 'Linux'\n",
    "signal": "SIGINT, SIGTERM = 2, 15\ndef signal(number, handler):\n    pass\n",
    "socket": SOCKET,
    "socketserver": SOCKET_SERVER,
    "subprocess": SUBPROCESS,
    "urllib": "",
    "urllib.error": "URLError = HTTPError = OSError\n",
    "urllib.request": REQUEST,
}
