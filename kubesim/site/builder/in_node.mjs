// Runs program.py on the Python of a tab. bundle.py lays everything into this script's folder.

import { readFileSync } from "node:fs";
import createModule from "./pyodide.asm.mjs";
import { loadPyodide } from "./pyodide.mjs";
import { startPython } from "./python.mjs";

try {
  const bundle = new Uint8Array(readFileSync("bundle"));
  const python = await startPython({ loadPyodide, createModule, bundle, indexURL: process.cwd() });
  python.mountNodeFS("/out", "out");
  python.runPython(readFileSync("program.py", "utf8"));
} catch (error) {
  console.error(error.message ?? error); // Node itself would print a line of Pyodide's, which is a megabyte long.
  process.exit(1);
}
process.exit(0);
