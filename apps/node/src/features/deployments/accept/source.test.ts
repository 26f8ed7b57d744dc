import { SOURCE_LIMITS } from "@flotilla/client/internal";
import { describe, expect, it } from "vitest";
import { AS_AUTO_UPDATE, service, startWorld } from "../../../../test/support/deployment-world.js";
import { checked } from "../../../api/checked.js";
import { NodeError } from "../../../errors.js";
import { noneUnder } from "../../../state/writes/registry.js";
import { declarationOf, ProjectSourceSchema, removeProject } from "../../projects/index.js";

const web = (version, more = {}) => service("web", { version, ...more });
const db = (version) => service("db", { version });
const DECLARED = [
  { service: "web", profiles: [] },
  { service: "db", profiles: [] },
  { service: "debug", profiles: ["debug"] },
  { service: "metrics", profiles: ["metrics"] },
];

/** The fields of an `up` from a Compose file with this text. */
function from(text, more = {}) {
  const path = "/srv/shop/compose.yaml";
  const files = [{ path, mode: 0o644, content: btoa(text) }];
  const info = { directory: "/srv/shop", composeFiles: [path], envFiles: [] };
  const source = { ...info, profiles: [], defaultProfiles: [], files, ...more };
  return { declared: DECLARED, source };
}

async function textOf(world, spec = declarationOf("shop", world).applied) {
  const files = spec.source && (await world.sources.read("shop", spec.source.id));
  return files && atob(files[0].content);
}

async function history(world) {
  const revisions = await world.revisions.stored("shop");
  return Promise.all(revisions.map(({ spec }) => textOf(world, spec)));
}

async function storedCount({ store, keys }) {
  const { key, rangeEnd } = noneUnder(`${keys.privatePrefix}project-sources/`);
  return (await store.range(key, { rangeEnd })).kvs.length;
}

describe("the source of a project", () => {
  it("follows edits that change no unit, automatic updates and rollbacks", async () => {
    const world = await startWorld();
    const plan = (text) => world.plan({ action: "up", services: [web(1)], ...from(text) });
    await world.up([web(1)], from("first"));
    expect((await plan("first")).settled).toBe(true);
    expect(await plan("comment")).toMatchObject({
      settled: false,
      editedFiles: ["/srv/shop/compose.yaml"],
    });

    await world.up([web(1)], from("comment"));
    expect([world.events, await history(world), await storedCount(world)]).toEqual([
      [],
      ["first", "comment"],
      2,
    ]);

    await world.up([web(2)], from("second"));
    await world.up([web(3)], AS_AUTO_UPDATE);
    await world.deploy({ action: "rollback", revision: 2 });
    await world.deploy({ action: "down" });
    expect(await history(world)).toEqual(["first", "comment", "second", "second", "comment"]);
    expect([await textOf(world), await storedCount(world)]).toEqual(["comment", 3]);
  });

  it("is that of a failed up only if one of its changes stays", async () => {
    const world = await startWorld();
    await world.up([web(1)], from("good"));
    await world.up([web(2, { act: "fail" })], from("reverted"));
    expect([await textOf(world), await storedCount(world)]).toEqual(["good", 2]);

    await world.up([db(1), web(2, { act: "fail" })], from("half"));
    expect(await history(world)).toEqual(["good", "half"]);
  });

  it("gets no edit from an up that leaves services out and changes none", async () => {
    const world = await startWorld();
    await world.up([web(1), db(1)], from("first"));
    await world.up([web(1)], { ...from("edited"), partial: true });
    await world.up([web(2, { recreate: "never" }), db(1)], from("edited"));
    expect(await history(world)).toEqual(["first"]);
  });

  it("is unknown once a client that sends none has changed a service", async () => {
    const world = await startWorld();
    await world.up([web(1)], from("first"));
    await world.up([web(1)]);
    await world.up([web(2)]);
    await world.up([web(3)], from("third"));
    await world.deploy({ action: "rollback" });
    expect(await history(world)).toEqual(["first", "first", undefined, "third", undefined]);
  });

  it("stays if a client that sends none only adds a service", async () => {
    const world = await startWorld();
    await world.up([web(1)], from("first"));
    await world.up([service("db", { recreate: "never" })], { partial: true });
    await world.up([db(2)], { partial: true });
    expect(await history(world)).toEqual(["first", "first", undefined]);
  });

  it("is deleted with its last revision, and with the project", async () => {
    const world = await startWorld();
    for (let version = 1; version <= 12; version++) {
      await world.up([web(version)], { ...from(`v${version}`), until: "created" });
    }
    expect([(await history(world))[0], await storedCount(world)]).toEqual(["v3", 10]);

    await world.deploy({ action: "down" });
    await removeProject("shop", world);
    expect(await storedCount(world)).toBe(0);
  });

  it("is nowhere in the store unencrypted", async () => {
    const world = await startWorld();
    await world.up([web(1)], from("PASSWORD=hunter2"));
    const { kvs } = await world.store.range("\0", { rangeEnd: "\0" });
    const everything = Buffer.concat(kvs.map(({ value }) => value)).toString("latin1");
    expect(everything).toContain("/srv/shop/compose.yaml");
    expect(everything).not.toContain("hunter2");
    expect(everything).not.toContain(btoa("PASSWORD=hunter2"));
  });

  it("does not fail an up while the cluster key is missing, and is stored by the next", async () => {
    const world = await startWorld();
    const { seal } = world.sealer;
    world.sealer.seal = () => Promise.reject(new NodeError("store-unavailable", "no key"));
    expect(await world.up([web(1)], from("first"))).toMatchObject({
      phase: "done",
      warnings: ["warning: the project's files are not kept with this revision: no key"],
    });

    world.sealer.seal = seal;
    await world.up([web(1)], from("first"));
    expect(await history(world)).toEqual([undefined, "first"]);
  });

  it("is refused if it is too large or malformed, without being quoted", () => {
    const check =
      (...args) =>
      () =>
        checked(ProjectSourceSchema, from(...args).source);
    const file = { path: "/a", mode: 0o600, content: "PASSWORD=hunter2" };
    expect(check("x".repeat(SOURCE_LIMITS.bytes))).toThrow("the files exceed 512 KiB");
    expect(check("", { files: [file] })).toThrow(/^files.0.content: must be base64$/);
    expect(check("", { directory: "../shop" })).toThrow("directory: must be an absolute path");
  });
});

it("selects for a request without files what the project's directory would", async () => {
  const world = await startWorld();
  const all = ["debug", "metrics", "orphan", "web"];
  const stopped = async (request) => {
    const { services } = await world.plan({ action: "stop", ...request });
    return services.map((planned) => planned.service).sort();
  };
  await world.up(all.map((name) => service(name)));
  expect(await stopped({})).toEqual(all);

  await world.up([web(1)], from("", { profiles: ["debug"], defaultProfiles: ["metrics"] }));
  expect(await stopped({})).toEqual(["metrics", "web"]);
  expect(await stopped({ scope: {} })).toEqual(["metrics", "web"]);
  expect(await stopped({ scope: { profiles: ["debug"] } })).toEqual(["debug", "web"]);
  expect(await stopped({ scope: { profiles: ["*"] } })).toEqual(["debug", "metrics", "web"]);
  expect(await stopped({ scope: { active: ["orphan"] } })).toEqual(["orphan"]);
  expect(await stopped({ scope: {}, services: ["debug"] })).toEqual(["debug"]);
  expect(await stopped({ scope: {}, units: ["shop-debug@1.service"] })).toEqual(["debug"]);
});
