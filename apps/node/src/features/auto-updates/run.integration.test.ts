import { splitPins, withPins } from "@flotilla/client/internal";
import { undoOf } from "@flotilla/internal/compose";
import { describe, expect, it, vi } from "vitest";
import { app, startWatching, TAG } from "../../../test/support/auto-update-world.js";
import { digestOf } from "../../../test/support/image-state.js";
import { JobError } from "../../job-error.js";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { checkpointsOf } from "../data/index.js";
import { describeDeployment } from "../deployments/api/progress.js";
import { checkImages } from "../deployments/update/check-images.js";
import { pinnedImages } from "../images/pins.js";

const NAMES = ["web", "cache", "db", "worker"];
const DATA = "HealthCmd=true\nVolume=shop_uploads:/uploads";
const tagOf = (name) => `registry.example/photos:${name}`;
const imageOf = (name, version) => `${digestOf("a").slice(0, -2)}${NAMES.indexOf(name)}${version}`;

/** A project whose services have a tag each. `more` has their options. */
async function startPhotos(more) {
  const world = await startWatching([]);
  const publish = (version, names = NAMES) => {
    for (const name of names) world.registry.tags[tagOf(name)] = imageOf(name, version);
  };
  publish(1);
  for (const name of NAMES) await world.pushImage(tagOf(name), imageOf(name, 1));
  const services = NAMES.map((name) => {
    const one = app(name, "hourly", { lines: more[name]?.lines ?? "HealthCmd=true" });
    const network = `Network=${more[name]?.network ?? "shop_default"}`;
    const content = one.content.replace(TAG, tagOf(name)).replace("Network=shop_default", network);
    return { ...one, content };
  });
  await world.up(services);
  world.write("one");
  await world.step();

  const digestIn = (name) => pinnedImages(world.files()[`shop-${name}@1.service`]).get(tagOf(name));
  const updates = () =>
    world.deployments
      .list("shop")
      .map((stored) => describeDeployment(stored, world))
      .filter((deployment) => deployment.updates);
  return {
    ...world,
    publish,
    updates,
    versions: () => NAMES.map((name) => digestIn(name).at(-1)).join(" "),
    undo() {
      const { revision, dataAt } = undoOf(updates().at(-1));
      return world.deploy({ action: "rollback", revision, data: dataAt !== undefined });
    },
    /** Runs an update in which web migrates the data and crashes. */
    async failWith(version) {
      world.brokenImages.push(imageOf("web", version));
      await world.nextHour(async () => {
        if (digestIn("web") === imageOf("web", version)) world.write("migrated");
      });
    },
  };
}

describe("one scheduled run", () => {
  it("is one update with one checkpoint, whose undoing restores all images and the data", async () => {
    const world = await startPhotos({ web: { lines: DATA } });
    world.publish(2);
    await world.nextHour();
    expect(world.versions()).toBe("2 2 2 2");
    expect(world.updates().map(({ updates }) => updates.length)).toEqual([4]);
    expect(checkpointsOf(world.view, "shop")).toHaveLength(1);

    world.write("two");
    await world.undo();
    await world.nextHour();
    expect([world.versions(), world.data()[1]]).toEqual(["1 1 1 1", "one"]);
  });

  it("changes nothing while one of its tags cannot be checked", async () => {
    const world = await startPhotos({});
    world.publish(2);
    world.registry.tags[tagOf("db")] = new Error("no route");
    await world.nextHour();
    expect(world.versions()).toBe("1 1 1 1");
    expect(world.findings()).toMatchObject([
      { code: "auto-update-blocked", what: expect.stringMatching(/photos:web.* waits for it$/) },
    ]);

    world.publish(2);
    await world.nextHour();
    expect([world.versions(), world.findings()]).toEqual(["2 2 2 2", []]);
  });

  it.each(["not-found", "unauthorized"])("does not wait for a tag that is %s", async (code) => {
    const world = await startPhotos({});
    world.publish(2);
    world.registry.tags[tagOf("db")] = new JobError(code, "no such tag");
    await world.nextHour();
    expect(world.versions()).toBe("2 2 1 2");
    expect(world.findings()).toMatchObject([{ code: "auto-update-blocked" }]);
  });

  it("updates a limited caller's service separately, with that caller's access", async () => {
    const world = await startPhotos({});
    for (const name of ["shop-web@.service", "shop-web@1.service"]) {
      const { value } = world.view.units.get(name);
      const { source, pins } = splitPins(value.content);
      const content = withPins(source, { ...pins, [CONFINED_PIN]: "required" });
      await world.put("unit", name, { ...value, content });
    }
    const submit = vi.spyOn(world.deployer, "submit").mockRejectedValue(new Error("refused"));
    world.publish(2);
    await world.nextHour();
    await world.step();
    const callers = submit.mock.calls.map(([, , { request }, caller]) => [
      Object.keys(request.images).length,
      caller.project,
    ]);
    expect(callers.toSorted()).toEqual([
      [1, "shop"],
      [3, undefined],
    ]);
  });

  it("is finished if fdec1d889 has begun it", async () => {
    const world = await startPhotos({});
    const { value } = world.view.records.autoUpdate.get("shop");
    const image = { reference: tagOf("db"), digest: imageOf("db", 2), previous: imageOf("db", 1) };
    const attempt = { ...image, id: "interrupted", revision: 1, isConfined: false };
    await world.put("autoUpdate", "shop", { ...value, attempt });
    await world.step();
    await world.view.refresh();
    expect(world.findings()).toMatchObject([{ what: expect.stringContaining("interrupted") }]);
  });
});

describe("a run in which one image works and another fails", () => {
  const ISOLATED = { network: "none" };
  const ISOLATED_DATA = { network: "none", lines: DATA };

  it.each([
    ["restores the failed one if there is no data", ISOLATED, ISOLATED, "1 2 1 1", "migrated"],
    [
      "restores the failed one if the other has the data",
      ISOLATED,
      ISOLATED_DATA,
      "1 2 1 1",
      "migrated",
    ],
    ["restores both and the data of the failed one", ISOLATED_DATA, ISOLATED, "1 1 1 1", "one"],
    [
      "keeps both if the other may have written",
      ISOLATED_DATA,
      ISOLATED_DATA,
      "2 2 1 1",
      "migrated",
    ],
  ])("%s", async (_name, web, cache, versions, data) => {
    const world = await startPhotos({ web, cache });
    world.publish(2, ["web", "cache"]);
    await world.failWith(2);
    expect(world.updates()[0].services).toContainEqual(
      expect.objectContaining({ service: "cache", wasHealthy: true }),
    );
    expect([world.versions(), world.data()[1]]).toEqual([versions, data]);
    const cacheTag = world.view.records.projectTag.get(`shop/${tagOf("cache")}`).value;
    expect(cacheTag.digest).toBe(imageOf("cache", versions.split(" ")[1]));

    // Only a failed version that stays deployed pauses the updates.
    world.publish(2, ["db"]);
    await world.nextHour();
    expect(world.versions().split(" ")[2]).toBe(versions.startsWith("1") ? "2" : "1");
  });
});

describe("after a run has failed", () => {
  async function startFailed() {
    const world = await startPhotos({ web: { lines: DATA }, db: { lines: DATA } });
    world.publish(2, ["web", "worker"]);
    await world.failWith(2);
    expect(world.versions()).toBe("2 1 1 2");
    return world;
  }

  it("later runs only report their images, until it is undone", async () => {
    const world = await startFailed();
    world.publish(2, ["cache"]);
    await world.nextHour();
    expect(world.versions()).toBe("2 1 1 2");
    expect(world.findings().toSorted((a, b) => a.code.localeCompare(b.code))).toMatchObject([
      { code: "auto-update-failed", what: expect.stringMatching(/photos:web .*photos:worker/) },
      {
        code: "image-update-available",
        what: expect.stringMatching(
          /shop update.*rollback --data 1, which discards .* since 2\d{3}-/,
        ),
      },
    ]);

    await world.undo();
    expect([world.versions(), world.data()[1]]).toEqual(["1 1 1 1", "one"]);
    await world.nextHour();
    expect(world.versions()).toBe("1 2 1 1");
  });

  it("its other images return with the successor of the failed one", async () => {
    const world = await startFailed();
    await world.undo();
    await world.nextHour();
    expect(world.versions()).toBe("1 1 1 1");

    world.publish(3, ["web"]);
    await world.nextHour();
    expect([world.versions(), world.findings()]).toEqual(["3 1 1 2", []]);
  });

  it("a check marks only the image that has failed", async () => {
    const world = await startFailed();
    await world.undo();
    const request = { project: "shop", caller: {}, signal: new AbortController().signal };
    const newer = (await checkImages(request, world)).filter(({ latest }) => latest);
    expect(newer.map(({ services, hasFailed }) => [...services, hasFailed])).toEqual([
      ["web", true],
      ["worker", undefined],
    ]);
  });

  it("undoing a user's later updates returns to the last revision that worked", async () => {
    const world = await startFailed();
    for (const version of [2, 3, 4]) {
      const images = { [tagOf("cache")]: imageOf("cache", version) };
      await world.deploy({ action: "update", images });
    }
    expect(world.versions()).toBe("2 4 1 2");
    await world.undo();
    expect([world.versions(), world.data()[1]]).toEqual(["1 1 1 1", "one"]);
  });
});
