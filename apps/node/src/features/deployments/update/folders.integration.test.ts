import { describe, expect, it } from "vitest";
import { SECOND, startWatching, TAG } from "../../../../test/support/auto-update-world.js";
import { ADMIN, IMAGE } from "../../../../test/support/deployment-world.js";
import { folderContainer, folderUnit, timedJob } from "../../../../test/support/folder-units.js";

const UPDATE = { action: "update", images: { [TAG]: SECOND } };
const ON_DEMAND = { onDemand: true };
const JOB = "[Service]\nType=oneshot";
const db = folderContainer("db", "Volume=shop_uploads:/data");

const started = ({ events }) =>
  events.flatMap((event) => /^start (\S+)/.exec(event)?.[1] ?? []).sort();

describe("the update of a folder", () => {
  it.for([
    ["a timer's job", timedJob("dump"), []],
    [
      "a failure handler",
      [
        folderContainer("web", "[Unit]\nOnFailure=notify.service"),
        folderContainer("notify", JOB, ON_DEMAND),
      ],
      ["web"],
    ],
    [
      "a socket's service",
      [
        folderUnit("api.socket", "[Socket]\nListenStream=80"),
        folderContainer("api", "", ON_DEMAND),
      ],
      [],
    ],
    ["a template", [folderContainer("web@"), folderContainer("web@1")], ["web@1"]],
    [
      "a job that a unit requires",
      [
        folderContainer("web", "[Unit]\nRequires=migrate.service\nAfter=migrate.service"),
        folderContainer("migrate", JOB),
      ],
      ["migrate", "web"],
    ],
  ] as const)("reaches %s, and starts only what ran", async ([, units, restarted]) => {
    const world = await startWatching([db, ...units]);
    const { phase, plan } = await world.deploy(UPDATE);
    expect([phase, plan.warnings, world.digests()]).toEqual(["done", [], new Set([SECOND])]);
    expect(started(world)).toEqual(["db", ...restarted]);
  });

  it("reaches a unit that nothing starts, without starting it", async () => {
    const world = await startWatching([db, folderContainer("tool", "", ON_DEMAND)]);
    const { plan } = await world.deploy(UPDATE);
    expect([plan.warnings, world.digests()]).toEqual([[], new Set([SECOND])]);
    expect(started(world)).toEqual(["db"]);
  });

  it("is undone with its data, without repeating the last run of a timer's job", async () => {
    const world = await startWatching([db, ...timedJob("purge")]);
    const timed = { run: "1", timer: "purge.timer" };
    await world.put("desired", "purge.service", { state: "launched", run: "1", timed });
    await world.tick();
    await world.tick();
    await world.deploy(UPDATE);
    world.write("two");

    const { phase } = await world.deploy({ action: "rollback", data: true });
    expect([phase, world.data()[1], world.digests()]).toEqual(["done", "one", new Set([IMAGE])]);
    expect(started(world)).toEqual(["db"]);
    expect(world.view.desired.get("purge.service").value.state).toBe("loaded");
    expect(world.view.desired.get("purge.timer").value.state).toBe("launched");
  });
});

it("refuses a copy of a folder", async () => {
  const world = await startWatching([db]);
  const request = { action: "up", services: [], copy: { from: "shop" } };
  await expect(world.deployer.plan("try", request, ADMIN)).rejects.toThrow(
    "a folder of units cannot be copied",
  );
});
