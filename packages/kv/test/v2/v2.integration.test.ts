import { freePorts } from "@flotilla/test-support";
import { describe, expect, test } from "vitest";
import { connect } from "../../src/client/index.js";
import { type AuditEntry, startCluster, startMember, startStore } from "../../src/index.js";
import { temporaryDirectory } from "../support/temporary.js";
import { v2Client } from "./client.js";

describe("the v2 API", () => {
  test("is off by default", async () => {
    await using store = await startStore();
    const send = v2Client(store.clientUrls[0]);
    const body = { cause: expect.stringContaining("--enable-v2") };
    expect(await send("PUT", "/a", "value=1")).toMatchObject({ status: 405, body });
    expect(await send("GET", "/a")).toMatchObject({ status: 404, body });
  });

  test("names the leader, which etcdctl member list asks for", async () => {
    await using store = await startStore({ enableV2: true });
    const get = async (path: string) => (await fetch(`${store.clientUrls[0]}${path}`)).json();
    const { id } = (await get("/v2/members/leader")) as { id: string };
    expect(await get("/v2/members")).toMatchObject({ members: [{ id }] });
  });

  test("sees and changes only its own key space", async () => {
    await using store = await startStore({ enableV2: true });
    const send = v2Client(store.clientUrls[0]);
    await store.local.put("/cluster/key", "original");
    expect((await send("GET", "/")).body.node).toEqual({ dir: true });
    await send("PUT", "/cluster/key", "value=1");
    await send("PUT", "/..%2F..%2Fcluster/key?ttl=600", "value=2");
    expect((await send("GET", "/cluster/key")).body.node.value).toBe("2");
    await send("DELETE", "/cluster?recursive=true");
    const { kvs } = await store.local.range("\0", { rangeEnd: "\0" });
    const others = kvs.filter(({ key }) => !Buffer.from(key).toString().startsWith("etcd-v2/"));
    expect(others).toMatchObject([{ version: 1 }]);
  });

  test("expires a directory with its contents, also after a restart", async () => {
    await using directory = await temporaryDirectory();
    const options = { enableV2: true, storage: { directory: directory.path } };
    let waitIndex: number;
    {
      await using first = await startStore(options);
      const send = v2Client(first.clientUrls[0]);
      await send("PUT", "/dir/key", "value=1");
      await send("PUT", "/refreshed?ttl=600", "value=1");
      await send("PUT", "/refreshed?ttl=900&refresh=true");
      waitIndex = (await send("PUT", "/dir?dir=true&prevExist=true&ttl=1")).index + 1;
    }
    await using store = await startStore(options);
    const send = v2Client(store.clientUrls[0]);
    expect((await send("GET", `/dir/key?wait=true&waitIndex=${waitIndex}`)).body).toMatchObject({
      action: "expire",
      node: { key: "/dir", dir: true },
    });
    expect((await send("GET", "/?recursive=true")).body.node.nodes).toMatchObject([
      { key: "/refreshed", value: "1" },
    ]);
    expect((await store.local.range("etcd-v2/expiry/", { prefix: true })).count).toBe(1);
  });

  test("streams live events, and reports compacted history", async () => {
    await using store = await startStore({ enableV2: true });
    const [url = ""] = store.clientUrls;
    const send = v2Client(url);
    const { body } = await fetch(`${url}/v2/keys/s?wait=true&recursive=true&stream=true`);
    for (const key of ["/s/1", "/sibling", "/s/_hidden", "/s/2"]) await send("PUT", key, "value=v");
    let text = "";
    for await (const chunk of body ?? []) {
      text += Buffer.from(chunk).toString();
      if (text.includes("/s/2")) break;
    }
    expect(text.match(/(?<="key":")[^"]+/g)).toEqual(["/s/1", "/s/2"]);

    await using client = connect({ endpoints: [url] });
    await client.compact(4);
    expect(await send("GET", "/s?wait=true&waitIndex=2")).toMatchObject({
      status: 400,
      body: { errorCode: 401, cause: "the requested history has been cleared [5/2]" },
    });
  });

  test("is atomic across members", async () => {
    await using cluster = await startCluster(3, { enableV2: true });
    const clients = cluster.members.map(({ clientUrls }) => v2Client(clientUrls[0]));
    const race = (method: string, target: string, form?: string) =>
      Promise.all([...clients, ...clients].map((send) => send(method, target, form)));
    const statuses = async (...args: Parameters<typeof race>): Promise<number[]> =>
      (await race(...args)).map(({ status }) => status).sort();
    const lost = Array<number>(5).fill(412);
    expect(await statuses("PUT", "/new/lock?prevExist=false", "value=a")).toEqual([201, ...lost]);
    const [{ body } = { body: undefined }] = await race("GET", "/new/lock?quorum=true");
    const swap = `/new/lock?prevIndex=${body?.node.modifiedIndex}`;
    expect(await statuses("PUT", swap, "value=b")).toEqual([200, ...lost]);

    const queued = (await race("POST", "/queue", "value=job")).sort((a, b) => a.index - b.index);
    const [listing] = await race("GET", "/queue?quorum=true");
    expect(listing?.body.node.nodes).toEqual(queued.map((response) => response.body.node));
  });

  test("expires keys although the leader does not serve v2", async () => {
    const [first, second] = (await freePorts(2)).map((port) => [`http://127.0.0.1:${port}`]);
    const initialCluster = { plain: first ?? [], v2: second ?? [] };
    const start = (name: "plain" | "v2", electionMs: number) =>
      startMember({
        name,
        initialCluster,
        listenPeerUrls: initialCluster[name],
        electionMs,
        enableV2: name === "v2",
      });
    // The longer timeout makes the v2 member a follower.
    const members = await Promise.all([start("plain", 1_000), start("v2", 6_000)]);
    await using plain = members[0];
    await using member = members[1];
    await member.ready();
    const send = v2Client(member.clientUrls[0]);
    const { index } = await send("PUT", "/k?ttl=0", "value=v");
    expect((await send("GET", `/k?wait=true&waitIndex=${index + 1}`)).body.action).toBe("expire");
    expect((await plain.local.range("etcd-v2/nodes/", { prefix: true })).count).toBe(0);
  });

  test("lists more than one page, and refuses what exceeds a limit", async () => {
    await using store = await startStore({ enableV2: true, maxRequestBytes: 10_000 });
    const send = v2Client(store.clientUrls[0]);
    await Promise.all(Array.from({ length: 120 }, (_, n) => send("PUT", `/many/${n}`)));
    expect((await send("GET", "/many")).body.node.nodes).toHaveLength(120);
    expect((await send("PUT", "/d".repeat(65))).body.cause).toContain("at most 64");
    expect((await send("PUT", "/d".repeat(64))).status).toBe(201);
    expect((await send("PUT", "/big", `value=${"x".repeat(11_000)}`)).body.cause).toContain(
      "too large",
    );
  });

  const REQUESTS = [
    ["GET", "/k"],
    ["GET", "/k?wait=true&waitIndex=1"],
    ["PUT", "/k"],
    ["POST", "/q"],
    ["DELETE", "/k"],
  ] as const;

  test("obeys users and roles, and is audited", async () => {
    const audited: AuditEntry[] = [];
    const audit = { to: (entry: AuditEntry) => audited.push(entry) };
    await using store = await startStore({ enableV2: true, bcryptCost: 4, audit });
    const [url = ""] = store.clientUrls;
    await using client = connect({ endpoints: [url] });
    for (const name of ["root", "reader"]) {
      await client.auth.addUser(name, "secret");
      await client.auth.addRole(name);
      await client.auth.grantRole(name, name);
    }
    await client.auth.grantPermission("reader", "read", "etcd-v2/", { prefix: true });
    await v2Client(url)("PUT", "/k", "value=v");
    await client.auth.enable();
    const statuses = async (name?: string): Promise<number[]> => {
      const body = JSON.stringify({ name, password: "secret" });
      const login = await fetch(`${url}/v3/auth/authenticate`, { method: "POST", body });
      const { token } = (await login.json()) as { token?: string };
      const send = v2Client(url, token === undefined ? {} : { authorization: token });
      const found: number[] = [];
      for (const [method, target] of REQUESTS) found.push((await send(method, target)).status);
      return found;
    };
    expect(await statuses()).toEqual([401, 401, 401, 401, 401]);
    expect(await statuses("reader")).toEqual([200, 200, 401, 401, 401]);
    expect(await statuses("root")).toEqual([200, 200, 200, 201, 200]);
    expect(audited).toContainEqual(
      expect.objectContaining({ user: "reader", method: "KV.Txn", outcome: "PermissionDenied" }),
    );
  });

  test("obeys the authorizer, and refuses web pages", async () => {
    const never = (): boolean => false;
    const policy = {
      reason: "no keys here",
      features: ["keys"],
      mayRead: never,
      mayPut: never,
      mayDelete: never,
    } as const;
    await using store = await startStore({
      enableV2: true,
      authorizer: {
        identify:
          async ({ listener }) =>
          () =>
            listener === "peer" ? "full" : policy,
      },
    });
    const [url = ""] = store.clientUrls;
    for (const [method, target] of REQUESTS) {
      expect((await v2Client(url)(method, target)).body).toMatchObject({
        errorCode: 110,
        cause: expect.stringContaining("no keys here"),
      });
    }
    expect((await fetch(`${url}/v2/members`)).status).toBe(401);
    const headers = { origin: "http://page.test" };
    expect((await fetch(`${url}/v2/keys/q`, { method: "POST", headers })).status).toBe(403);
  });
});
