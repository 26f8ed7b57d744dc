import { withPins } from "@flotilla/client/internal";
import { withPodContainers } from "@flotilla/units/internal";
import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { encodeRecord } from "../../state/records.js";
import { nested, outcomes } from "../../state/writes/guarded-writes.js";
import { putOp, Registry, requestOp, unchanged } from "../../state/writes/registry.js";
import { PodController } from "./controller.js";
import { withPodMembers } from "./member-writes.js";

const POD = "app-pod.service";

const podOf = (...names: string[]): string =>
  withPodContainers(
    "[Pod]\n",
    names.map((name) => ({
      file: `${name}.container`,
      content: "[Container]\nImage=app\nPod=app.pod\n",
    })),
  );

async function startPod() {
  const plain = await startImageState("m1");
  const state = { ...plain, store: withPodMembers(plain.store, plain) };
  const { store, keys, view } = state;
  const registry = new Registry(state);
  await registry.putUnit(POD, podOf("web", "db"), "launched", { replace: true });

  const { revision: leadership } = await store.put(keys.engine, "m1");
  const controller = new PodController({ ...state, log: pino({ level: "silent" }) });
  return {
    ...state,
    plain,
    registry,
    lead: () => controller.run(leadership),
    states: () =>
      Object.fromEntries([...view.desired].map(([name, { value }]) => [name, value.state])),
    async write(success) {
      const result = await store.txn({ compare: [], success });
      await view.reaches(result.revision);
      return result;
    },
  };
}

const revisionsOf = (records) =>
  new Set([...records.values()].map(({ modRevision }) => modRevision));

it("creates, changes, stops and destroys a pod and its containers in one transaction each", async () => {
  const { view, registry, states } = await startPod();
  expect(states()).toEqual({
    [POD]: "launched",
    "web.service": "launched",
    "db.service": "launched",
  });
  expect(revisionsOf(view.units).union(revisionsOf(view.desired)).size).toBe(1);

  await registry.putUnit(POD, podOf("web", "cache"), "launched", { replace: true });
  expect([...view.units.keys()].sort()).toEqual([POD, "cache.service", "web.service"]);
  expect(revisionsOf(view.units).size).toBe(1);

  await registry.setDesired(POD, "loaded");
  expect(states()).toEqual({ [POD]: "loaded", "web.service": "loaded", "cache.service": "loaded" });

  await registry.destroy(POD);
  expect([view.units.size, view.desired.size]).toEqual([0, 0]);
});

// The text's hash identifies the container, so it must stay that of release 0.7.0.
it.each([
  ["", ""],
  ["[X-Flotilla]\nWhenCutOff=stop\n", "\n[X-Flotilla]\nWhenCutOff=stop\n"],
])("gives the containers of a pod with %j their own text and pins", async (podLines, added) => {
  const { view, registry } = await startPod();
  const textOf = (name: string) =>
    `# ${name}\n[Container] \nImage = ${name}\nPod=app.pod\n\n[X-Flotilla]\n`;
  const pinOf = (name: string) => ({ [`image:docker.io/library/${name}:latest`]: name });
  const files = ["web", "db"].map((name) => ({ file: `${name}.container`, content: textOf(name) }));
  const pod = withPodContainers(`[Pod]\n${podLines}`, files);
  const pinned = withPins(pod, { ...pinOf("web"), ...pinOf("db") });
  await registry.putUnit(POD, pinned, "launched", { replace: true });

  for (const name of ["web", "db"]) {
    const pins = { ...pinOf(name), [`pod:${POD}`]: view.units.get(POD).value.hash };
    const { content } = view.units.get(`${name}.service`).value;
    expect(content).toBe(withPins(textOf(name) + added, pins));
  }
});

it("keeps a stopped container stopped until the pod's next request", async () => {
  const world = await startPod();
  const { keys, view, registry, states, write, lead } = world;
  const cause = "command";
  await write([
    requestOp(world, POD, "launched", { cause }),
    requestOp(world, "db.service", "loaded", { cause }),
  ]);
  expect(states()).toMatchObject({ "web.service": "launched", "db.service": "loaded" });

  // The report of a run is no request.
  const reported = { ...view.desired.get(POD).value, lastRun: { launch: "hash/run" } };
  await write([putOp(keys.desired(POD), encodeRecord("desired", reported))]);
  await lead();
  expect(states()["db.service"]).toBe("loaded");

  await registry.setDesired(POD, "launched");
  expect(states()["db.service"]).toBe("launched");
});

it("writes no container if the pod's own write is skipped, and reports only the requested ones", async () => {
  const world = await startPod();
  const { keys, states, write } = world;
  const stop = [requestOp(world, POD, "loaded", { cause: "command" })];
  const skipped = await write(nested([{ compare: [unchanged(keys.unit(POD), 0)], success: stop }]));
  expect([outcomes(1, skipped), states()["web.service"]]).toEqual([[false], "launched"]);

  const applied = await write(stop);
  expect([applied.responses.length, states()["web.service"]]).toEqual([1, "loaded"]);
});

it("leaves it to the leader to complete the write of a manager of 0.7.0", async () => {
  const { plain, states, lead } = await startPod();
  await new Registry(plain).putUnit(POD, podOf("web"), "loaded", { replace: true });
  await lead();
  expect(states()).toEqual({ [POD]: "loaded", "web.service": "loaded" });
});
