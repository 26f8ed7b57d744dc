import { expect, it } from "vitest";
import { service, startWorld } from "../../../../test/support/deployment-world.js";

it("resumes containers of another engine without repeating a job or starting a stopped dependency", async () => {
  const world = await startWorld();
  const services = [
    service("job", { job: true }),
    service("cache"),
    service("web", { needs: { job: "completed", cache: "started" } }),
  ];
  await world.deploy({ action: "up", services, until: "created" });

  const resume = { completed: ["shop-job@1.service"], at: 5 };
  const { failure } = await world.deploy({
    action: "start",
    units: ["shop-web@1.service"],
    resume,
  });

  expect(failure).toBeUndefined();
  expect(world.events.filter((event) => /job|cache/.test(event))).toEqual([]);
  const { containers } = await world.plan({ action: "up", services });
  expect(containers).toMatchObject([{ unit: "shop-cache@1.service", action: "start" }]);
});
