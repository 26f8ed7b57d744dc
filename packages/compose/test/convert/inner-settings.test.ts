import { withoutManagedKeys } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { convert, web } from "./support.js";

const withInner = (settings: string, source = "./data/cache") =>
  web(
    `volumes:\n- { type: bind, source: ${source}, target: /in, x-flotilla: { ${settings} } }\n- ./data:/data`,
  );
const deployed = (content: string) => new Map([["shop-web@.service", content]]);

it.each(["./data/cache", "./data/my cache"])(
  "gives the setting of %s the position of its mount",
  async (source) => {
    const { container, flotilla } = (await convert(withInner("backup: false", source))).model(
      "web",
    );
    const methods = container.volumes.map(({ destination }, at) => [
      destination,
      flotilla.volumePolicies[at].backup,
    ]);
    expect(Object.fromEntries(methods)).toEqual({ "/in": "none", "/data": undefined });
  },
);

it("restarts no deployed service for that, and says so", async () => {
  const text = withInner("backup: false");
  const { content } = (await convert(text, {}, { deployed: new Map() })).of("web");
  const earlier = content
    .replace("VolumePolicy=shop.bind.data\n", "")
    .replace("Format=5", "Format=3");
  const again = await convert(text, {}, { deployed: deployed(earlier) });
  expect([earlier === content, again.of("web").content]).toEqual([false, earlier]);
  expect(JSON.stringify(again.notices)).toContain("applies to all of its volume");
});

it("leaves only the inner path out of checkpoints", async () => {
  const { checkpoints } = await convert(withInner("checkpoint: false"));
  expect(checkpoints.exclude).toEqual(["/app/data/cache", "shop.bind.data/cache"]);
});

it("refuses snapshots of a part of a volume, unless that mount is deployed", async () => {
  const text = withInner("snapshots: true");
  await expect(convert(text)).rejects.toThrow("snapshots applies to all of volume shop.bind.data");
  const { content } = (await convert(withInner(""), {}, { deployed: new Map() })).of("web");
  const { notices } = await convert(text, {}, { deployed: deployed(content) });
  expect(JSON.stringify(notices)).toContain("this mount is only its cache");
});

it.each([2, 3])("limits a new setting to its mount in a kept unit of format %i", async (format) => {
  const convertWith = (settings, units) =>
    convert(
      `${withInner(settings)}    logging: { options: { max-size: 10m } }`,
      {},
      { deployed: units },
    );
  const { content } = (await convertWith("", new Map())).of("web");
  const earlier = content
    .replace(/^Label=flotilla.log.*\n/gm, "")
    .replace("Format=5", `Format=${format}`);

  const changed = await convertWith("backup: false", deployed(earlier));
  const file = changed.of("web").content;
  expect(changed.model("web").flotilla.volumePolicies).toHaveLength(2);
  expect(withoutManagedKeys(file)).toBe(withoutManagedKeys(earlier));
  expect(JSON.stringify(changed.notices)).not.toContain("applies to all of its volume");
  expect((await convertWith("backup: false", deployed(file))).of("web").content).toBe(file);
});
