// `npm run compare:docker -w @flotilla/harness`. docs/comparison.md describes it.
import { dockerUnavailable } from "@flotilla/test-support";
import { flotilla } from "../bench/docker/sides.js";
import { findRelease } from "../bench/release.js";
import { REPOSITORY } from "../cluster/executables.js";
import { besideDocker } from "./both-engines.js";
import { generate } from "./history/generate.js";
import type { History } from "./history/history.js";
import { withMoves } from "./history/moves.js";
import { scriptOf } from "./history/script.js";
import { shrink } from "./history/shrink.js";
import { type Options, parseOptions, USAGE } from "./options.js";
import { Pair } from "./pair.js";
import type { Finding } from "./replay.js";

/** Shrinking takes minutes, so each aspect gets one script. */
const scriptedAspects = new Set<string>();

function describe({ steps, subject, aspect, docker, flotilla }: Finding): string {
  const shown = (value: string | undefined): string => JSON.stringify(value) ?? "nothing";
  return `step ${steps}, ${subject}, ${aspect}: Docker has ${shown(docker)}, Flotilla ${shown(flotilla)}`;
}

function indent(text: string): string {
  return text.trimEnd().replace(/^/gm, "    ");
}

/** Prints a short history that ends in the same difference. */
async function printShrunk(
  pair: Pair,
  history: History,
  finding: Finding,
  options: Options,
): Promise<void> {
  const aspects = new RegExp(`^${finding.aspect}$`);
  let report = `# It did not happen again: ${describe(finding)}`;
  await shrink({ ...history, steps: history.steps.slice(0, finding.steps) }, async (candidate) => {
    const result = await pair.compare(candidate, { ...options, aspects });
    const same = result.findings.find(({ aspect }) => aspect === finding.aspect);
    if (same === undefined) return undefined;

    const steps = result.history.steps.slice(0, same.steps);
    report = `${scriptOf({ ...candidate, steps })}\n# ${describe(same)}`;
    return candidate.steps.length - (result.history.steps.length - same.steps);
  });
  console.log(`\n${report}\n`);
}

/** Compares one seed, prints the result, and returns whether the sides agree. */
async function compareSeed(pair: Pair, seed: number, options: Options): Promise<boolean> {
  const planned = options.moves ? withMoves(generate(seed), seed) : generate(seed);
  const { history, findings } = await pair.compare(planned, options);
  if (findings.length === 0) {
    console.log(`Seed ${seed}: no unlisted difference in ${history.steps.length} steps`);
    return true;
  }

  for (const [index, finding] of findings.entries()) {
    console.log(`Seed ${seed}: ${describe(finding)}`);
    if (finding.steps !== findings[index + 1]?.steps) console.log(indent(finding.output));
  }
  if (!options.shrinks) {
    console.log(scriptOf({ ...history, steps: history.steps.slice(0, findings.at(-1)!.steps) }));
    return false;
  }
  for (const finding of findings) {
    if (scriptedAspects.has(finding.aspect)) continue;
    scriptedAspects.add(finding.aspect);
    await printShrunk(pair, history, finding, options);
  }
  return false;
}

/** Compares all seeds, and returns the exit code. */
async function main(options: Options): Promise<number> {
  const problem = dockerUnavailable();
  if (problem !== undefined) throw new Error(problem);
  const root = options.release ? await findRelease(options.release) : REPOSITORY;
  const alone = flotilla({ name: "Flotilla", root, node: process.execPath });
  const side = options.moves ? besideDocker(alone) : alone;
  const pairs = Array.from({ length: options.jobs }, () => new Pair(side));
  const waiting = [...options.seeds];
  let agreeing = 0;
  let isInterrupted = false;

  async function work(pair: Pair): Promise<void> {
    for (let seed = waiting.shift(); seed !== undefined; seed = waiting.shift()) {
      try {
        if (await compareSeed(pair, seed, options)) agreeing++;
      } catch (error) {
        console.log(`Seed ${seed} did not finish:`, isInterrupted ? "interrupted" : error);
      }
      if (isInterrupted || performance.now() > options.timeMs) break;
    }
    await pair[Symbol.asyncDispose]();
  }

  async function interrupt(): Promise<void> {
    isInterrupted = true;
    await Promise.all(pairs.map((pair) => pair[Symbol.asyncDispose]()));
    process.exit(130);
  }

  process.once("SIGINT", interrupt).once("SIGTERM", interrupt);
  await Promise.all(pairs.map(work));
  const begun = options.seeds.length - waiting.length;
  if (waiting.length > 0) console.log(`The run ended before seed ${waiting[0]}.`);
  console.log(`${agreeing} of ${begun} seeds show no unlisted difference.`);
  return agreeing === begun ? 0 : 1;
}

try {
  if (process.argv.includes("--help")) console.log(USAGE);
  else process.exitCode = await main(parseOptions(process.argv.slice(2)));
} catch (error) {
  console.error(`cannot compare: ${(error as Error).message}\nhint: --help lists the options`);
  process.exitCode = 2;
}
