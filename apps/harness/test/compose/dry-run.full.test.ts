import fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { script, testProject } from "./test-project.js";

const { SEED = "31", RUNS = "8" } = process.env;
const NAMES = ["a", "b", "c"] as const;
const KINDS = [
  "plain",
  "plain",
  "start-first",
  "global",
  "job",
  "scheduled",
  "follower",
  "sidecar",
  "absent",
];

const edit = fc.oneof(
  fc.record({ kind: fc.constantFrom(...KINDS) }),
  fc.record({ replicas: fc.nat(2) }),
  fc.record({ version: fc.nat(99) }),
);
const step = fc.record({
  edits: fc.array(fc.tuple(fc.constantFrom(...NAMES), edit), { minLength: 1, maxLength: 3 }),
  flags: fc.constantFrom([], [], ["--remove-orphans"], ["--remove-orphans"], ["--force-recreate"]),
  only: fc.option(fc.constantFrom(...NAMES), { freq: 2 }),
  stopped: fc.option(fc.constantFrom(...NAMES), { freq: 2 }),
});

/** Followers and sidecars attach to `a`, if that is an ordinary service. */
function servicesOf(model) {
  const canAttach = model.a.kind === "plain" && model.a.replicas > 0;
  const entries = NAMES.filter((name) => name === "a" || model[name].kind !== "absent").map(
    (name) => {
      const { kind, replicas, version } = model[name];
      const update_config = {
        monitor: "0s",
        parallelism: 0,
        ...(kind === "start-first" && { order: kind }),
      };
      const own = {
        global: { deploy: { mode: "global", update_config } },
        job: { "x-flotilla": { job: true }, command: ["true"] },
        scheduled: { "x-flotilla": { schedule: "2199-01-01" }, scale: Math.min(replicas, 1) },
        follower: canAttach && {
          depends_on: { a: { condition: "service_started", restart: true } },
        },
        sidecar: canAttach && { network_mode: "service:a", scale: model.a.replicas },
      }[kind];
      const shape = {
        environment: { V: `${version}` },
        deploy: { update_config },
        ...(kind !== "global" && { scale: replicas }),
      };
      return [name, script("exec sleep 1000", { ...shape, ...own })];
    },
  );
  return Object.fromEntries(entries);
}

describe.runIf(canRunNetworkCluster).concurrent("compose up --dry-run", () => {
  let cluster: NetworkCluster;
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.buildBusybox();
  });
  afterAll(() => cluster?.[Symbol.asyncDispose]());

  /** The project's containers, as the cluster reports them. */
  async function observe(project: string) {
    const [units, states] = [await cluster.api.units(), await cluster.api.states()];
    const containers = units.filter(
      ({ name, compose }) => compose?.project === project && /-[abc](@\d+)?\.service$/.test(name),
    );
    const pidOf = (unit) => states.find(({ name }) => name === unit)?.mainPid ?? 0;
    return new Map(
      containers.map(({ name, hash, finished }) => [name, { hash, pid: pidOf(name), finished }]),
    );
  }

  function effectOn(before, after): string | undefined {
    if (before === undefined || after === undefined) return before ? "remove" : "create";
    if (before.hash !== after.hash) return "replace";
    if (before.pid === after.pid && before.finished === after.finished) return undefined;
    return before.pid === 0 ? "start" : "restart";
  }

  it.each([0, 1, 2])(
    "lists exactly the containers that up then changes (sequence %i)",
    async (index) => {
      const project = `p${index}`;
      const app = testProject(cluster, project);
      const fresh = (kind) => ({ kind, replicas: 1, version: 0 });
      const model = {
        a: fresh("plain"),
        b: fresh(["follower", "sidecar", "start-first"][index]),
        c: fresh("job"),
      };
      const steps = fc.sample(step, { seed: Number(SEED) + index, numRuns: Number(RUNS) });
      const first = { edits: [], flags: [], only: null, stopped: null };
      for (const [number, { edits, flags, only, stopped }] of [first, ...steps].entries()) {
        for (const [name, change] of edits) Object.assign(model[name], change);
        const services = servicesOf(model);
        app.write(services);
        const victim = `${project}-${stopped}@1.service`;
        if (number % 2 === 1 && (await observe(project)).get(victim)?.pid > 0)
          await cluster.ok("stop", victim);
        const args = ["up", ...flags, ...(number % 2 === 0 && only in services ? [only] : [])];
        const context = `SEED=${SEED}, step ${number}: ${args.join(" ")} of ${JSON.stringify(model)}`;

        const before = await observe(project);
        const { containers } = JSON.parse(await app.ok(...args, "--dry-run", "-o", "json"));
        expect(await observe(project), context).toEqual(before);
        const { code, stderr } = await app.run(...args);
        expect(code, `${context}\n${stderr}`).toBe(0);
        const after = await observe(project);

        const effects = [...new Set([...before.keys(), ...after.keys()])]
          .map((unit) => [unit, effectOn(before.get(unit), after.get(unit))])
          .filter(([, effect]) => effect !== undefined);
        const listed = containers.map(({ unit, action }) => [unit, action]);
        expect(Object.fromEntries(listed), context).toEqual(Object.fromEntries(effects));
      }
    },
    900_000,
  );
});
