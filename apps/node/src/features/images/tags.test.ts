import { expect, it } from "vitest";
import { JobError } from "../../job-error.js";
import { imageTags } from "./tags.js";

const DIGEST = `sha256:${"1".repeat(64)}`;

it.each([
  ["an admin, if a machine has it", undefined, ["m1"], 0],
  ["an admin, if no machine has it", undefined, [], 1],
  ["its own project", "shop", ["m1"], 0],
  ["another project, which must prove its access", "blog", ["m1"], 1],
])("pulls a known image only as needed for %s", async (_, project, holders, expected) => {
  let pulls = 0;
  const known = new Map([[DIGEST, DIGEST]]);
  const tags = imageTags({
    view: { records: { image: known } },
    imagesOf: () => project && { names: () => (project === "shop" ? known : new Map()) },
    holdersOf: () => holders,
    cluster: () => ({ pull: async () => pulls++ }),
  });
  await tags.pull("registry.example/app:1", DIGEST, { project }, new AbortController().signal);
  expect(pulls).toBe(expected);
});

/** Asks about an image that the cluster's store has, while its registry fails with this code. */
function isUnrelatedBuild(value, code) {
  const tags = imageTags({
    view: { records: { image: new Map([[DIGEST, { value }]]) } },
    imagesOf: () => undefined,
    manifestsOf: async ({ skipsStore }) =>
      skipsStore ? Promise.reject(new JobError(code, "no manifest")) : [],
  });
  return tags.isUnrelatedBuild("registry.example/app:1", DIGEST, {}, new AbortController().signal);
}

it.each([
  [{}, "not-found", false],
  [{ buildKey: "k" }, "not-found", true],
  [{ buildKey: "k" }, "unavailable", true],
  [{ builtElsewhere: true }, "not-found", true],
  [{ builtElsewhere: true }, "unauthorized", true],
  [{ builtElsewhere: true, origin: "registry.example/app:1" }, "not-found", false],
])("takes an image with %j for an unrelated build after %s: %s", async (value, code, expected) => {
  expect(await isUnrelatedBuild(value, code)).toBe(expected);
});

it.each(["unavailable", "rate-limited", "registry"])(
  "reports the error %s for an imported image, instead of calling it a build",
  async (code) => {
    await expect(isUnrelatedBuild({ builtElsewhere: true }, code)).rejects.toMatchObject({ code });
  },
);

it("asks a registry once for each digest and project, and again after a failure", async () => {
  const asked = [];
  const tags = imageTags({
    view: {
      records: { image: new Map([[DIGEST, { value: { builtElsewhere: true } }]]) },
      machines: new Map(),
    },
    imagesOf: ({ project }) => project,
    async manifestsOf({ skipsStore }, _signal, project = "admin") {
      asked.push(`${project} ${skipsStore ? "registry" : "any"}`);
      if (asked.length === 1) throw new JobError("unauthorized", "no login");
      return [];
    },
  });
  const { signal } = new AbortController();
  const check = async (caller) => {
    await tags.contentOf("registry.example/app:1", DIGEST, caller, signal).catch(() => undefined);
    return tags.isUnrelatedBuild("registry.example/app:1", DIGEST, caller, signal);
  };

  for (const caller of [{}, {}, {}, { project: "shop" }, { project: "shop" }])
    expect(await check(caller)).toBe(false);
  expect(asked).toEqual(["admin any", "admin registry", "admin any", "shop any", "shop registry"]);
});
