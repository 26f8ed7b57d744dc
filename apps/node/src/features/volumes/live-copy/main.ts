/**
 * Copies a tree for `LiveCopy`. Its arguments are the source, the target, its `Reuse` as JSON, and the exclusions.
 * Each line of its input names a step of `TreeCopier`, and gets the step's result as a line of JSON.
 */

import { messageOf } from "@flotilla/internal";
import { splitLines } from "@flotilla/internal/node";
import { endPrograms, TreeCopier } from "@flotilla/internal/tree-copy";

const [source = "", target = "", reuse = "{}", ...excluded] = process.argv.slice(2);
const lines = splitLines(process.stdin);

// The input also ends if flotillad is killed. No cp may then write to a directory that is being deleted.
process.stdin.once("end", () => {
  endPrograms();
  process.exit();
});

function runStep(copier: TreeCopier, line: string): Promise<unknown> {
  const [step, value] = line.split(" ");
  if (step === "measure") return copier.measure();
  if (step === "live") return copier.copyLive();
  if (step === "portion") return copier.copyPortion(Number(value));
  if (step === "last") return copier.copyLast();
  if (step === "lost") return Promise.resolve(copier.findLostAttribute());
  if (step === "keep") return copier.keep(value === "true");
  return copier.finish();
}

try {
  const copier = new TreeCopier(source, target, excluded, JSON.parse(reuse));
  for await (const line of lines) {
    const result = await runStep(copier, line);
    process.stdout.write(`${JSON.stringify(result ?? null)}\n`);
  }
} catch (error) {
  endPrograms();
  process.stderr.write(`${messageOf(error)}\n`);
  process.exit(1);
}
