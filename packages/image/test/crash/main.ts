/**
 * Pulls from another store or prunes, and kills itself just before the Nth change that the main
 * thread makes to the disk or the Nth report of a worker. Usage: DIRECTORY N [SOURCE_DIRECTORY]
 */

import { createRequire, syncBuiltinESMExports } from "node:module";
import { Worker } from "node:worker_threads";

const [directory, limit, from] = process.argv.slice(2);
let remaining = Infinity;
function step() {
  if (--remaining === 0) process.kill(process.pid, "SIGKILL");
}

const fs = createRequire(import.meta.url)("node:fs/promises");
for (const name of ["open", "rename", "rm", "unlink"]) {
  const original = fs[name];
  fs[name] = (...args: unknown[]) => {
    step();
    return original(...args);
  };
}
syncBuiltinESMExports();
const { emit } = Worker.prototype;
Worker.prototype.emit = function (this: Worker, event: string, ...args: unknown[]) {
  if (event === "message") step();
  return emit.call(this, event, ...args);
};

const { openImageStore } = await import("../../src/index.js");
const store = await openImageStore({ directory: directory! });
const peer = from === undefined ? undefined : await openImageStore({ directory: from });
remaining = Number(limit);
if (peer) await store.pull(peer.source, "app", { tag: "app" });
else await store.prune({ all: true });
console.log(Number(limit) - remaining);
