import { readFileSync } from "node:fs";
import { join } from "node:path";
import { beforeAll, describe, expect, it } from "vitest";
import { ANONYMOUS_SITUATIONS } from "./anonymous-situations.js";
import { CONSEQUENCE_SITUATIONS } from "./consequence-situations.js";
import { FOLDER_SITUATIONS } from "./folder-situations.js";
import { generate } from "./generate.js";
import { generateFolders } from "./generate-folders.js";
import { TIMER_SITUATIONS } from "./generate-timers.js";
import { isKnown } from "./known-failures.js";
import { OUTAGE_SITUATIONS } from "./outage-situations.js";
import { POD_SITUATIONS } from "./pod-situations.js";
import { hintsOf } from "./promises/hints.js";
import { PROMISES } from "./promises/wording.js";
import { REFUSAL_SITUATIONS } from "./refusal-situations.js";
import { RESUME_SITUATIONS } from "./resume-situations.js";
import { ROUTE_SITUATIONS } from "./route-situations.js";
import { RUN_SITUATIONS } from "./run-situations.js";
import { shrink } from "./shrink.js";
import { SITUATIONS as OTHER_SITUATIONS } from "./situations.js";
import { LIMIT, simulate } from "./spawn.js";

const SITUATIONS = {
  ...OTHER_SITUATIONS,
  ...ANONYMOUS_SITUATIONS,
  ...CONSEQUENCE_SITUATIONS,
  ...FOLDER_SITUATIONS,
  ...OUTAGE_SITUATIONS,
  ...POD_SITUATIONS,
  ...REFUSAL_SITUATIONS,
  ...RESUME_SITUATIONS,
  ...ROUTE_SITUATIONS,
  ...RUN_SITUATIONS,
  ...TIMER_SITUATIONS,
  "a folder loses a unit, and its others fail in turn": generateFolders(1, 7),
};
const SEEDS = [1, 2, 3, 4, 5, 6];
const STEPS = 30;
const unknown = ({ failures }) => failures.filter(({ kind }) => !isKnown(kind));

describe("a simulated cluster", () => {
  const names = Object.keys(SITUATIONS);
  let runs = [];

  // The first scenario also runs last, when the programs are loaded and have served the others.
  beforeAll(async () => {
    const scenarios = [...Object.values(SITUATIONS), ...SEEDS.map((seed) => generate(seed, STEPS))];
    const result = await simulate(["--no-shrink"], [...scenarios, scenarios[0]]);
    runs = result.runs;
    expect(runs.length, result.text).toBe(scenarios.length + 1);
  }, LIMIT.timeout);

  it.each(names)("keeps its promises if %s", (name) => {
    const { failures, commands, skipped } = runs[names.indexOf(name)];
    expect(failures).toEqual([]);
    // A product that refuses everything breaks no promise, so the situation must also have arisen.
    expect(commands[0].succeeded, commands[0].output).toBe(true);
    expect(skipped).toEqual([]);
    const steps = SITUATIONS[name].steps.filter(({ type }) => /^(command|hint|accept)$/.test(type));
    for (const [index, { succeeds }] of steps.entries()) {
      if (succeeds === undefined) continue;
      expect(commands[index].succeeded, commands[index].output).toBe(succeeds);
    }
  });

  it.each(Object.keys(REFUSAL_SITUATIONS))("stops no container if %s", (name) => {
    const { output } = runs[names.indexOf(name)].commands.at(-1);
    expect(output).not.toMatch(/: (stopping|starting)/);
    expect(output).toContain("it keeps running as it was");
  });

  it("leaves the edit of a one-off container's dependency to the next up", () => {
    const name = "a one-off container comes from files with an edited dependency";
    expect(runs[names.indexOf(name)].commands.at(-1).output).toMatch(/update +db/);
  });

  it.each(SEEDS)("keeps its promises with seed %i", (seed) => {
    const repeat = `npm run simulate -w @flotilla/harness -- --seed ${seed}`;
    const run = runs[names.length + SEEDS.indexOf(seed)];
    expect(unknown(run), repeat).toEqual([]);
    expect(run.commands[0].succeeded, run.commands[0].output).toBe(true);
  });

  it("repeats a run exactly", () => {
    expect(runs.at(-1)).toEqual(runs[0]);
  });
});

it("shrinks a failure to the steps and services that it needs", async () => {
  const scenario = generate(1, 60);
  const needed = [scenario.steps[7], scenario.steps[41]];
  const shrunk = await shrink(scenario, async ({ steps, projects }) => {
    const fails = needed.every((step) => steps.includes(step)) && projects.shop?.services.web;
    return fails ? steps.indexOf(needed[1]) + 1 : undefined;
  });
  expect(shrunk.steps).toEqual(needed);
  expect(shrunk.projects.shop.services).toEqual({ web: { role: "server", setting: 1 } });
});

it.each([
  ["hint: flotilla backup ls --fields id,time lists the backups", "backup ls --fields id,time"],
  ["hint: run flotilla compose start web, or wait", "compose start web"],
  ["hint: run flotilla volume move shop_db m3 (it takes a while)", "volume move shop_db m3"],
])("reads the command of %j", (output, command) => {
  expect(hintsOf({ output })).toEqual([command.split(" ")]);
});

it("states the promises in the words of the manual", () => {
  const page = join(import.meta.dirname, "../../../../docs/reference/guarantees.md");
  const text = readFileSync(page, "utf8");
  for (const [number, promise] of Object.entries(PROMISES))
    expect(text).toContain(`${number}. ${promise}`);
});
