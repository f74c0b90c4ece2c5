// Starts Python with the files of a bundle (site/builder/bundle.py), in a worker or in Node.

// `memory` is what `makeMemorySnapshot()` of an earlier start gave: then all that was imported there is imported here.
export async function startPython({ loadPyodide, createModule, bundle, memory, ...addresses }) {
  const python = await loadPyodide({
    ...addresses,
    lockFileContents: { info: { abi_version: "2026_0" }, packages: {} }, // Pyodide's own packages are not used.
    env: { PYTHONPATH: "/lib/python3.14", PYTHONDONTWRITEBYTECODE: "1", PYTHONNODEBUGRANGES: "1" }, // Smaller byte code.
    jsglobals: {}, // Python gets messages as text, and nothing of the browser.
    async createPyodideModule(settings) {
      const module = await createModule({ ...settings, preRun: [...settings.preRun, (early) => install(early, bundle)] });
      if (memory) module.growMemory(memory.length);
      return module;
    },
    ...(memory ? { _loadSnapshot: memory } : { _makeSnapshot: true }),
  });
  // Pyodide's own event loop counts as running all the time, and asyncio runs one at a time.
  python.runPython("import asyncio; asyncio._set_running_loop(None)");
  return python;
}

function install(module, bundle) {
  let at = bundle.indexOf(10) + 1;
  const folders = new Set(); // To make one that is there costs an exception for each part of its path.
  for (const [path, length] of JSON.parse(new TextDecoder().decode(bundle.subarray(0, at)))) {
    const content = bundle.subarray(at, (at += length));
    const folder = path.slice(0, path.lastIndexOf("/"));
    if (!folders.has(folder)) module.FS.mkdirTree(folder);
    folders.add(folder);
    // Compiled modules are linked before Python starts, so that they lie at the same addresses at every start: a
    // snapshot of the memory points into them. Python then needs only to find a file of that name.
    const isCompiled = path.endsWith(".so");
    if (isCompiled) module.preloadedWasm[path] = module.loadWebAssemblyModule(content, { nodelete: true }, path, {});
    module.FS.writeFile(path, isCompiled ? content.subarray(0, 8) : content, { canOwn: true });
  }
}
