"""A cluster in a browser tab: the same Python as everywhere, on Pyodide (CPython in WebAssembly) in a Web Worker.

`tab` answers the page and gives the loop its turns, `tab_cluster` is what runs in them, and `journal` what is kept.
page/ has the browser's modules. site/ makes static files of all this, and is itself no part of them.
"""
