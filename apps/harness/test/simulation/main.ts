// The simulation's command line. `simulate.mjs` bundles and calls it.
import { mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parseArgs } from "node:util";
import { generate } from "./generate.js";
import { generateFolders } from "./generate-folders.js";
import { generateReleases } from "./generate-releases.js";
import { generateTimers } from "./generate-timers.js";
import { isKnown } from "./known-failures.js";
import { Product } from "./product.js";
import { broken, PROMISES } from "./promises/wording.js";
import { run } from "./run.js";
import type { Scenario } from "./scenario.js";
import { shrink } from "./shrink.js";

const USAGE = `Usage: npm run simulate -w @flotilla/harness -- [options]

  --seed N         the first seed (default: $SEED, or a new one)
  --seeds N        the number of seeds (default 1)
  --seconds N      begin further seeds for this long
  --steps N        the number of steps of each seed (default 30)
  --timers         generate scenarios of timers and faults instead of projects and commands
  --folders        generate scenarios of a folder of units instead
  --releases       generate scenarios of failing releases, rollbacks and a job instead
  --scenario FILE  run a saved scenario, or a list of them, instead of seeds
  --kind TEXT      fail on the kinds that contain this text, also known ones, and on no others
  --no-shrink      print failures without shrinking them
  --save FOLDER    write each shrunk failure there, as a scenario and as a script
  --json FILE      write each run's failures, commands and number of events there
  --verbose        print commands, their output, containers and the daemons' logs

SOURCES=CHECKOUT runs the sources of another checkout.`;

const OPTIONS = {
  seed: { type: "string", default: process.env.SEED ?? `${Date.now() % 1e9}` },
  seeds: { type: "string", default: "1" },
  seconds: { type: "string", default: "0" },
  steps: { type: "string", default: "30" },
  timers: { type: "boolean" },
  folders: { type: "boolean" },
  releases: { type: "boolean" },
  scenario: { type: "string" },
  kind: { type: "string" },
  "no-shrink": { type: "boolean" },
  save: { type: "string" },
  json: { type: "string" },
  verbose: { type: "boolean" },
  help: { type: "boolean" },
} as const;

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

/** Throws if an option is invalid. Otherwise a typing error could run no step, and pass. */
function readOptions() {
  const { values } = parseArgs({ options: OPTIONS });
  for (const [name, least] of Object.entries({ seed: 0, seeds: 1, seconds: 0, steps: 1 })) {
    if (!/^\d+$/.test(values[name]) || Number(values[name]) < least)
      throw new Error(`--${name} must be a whole number from ${least}, not "${values[name]}"`);
  }
  return { ...values, scenarios: values.scenario && readScenarios(values.scenario) };
}

function readScenarios(file: string): Scenario[] {
  const isScenario = (one) =>
    Number.isInteger(one?.seed) && one.machines >= 1 && one.projects && Array.isArray(one.steps);
  try {
    const scenarios = [JSON.parse(readFileSync(file, "utf8"))].flat();
    if (scenarios.length > 0 && scenarios.every(isScenario)) return scenarios;
    throw new Error("a scenario needs a seed, machines, projects and steps");
  } catch (error) {
    throw new Error(`cannot read scenarios from ${file}: ${error.message}`);
  }
}

function generatorOf({ timers, folders, releases }) {
  if (releases) return generateReleases;
  if (timers) return generateTimers;
  return folders ? generateFolders : generate;
}

function* scenariosOf(options): Generator<Scenario> {
  if (options.scenarios) return yield* options.scenarios;
  for (
    let count = 0;
    count < Number(options.seeds) || process.uptime() < Number(options.seconds);
    count++
  ) {
    const generator = generatorOf(options);
    yield generator(Number(options.seed) + count, Number(options.steps));
  }
}

async function printShrunk(product: Product, scenario: Scenario, kind: string, folder?: string) {
  const stepsToFail = async (candidate: Scenario) =>
    (await run(product, candidate, { until: kind })).failures.find((one) => one.kind === kind)
      ?.step;
  const shrunk = await shrink(scenario, stepsToFail);
  const { transcript } = await run(product, shrunk, { until: kind });
  const place = shrunk.isLocal ? "on m1" : "on another computer";
  console.log(
    `\n${kind}, shrunk to ${shrunk.steps.length} steps on ${shrunk.machines} machines, typed ${place}:`,
  );
  if (folder === undefined)
    return console.log(`${transcript}\n# scenario: ${JSON.stringify(shrunk)}`);
  const file = join(folder, kind.replace(/\W+/g, "-"));
  mkdirSync(folder, { recursive: true });
  writeFileSync(`${file}.json`, `${JSON.stringify(shrunk)}\n`);
  writeFileSync(`${file}.sh`, `${transcript}`);
  console.log(`${file}.sh`);
}

/** Returns the exit status: 1 if a failure is not in the list of known ones, and 2 for bad options. */
export async function main(bundles: string, sources: string): Promise<number> {
  let options: ReturnType<typeof readOptions>;
  try {
    options = readOptions();
  } catch (error) {
    console.error(`${error.message}\nhint: --help lists the options`);
    return 2;
  }
  if (options.help) return console.log(USAGE) ?? 0;
  // Most errors are expected ones, such as that of an aborted signal, and their stacks are costly.
  if (!options.verbose) Error.stackTraceLimit = 0;
  const product = new Product(bundles, sources);
  const counts = (kind: string) =>
    options.kind === undefined ? !isKnown(kind) : kind.includes(options.kind);
  const kinds = new Map();
  const results = [];
  let steps = 0;
  for (const scenario of scenariosOf(options)) {
    const world = await run(product, scenario, { log: options.verbose ? console.log : undefined });
    const times = `${Math.round(world.clock.now / 1_000)} s simulated, ${Math.round(cpuSeconds())} CPU s so far`;
    console.log(
      `seed ${scenario.seed}: ${world.steps} steps, ${world.clock.events} events, ${times}`,
    );
    for (const failure of world.failures) {
      console.log(`  step ${failure.step}: ${failure.kind}: ${failure.detail.split("\n")[0]}`);
      const entry = kinds.get(failure.kind) ?? { firstAfter: steps + failure.step, seeds: [] };
      if (!(entry.failure?.step <= failure.step)) Object.assign(entry, { failure, scenario });
      entry.seeds.push(scenario.seed);
      kinds.set(failure.kind, entry);
    }
    steps += world.steps;
    results.push({
      seed: scenario.seed,
      events: world.clock.events,
      failures: world.failures,
      commands: world.commands.map(({ line, succeeded, output }) => ({ line, succeeded, output })),
      skipped: world.skipped,
    });
  }
  if (options.json) writeFileSync(options.json, JSON.stringify(results));
  const rate = (steps / cpuSeconds()).toFixed(1);
  console.log(
    `${results.length} runs from seed ${results[0].seed}: ${steps} steps, ${rate} for each CPU second`,
  );
  const sorted = [...kinds].sort(([a], [b]) => a.localeCompare(b));
  for (const [kind, { seeds, firstAfter }] of sorted) {
    const found = `first after ${firstAfter} steps, in ${seeds.length} seeds: ${seeds.slice(0, 5).join(" ")}`;
    console.log(`${isKnown(kind) ? "known" : "NEW  "}  ${kind}  (${found})`);
  }
  for (const [kind, { failure, scenario }] of sorted.filter(([one]) => counts(one))) {
    const detail = `${kind}, at step ${failure.step} of seed ${scenario.seed}: ${failure.detail}`;
    console.log(`\n${kind[0] in PROMISES ? broken(kind[0], detail) : detail}`);
    if (!options["no-shrink"]) await printShrunk(product, scenario, kind, options.save);
  }
  return sorted.some(([kind]) => counts(kind)) ? 1 : 0;
}
