"""`kubesim site`: fetches Pyodide and the libraries, packs them with kubesim, and records the lessons."""
