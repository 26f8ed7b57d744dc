import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { connect, type KeyValueClient } from "@flotilla/kv/client";
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { FlotillaCluster, type Member } from "../../src/index.js";
import { LONG_LEASES } from "../support.js";
import { canRunAs, relay } from "./identities.js";
import { expectRights, type Rights } from "./matrix.js";
import { type Caller, type Fixture, send } from "./operations.js";

const APPLICATION: Rights = {
  store: [
    "status",
    "leases",
    "read application keys",
    "change application keys",
    "service registration",
  ],
  peerPort: false,
  api: [],
};
const WRAPPERS = {
  "another user": ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"],
  "root without capabilities": ["setpriv", "--bounding-set=-all", "--inh-caps=-all"],
  "root in a user namespace": ["unshare", "--user", "--map-root-user"],
};

let directory: string;
let cluster: FlotillaCluster;
let member: Member;
let root: KeyValueClient;
let fixture: Fixture;

function callerAt([client, peer, api]: readonly number[]): Caller {
  const url = (port = 0) => `http://127.0.0.1:${port}`;
  return { client: url(client), peer: url(peer), api: url(api) };
}
const ports = () => [member.ports.client, member.ports.peer, member.ports.api];

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "flotilla-access-"));
  cluster = await FlotillaCluster.start({ directory, members: 1, flags: [LONG_LEASES] });
  member = cluster.other();
  root = connect({ endpoints: [member.clientUrl], timeoutMs: 60_000 });
  await root.put("/app/key", "");
  await root.put("/flotilla.private/key", "private");
  const content = "[Service]\nExecStart=/bin/true\n[X-Flotilla]\nService=web\nPort=80\n";
  await member.api.put("web.service", { content, desired: "inactive" });
  let leases = 0;
  fixture = {
    directory,
    workerId: "2".repeat(32),
    async machineLease() {
      const { id } = await root.leaseGrant(600);
      await root.put(`/flotilla/states/leased-${leases++}.service/m`, "", { lease: id });
      return id;
    },
  };
});

afterAll(async () => {
  await root?.close();
  await cluster?.stopAll();
  rmSync(directory, { recursive: true, force: true, maxRetries: 10 });
});

it("the daemon's user has the whole store, and needs a token for the API over TCP", () =>
  expectRights(callerAt(ports()), { store: "all", peerPort: true, api: [] }, fixture));

it.for(Object.entries(WRAPPERS))("%s has only application keys", async ([, wrapper], { skip }) => {
  // Dropping capabilities changes nothing for a daemon that has none to make a sandbox with.
  skip(!(await canRunAs(wrapper)) || !(await canRunAs(["unshare", "--mount"])));
  const relayed = await relay(wrapper, ports());
  onTestFinished(relayed.stop);
  await expectRights(callerAt(relayed.ports), APPLICATION, fixture);
});

it.for(["read", "deploy", "admin"] as const)(
  "a token with the role %s gives another user that role on the API, and nothing on the store",
  async (role, { skip }) => {
    skip(!(await canRunAs(WRAPPERS["another user"])));
    const relayed = await relay(WRAPPERS["another user"], ports());
    onTestFinished(relayed.stop);
    const { token } = await member.api.createToken({ name: role, role });
    const roles = ["read", "deploy", "admin"] as const;
    const api = roles.slice(0, roles.indexOf(role) + 1);
    await expectRights({ ...callerAt(relayed.ports), token }, { ...APPLICATION, api }, fixture);
  },
);

it("a web page in a browser of the daemon's user cannot use the JSON gateway", async () => {
  const body = { key: btoa("/flotilla/units/page.service") };
  const origin = { origin: "http://127.0.0.1:1" };
  const { status } = await send({}, "POST", `${member.clientUrl}/v3/kv/put`, body, origin);
  expect(status).toBe(403);
});

it("revoking a token ends its open streams", async () => {
  const { id, token } = await member.api.createToken({ name: "follower", role: "read" });
  const headers = { authorization: `Bearer ${token}` };
  const response = await fetch(`${member.apiUrl}/flotilla/v1/events?follow=true`, { headers });
  expect(response.status).toBe(200);
  const ended = expect(response.text()).rejects.toThrow();
  await member.api.revokeToken(id);
  await ended;
});
