"""The standard modules of an image's Python, which may be older or newer than the one that runs kubesim."""

import sys

# By the release that has added or removed them. Before 3.12, images also had setuptools and wheel.
ADDED = {(3, 9): "graphlib zoneinfo", (3, 14): "annotationlib compression", (3, 15): "profiling"}
REMOVED = {
    (3, 0): "BaseHTTPServer CGIHTTPServer ConfigParser Cookie HTMLParser Queue SimpleHTTPServer SimpleXMLRPCServer "
    "SocketServer StringIO __builtin__ cPickle cStringIO commands cookielib httplib md5 thread urllib2 urlparse "
    "xmlrpclib",
    (3, 10): "formatter parser symbol",
    (3, 11): "binhex",
    (3, 12): "asynchat asyncore distutils imp pkg_resources setuptools smtpd wheel",
    (3, 13): "aifc audioop cgi cgitb chunk crypt imghdr lib2to3 mailcap nis nntplib ossaudiodev pipes sndhdr spwd "
    "sunau telnetlib uu xdrlib",
    (3, 15): "sre_compile sre_constants sre_parse",
}


def is_standard(module: str, version: str) -> bool:
    """Whether a version of Python, such as `3.11.16`, has this top-level module."""
    release = tuple(map(int, version.split(".")))
    for first, modules in ADDED.items():
        if module in modules.split():
            return release >= first
    for first, modules in REMOVED.items():
        if module in modules.split():
            return release < first
    return module in sys.stdlib_module_names
