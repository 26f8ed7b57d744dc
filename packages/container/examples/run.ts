import { mkdtemp, rm } from "node:fs/promises";
import { createRuntime, type ProcessSpec } from "@flotilla/container";
import { openImageStore } from "@flotilla/image";

const directory = await mkdtemp("/var/tmp/example-");
const runtime = await createRuntime({ directory: `${directory}/runtime` });

async function run(id: string, spec: ProcessSpec): Promise<void> {
  const limits = { memoryMaxBytes: 64 * 2 ** 20, memorySwapMaxBytes: 0, tasksMax: 20 };
  const sandbox = await runtime.create({ id, notify: false, ...limits });
  if (sandbox.ignoredLimits?.length) console.warn("not enforced:", sandbox.ignoredLimits);
  sandbox.onOutput = ({ data }) => void process.stdout.write(data);
  console.log(id, await (await sandbox.exec(spec)).exited);
  await sandbox.delete(); // also kills children that detached
}

// Limits: the kernel kills a program that takes 128 MiB.
const script = "Buffer.alloc(2 ** 27, 1)";
await run("greedy", { path: process.execPath, argv: ["node", "-e", script], environment: {} });

// An image, without Docker: node run.js alpine.tar cat /etc/os-release
const [archive, path, ...args] = process.argv.slice(2);
if (archive && path) {
  await using store = await openImageStore({ directory: `${directory}/images` });
  const [image] = await store.load(archive); // or store.pull(…) from a registry
  const { layers } = await store.unpack(image!.digest);
  const root = { layers, upper: `${directory}/upper`, work: `${directory}/work` };
  const container = { root, network: "none" } as const;
  await run("image", { path, argv: [path, ...args], environment: {}, container });
}

await runtime[Symbol.asyncDispose]();
await rm(directory, { recursive: true });
