// Values by key in the browser's IndexedDB. A write is whole or not at all.

export function storage(name) {
  const opened = new Promise((resolve, reject) => {
    const request = indexedDB.open(name);
    request.onupgradeneeded = () => request.result.createObjectStore("kept");
    request.onsuccess = () => resolve(request.result);
    request.onerror = () => reject(request.error);
  });
  async function inTransaction(mode, work) {
    const transaction = (await opened).transaction("kept", mode), request = work(transaction.objectStore("kept"));
    // A write would otherwise wait for a worker that is busy with Python. Chromium can complete a committed read
    // before it has loaded a large value.
    if (mode === "readwrite") transaction.commit();
    return new Promise((resolve, reject) => {
      transaction.oncomplete = () => resolve(request.result);
      transaction.onabort = () => reject(transaction.error);
    });
  }
  return {
    get: (key) => inTransaction("readonly", (store) => store.get(key)),
    put: (key, value) => inTransaction("readwrite", (store) => store.put(value, key)),
    putAll: (values) => inTransaction("readwrite", (store) => Object.entries(values).map(([key, value]) => store.put(value, key)).at(-1)),
    remove: (key) => inTransaction("readwrite", (store) => store.delete(key)),
  };
}
