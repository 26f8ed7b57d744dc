import { withPins } from "@flotilla/client/internal";
import { expect, it } from "vitest";
import { digestOf, startImageState } from "../../../test/support/image-state.js";
import { CONFINED_PIN } from "../../state/capabilities/confined.js";
import { retainedReferences } from "../../state/data/retained.js";
import { Registry } from "../../state/writes/registry.js";
import { checkDefinitions } from "./conflicts.js";
import { ProjectController } from "./controller.js";
import { declarationOf } from "./declaration/read.js";
import { Ownership } from "./ownership.js";
import { ProjectWriter } from "./project-writer.js";
import { RevisionLog } from "./revisions/revision-log.js";

const IMAGE = digestOf("1");
const WEB = "shop-web@.service";

/** Units are inactive, so rollouts finish without machines. */
async function setUp() {
  const state = await startImageState();
  const { store, keys, view, put } = state;
  const leadership = (await store.put(keys.engine, "m1")).revision;
  await put("image", IMAGE, { platforms: [], size: 1 });
  const ownership = new Ownership(state);
  const writer = new ProjectWriter({ ...state, ownership });
  const revisions = new RevisionLog({ ...state, ownership, writer });
  const parts = { ...state, ownership, writer, revisions };
  const registry = new Registry(state);
  const clock = { ms: 0 };
  const controller = new ProjectController({ ...parts, now: () => clock.ms });
  async function submit(project, service, lines = "", replicas = 1) {
    const source = `[Container]\nImage=localhost/base\n${lines}\n[X-Compose]\nProject=${project}\nService=${service}\n`;
    const content = withPins(source, { "image:localhost/base:latest": IMAGE });
    for (const number of ["", ...Array.from({ length: replicas }, (_, i) => i + 1)]) {
      const name = `${project}-${service}@${number}.service`;
      await registry.putUnit(name, content, "inactive", { replace: true });
    }
  }
  return {
    ...parts,
    registry,
    submit,
    async up(lines, replicas = 1) {
      await writer.create(["shop"]);
      await submit("shop", "web", lines, replicas);
      await view.reaches((await store.txn(await revisions.reconciliation("shop"))).revision);
    },
    async minutes(count) {
      for (let minute = 0; minute < count; minute++) {
        clock.ms += 60_000;
        await controller.run(leadership);
      }
    },
    files: () =>
      Object.fromEntries([...view.units].map(([name, one]) => [name, one.value.content])),
  };
}

it("adopts the names that a project made, and none that it only uses", async () => {
  const { submit, minutes, writer, put, files } = await setUp();
  const volumes = "Volume=shop_data:/a\nVolume=shared:/b\nVolume=shop_a_b:/c\nNetwork=shop_default";
  await submit(
    "shop",
    "web",
    `${volumes}\n[X-Flotilla]\nSecret=shop_key\nIngress=a.example.com 80`,
  );
  await submit("shop_a", "db", "Volume=shop_a_b:/c\nVolume=shop_data:/a");
  await put("config", "compose.shop.key", { versions: ["1-0"], createdAt: 0, updatedAt: 0 });
  const before = files();
  await minutes(1);
  expect(writer.owned("shop")).toEqual([
    ...["config/compose.shop.key", "host/a.example.com", "network/shop_default"],
    ...["unit/shop-web", "volume/shop_data"],
  ]);
  expect(writer.owned("shop_a")).toEqual(["unit/shop_a-db", "volume/shop_a_b"]);
  expect(files()).toEqual(before);
});

it("adopts nothing that only a limited caller's unit names", async () => {
  const { writer, ownership, registry, put, minutes } = await setUp();
  await writer.create(["shop"]);
  await put("imageTag", "localhost/shop-tool:latest", { digest: IMAGE });
  await ownership.claim("shop", "unit", WEB);
  const source = "[Container]\nImage=localhost/shop-tool\nVolume=shop_revoked:/data\n";
  const content = withPins(source, { [CONFINED_PIN]: "required" });
  await registry.putUnit(WEB, content, "inactive", { replace: true });
  await minutes(1);
  expect(writer.owned("shop")).toEqual(["unit/shop-web"]);
});

it("does not adopt again what is external or was revoked", async () => {
  const { submit, minutes, writer } = await setUp();
  await submit("shop", "web", "Volume=shop_data:/a\n[X-Flotilla]\nIngress=a.example.com 80");
  await minutes(1);
  await writer.declare("shop", { external: { volume: ["shop_data"] } });
  await writer.changeGrants("shop", { revoke: { hosts: ["A.example.com"] } });
  await minutes(1);
  expect(writer.owned("shop")).toEqual(["unit/shop-web"]);
});

it.each(["ingress", "ingress-guard", "ingress-dashboard"])(
  "gives no project the name flotilla-%s",
  async (service) => {
    const { writer, ownership, minutes, submit, put } = await setUp();
    const name = `flotilla-${service}`;
    await writer.create(["flotilla"]);
    for (const unit of [`${name}.service`, `${name}.timer`, `${name}@.service`]) {
      await expect(ownership.claim("flotilla", "unit", unit)).rejects.toThrow("reserved");
    }
    await ownership.claim("flotilla", "unit", `${name}-2.service`);
    await submit("flotilla", service);
    await minutes(1);
    expect(writer.owned("flotilla")).toEqual([`unit/${name}-2`]);

    await put("owner", `unit/${name}`, { project: "flotilla" });
    expect(ownership.mayUse("flotilla", "unit", `${name}.service`)).toBe(false);
  },
);

it("reserves a name for the project that has the longer name, and frees unused ones", async () => {
  const { writer, ownership, minutes, submit } = await setUp();
  await writer.create(["shop", "shop_a"]);
  await expect(ownership.claim("shop", "volume", "shop_a_b")).rejects.toThrow("reserved");
  await ownership.claim("shop", "volume", "shop_unused");
  await submit("shop", "web");
  await minutes(10);
  expect(writer.owned("shop")).toEqual(["unit/shop-web", "volume/shop_unused"]);
  await minutes(1);
  expect(writer.owned("shop")).toEqual(["unit/shop-web"]);
});

it("keeps a restricted network for a project that is down, until another defines it", async () => {
  const world = await setUp();
  const { writer, ownership, registry, minutes, submit, put } = world;
  await writer.declare("shop", { defines: { network: ["back", "front"] } });
  await submit("shop", "web", "Network=back:internal=true\nNetwork=front", 0);
  const { createdAt } = ownership.project("shop");
  await put("declaration", "shop", { ...declarationOf("shop", world), createdAt, revision: 0 });
  await registry.destroy(WEB);
  await minutes(11);
  expect(writer.owned("shop")).toEqual(["network/back"]);

  await writer.declare("blog", { defines: { network: ["back"] } });
  expect(ownership.ownerOf("network", "back")).toBe("blog");
});

it("refuses a name that another project has derived, and shares one that is spelled out", async () => {
  const parts = await setUp();
  const { writer, submit, ownership } = parts;
  const volume = ["shop_db_data", "shared"];
  const [network, unit] = [["shop_db_default"], ["shop-db-x@.service"]];
  await writer.declare("shop", { defines: { volume, network, unit } });
  await submit("shop", "db-x", "Volume=shop_db_data:/a\nVolume=shared:/b\nNetwork=shop_db_default");
  for (const [project, defines] of [
    ["shop_db", { volume }],
    ["shop_db", { network }],
    ["shop-db", { unit: ["shop-db-x.service"] }],
  ]) {
    await expect(writer.declare(project, { defines })).rejects.toThrow("belongs to project shop");
    expect(ownership.project(project)).toBeUndefined();
  }
  expect(checkDefinitions(parts, "blog", { volume })).toHaveLength(2);
  // Projects that share the volume already can still be updated.
  await submit("shop_db", "db", "Volume=shop_db_data:/a");
  await writer.declare("shop_db", { defines: { volume } });
});

it("warns before a project takes a volume that no project owns", async () => {
  const parts = await setUp();
  const defines = { volume: ["shop_db_data", "shop_db_new"] };
  await parts.put("volume", "shop_db_data", {
    machine: "m1",
    machineName: "m1",
    id: "0".repeat(16),
  });
  expect(checkDefinitions(parts, "shop_db", defines)).toEqual([
    expect.stringContaining("shop_db_data exists already"),
  ]);
  await parts.writer.declare("shop_db", { defines });
  expect(checkDefinitions(parts, "shop_db", defines)).toEqual([]);
});

it("normalises grants, and refuses invalid ones", async () => {
  const { writer, ownership } = await setUp();
  await writer.create(["shop"]);
  const grant = { ports: ["80", "81-90/tcp"], hosts: ["*.Example.com."], images: ["nginx"] };
  await writer.changeGrants("shop", { grant, limits: { cpu: 500, memory: 1 } });
  await writer.changeGrants("shop", { limits: { memory: null } });
  expect(ownership.project("shop").limits).toEqual({ cpu: 500 });
  expect([90, 91].map((last) => ownership.mayPublish("shop", "tcp", 80, last))).toEqual([
    true,
    false,
  ]);
  expect(ownership.mayUse("shop", "image", "docker.io/library/nginx:1")).toBe(true);
  const hosts = ["a.example.com", "example.com", "aexample.com"];
  expect(hosts.filter((host) => ownership.mayUse("shop", "host", host))).toEqual([hosts[0]]);
  for (const bad of [
    { ports: ["9-1"] },
    { ports: ["70000"] },
    { hosts: ["*"] },
    { images: ["a:1"] },
  ]) {
    await expect(writer.changeGrants("shop", { grant: bad })).rejects.toThrow("invalid");
  }
  await expect(writer.changeGrants("shop", { revoke: { ports: ["85"] } })).rejects.toThrow(
    "no such",
  );
});

it("keeps ten revisions, and none for an unchanged state", async () => {
  const { up, revisions, view } = await setUp();
  for (const user of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 11]) await up(`User=${user}`);
  const kept = await revisions.stored("shop");
  expect(kept.map(({ revision }) => revision)).toEqual([2, 3, 4, 5, 6, 7, 8, 9, 10, 11]);
  expect([...retainedReferences(view)]).toEqual([[`image:${IMAGE}`, "shop"]]);
});

it("adopts a service that another project has named for forward-auth", async () => {
  const { submit, minutes, ownership } = await setUp();
  const route = "Ingress=a.test 80 forward-auth=shop-sso-auth@.service:1/check";
  await submit("shop", "web", `[X-Flotilla]\n${route}`);
  await minutes(1);
  await submit("shop-sso", "auth");
  await minutes(1);
  expect(ownership.ownerOf("unit", "shop-sso-auth@1.service")).toBe("shop-sso");
});

it("lets no wider grant take a host name from another project's wildcard", async () => {
  const { submit, minutes, ownership, writer } = await setUp();
  await submit("tools", "web", "[X-Flotilla]\nIngress=*.int.a.test 80\nIngress=*.a.test 80");
  await minutes(1);
  await writer.create(["shop"]);
  const whyNot = (host) => ownership.whyNotClaim("shop", "host", host);
  await writer.changeGrants("shop", { grant: { hosts: ["*.a.test", "wiki.int.a.test"] } });
  expect(whyNot("db.int.a.test")).toBe("it is in use outside the project");
  // The admin has granted exactly these.
  expect([whyNot("wiki.int.a.test"), whyNot("shop.a.test")]).toEqual([undefined, undefined]);
});
