/** Runs one step of a precopy. Its arguments are the step, the volume's directory and the work directory. */
import { pipeline } from "node:stream/promises";
import { messageOf } from "@flotilla/internal";
import { bytesOf } from "@flotilla/internal/tree-copy";
import type { StepName } from "./protocol.js";
import { STEPS } from "./steps.js";

const [name = "", directory = "", work = ""] = process.argv.slice(2);

async function* output(): AsyncGenerator<Buffer> {
  const result = STEPS[name as StepName]({ directory, work, input: process.stdin });
  if (result instanceof Promise) yield bytesOf((await result) ?? "");
  else for await (const text of result) yield bytesOf(text);
}

try {
  await pipeline(output(), process.stdout);
} catch (error) {
  process.stderr.write(`${messageOf(error)}\n`);
  process.exit(1);
}
