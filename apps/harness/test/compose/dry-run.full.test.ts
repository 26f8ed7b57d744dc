import * as fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { writeFiles } from "../images/support.js";
import {
  BUSYBOX,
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

/** Each service has a tag of its own, which moves between these. */
const IMAGES = [BUSYBOX, "localhost/busybox:2"];

/** The rows under which each effect on a container may occur. */
const ROWS = {
  create: ["create", "scale", "update", "replace", "restart"],
  replace: ["update", "replace"],
  restart: ["restart"],
  start: ["start", "scale", "update", "restart"],
  remove: ["remove", "scale", "update", "replace", "restart"],
};

const edit = fc.oneof(
  fc.record({ kind: fc.constantFrom(...KINDS) }),
  fc.record({ replicas: fc.nat(2) }),
  fc.record({ version: fc.nat(99) }),
  fc.record({ image: fc.nat(1) }),
  fc.record({ hasVolume: fc.boolean() }),
  fc.record({ secret: fc.nat(2) }),
  fc.record({ hasProfile: fc.boolean() }),
);
const step = fc.record({
  edits: fc.array(fc.tuple(fc.constantFrom(...NAMES), edit), { minLength: 1, maxLength: 3 }),
  flags: fc.constantFrom([], [], ["--remove-orphans"], ["--remove-orphans"], ["--force-recreate"]),
  isProfileActive: fc.boolean(),
  only: fc.option(fc.constantFrom(...NAMES), { freq: 2 }),
  stopped: fc.option(fc.constantFrom(...NAMES), { freq: 2 }),
});

/** Followers and sidecars attach to `a`, if that is an ordinary service. */
function servicesOf(project, model) {
  const canAttach = model.a.kind === "plain" && model.a.replicas > 0;
  const entries = NAMES.filter((name) => name === "a" || model[name].kind !== "absent").map(
    (name) => {
      const { kind, replicas, version, hasVolume, secret, hasProfile } = model[name];
      const update_config = {
        monitor: "2s",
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
        image: `localhost/${project}-${name}`,
        environment: { V: `${version}` },
        ...(hasVolume && kind !== "global" && { volumes: [`${name}:/data`] }),
        ...(secret > 0 && { secrets: [name] }),
        ...(hasProfile && name !== "a" && { profiles: ["extra"] }),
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
    await cluster.loadBusybox();
    const context = writeFiles(cluster.root, { Dockerfile: `FROM ${BUSYBOX}\nENV SECOND=1` });
    await cluster.ok("image", "build", "-t", IMAGES[1], context);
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
      containers.map(({ name, hash, finishedAt, compose: { service }, pod }) => [
        name,
        { hash, pid: pidOf(name), finishedAt, service, isInPod: pod !== undefined },
      ]),
    );
  }

  function effectOn(before, after): string | undefined {
    if (before === undefined || after === undefined) return before ? "remove" : "create";
    if (before.hash !== after.hash) return "replace";
    if (before.pid === after.pid && before.finishedAt === after.finishedAt) return undefined;
    return before.pid === 0 ? "start" : "restart";
  }

  it.each([0, 1, 2])(
    "lists exactly the containers that up then changes (sequence %i)",
    async (index) => {
      const project = `p${index}`;
      const app = testProject(cluster, project, { key1: "one", key2: "two" });
      const fresh = (kind) => ({ kind, replicas: 1, version: 0, image: 0, secret: 0 });
      const model = {
        a: fresh("plain"),
        b: fresh(["follower", "sidecar", "start-first"][index]),
        c: fresh("job"),
      };
      const steps = await fc.sample(step, { seed: Number(SEED) + index, numRuns: Number(RUNS) });
      const first = { edits: [], flags: [], only: null, stopped: null };
      for (const [number, { edits, flags, only, stopped, isProfileActive }] of [
        first,
        ...steps,
      ].entries()) {
        for (const [name, change] of edits) Object.assign(model[name], change);
        const services = servicesOf(project, model);
        const each = (value) => Object.fromEntries(NAMES.map((name) => [name, value(model[name])]));
        const secrets = each(({ secret }) => ({ file: `key${secret || 1}` }));
        app.write(services, { secrets, volumes: each(() => ({})) });
        for (const name of NAMES) {
          await cluster.api.images.tag({
            source: IMAGES[model[name].image],
            target: `localhost/${project}-${name}`,
          });
        }
        const victim = `${project}-${stopped}@1.service`;
        if (number % 2 === 1 && (await observe(project)).get(victim)?.pid > 0)
          await cluster.ok("stop", victim);
        const args = [
          ...(isProfileActive ? ["--profile", "extra"] : []),
          "up",
          ...flags,
          ...(number % 2 === 0 && only in services ? [only] : []),
        ];
        const context = `SEED=${SEED}, step ${number}: ${args.join(" ")} of ${JSON.stringify(model)}`;

        const before = await observe(project);
        const plan = JSON.parse(await app.ok(...args, "--dry-run", "-o", "json"));
        expect(await observe(project), context).toEqual(before);
        const { code, stdout, stderr } = await app.run(...args, "-o", "json");
        expect(code, `${context}\n${stderr}`).toBe(0);
        const after = await observe(project);
        const { services: rows, containers } = JSON.parse(stdout);
        expect(plan, context).toMatchObject({ services: rows, containers });

        const effects = [...new Set([...before.keys(), ...after.keys()])]
          .map((unit) => [unit, effectOn(before.get(unit), after.get(unit))])
          .filter(([, effect]) => effect !== undefined);
        const listed = containers.map(({ unit, action }) => [unit, action]);
        expect(Object.fromEntries(listed), context).toEqual(Object.fromEntries(effects));

        // The row of a pod's owner stands for all of its containers.
        const rowOf = ({ service, isInPod }) =>
          rows.find((row) => row.service === service) ??
          (plan.orphans.some((one) => one.service === service && one.remove)
            ? { action: "remove" }
            : undefined) ??
          (isInPod ? rows.find((row) => row.service === "a") : undefined);
        for (const [unit, effect] of effects) {
          const row = rowOf(after.get(unit) ?? before.get(unit));
          expect(ROWS[effect], `${context}: ${unit}`).toContain(row?.action);
        }
        for (const { service, action } of rows.filter((row) => row.action === "create")) {
          const had = [...before.values()].filter((one) => one.service === service);
          expect(had, `${context}: ${action} ${service}`).toEqual([]);
        }
      }
    },
    900_000,
  );
});
