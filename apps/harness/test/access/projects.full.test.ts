import { generateKeyPairSync } from "node:crypto";
import { copyFileSync, mkdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { connect } from "@flotilla/kv/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { waitFor } from "../../src/index.js";
import { canRunImages, startRegistry, writeFiles } from "../images/support.js";
import { type Machine, Site } from "../membership/machines.js";
import { expectStoreRights } from "./matrix.js";
import { send } from "./operations.js";
import {
  ask,
  expectProjectRights,
  fullRoute,
  type LimitedCaller,
  type Tenants,
} from "./project-matrix.js";
import {
  imageOf,
  PROJECT_OPERATIONS,
  type ProjectRequest,
  running,
  serviceOf,
  webOf,
} from "./project-operations.js";

/** The last two have names in the name space of `shop`: units and images, or volumes and secrets. */
const OTHERS = ["bank", "shop-bank", "shop_bank"];
const UNIT = "PUT /flotilla/v1/units/:name";

let site: Site;
let manager: Machine;
let worker: Machine;
let registry: Awaited<ReturnType<typeof startRegistry>>;
let tenants: Tenants;

type Role = LimitedCaller["role"];

async function token(project: string, role: Role, machine = manager): Promise<LimitedCaller> {
  const made = await manager.api.createToken({ name: "ci", role, project });
  const { api } = machine.addresses;
  return { project, role, api, ca: manager.tls.caFile, token: made.token };
}

async function certificate(project: string, role: Role, ttlMs?: number) {
  const { publicKey, privateKey } = generateKeyPairSync("ec", {
    namedCurve: "P-256",
    publicKeyEncoding: { type: "spki", format: "pem" },
    privateKeyEncoding: { type: "pkcs8", format: "pem" },
  });
  const request = { name: "ci", role, project, publicKey, ...(ttlMs && { ttlMs }) };
  const { id, certificate: cert } = await manager.api.membership.issueCertificate(request);
  const directory = writeFiles(site.root, { cert, key: privateKey });
  const files = { cert: join(directory, "cert"), key: join(directory, "key") };
  return { id, project, role, api: manager.addresses.api, ca: manager.tls.caFile, files };
}

/** Waits until the caller's machine knows its credential. */
async function known(caller: LimitedCaller): Promise<LimitedCaller> {
  await waitFor("the credential", async () => {
    return (await ask(caller, "GET /flotilla/v1/whoami")).outcome !== "unauthenticated";
  });
  return caller;
}

async function ok(caller: LimitedCaller, route: string, request: ProjectRequest): Promise<string> {
  const { outcome, text } = await ask(caller, route, request);
  expect(outcome, text).toBe("ok");
  return text;
}

/** Gives a project everything that the table's requests name, with its own credential. */
async function populate(project: string): Promise<void> {
  const caller = await token(project, "deploy");
  const fromTable = (key: string): Promise<string> => {
    const entry = PROJECT_OPERATIONS[key];
    if (typeof entry !== "function") throw new Error(`${key} has no request`);
    return ok(caller, fullRoute(key), entry(project, tenants));
  };
  const body = { value: btoa(`value of ${project}`) };
  await fromTable("POST /images/build");
  const reference = `${registry.host}/${project}:1`;
  await manager.api.images.tag({ source: imageOf(project), target: reference });
  await manager.api.images.push({ reference });
  await manager.api.projects.changeGrants(project, { grant: { images: [reference.slice(0, -2)] } });
  await ok(caller, "PUT /flotilla/v1/secrets/:name", { name: `${project}_key`, body });
  await ok(caller, "PUT /flotilla/v1/configs/:name", { name: `${project}_conf`, body });
  const name = `${project}-web.service`;
  await ok(caller, UNIT, { name, body: { content: webOf(project), desired: "launched" } });
  await running(manager.api, name);
  await fromTable("PUT /restarts/:name");
  await waitFor("the restart", async () =>
    (await ok(caller, "GET /flotilla/v1/restarts/:name", { name })).includes('"done"'),
  );
  if (project === "shop") {
    await fromTable("PUT /units/:name");
    await fromTable("PUT /units/:name/scale");
    await fromTable("PUT /rollouts/:name");
    return;
  }
  for (const key of ["secrets", "configs", "volumes", "units"])
    await fromTable(`PUT /${key}/:name`);
  await fromTable("POST /images/tag");
  // This owns the name of its one-off container.
  await fromTable("POST /run");
}

/** Everything of the other projects that a request could change. */
async function stateOfOthers(): Promise<unknown> {
  const { api } = manager;
  const units = await api.units();
  // A destroyed unit has a state until its machine has unloaded it.
  const states = (await api.states()).filter((one) => units.some(({ name }) => name === one.name));
  const lists = [
    units.map(({ name, hash, desired }) => ({ name, hash, desired })),
    states.map(({ name, mainPid }) => ({ name, mainPid })),
    (await api.volumes.list()).map(({ name, id }) => ({ name, id })),
    (await api.images.list()).flatMap(({ tags, digest }) => tags.map((name) => ({ name, digest }))),
    await api.secrets.list("secret"),
    await api.secrets.list("config"),
  ];
  return lists.map((list) => list.filter(({ name }) => /bank[-_]/.test(name)));
}

describe.runIf(canRunImages)("a credential that is limited to a project", () => {
  beforeAll(async () => {
    site = new Site();
    [manager, worker] = [await site.local("n1"), await site.local("w1")];
    await manager.init();
    await worker.join((await manager.api.membership.createJoinToken({ role: "worker" })).token);
    const context = writeFiles(site.root, {
      Dockerfile: "FROM scratch\nCOPY bin /bin\n",
      note: "text",
    });
    mkdirSync(join(context, "bin"));
    copyFileSync("/bin/busybox", join(context, "bin/busybox"));
    registry = await startRegistry(site.root);
    await manager.api.images.login(registry.host, registry.login);
    const { machine } = await manager.api.cluster();
    const material = { context, registry: registry.host, machine };
    tenants = { admin: manager.api, others: OTHERS, foreign: /bank/, ...material };
    await Promise.all(["shop", ...OTHERS].map(populate));
    // An admin's service that fails, so that the doctor has a finding about it.
    const content = "[Service]\nExecStart=/bin/false\n[X-Flotilla]\nService=bank-api\nPort=1\n";
    await manager.api.put("bank.service", { content, desired: "launched" });
    await waitFor("its finding", async () =>
      (await manager.api.doctor()).findings.some(({ where }) => where === "bank.service"),
    );
  }, 400_000);
  afterAll(async () => {
    await registry?.stop();
    await site?.[Symbol.asyncDispose]();
  });

  const onWorker = async (role: Role): Promise<LimitedCaller> => ({
    ...(await certificate("shop", role)),
    api: worker.addresses.api,
    mayNeedManager: true,
  });
  it.each<[string, () => Promise<LimitedCaller>]>([
    ["read, token", () => token("shop", "read")],
    ["read, certificate on a worker", () => onWorker("read")],
    ["deploy, certificate", () => certificate("shop", "deploy")],
    ["deploy, token on a worker", () => token("shop", "deploy", worker)],
  ])("%s: reaches its project on every route, and no other", async (_, create) => {
    const before = await stateOfOthers();
    await expectProjectRights(await known(await create()), tenants);
    expect(await stateOfOthers()).toEqual(before);
  });

  it("gets the same code as an unlimited one for a name that does not exist yet", async () => {
    const limited = await known(await token("shop", "deploy"));
    const made = await manager.api.createToken({ name: "all", role: "deploy" });
    const unlimited = await known({ ...limited, token: made.token });
    const creates = /^PUT \/\w+\/:name$|^PUT \/deployments\/:name\/:id$|\/(restore|prepare)$/;
    const [own, all] = [{}, {}];
    for (const [key, entry] of Object.entries(PROJECT_OPERATIONS)) {
      if (entry === "refused" || !/^\S+ \/(?!projects|stores|services)\w+\/:/.test(key)) continue;
      if (creates.test(key) && !/rollouts|restarts|autoscalers/.test(key)) continue;
      const request = entry("shop", tenants);
      request.name = request.name.replace(/(?<=shop[-_])/, "absent");
      own[key] = (await ask(limited, fullRoute(key), request)).outcome;
      all[key] = (await ask(unlimited, fullRoute(key), request)).outcome;
    }
    expect(own).toHaveProperty(["GET /rollouts/:name"], "not-found");
    expect(own).toEqual(all);
  });

  it("cannot run a command through a worker in another project's container", async () => {
    const caller = await known(await onWorker("deploy"));
    for (const verb of ["exec", "restart"]) {
      const request = { name: "bank-web.service", body: { argv: ["/bin/busybox", "true"] } };
      const { outcome } = await ask(caller, `POST /flotilla/v1/units/:name/${verb}`, request);
      expect(outcome).toMatch(/^(not-allowed|needs-manager)$/);
    }
  });

  it("has no access to the store's listeners", async () => {
    const { clientUrl: client, peerUrl: peer } = manager.addresses;
    await using root = connect({ endpoints: [client], tls: manager.tls });
    const machineLease = async () => (await root.leaseGrant(60)).id;
    const fixture = { directory: site.root, workerId: worker.id, machineLease };
    const caller = { ...(await certificate("shop", "deploy")), client, peer, isUnverified: true };
    await expectStoreRights(caller, { store: [], peerPort: false }, fixture);
    expect((await send(caller, "GET", `${client}/v2/keys/`)).status).toBe(0);
  });

  it("reads no logs or events from before the project had a unit's name", async () => {
    const { api } = manager;
    const name = "shop-old.service";
    const content = "[Service]\nExecStart=/bin/sh -c 'echo earlier words; exec sleep 999'\n";
    await api.put(name, { content, desired: "launched" });
    await running(api, name);
    const [{ machine }] = await api.status(name);
    const caller = await token("shop", "deploy");
    const route = "GET /flotilla/v1/units/:name/journal";
    const request = { name, query: `machine=${machine}&since=0` };
    const create = { name, body: { content: serviceOf("shop", "old"), desired: "launched" } };
    expect((await ask(caller, route, request)).outcome).toBe("unknown-unit");
    expect((await ask(caller, UNIT, create)).outcome).toBe("not-allowed");
    await api.destroy(name);
    await waitFor("its end", async () => !(await api.states()).some((one) => one.name === name));
    expect((await ask(caller, route, request)).outcome).toBe("unknown-unit");

    const pinned = `${serviceOf("shop", "old")}[X-Fleet]\nMachineID=${machine}\n`;
    await ok(caller, UNIT, { name, body: { content: pinned, desired: "launched" } });
    await waitFor("its log", async () => (await ok(caller, route, request)).includes("log of"));
    const { token: unlimited } = await api.createToken({ name: "all", role: "read" });
    expect(await ok({ ...caller, token: unlimited }, route, request)).toContain("earlier words");
    expect(await ok(caller, route, request)).not.toContain("earlier words");
    const search = [`${route}/search`, { name, query: "text=words&since=0" }];
    expect(await ok({ ...caller, token: unlimited }, ...search)).toContain("earlier words");
    expect(await ok(caller, ...search)).not.toContain("earlier words");
    expect(await ok(caller, route.replace("journal", "status"), { name })).not.toContain("earlier");
    const query = `after=1&follow=false&unit=${name}`;
    const events = await ok(caller, "GET /flotilla/v1/events", { query });
    expect(events.match(/^event: unit-(created|removed)/gm)).toEqual(["event: unit-created"]);
  });

  it("cannot start or enter a privileged unit that an admin has put into the project", async () => {
    const caller = await token("shop", "deploy");
    const name = "shop-tool.service";
    await ok(caller, UNIT, {
      name,
      body: { content: serviceOf("shop", "tool"), desired: "inactive" },
    });
    const content =
      "[Service]\nExecStart=/bin/sleep 999\n[X-Compose]\nProject=shop\nService=tool\n";
    await manager.api.put(name, { content, desired: "inactive", replace: true });
    for (const desired of ["loaded", "launched"]) {
      expect((await ask(caller, UNIT, { name, body: { desired } })).outcome).toBe("not-allowed");
    }
    await manager.api.put(name, { desired: "launched" });
    await running(manager.api, name);
    const exec = { name, body: { argv: ["/bin/true"] } };
    const { outcome } = await ask(caller, "POST /flotilla/v1/units/:name/exec", exec);
    expect(outcome).toBe("not-allowed");
    const rollout = { name, body: { content: serviceOf("shop", "tool"), healthyMs: 0 } };
    await ok(caller, "PUT /flotilla/v1/rollouts/:name", rollout);
    await waitFor("the rollout", async () => (await manager.api.rollout(name)).phase === "done");
    const revert = await ask(caller, "POST /flotilla/v1/rollouts/:name/revert", { name });
    expect(revert.outcome).toBe("not-allowed");
  });

  it("is listed with its project, and ends when it is revoked or expires", async () => {
    const create = ["create", "job", "--project", "shop", "--role"];
    for (const [command, list] of [
      ["token", "list"],
      ["context", "issued"],
    ] as const) {
      await manager.ok(command, ...create, "deploy");
      expect(await manager.ok(command, list)).toMatch(/job\s+deploy\s.*\sshop$/m);
      const refused = await manager.flotilla(command, ...create, "admin");
      expect(refused.stderr).toContain("the role admin cannot be limited to a project");
    }
    const { id, files, api, ca } = await certificate("shop", "read");
    const [cert, key] = [readFileSync(files.cert), readFileSync(files.key)];
    const client = createClient({ endpoints: [api], tls: { ca: readFileSync(ca), cert, key } });
    expect((await client.units()).map(({ name }) => name).join()).not.toContain("bank");
    await manager.api.membership.revokeCertificate(id);
    await expect(client.units()).rejects.toMatchObject({ status: 401 });
    const brief = await certificate("shop", "read", 1_000);
    await waitFor("the expiry", async () => {
      return (await ask(brief, "GET /flotilla/v1/units")).outcome === "unauthenticated";
    });
  });
});
