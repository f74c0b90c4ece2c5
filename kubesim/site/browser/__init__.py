"""The browser version: the same Python code, running on Pyodide (CPython in WebAssembly) in a Web Worker.

`tab` handles the page's requests and drives the event loop, `tab_cluster` is the cluster, and `journal` is the stored
state. web/page/site/ has the JavaScript.
"""
