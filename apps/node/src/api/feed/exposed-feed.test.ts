import { withPodContainers } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import {
  activeOn,
  feedWorld,
  keys,
  liveWorkers,
  unitRecords,
  type Writes,
} from "../../../test/support/feed-world.js";
import { PROXY_TOPIC } from "../../features/ingress/followers.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { exposedPolicy } from "../auth/store/exposed-policy.js";
import { folderRange, keyRange } from "../auth/store/key-ranges.js";

const ADDRESSES = { ip: "127.0.0.1", api: "", peerUrl: "", clientUrl: "" };
const MEMBER = { name: "w", role: "worker", joinedAt: 0, keyFingerprint: "", ...ADDRESSES };
const ROUTE = "[X-Flotilla]\nIngress=a.test 80 forward-auth=auth.service:9091/verify\n";

const container = (lines = "") =>
  `[Container]\nImage=localhost/app\nEnvironment=PASSWORD=hunter2\n${lines}`;

/** The worker `w` asks for all containers, as it may. */
async function startWorker(writes: Writes, { exposed = true } = {}) {
  const world = await feedWorld();
  await world.write({
    "members/w": { ...MEMBER, distant: { exposed } },
    ...liveWorkers(["w"]),
    ...writes,
  });
  const check = () => ({ kind: "machine", role: "worker", name: "w", machineId: "w" });
  await world.addManager({ apiOptions: { authenticator: { check } } });
  const { view } = await world.addWorker("w");
  view.include("test", [PROXY_TOPIC, "containers"]);
  await view.refresh();
  const change = async (more: Writes) => view.reaches(await world.write(more));
  const known = () =>
    [...view.units].flatMap(([name, { value }]) => (value.content.includes("hunter2") ? name : []));
  return { view, change, known };
}

it("sends a unit's values only once it is placed there", async () => {
  const { view, change, known } = await startWorker({
    ...unitRecords("a.service", container(ROUTE), "home"),
    ...activeOn("a.service", "w"),
  });
  expect(known()).toEqual([]);
  expect(view.units.get("a.service").value.content).toContain(ROUTE);

  await change({ "schedule/a.service": { machine: "w", reason: "" } });
  expect(view.units.get("a.service").value.content).toBe(container(ROUTE));
  await change(unitRecords("a.service", container("Environment=NEW=1\n"), "home"));
  expect(known()).toEqual([]);
});

it("hides nothing from a worker that is not exposed", async () => {
  const units = unitRecords("a.service", container(), "home");
  expect((await startWorker(units, { exposed: false })).known()).toEqual(["a.service"]);
});

it("sends the containers of its pods, and the global units that select it", async () => {
  const member = container("Pod=p.pod\n");
  const pod = withPodContainers("[Pod]\n", [{ file: "c.container", content: member }]);
  const global = "[X-Fleet]\nGlobal=true\n";
  const { known } = await startWorker({
    ...unitRecords("p-pod.service", pod, "w"),
    ...unitRecords("c.service", member),
    ...unitRecords("all.service", container(global)),
    ...unitRecords("named.service", container(`${global}MachineMetadata=flotilla.name=w\n`)),
  });
  expect(known().sort()).toEqual(["c.service", "named.service", "p-pod.service"]);
});

it("hides the files in rollouts, replacements and unreadable records", async () => {
  const file = { hash: "h", content: container() };
  const strategy = { atOnce: 1, healthyMs: 0, deadlineMs: 0, canaries: 0, revert: false };
  const { view } = await startWorker({
    ...unitRecords("a.service", container(), "home"),
    "rollouts/a.service": {
      hash: "h",
      units: ["a.service"],
      before: {},
      strategy,
      phase: "done",
      reason: "",
      contents: { h: file.content },
      history: [{ revision: 1, phase: "done", ...file }],
    },
    "replacements/a.service/home": {
      cause: "move",
      startedAt: 0,
      next: { machine: "other", file, limitMs: 1 },
    },
    "units/new.service": { format: 2, ...file },
  });
  const records = [view.rollouts, view.records.replacement].flatMap((all) => [...all.values()]);
  const all = [...records, ...view.unreadableRecords()];
  expect(all).toHaveLength(3);
  expect(JSON.stringify(all)).not.toContain("hunter2");
});

it("leaves the store closed for those records, except the worker's own", () => {
  const context = { keys, models: new UnitModels(), domain: "f", view: () => undefined };
  const policy = exposedPolicy(context, { get: () => undefined }, "w");
  const mayRead = (name: string) =>
    policy.mayRead((/^$|\/$/.test(name) ? folderRange : keyRange)(keys.prefix + name));
  const open = ["cluster", "members/", "states/a.service/w", "replacements/a.service/w"];
  const closed = ["", "units/", "units/a.service", "rollouts/a.service", "declarations/shop"];
  const others = ["replacements/a.service/home", "states/a.service/home", "checkpoints/"];
  expect([...open, ...closed, ...others].filter(mayRead)).toEqual(open);
  expect(policy.mayCompareRevisions(keyRange(keys.unit("a.service")))).toBe(true);
});
