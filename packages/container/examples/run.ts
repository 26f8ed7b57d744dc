import { mkdtemp, rm } from "node:fs/promises";
import { createRuntime, run } from "@flotilla/container";
import { openImageStore } from "@flotilla/image";

const directory = await mkdtemp("/var/tmp/example-");
const runtime = await createRuntime({ directory: `${directory}/runtime` });
const store = await openImageStore({ directory: `${directory}/images` });
try {
  // Input and a deadline.
  const sorted = await run(runtime, { command: ["sort"], input: "b\na\n", timeoutMs: 30_000 });
  console.log(sorted.stdout.toString(), sorted.timedOut);

  // Limits: the kernel kills a program that takes 128 MiB.
  const greedy = await run(runtime, {
    command: [process.execPath, "-e", "Buffer.alloc(2 ** 27, 1)"],
    sandbox: { memoryMaxBytes: 64 * 2 ** 20, memorySwapMaxBytes: 0, tasksMax: 20 },
    onIgnoredLimits: (limits) => console.warn("not enforced:", limits), // an error by default
  });
  console.log(greedy.exit, greedy.oomKilled);

  // An image, without Docker: node run.js alpine.tar cat /etc/os-release
  const [archive, ...command] = process.argv.slice(2);
  if (archive) {
    const [image] = await store.load(archive); // or store.pull(…) from a registry
    const { layers } = await store.unpack(image?.digest ?? "");
    const root = { layers, upper: `${directory}/upper`, work: `${directory}/work` };
    const { stdout } = await run(runtime, { command, container: { root, network: "none" } });
    process.stdout.write(stdout);
  }
} finally {
  await store.close();
  await runtime[Symbol.asyncDispose]();
  await rm(directory, { recursive: true });
}
