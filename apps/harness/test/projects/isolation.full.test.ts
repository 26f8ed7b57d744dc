import { createRequire } from "node:module";
import type { Client } from "@flotilla/client";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { seededRandom } from "../../src/process/random.js";
import { shellProject } from "../compose/project.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  startNetworkCluster,
} from "../network/cluster.js";
import { tokenRelay } from "./limited-client.js";

const SEED = Number(process.env["SEED"] ?? 1);
const ROUNDS = Number(process.env["ROUNDS"] ?? 1);
const NAMES = ["ant", "bee", "cat"];
const KINDS = ["secret", "config", "volume", "network"] as const;
type Kind = (typeof KINDS)[number];

const { paths } = createRequire(import.meta.url)("@flotilla/client/openapi.json");
const MARKER = /mark\d+x/g;

let cluster: NetworkCluster;
let relay: ReturnType<typeof tokenRelay>;

/** One life of a project. */
interface Tenant {
  readonly name: string;
  readonly deployer: ReturnType<typeof relay.as>;
  readonly reader: ReturnType<typeof relay.as>;
  readonly tokenId: string;
  /** The markers that it has made, or that were in a resource while it had a grant. */
  readonly allowed: Set<string>;
  /** The present marker in each of its resources. */
  readonly marks: Partial<Record<Kind, string>>;
}

const tenants = new Map<string, Tenant>();
const removed: Tenant[] = [];
let grants: { to: Tenant; of: Tenant; kind: Kind }[] = [];
const grantsTried: [to: string, of: string, kind: Kind][] = [];
let markers = 0;

const resourceOf = (project: string, kind: Kind) => `${project}_${kind}`;
const appOf = (project: string) => `${project}-app.service`;
const userOf = (project: string, of: string, kind: Kind) => `${project}-${of}-${kind}.service`;

function newMarker({ allowed }: Tenant): string {
  allowed.add(`mark${++markers}x`);
  return `mark${markers}x`;
}

function unitFile(project: string, script: string, uses: [string, Kind][], more = ""): string {
  const lines = (kind: Kind, line: (name: string) => string) =>
    uses.flatMap((use) => (use[1] === kind ? line(resourceOf(...use)) : []));
  return [
    ...["[Container]", `Image=${BUSYBOX}`, `Exec=sh -c "${script}"`, "StopSignal=SIGKILL", more],
    `Network=${resourceOf(uses.find(([, kind]) => kind === "network")?.[0] ?? project, "network")}`,
    ...lines("volume", (name) => `Volume=${name}:/volume`),
    "[X-Flotilla]",
    ...lines("secret", (name) => `Secret=${name},target=/secret`),
    ...lines("config", (name) => `Config=${name},target=/config`),
    "",
  ].join("\n");
}

/** Prints everything that a container can find: its files, its neighbours, and the cluster's DNS. */
const LOOK = `cat /secret /config /volume/*
for p in ${NAMES.join(" ")}; do
  for h in $p-app $p-app.\${p}_network; do timeout 5 wget -qO- $h/network; done
done
nslookup -type=TXT billing.flotilla.internal.; nslookup -type=SRV billing.flotilla.internal.`;

async function exec(api: Client, unit: string, script: string): Promise<string> {
  let text = "";
  for await (const line of api.exec(unit, { argv: ["sh", "-c", script] })) {
    if (line.type === "output") text += atob(line.data);
  }
  return text;
}

async function create(name: string): Promise<Tenant> {
  await cluster.api.projects.create(name);
  await cluster.api.projects.changeGrants(name, { grant: { images: ["localhost/busybox"] } });
  const [deploy, read] = await Promise.all(
    (["deploy", "read"] as const).map((role) =>
      cluster.api.createToken({ name: `${name}-${role}`, role, project: name }),
    ),
  );
  const tenant: Tenant = {
    name,
    deployer: relay.as(deploy.token),
    reader: relay.as(read.token),
    tokenId: deploy.id,
    allowed: new Set(),
    marks: {},
  };
  tenants.set(name, tenant);
  return tenant;
}

async function deploy(tenant: Tenant): Promise<void> {
  const { name, deployer } = tenant;
  const { api } = deployer;
  for (const kind of ["secret", "config"] as const) {
    await api.secrets.set(kind, resourceOf(name, kind), Buffer.from(newMarker(tenant)));
    await api.secrets.set(kind, `${name}_${newMarker(tenant)}`, Buffer.from("named"));
  }
  await api.volumes.create(`${name}_${newMarker(tenant)}`);
  await api.images.tag({ source: BUSYBOX, target: `localhost/${newMarker(tenant)}` });
  const script = `echo ${newMarker(tenant)}; mkdir /site; exec httpd -f -h /site`;
  const uses = KINDS.map((kind): [string, Kind] => [name, kind]);
  const content = unitFile(name, script, uses, `Environment=A=${newMarker(tenant)}`);
  await api.put(appOf(name), { content, desired: "launched" });
  await api.put(`${name}-${newMarker(tenant)}.service`, { content, desired: "inactive" });
  await rotate(tenant);
}

/** Puts a new marker into each resource, and waits until the owner's container has them. */
async function rotate(tenant: Tenant): Promise<void> {
  const { name, deployer, marks } = tenant;
  for (const kind of KINDS) {
    marks[kind] = newMarker(tenant);
    for (const one of grants) {
      if (one.of === tenant && one.kind === kind) one.to.allowed.add(marks[kind]);
    }
  }
  for (const kind of ["secret", "config"] as const) {
    await deployer.api.secrets.set(kind, resourceOf(name, kind), Buffer.from(marks[kind]!));
  }
  const write = `echo ${marks.volume} >/volume/a; echo ${marks.network} >/site/network`;
  await waitFor(
    `the new markers in ${name}`,
    async () =>
      (await exec(deployer.api, appOf(name), `${write}; cat /secret /config /site/network`)) ===
      `${marks.secret}${marks.config}${marks.network}\n`,
    { intervalMs: 500 },
  );
}

/** Deploys a container that keeps copying another project's resource into its log. */
function use({ name, deployer }: Tenant, of: string, kind: Kind) {
  const read = `cat /secret /config /volume/a 2>&-; wget -qO- ${of}-app/network 2>&-`;
  const content = unitFile(name, `while :; do ${read}; echo; sleep 1; done`, [[of, kind]]);
  return deployer.api.put(userOf(name, of, kind), { content, desired: "launched", replace: true });
}

async function grant(to: Tenant, of: Tenant, kind: Kind): Promise<void> {
  const change = { grant: { [`${kind}s`]: [resourceOf(of.name, kind)] } };
  await cluster.api.projects.changeGrants(to.name, change);
  grants.push({ to, of, kind });
  to.allowed.add(of.marks[kind]!);
  await use(to, of.name, kind);
  // This shows that the checks would find a marker.
  const journal = `/flotilla/v1/units/${userOf(to.name, of.name, kind)}/journal`;
  await waitFor(
    `the ${kind} of ${of.name} in ${to.name}`,
    async () => (await to.reader.get(journal)).includes(of.marks[kind]!),
    { intervalMs: 500 },
  );
}

async function revoke(one: (typeof grants)[number]): Promise<void> {
  const { to, of, kind } = one;
  const change = { revoke: { [`${kind}s`]: [resourceOf(of.name, kind)] } };
  const { revoked } = await cluster.api.projects.changeGrants(to.name, change);
  grants = grants.filter((other) => other !== one);
  const [unit, stops] = [userOf(to.name, of.name, kind), kind === "volume" || kind === "network"];
  expect(revoked).toContainEqual({ kind, name: resourceOf(of.name, kind), units: [unit], stops });
  if (stops) await untilGone((name) => name === unit);
}

const untilGone = (isMeant: (unit: string) => boolean) =>
  waitFor("units to stop", async () => !(await cluster.api.states()).some((s) => isMeant(s.name)));

/** Removes a project, and gives its name to another team. */
async function recreate(old: Tenant): Promise<void> {
  const { name } = old;
  const { api } = cluster;
  const isLive = (kind: Kind) => kind === "volume" || kind === "network";
  for (const one of grants) if (one.of === old && isLive(one.kind)) await revoke(one);
  // The grants of its secrets and config files are not revoked. They must end by themselves.
  grants = grants.filter(({ to, of }) => to !== old && of !== old);
  const isOwn = (unit: string) => unit.startsWith(`${name}-`);
  for (const unit of await api.units()) if (isOwn(unit.name)) await api.destroy(unit.name);
  await untilGone(isOwn);
  await api.revokeToken(old.tokenId);
  await api.projects.remove(name);
  removed.push(old);
  const tenant = await create(name);
  for (const kind of ["secret", "config", "volume"] as const) {
    await expect(use(tenant, name, kind)).rejects.toMatchObject({ status: 403 });
  }
  await check([tenant]);
  // The names become free once nothing uses them.
  for (const unit of await api.units()) {
    if (unit.name.includes(`-${name}-`)) await api.destroy(unit.name);
  }
  await untilGone((unit) => unit.includes(`-${name}-`));
  for (const kind of ["secret", "config"] as const) {
    await api.secrets.remove(kind, resourceOf(name, kind), { force: true });
  }
  await api.volumes.remove(resourceOf(name, "volume"));
  await waitFor("the volume to go", async () =>
    (await api.volumes.list()).every((one) => one.name !== resourceOf(name, "volume")),
  );
  await deploy(tenant);
}

/** Every GET route, with each name that a project has or could guess. */
function requests(): string[] {
  const units = NAMES.flatMap((a) => [
    appOf(a),
    ...grantsTried.flatMap(([to, of, kind]) => (to === a ? userOf(to, of, kind) : [])),
  ]);
  const names = (path: string) =>
    /\/(units|rollouts|restarts)\//.test(path)
      ? units
      : /\/(configs|volumes)\//.test(path)
        ? NAMES.map((name) => resourceOf(name, path.includes("configs") ? "config" : "volume"))
        : [...NAMES, "billing"];
  return Object.keys(paths)
    .filter((path) => paths[path].get && !/openapi|progress$|units.*archive/.test(path))
    .flatMap((path) =>
      path.includes("{") ? names(path).map((name) => path.replaceAll(/\{\w+\}/g, name)) : path,
    )
    .map((path) => (path.endsWith("/events") ? `${path}?back=1000&follow=false` : path));
}

/** Each project tries everything. No answer may have a marker that it was never allowed to see. */
async function check(all: readonly Tenant[] = [...tenants.values()]): Promise<void> {
  const leaks: string[] = [];
  const scan = ({ name, allowed }: Tenant, source: string, text: string): void => {
    const decoded = text.replaceAll(/"value":"([^"]*)"/g, (_, value) => atob(value));
    const found = (decoded.match(MARKER) ?? []).filter((marker) => !allowed.has(marker));
    if (found.length > 0) leaks.push(`${name} got ${[...new Set(found)]} from ${source}`);
  };
  for (const tenant of all) {
    const { name, deployer } = tenant;
    for (const of of NAMES.filter((other) => other !== name)) {
      for (const kind of KINDS) {
        if (grants.some((g) => g.to === tenant && g.of.name === of && g.kind === kind)) continue;
        await expect(use(tenant, of, kind), `${name} uses ${of}`).rejects.toMatchObject({
          status: 403,
        });
      }
    }
    for (const { name: unit } of await deployer.api.units()) {
      scan(tenant, `exec in ${unit}`, await exec(deployer.api, unit, LOOK).catch(String));
    }
    for (const path of requests()) scan(tenant, path, await deployer.get(path));
  }
  for (const old of removed) {
    await expect(old.reader.api.units()).rejects.toMatchObject({ status: 401 });
  }
  expect(leaks).toEqual([]);
}

describe.runIf(canRunNetworkCluster)("limited credentials", () => {
  beforeAll(async () => {
    cluster = await startNetworkCluster({ machines: 1 });
    await cluster.loadBusybox();
    relay = tokenRelay(cluster);
    const service = "[X-Flotilla]\nService=billing\nPort=5432\nServiceConfig=url=mark0x\n";
    const content = `[Service]\nExecStart=/bin/sleep infinity\n${service}`;
    await cluster.api.put("billing.service", { content, desired: "launched" });
    await cluster.machineOf("billing.service");
  }, 600_000);
  afterAll(async () => {
    await relay?.close();
    await cluster?.[Symbol.asyncDispose]();
  });

  it(`keep three projects apart through grants, revocations and removals (SEED=${SEED})`, async () => {
    const random = seededRandom(SEED);
    const shuffled = <T>(all: Iterable<T>): T[] =>
      [...all]
        .map((one) => ({ one, at: random() }))
        .sort((a, b) => a.at - b.at)
        .map(({ one }) => one);
    await waitFor("the relay", () => relay.as("none").get("/health"));
    await Promise.all(NAMES.map(async (name) => deploy(await create(name))));
    for (let round = 0; round < ROUNDS; round++) {
      for (const kind of shuffled([...KINDS, "secret", "config"] as const)) {
        const [to, of] = shuffled(tenants.values());
        if (grants.some((one) => one.to === to && one.of === of && one.kind === kind)) continue;
        grantsTried.push([to.name, of.name, kind]);
        await grant(to, of, kind);
      }
      await check();
      for (const kind of KINDS) await revoke(shuffled(grants).find((one) => one.kind === kind)!);
      await Promise.all([...tenants.values()].map(rotate));
      await check();
      // An owner of a grant goes first, if one is left.
      await recreate(shuffled(grants)[0]?.of ?? shuffled(tenants.values())[0]);
      await Promise.all([...tenants.values()].map(rotate));
      await check();
    }
  }, 3_600_000);

  it("hide the values of run -e, name what a revocation affects, and report no killed container", async () => {
    const web = { image: BUSYBOX, command: "sleep infinity", stop_signal: "SIGKILL" };
    const model = {
      services: { web: { ...web, secrets: ["key"] }, job: web },
      secrets: { key: { external: true, name: "api-key" } },
    };
    const shop = shellProject(cluster, "shop", model, {}, { isLimited: true, isRemote: true });
    await shop.ok("true");
    await cluster.api.secrets.set("secret", "api-key", Buffer.from("old"));
    await cluster.api.projects.changeGrants("shop", { grant: { secrets: ["api-key"] } });
    await shop.ok("flotilla compose up");
    const run = "flotilla compose run -T --name shop-once -e TOKEN=hunter2 job sh -c 'echo $TOKEN'";
    expect(await shop.ok(run)).toBe("hunter2\n");
    expect
      .soft(JSON.stringify(await cluster.api.unit("shop-once.service")))
      .not.toContain("hunter2");

    expect
      .soft(await cluster.ok("project", "revoke", "shop", "--secret", "api-key"))
      .toMatch(
        /Revoked secret: +api-key: the old version stays in shop-web@.service, shop-web@1.service/,
      );
    await expect
      .soft(cluster.api.scaling.scale("shop-web@.service", { count: 2 }))
      .rejects.toThrow("project shop may no longer use secret api-key");
    const set = await cluster.api.secrets.set("secret", "api-key", Buffer.from("new"));
    expect.soft(set.withheld).toEqual(["shop-web@.service", "shop-web@1.service"]);
    const again = "flotilla compose stop web; flotilla compose start web";
    expect
      .soft(await shop.ok(`(${again}) >&2; flotilla compose exec -T web cat /run/secrets/key`))
      .toBe("old");
    await shop.ok("flotilla compose kill job");
    const { findings } = await cluster.api.doctor();
    expect
      .soft(findings.filter(({ where }) => where.startsWith("shop-")))
      .toMatchObject([{ code: "grant-revoked", where: "shop-web@.service" }]);
    const entries = await cluster.api.audit({ project: "shop", limit: 1_000 });
    expect(entries.map(({ action, details }) => `${action} ${details}`)).toContain(
      "projects revoke revoke.secrets=api-key",
    );
  }, 900_000);
});
