// A worker that downloads one file of xz and ends. It says {bytes} as they come, and then {content} or {error}.

importScripts("../others/xz.js");

async function unpacked(address, length) {
  const response = await fetch(address);
  if (!response.ok) throw new Error(`HTTP ${response.status}`);
  const counted = new TransformStream({ transform(chunk, next) { postMessage({ bytes: chunk.length }); next.enqueue(chunk); } });
  const content = new Uint8Array(length);
  let at = 0;
  const filling = new WritableStream({ write(chunk) { content.set(chunk, at); at += chunk.length; } });
  await new self["xz-decompress"].XzReadableStream(response.body.pipeThrough(counted)).pipeTo(filling);
  return content;
}

onmessage = ({ data: { address, length } }) => unpacked(address, length)
  .then((content) => postMessage({ content }, [content.buffer]), (error) => postMessage({ error: error.message }))
  .finally(close);
