import * as v from "valibot";
import { expect, it } from "vitest";
import { IMAGE, service, startWorld } from "../../../../test/support/deployment-world.js";
import { SubmissionSchema } from "../../deployments/api/schemas.js";
import { withImageVersions } from "./image-versions.js";

const FIRST = { commit: "1".repeat(40), isDirty: true, message: "Add the shop" };

it("keeps a revision's commit and message, and gives its rollback the commit", async () => {
  const world = await startWorld();
  await world.up([service("web")], { provenance: FIRST });
  await world.up([service("web", { version: 2 })]);
  await world.deploy({ action: "rollback" });
  const revisions = await world.revisions.list("shop");
  const { message: _, ...checkout } = FIRST;
  expect(revisions.map(({ provenance }) => provenance)).toEqual([FIRST, undefined, checkout]);

  const asked = [];
  const described = await withImageVersions("shop", revisions, async (...lookup) => {
    asked.push(lookup);
    return { label: "1.2" };
  });
  expect(asked).toEqual([["shop", "localhost/base", IMAGE]]);
  expect(described[1].services[0].version).toEqual({ label: "1.2" });
});

it.each([
  [FIRST, true],
  [{ message: "<b>größer</b>".padEnd(200) }, true],
  [{ message: "x".repeat(201) }, false],
  [{ message: "one\ntwo" }, false],
  [{ message: "\x1b[2J" }, false],
  [{ message: "\u202eevil" }, false],
  [{ commit: "main" }, false],
])("checks %j", (provenance, isValid) => {
  const request = { action: "up", services: [], provenance };
  expect(v.is(SubmissionSchema, { request })).toBe(isValid);
});
