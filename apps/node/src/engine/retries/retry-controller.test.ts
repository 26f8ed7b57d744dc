import { startStore } from "@flotilla/kv";
import { pino } from "pino";
import { expect, it, onTestFinished } from "vitest";
import { registryKeys } from "../../state/keys.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { UnitModels } from "../../state/units/unit-models.js";
import { ClusterView } from "../../state/view/cluster-view.js";
import { Registry } from "../../state/writes/registry.js";
import { RetryController } from "./retry-controller.js";

const keys = registryKeys("/flotilla/");
const SIDEKICK = "announce.service";

it.each([
  ["is stopped later", false, ["db launched", "announce launched", "db loaded"]],
  ["is started again", true, ["db launched", "announce launched", "db loaded", "db launched"]],
  ["was stopped before", true, ["db launched", "db loaded", "announce launched"]],
  ["is only loaded", true, ["announce launched", "db loaded"]],
])("if an indirect dependency %s, a failed unit is retried: %s", async (_, isRetried, commands) => {
  const member = await startStore();
  onTestFinished(() => member.stop());
  const store = member.local;
  const view = new ClusterView({ store, keys });
  view.start();
  onTestFinished(() => view[Symbol.asyncDispose]());
  await expect.poll(() => view.listed).toBe(true);
  const models = new UnitModels();
  const planner = new ClusterPlanner(view, models);
  const parts = { store, keys, view, models, planner, log: pino({ level: "silent" }) };
  const registry = new Registry(parts);
  const submit = (name: string, needs: string) =>
    registry.putUnit(name, `[Unit]\n${needs}\n[Service]\nExecStart=/bin/true\n`, "inactive", {});
  await submit("db.service", "");
  await submit("web.service", "Requires=db.service");
  await submit(SIDEKICK, "BindsTo=web.service");
  for (const [name, state] of commands.map((command) => command.split(" "))) {
    await registry.setDesired(`${name}.service`, state);
  }
  const put = async (key: string, value: object) =>
    view.reaches((await store.put(key, JSON.stringify(value))).revision);
  const { hash } = view.units.get(SIDEKICK).value;
  const failed = {
    load: "loaded",
    active: "failed",
    sub: "",
    mainPid: 0,
    restarts: 5,
    changedAt: 0,
  };
  await put(keys.schedule(SIDEKICK), { machine: "m", reason: "" });
  await put(keys.state(SIDEKICK, "m"), { ...failed, hash, launched: true, gaveUp: true });

  const leadership = (await store.put(keys.engine, "m")).revision;
  let now = 0;
  const controller = new RetryController({ ...parts, now: () => now });
  await controller.run(leadership);
  now += 60_000;
  await controller.run(leadership);
  expect(!view.schedule.has(SIDEKICK)).toBe(isRetried);
});
