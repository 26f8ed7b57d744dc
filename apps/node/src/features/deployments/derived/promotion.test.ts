import { expect, it } from "vitest";
import { ADMIN, IMAGE, service, startWorld } from "../../../../test/support/deployment-world.js";
import { digestOf } from "../../../../test/support/image-state.js";
import { readRequest } from "../plan/submitted.js";
import { withPromotedImages } from "./promotion.js";

const CI = { kind: "user", role: "deploy", name: "ci", project: "prod" };

/** Returns a service of the project `prod`. */
function ofProduction(name: string, image = `localhost/prod-${name}`) {
  const { unit, content } = service(name);
  return {
    unit: unit.replace("shop", "prod"),
    content: content.replaceAll("shop", "prod").replace("localhost/base", image),
    instances: [],
  };
}

/** The project `shop` stands for staging. */
async function startStaging() {
  const world = await startWorld();
  await world.writer.create(["prod"]);
  await world.up([service("web"), service("worker")]);
  const promote = async (services, caller = ADMIN) => {
    const request = readRequest({ action: "up", services, imagesFrom: "shop" });
    return (await withPromotedImages("prod", request, caller, world)).images;
  };
  return { world, promote };
}

it("takes the deployed digests, and not those that were built since", async () => {
  const { world, promote } = await startStaging();
  world.tags.base = digestOf("2");
  expect(await promote([ofProduction("web")])).toEqual({ "localhost/prod-web:latest": IMAGE });
});

it("needs a grant for a limited caller", async () => {
  const { world, promote } = await startStaging();
  await expect(promote([ofProduction("web")], CI)).rejects.toMatchObject({ code: "not-allowed" });
  await world.writer.changeGrants("prod", { grant: { imagesFrom: ["shop"] } });
  expect(Object.values(await promote([ofProduction("web")], CI))).toEqual([IMAGE]);
});

it("refuses a service without a counterpart", async () => {
  const { promote } = await startStaging();
  await expect(promote([ofProduction("db")])).rejects.toThrow("it has no service db");
});

it("never gives a pulled image another name", async () => {
  const { world, promote } = await startStaging();
  await world.put("image", IMAGE, { platforms: [], size: 1, origin: "localhost/base:latest" });
  const other = ofProduction("web", "localhost/base:2");
  await expect(promote([other])).rejects.toThrow("runs localhost/base");
  expect(Object.values(await promote([ofProduction("web", "localhost/base")]))).toEqual([IMAGE]);
});

it("refuses after a failed deployment, although that was undone", async () => {
  const { world, promote } = await startStaging();
  await world.up([service("web", { version: 2, act: "fail" })]);
  await expect(promote([ofProduction("web")])).rejects.toThrow("has not succeeded");
});

it("refuses while its source is rolled back", async () => {
  const { world, promote } = await startStaging();
  await world.up([service("web", { version: 2 })]);
  await world.submit({ action: "rollback" });
  await expect(promote([ofProduction("web")])).rejects.toThrow("it is being deployed");
});

it("refuses a version that has never run", async () => {
  const { world, promote } = await startStaging();
  await world.up([service("web", { version: 2 })], { until: "created" });
  await expect(promote([ofProduction("web")])).rejects.toThrow("is not known to work");
});
