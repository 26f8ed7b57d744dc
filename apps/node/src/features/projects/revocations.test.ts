import { splitPins } from "@flotilla/client/internal";
import { pino } from "pino";
import { expect, it } from "vitest";
import { startImageState } from "../../../test/support/image-state.js";
import { RolloutController } from "../../engine/rollouts/rollout-controller.js";
import { ClusterPlanner } from "../../state/placement/cluster-planner.js";
import { resolveUnit } from "../../state/units/unit-resolver.js";
import { Registry } from "../../state/writes/registry.js";
import { SecretController } from "../secrets/controller/secret-controller.js";
import { secretResolver } from "../secrets/references.js";
import { Vault } from "../secrets/vault.js";
import { Confinement } from "./confinement/index.js";
import { ProjectController } from "./controller.js";
import { Ownership } from "./ownership.js";
import { ProjectWriter } from "./project-writer.js";
import { removeProject } from "./removal.js";
import { RevisionLog } from "./revisions/revision-log.js";
import { Revocations } from "./revocations.js";

const WEB = "shop-web@1.service";

async function setUp() {
  const state = await startImageState();
  const { store, keys, view, models } = state;
  const leadership = (await store.put(keys.engine, "m1")).revision;
  const ownership = new Ownership(state);
  const writer = new ProjectWriter({ ...state, ownership });
  const confinement = new Confinement({ ...state, ownership });
  const revisions = new RevisionLog({ ...state, ownership, writer });
  const parts = {
    ...state,
    ownership,
    writer,
    confinement,
    revisions,
    log: pino({ level: "silent" }),
    resolvers: [confinement.resolver, secretResolver(view)],
    planner: new ClusterPlanner(view, models),
  };
  const sealer = { seal: async (_, value) => value, unseal: async (_, value) => value };
  const vault = new Vault({ ...parts, sealer });
  const registry = new Registry(state);
  const revocations = new Revocations(parts);
  await writer.create(["shop", "blog"]);
  return {
    ...parts,
    vault,
    registry,
    revocations,
    set: (kind, name, value) => vault.set(kind, name, Buffer.from(value)),
    grant: (grant) => writer.changeGrants("shop", { grant }),
    revoke: (revoke) => writer.changeGrants("shop", { revoke }),
    remove: (project) => removeProject(project, { ...parts, leftovers: [] }),
    file: () => view.units.get(WEB).value.content,
    async deploy(lines, desired = "inactive") {
      const source = `[Container]\nImage=base\nNetwork=shop_default\n${lines}\n`;
      await ownership.claim("shop", "unit", WEB);
      const file = await resolveUnit(parts.resolvers, WEB, source, undefined, { project: "shop" });
      await registry.putUnit(WEB, file, desired, { replace: true });
    },
    /** Each pass has new controllers, as after a leader change. */
    async settle() {
      for (let before = -1, pass = 0; before !== view.revision; pass++) {
        expect(pass, "passes of the controllers").toBeLessThan(40);
        before = view.revision;
        await revocations.stopUnits(leadership);
        await new ProjectController({ ...parts, now: () => 0 }).run(leadership);
        await new SecretController(parts).run(leadership);
        await new RolloutController(parts).run(leadership);
      }
    },
  };
}

it.each(["secret", "config"])("gives a project no new value of a revoked %s", async (kind) => {
  const { set, grant, revoke, deploy, settle, file, revocations, resolvers, confinement } =
    await setUp();
  const both = async (value) => {
    for (const name of ["kept", "lost"]) await set(kind, name, value);
    await settle();
    const { pins } = splitPins(file());
    return ["kept", "lost"].map((name) => Number.parseInt(pins[`${kind}:${name}`], 10));
  };
  for (const name of ["kept", "lost"]) await set(kind, name, "one");
  await grant({ [`${kind}s`]: ["kept", "lost"] });
  const key = kind === "secret" ? "Secret" : "Config";
  await deploy(`[X-Flotilla]\n${key}=kept,target=/kept\n${key}=lost,target=/lost`);
  expect(await both("two")).toEqual([2, 2]);
  await revoke({ [`${kind}s`]: ["lost"] });
  expect(revocations.uses("shop")).toEqual([{ kind, name: "lost", units: [WEB], stops: false }]);
  expect(await both("three")).toEqual([3, 2]);
  // It may start again as it is, but the project can neither choose a version nor add an instance.
  confinement.checkStored("shop", WEB, file());
  const unpinned = splitPins(file()).source;
  for (const [name, content] of [
    [WEB, unpinned],
    ["shop-web@2.service", file()],
  ]) {
    const submitted = resolveUnit(resolvers, name, content, undefined, { project: "shop" });
    await expect(submitted).rejects.toMatchObject({ code: "not-allowed" });
  }
  // The autoscaler and an admin's rollback resolve the stored file without a caller.
  await expect(resolveUnit(resolvers, "shop-web@2.service", file())).rejects.toMatchObject({
    code: "not-allowed",
    hint: `an admin can run flotilla project grant shop --${kind} lost`,
  });
  await grant({ [`${kind}s`]: ["lost"] });
  expect(await both("three")).toEqual([3, 3]);
  expect(revocations.findings()).toEqual([]);
});

it.each([
  ["volume", "shared", "Volume=shared:/data"],
  ["network", "proxy", "Network=proxy"],
  ["port", "8080/tcp", "PublishPort=8080:80"],
  ["host", "shop.example.com", "[X-Flotilla]\nIngress=shop.example.com 80"],
])("stops a unit whose %s is revoked, and keeps it stopped", async (kind, name, lines) => {
  const { grant, revoke, deploy, settle, view, registry, revocations, confinement } = await setUp();
  const settled = async () => {
    await settle();
    return view.desired.get(WEB).value.state;
  };
  await grant({ [`${kind}s`]: [name] });
  await deploy(lines, "launched");
  expect(await settled()).toBe("launched");
  await revoke({ [`${kind}s`]: [name] });
  expect(() => confinement.checkEntry("shop", WEB)).toThrow(`may no longer use ${kind} ${name}`);
  expect(await settled()).toBe("inactive");
  expect(revocations.findings()).toMatchObject([
    { code: "grant-revoked", where: "shop-web@.service", key: `${kind}/${name}` },
  ]);
  await registry.setDesired(WEB, "launched");
  expect(await settled()).toBe("inactive");
  await grant({ [`${kind}s`]: [name] });
  await registry.setDesired(WEB, "launched");
  expect(await settled()).toBe("launched");
});

it("stops a unit whose route has a revoked secret, because the proxy follows new values", async () => {
  const { grant, revoke, deploy, revocations } = await setUp();
  await grant({ hosts: ["a.test"], secrets: ["cert", "key"] });
  await deploy("[X-Flotilla]\nIngress=a.test 80 cert=cert key=key");
  await revoke({ secrets: ["key"] });
  expect(revocations.uses("shop")).toMatchObject([{ name: "key", stops: true }]);
});

it("does not advise a grant for a name that two projects have derived", async () => {
  const { writer, ownership, confinement } = await setUp();
  await ownership.claim("shop", "volume", "shop_db_data");
  await writer.create(["shop_db"]);
  const content = "[Container]\nImage=a\nNetwork=shop_db_default\nVolume=shop_db_data:/data\n";
  expect(confinement.review("shop_db", [{ name: "shop_db-a.service", content }])).toMatchObject([
    { hint: "give the volume another name" },
  ]);
});

it("names the units of a revoked image", async () => {
  const { deploy, revocations } = await setUp();
  await deploy("");
  expect(revocations.uses("shop", ["base"])).toMatchObject([{ kind: "image", units: [WEB] }]);
});

it("ends a grant with its resource, although a later one has the name", async () => {
  const { set, grant, settle, put, ownership, store, keys, view } = await setUp();
  await set("secret", "key", "one");
  await grant({ secrets: ["key", "future"], volumes: ["shared"] });
  await set("secret", "future", "one");
  await put("volumeName", "shared", {});
  await settle();
  expect(ownership.mayUse("shop", "secret", "future")).toBe(true);
  // No controller runs between the removal and the creation.
  await put("secret", "key", { versions: ["1-0"], createdAt: 1, updatedAt: 1 });
  expect(ownership.mayUse("shop", "secret", "key")).toBe(false);
  await view.reaches((await store.delete(keys.of("volumeName", "shared"))).revision);
  await settle();
  expect(ownership.project("shop").grants).toMatchObject({ secrets: ["future"], volumes: [] });
  await grant({ secrets: ["key"] });
  expect(ownership.mayUse("shop", "secret", "key")).toBe(true);
});

it("keeps a grant while the owner recreates its resource, and ends it with the owner", async () => {
  const { set, grant, revoke, settle, vault, ownership, writer, remove } = await setUp();
  await ownership.claim("blog", "secret", "blog_key");
  await ownership.claim("blog", "volume", "blog_data");
  await set("secret", "blog_key", "one");
  await grant({ secrets: ["blog_key"], volumes: ["blog_data"], copies: ["blog"] });
  await vault.remove("secret", "blog_key", false);
  await settle();
  expect(ownership.mayUse("shop", "secret", "blog_key")).toBe(true);
  await expect(remove("blog")).rejects.toMatchObject({
    hint: "flotilla project revoke shop --volume blog_data",
  });
  await revoke({ volumes: ["blog_data"] });
  await remove("blog");
  await writer.create(["blog"]);
  await ownership.claim("blog", "secret", "blog_key");
  expect(ownership.mayUse("shop", "secret", "blog_key")).toBe(false);
  await settle();
  expect(ownership.project("shop").grants).toMatchObject({ secrets: [], copies: [] });
});

it("gives a later project of a name neither the readers nor the files of the removed one", async () => {
  const { put, set, settle, remove, writer, view } = await setUp();
  const reader = { name: "alice", role: "read", createdAt: 0, expiresAt: Date.now() + 1e9 };
  await put("token", "own", { ...reader, hash: "", project: "shop" });
  await put("token", "other", { ...reader, hash: "", project: "blog" });
  await put("client", "own", { ...reader, project: "shop" });
  await set("secret", "compose.shop.password", "one");
  await settle();
  expect(writer.owned("shop")).toEqual(["secret/compose.shop.password"]);
  await remove("shop");
  await writer.create(["shop"]);
  await settle();
  expect(writer.owned("shop")).toEqual([]);
  expect([...view.tokens.keys()]).toEqual(["other"]);
  expect(view.records.client.get("own").value.revoked).toBe(true);
});

it("names every credential that keeps a project from being removed", async () => {
  const { put, remove } = await setUp();
  const ci = { role: "deploy", project: "shop", createdAt: 0, expiresAt: Date.now() + 1e9 };
  await put("token", "1", { ...ci, name: "job", hash: "" });
  for (const [id, name] of ["ci", "alice", "ci"].entries()) {
    await put("client", `${id}`, { ...ci, name });
  }
  await expect(remove("shop")).rejects.toMatchObject({
    message:
      "cannot remove project shop: the token job, the context alice, the context ci can deploy to it",
    hint: "flotilla token revoke job; flotilla context revoke alice ci",
  });
});
