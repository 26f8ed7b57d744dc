import { existsSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createClient } from "@flotilla/client";
import { Connection, readText } from "@flotilla/client/internal";
import { resolve } from "@flotilla/discovery";
import { connect, type KeyValueClient } from "@flotilla/kv/client";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { type CertificateFiles, makeCertificates } from "../../src/cluster/certificates.js";
import { freePorts, Member, waitFor } from "../../src/index.js";
import { cli } from "../run.js";
import { LONG_LEASES } from "../support.js";
import { fingerprint, issue, presetMachineId } from "./identities.js";
import { expectRights, type Rights } from "./matrix.js";
import type { Caller, Fixture } from "./operations.js";

const ID = {
  manager: "1".repeat(32),
  worker: "2".repeat(32),
  "removed machine": "3".repeat(32),
  "demoted manager": "4".repeat(32),
  "manager with a replaced key": "5".repeat(32),
};
const SECRET = "hunter2-in-a-unit";
const WEB = `[Service]
ExecStart=/bin/sleep 1000
SetCredential=password:${SECRET}
[X-Flotilla]
Service=web
Port=8080
[X-Fleet]
MachineID=${ID.worker}
`;

const NOTHING: Rights = { store: [], peerPort: false, api: [] };
const WORKER: Rights = {
  store: ["status", "leases", "read cluster state", "the worker's records"],
  peerPort: false,
  api: ["any machine"],
};
const RIGHTS: Record<string, Rights> = {
  anonymous: NOTHING,
  read: { store: ["status", "read application keys"], peerPort: false, api: ["read"] },
  deploy: {
    store: [
      "status",
      "leases",
      "read application keys",
      "change application keys",
      "service registration",
    ],
    peerPort: false,
    api: ["read", "deploy"],
  },
  admin: { store: "all", peerPort: false, api: ["read", "deploy", "admin"] },
  "revoked admin": NOTHING,
  manager: { store: "all", peerPort: true, api: ["any machine", "managers"] },
  "hand-made machine certificate": { store: "all", peerPort: true, api: [] },
  worker: WORKER,
  "demoted manager": { ...WORKER, store: ["status", "leases", "read cluster state"] },
  "removed machine": NOTHING,
  "manager with a replaced key": NOTHING,
};

let directory: string;
let ca: string;
const files: Record<string, CertificateFiles> = {};
let manager: Member;
let worker: Member;
let root: KeyValueClient;
let fixture: Fixture;

function storeAs(identity: string): KeyValueClient {
  const { cert, key } = files[identity]!;
  const tls = { caFile: ca, certFile: cert, keyFile: key };
  return connect({ endpoints: [manager.clientUrl], tls, timeoutMs: 60_000 });
}

function callerOf(identity: string): Caller {
  const own = files[identity];
  const peer = `https://127.0.0.1:${manager.ports.peer}`;
  return { client: manager.clientUrl, api: manager.apiUrl, peer, ca, ...(own && { files: own }) };
}

function enroll(identity: keyof typeof ID, record: object): Promise<unknown> {
  const keyFingerprint = fingerprint(files[identity]!);
  const blank = { ip: "127.0.0.1", api: "", peerUrl: "", clientUrl: "", joinedAt: 0 };
  const value = { name: identity, role: "manager", keyFingerprint, ...blank, ...record };
  return root.put(`/flotilla/members/${ID[identity]}`, JSON.stringify(value));
}

function tlsFlags(identity: string, authorities: Record<string, string>): string[] {
  const { cert, key } = files[identity]!;
  return Object.entries(authorities).flatMap(([prefix, authority]) => [
    `--${prefix}cert-file=${cert}`,
    `--${prefix}key-file=${key}`,
    `--${prefix}${authority}-file=${ca}`,
  ]);
}

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "flotilla-access-"));
  const certificates = await makeCertificates(directory, ["read", "deploy", "admin"]);
  ca = certificates.ca;
  for (const role of ["read", "deploy", "admin"]) files[role] = certificates.client(role);
  files["hand-made machine certificate"] = certificates.server;
  files["revoked admin"] = await issue(directory, "admin", "former");
  for (const [identity, id] of Object.entries(ID)) {
    files[identity] = await issue(directory, identity === "worker" ? "worker" : "manager", id);
  }
  const ports = await freePorts(8);
  const member = (name: string, id: string, flags: string[]): Member => {
    const [client = 0, peer = 0, api = 0, dns = 0] = ports.splice(0, 4);
    const made = new Member(name, directory, { client, peer, api, dns }, [LONG_LEASES, ...flags]);
    presetMachineId(made.directory, id);
    made.start();
    return made;
  };
  const authorities = { "": "trusted-ca", "peer-": "trusted-ca", "api-": "ca" };
  manager = member("n1", ID.manager, tlsFlags("manager", authorities));
  worker = member("w1", ID.worker, [
    `--store=etcds://127.0.0.1:${manager.ports.client}`,
    ...tlsFlags("worker", { "store-": "ca", "api-": "ca" }),
  ]);
  await Promise.all([manager.ready(), worker.ready()]);

  root = storeAs("admin");
  await enroll("manager", { name: "n1", api: manager.apiUrl });
  await enroll("worker", { name: "w1", role: "worker" });
  await enroll("removed machine", { removed: true });
  await enroll("demoted manager", { role: "worker" });
  await enroll("manager with a replaced key", { keyFingerprint: "0" });
  const revoked = { name: "former", role: "admin", expiresAt: 2 ** 50, revoked: true };
  await root.put(
    `/flotilla/clients/${fingerprint(files["revoked admin"])}`,
    JSON.stringify(revoked),
  );
  await root.put("/app/key", "");
  await root.put("/flotilla.private/key", "private");
  await manager.api.put("web.service", { content: WEB, desired: "launched" });
  let leases = 0;
  fixture = {
    directory,
    workerId: ID.worker,
    async machineLease() {
      const { id } = await root.leaseGrant(600);
      await root.put(`/flotilla/states/leased-${leases++}.service/${ID.manager}`, "", {
        lease: id,
      });
      return id;
    },
  };
});

afterAll(async () => {
  await root?.close();
  await worker?.stop();
  await manager?.stop();
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
});

describe("a worker", () => {
  it("runs units, publishes them in DNS, and reports finished jobs", async () => {
    await waitFor("the endpoint", async () => (await resolve(root, "web")).length === 1);
    await waitFor("its name", async () => (await resolve(root, "w1.machines")).length === 1);
    const content = `[Service]\nType=oneshot\nExecStart=/bin/true\n[X-Fleet]\nMachineID=${ID.worker}\n`;
    await manager.api.put("job.service", { content, desired: "launched" });
    await waitFor("the job", async () => (await manager.api.unit("job.service")).finished);
    for (const { api } of [manager, worker]) {
      expect(await api.status("web.service")).toMatchObject([{ active: "active" }]);
    }
    expect((await worker.api.reports()).silent).toEqual([]);
  });

  it("cannot lead the engine, take a name, or publish another unit's service", async () => {
    await using kv = storeAs("worker");
    const own = JSON.parse(
      Buffer.from((await kv.get(`/flotilla/machines/${ID.worker}`))!.value).toString(),
    );
    const denied = { code: "permission-denied" };
    await expect(kv.put("/flotilla/engine", ID.worker)).rejects.toMatchObject(denied);
    for (const change of [{ id: ID.manager }, { name: "n1" }]) {
      const record = JSON.stringify({ ...own, ...change });
      await expect(kv.put(`/flotilla/machines/${ID.worker}`, record)).rejects.toMatchObject(denied);
    }
    const [entry] = (await kv.range("/skydns/local/flotilla/web/", { prefix: true })).kvs;
    const key = Buffer.from(entry!.key).toString();
    await kv.put(key, entry!.value, { lease: entry!.lease });
    await expect(kv.put(key.replace("/web/", "/db/"), entry!.value)).rejects.toMatchObject(denied);
  });

  it("reads the peer key as empty", async () => {
    await using kv = storeAs("worker");
    expect((await root.get("/flotilla/peer-key"))?.value).toHaveLength(64);
    expect((await kv.get("/flotilla/peer-key"))?.value).toHaveLength(0);
  });

  it("refuses changes and names a manager, or forwards them under the caller's token", async () => {
    const unit = { content: "[Service]\nExecStart=/bin/true\n", desired: "inactive" } as const;
    await expect(worker.api.put("a.service", unit)).rejects.toMatchObject({
      code: "needs-manager",
      hint: expect.stringContaining(`n1 at ${manager.apiUrl}`),
    });
    const both = createClient({ endpoints: [worker.socket, manager.socket] });
    expect(await both.put("b.service", unit)).toMatchObject({ created: true });
    await expect(worker.api.membership.joinTokens()).rejects.toMatchObject({
      code: "needs-manager",
    });
    const as = async (role: "read" | "deploy") => {
      const { token } = await manager.api.createToken({ name: role, role });
      return createClient({ endpoints: [worker.socket], token });
    };
    await expect((await as("read")).put("a.service", unit)).rejects.toThrow("has the role read");
    expect(await (await as("deploy")).put("a.service", unit)).toMatchObject({ created: true });
  });
});

it("the CLI on a machine uses the store with that machine's rights", async () => {
  const put = ({ socket }: Member) => cli([socket])("kv", "put", "/app/from-cli", "1");
  const [onManager, onWorker] = await Promise.all([put(manager), put(worker)]);
  expect(onManager).toMatchObject({ code: 0 });
  expect(onWorker).toMatchObject({ code: 1, stderr: expect.stringContaining("is a worker") });
});

it.each(Object.keys(RIGHTS))("%s has its rights and no others on every listener", (identity) =>
  expectRights(callerOf(identity), RIGHTS[identity]!, fixture),
);

it("shows SetCredential= values to deploy but not to read", async () => {
  const get = async (role: string, path: string): Promise<string> => {
    const { cert, key } = files[role]!;
    const tls = { ca: readFileSync(ca), cert: readFileSync(cert), key: readFileSync(key) };
    const connection = new Connection({ endpoints: [manager.apiUrl], tls });
    return readText(await connection.open({ method: "GET", path }));
  };
  for (const path of [
    "/flotilla/v1/units/web.service",
    "/fleet/v1/units/web.service",
    "/fleet/v1/units",
  ]) {
    expect(await get("deploy", path)).toContain(SECRET);
    const shown = await get("read", path);
    expect(shown).toContain("password:[hidden]");
    expect(shown).not.toContain(SECRET);
  }
  const others = [
    "units",
    "states",
    "reports",
    "events?after=1&follow=false",
    "units/web.service/status",
    "units/web.service/explain",
    "units/web.service/journal",
  ];
  for (const path of others)
    expect(await get("read", `/flotilla/v1/${path}`)).not.toContain(SECRET);
});

it("ends the open watch and the daemon of a machine that is removed", async () => {
  // Only a running daemon deletes a unit's credentials.
  await manager.api.destroy("web.service");
  await waitFor("its credentials to go", () => !existsSync("/run/credentials/web.service"));
  await using kv = storeAs("worker");
  const watch = kv.watch("/flotilla/cluster", { startRevision: 1 })[Symbol.asyncIterator]();
  await watch.next();
  await enroll("worker", { name: "w1", role: "worker", removed: true });
  await expect(watch.next()).rejects.toThrow("machine w1 was removed from the cluster");
  expect(await worker.process.exited).toMatchObject({ code: 1 });
  expect(worker.process.output()).toContain("the store refuses this machine");
});
