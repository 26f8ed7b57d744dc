import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";

const WEB = "shop-web@.service";

it("points to no log if an update is refused while the old container runs", async () => {
  const world = await startWorld();
  await world.up([service("web")]);
  const { id } = await world.submit({ action: "up", services: [service("web", { version: 2 })] });

  // The simulated machine prepares every successor, so the test writes the engine's refusal.
  const unit = "shop-web@1.service";
  const refusal = {
    phase: "reverted",
    reason: `${unit} has no machine`,
    failure: { cause: "unplaced", unit, untouched: true },
  };
  const { failure } = await world.finish(id, async () => {
    const rollout = world.view.rollouts.get(WEB)?.value;
    if (rollout?.phase === "running") await world.put("rollout", WEB, { ...rollout, ...refusal });
  });
  expect(failure.message).toMatch(/cannot be placed; it keeps running as it was$/);
  expect(failure.unit).toBeUndefined();
});
