import { describe, expect, it } from "vitest";
import { shop, startCheckpointWorld } from "../../../../test/support/checkpoint-world.js";
import { service } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";

const mail = service("mail", { lines: "Volume=shop_mail:/mail\nVolume=/srv/spool:/spool" });
const MAIL = ["/srv/spool", "shop_mail"];

async function start() {
  const world = await startCheckpointWorld();
  await world.addVolume("shop_mail", "m1");
  const plan = (services, more = {}) => world.plan({ action: "up", services, ...more });
  return {
    ...world,
    /** Returns the data that a checkpoint would leave out because it has opted out. */
    async optedOut(services, more = {}) {
      const { checkpoint } = await plan(services, { checkpoint: true, ...more });
      const omitted = checkpoint.omitted.filter(({ reason }) =>
        reason.includes("checkpoint: false"),
      );
      return omitted.map(({ name }) => name).sort();
    },
    /** Tells whether the stored policy takes a checkpoint before a new image. */
    async isAutomatic() {
      const { base } = world.tags;
      world.tags.base = digestOf("9");
      const { checkpoint } = await plan(shop(9));
      world.tags.base = base;
      return checkpoint !== undefined;
    },
  };
}

describe("checkpoint: false", () => {
  const withoutMail = { checkpointPolicy: { exclude: [] } };

  it("outlasts an up without the profile of its service", async () => {
    const world = await start();
    await world.up([...shop(1), mail], { checkpointPolicy: { exclude: MAIL } });
    const { plan, phase } = await world.up(shop(2), { ...withoutMail, checkpoint: true });
    expect(phase).toBe("done");
    expect(plan.checkpoint.data.flatMap(({ writers }) => writers)).not.toContain("mail");
    const { restoresData } = await world.plan({ action: "rollback", data: true });
    expect(restoresData.data.map(({ name }) => name).sort()).toEqual([
      "/srv/notes",
      "shop_db",
      "shop_uploads",
    ]);
    expect(await world.optedOut(shop(3))).toEqual(MAIL);
  });

  it("outlasts down, and ends with an up of its service that lacks it", async () => {
    const world = await start();
    await world.up([...shop(1), mail], { checkpointPolicy: { exclude: MAIL } });
    await world.deploy({ action: "down" });
    await world.up(shop(1), withoutMail);
    expect(await world.optedOut(shop(1))).toContain("shop_mail");
    await world.up([...shop(1), mail], withoutMail);
    expect(await world.optedOut(shop(1))).toEqual([]);
  });

  it("applies to new data whose deployment has failed", async () => {
    const world = await start();
    await world.up(shop(1));
    const failing = service("mail", { act: "fail", lines: "Volume=shop_mail:/mail" });
    const checkpointPolicy = { exclude: ["shop_mail", "shop_uploads"] };
    expect((await world.up([...shop(1), failing], { checkpointPolicy })).phase).toBe("failed");
    expect(await world.optedOut(shop(1))).toEqual(["shop_mail"]);
  });
});

describe("the checkpoint policy of an up", () => {
  const checkpointPolicy = { keep: 2, exclude: ["shop_uploads"] };
  const effects = async (world) => [await world.isAutomatic(), await world.optedOut(shop(1))];

  it("does not apply if it fails", async () => {
    const world = await start();
    await world.up(shop(1));
    expect((await world.up(shop(2, { act: "fail" }), { checkpointPolicy })).phase).toBe("failed");
    expect(await effects(world)).toEqual([false, []]);
  });

  it("does not apply if it is cancelled, even if the next deployment succeeds", async () => {
    const world = await start();
    await world.up(shop(1));
    const { id } = await world.submit({ action: "up", services: shop(2), checkpointPolicy });
    await world.deployer.cancel("shop", id);
    expect((await world.deploy({ action: "restart" })).phase).toBe("done");
    expect(await effects(world)).toEqual([false, []]);
  });

  it("is undone by a rollback, and restored by the next", async () => {
    const world = await start();
    await world.up(shop(1));
    await world.up(shop(2), { checkpointPolicy });
    await world.deploy({ action: "rollback", revision: 1 });
    expect(await effects(world)).toEqual([false, []]);
    await world.deploy({ action: "rollback", revision: 2 });
    expect(await effects(world)).toEqual([true, ["shop_uploads"]]);
  });

  it("belongs to the present revision if it changes no service", async () => {
    const world = await start();
    await world.up(shop(1));
    const request = { action: "up", services: shop(1), checkpointPolicy };
    expect((await world.plan(request)).settled).toBe(false);
    await world.deploy(request);
    expect((await world.plan(request)).settled).toBe(true);
    await world.up(shop(2), { checkpointPolicy: {} });
    await world.deploy({ action: "rollback" });
    expect(await effects(world)).toEqual([true, ["shop_uploads"]]);
  });
});

describe("a policy that keeps fewer checkpoints", () => {
  const keeping = (keep, version, more = {}) => ({
    action: "up",
    services: shop(version),
    checkpointPolicy: keep ? { keep } : {},
    ...more,
  });
  async function startWithFour() {
    const world = await start();
    await world.deploy(keeping(1, 1));
    for (const version of [2, 3, 4, 5])
      await world.deploy(keeping(9, version, { checkpoint: true }));
    const costOf = async (request) => (await world.plan(request)).consequences?.[0].message;
    return { ...world, costOf };
  }

  it("is refused until the request accepts what it deletes", async () => {
    const world = await startWithFour();
    const request = keeping(2, 6, { checkpoint: true });
    expect(await world.costOf(request)).toBe(
      "keeping 2 instead of 9 deletes the checkpoints of revisions 1, 2, 3",
    );
    await expect(world.deploy(request)).rejects.toMatchObject({ code: "not-accepted" });
    expect(world.view.records.checkpoint.size).toBe(4);
    await world.deploy(request, { accept: ["shorter-retention:checkpoints"] });
    expect(world.view.records.checkpoint.size).toBe(2);
    expect(await world.costOf(keeping(2, 7, { checkpoint: true }))).toBeUndefined();
  });

  it("counts if it deletes later, is removed or comes from a rollback, but not if all fit", async () => {
    const { costOf } = await startWithFour();
    expect(await costOf(keeping(2, 5))).toContain("revisions 1, 2 when the next one is taken");
    expect(await costOf(keeping(undefined, 5))).toContain("keeping 3 instead of 9");
    expect(await costOf({ action: "rollback", revision: 1 })).toContain("keeping 1 instead of 9");
    expect(await costOf(keeping(4, 5))).toBeUndefined();
  });
});
