// Run by connections.integration.test.ts in a process that may have few files: tells its URL, and after a line of
// input whether it could go on writing, for which it opens files.
import { once } from "node:events";
import { startStore } from "../../src/index.js";
import { temporaryDirectory } from "../support/temporary.js";

await using directory = await temporaryDirectory();
await using member = await startStore({
  storage: { directory: directory.path },
  snapshotCount: 50,
});
console.log(member.clientUrls[0]);
await once(process.stdin, "data");
// More than the first file of the log holds.
for (let i = 0; i < 20; i++) await member.local.put("k", Buffer.alloc(300_000));
console.log("written");
await once(process.stdin, "data");
process.stdin.destroy();
