// Pulls one image with the built package and prints the memory that the pull added and the longest
// stall of the calling thread. Usage: node pull-once.mjs DIRECTORY REFERENCE
import { monitorEventLoopDelay } from "node:perf_hooks";
import { openImageStore } from "@flotilla/image";
import { createRegistryClient } from "@flotilla/image/registry";

const [directory, reference] = process.argv.slice(2);
const store = await openImageStore({ directory });
const client = createRegistryClient();
const repository = client.repository(reference);
const delay = monitorEventLoopDelay();
const before = process.memoryUsage.rss();
delay.enable();
await store.pull(repository, repository.reference, { tag: reference });
const addedBytes = process.resourceUsage().maxRSS * 1024 - before;
console.log(JSON.stringify({ addedBytes, longestStallMs: delay.max / 1e6 }));
await client.close();
await store.close();
