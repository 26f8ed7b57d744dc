import { copyFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { connect as connectTls } from "node:tls";
import { freePorts } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, test, vi } from "vitest";
import { connect } from "../src/client/index.js";
import { type MemberOptions, type StoreMember, startMember } from "../src/index.js";
import { authorityOf, signedBy } from "../src/tls/certificate.js";
import { startCluster } from "./support/cluster.js";
import { temporaryDirectory } from "./support/temporary.js";

const authority = await authorityOf("members");
let directory: Awaited<ReturnType<typeof temporaryDirectory>>;
const file = (name: string): string => join(directory.path, name);

/** Options for waiting on the peer's response. */
const WAIT = { timeout: 30_000 };

async function writePair(name: string, by = authority, hosts = ["127.0.0.1"]): Promise<void> {
  const { cert, key } = await signedBy(by, hosts, name);
  await writeFile(file(`${name}.crt`), cert);
  await writeFile(file(`${name}.key`), key);
}

beforeAll(async () => {
  directory = await temporaryDirectory();
  await writeFile(file("ca.crt"), authority.cert);
  await writePair("good");
  await writePair("other", authority, ["127.0.0.1", "other.example"]);
});
afterAll(async () => await directory[Symbol.asyncDispose]());

async function freeUrls(scheme: string): Promise<readonly [string, string]> {
  const [one, other] = await freePorts(2);
  return [`${scheme}://127.0.0.1:${one}`, `${scheme}://127.0.0.1:${other}`];
}

const tlsOf = (name: string, more: object = {}) => ({
  certFile: file(`${name}.crt`),
  keyFile: file(`${name}.key`),
  trustedCaFile: file("ca.crt"),
  ...more,
});

async function startTwo(
  urls: readonly [string, string],
  options: readonly [MemberOptions, MemberOptions],
): Promise<AsyncDisposable & { readonly members: readonly StoreMember[] }> {
  const initialCluster = { a: [urls[0]], b: [urls[1]] };
  const members = await Promise.all(
    (["a", "b"] as const).map((name, i) =>
      startMember({
        name,
        initialCluster,
        listenPeerUrls: [urls[i] as string],
        ...options[i as 0 | 1],
      }),
    ),
  );
  const stop = async (): Promise<void> => {
    await Promise.all(members.map((member) => member.stop()));
  };
  return { members, [Symbol.asyncDispose]: stop };
}

test("members and clients meet over Unix sockets, and a socket left behind is no obstacle", async () => {
  const urls = [`unix://${file("a.sock")}`, `unix://${file("b.sock")}`] as const;
  for (let round = 0; round < 2; round++) {
    await using two = await startTwo(urls, [{}, {}]);
    const [a] = two.members;
    await a?.local.put("round", String(round));
    expect(
      a
        ?.status()
        .members.map(({ peerUrls }) => peerUrls[0])
        .sort(),
    ).toEqual([...urls]);
  }
});

test("a socket that is in use is refused, and left alone", async () => {
  const url = `unix://${file("held.sock")}`;
  await using holder = await startMember({ listenPeerUrls: [url] });
  await holder.ready();
  await expect(startMember({ listenPeerUrls: [url] })).rejects.toThrow(file("held.sock"));
  await holder.local.put("still", "there");
});

describe("certificates of members", async () => {
  test.each([
    ["allowedCommonNames", { allowedCommonNames: ["good"] }],
    ["allowedHostnames", { allowedHostnames: ["good.example"] }],
  ])("one that %s exclude is refused with a TLS error", async (_, allowed) => {
    const urls = await freeUrls("https");
    const reported = { a: vi.fn(), b: vi.fn() };
    await using two = await startTwo(urls, [
      { peerTls: tlsOf("good", allowed), onPeerRefused: reported.a },
      { peerTls: tlsOf("other"), onPeerRefused: reported.b },
    ]);
    await vi.waitFor(() => {
      expect(String(reported.a.mock.calls)).toContain("client certificate authentication failed");
      expect(String(reported.b.mock.calls)).toContain("remote error: tls: bad certificate");
    }, WAIT);
    expect(two.members.map((member) => member.status().leader)).toEqual([0n, 0n]);
  });

  test.each([
    [
      "another authority",
      await signedBy(await authorityOf("strangers"), ["127.0.0.1"]),
      true,
      /to verify/,
    ],
    ["the past", await signedBy(authority, ["127.0.0.1"], "b", 0), true, /has expired/],
    // A caller's host is nobody's business.
    ["another host", await signedBy(authority, ["10.0.0.9"]), false, /does not match .* altnames/],
  ])(
    "one of %s is refused, and the error gives the address and cause",
    async (_, pair, isSeen, why) => {
      const urls = await freeUrls("https");
      const reported: Record<"a" | "b", string[]> = { a: [], b: [] };
      const recordFor = (side: "a" | "b") => (error: Error) =>
        void reported[side].push(error.message);
      await writeFile(file("stranger.crt"), pair.cert);
      await writeFile(file("stranger.key"), pair.key);
      await using _two = await startTwo(urls, [
        { peerTls: tlsOf("good"), onPeerRefused: recordFor("a") },
        { peerTls: tlsOf("stranger"), onPeerRefused: recordFor("b") },
      ]);
      const { host } = new URL(urls[1]);
      await vi.waitFor(() => {
        expect(reported.a.find((text) => text.includes(`${host} was rejected`))).toMatch(why);
        if (isSeen)
          expect(reported.b.join()).toContain(`${new URL(urls[0]).host} rejected this member`);
      }, WAIT);
    },
  );

  test.each([
    ["no certificate", {}],
    ["one of another authority", await signedBy(await authorityOf("strangers"), ["127.0.0.1"])],
  ])("a client with %s stays unauthenticated in a resumed TLS session", async (_, shown) => {
    const [url] = await freeUrls("https");
    await using member = await startMember({ listenPeerUrls: [url], peerTls: tlsOf("good") });
    await member.ready();
    const port = Number(new URL(url).port);
    const options = { host: "127.0.0.1", port, ca: authority.cert, ...shown };
    let session: Buffer | undefined;
    const ask = async (): Promise<string> => {
      const socket = connectTls({ ...options, ...(session === undefined ? {} : { session }) });
      let answer = "";
      socket.on("session", (given) => {
        session = given;
      });
      socket.on("data", (bytes) => {
        answer += bytes.toString("latin1");
      });
      socket.on("error", () => {});
      socket.write("GET /members HTTP/1.1\r\nhost: a\r\nconnection: close\r\n\r\n");
      await new Promise((resolve) => socket.once("close", resolve));
      return answer;
    };
    for (let round = 0; round < 2; round++) expect(await ask()).not.toContain("200 OK");
    expect(session).toBeDefined();
  });

  test("names that are allowed are let in", async () => {
    const urls = await freeUrls("https");
    const allowed = { allowedCommonNames: ["good", "other"], allowedHostnames: ["127.0.0.1"] };
    const peerTls = [tlsOf("good", allowed), tlsOf("other", allowed)] as const;
    await using two = await startTwo(urls, [{ peerTls: peerTls[0] }, { peerTls: peerTls[1] }]);
    await two.members[0]?.local.put("a", "1");
  });

  test("an authority is replaced by another without a restart", async () => {
    const urls = await freeUrls("https");
    for (const name of ["renew-a", "renew-b"]) await writePair(name);
    await copyFile(file("ca.crt"), file("renew-ca.crt"));
    const trusted = { trustedCaFile: file("renew-ca.crt") };
    const [first, second] = [tlsOf("renew-a", trusted), tlsOf("renew-b", trusted)];
    const initialCluster = { a: [urls[0]], b: [urls[1]] };
    const common = { initialCluster, storage: "memory" } as const;
    await using a = await startMember({
      ...common,
      name: "a",
      listenPeerUrls: [urls[0]],
      peerTls: first,
    });
    const before = { ...common, name: "b", listenPeerUrls: [urls[1]], peerTls: second };
    const b = await startMember({ ...before, storage: { directory: file("b") } });
    await b.local.put("a", "1");
    await b.stop();
    const next = await authorityOf("the members' next authority");
    await writeFile(file("renew-ca.crt"), next.cert);
    for (const name of ["renew-a", "renew-b"]) await writePair(name, next);
    // Only with what is new can these two meet: the first one has run all the time.
    await using again = await startMember({ ...before, storage: { directory: file("b") } });
    await again.local.put("a", "2");
    expect(a.status().members).toHaveLength(2);
  });
});

test("token-derived certificates stay valid after a member's token and host change", async () => {
  const urls = await freeUrls("https");
  const common = { peerTls: "auto", clusterToken: "one" } as const;
  const storage = { directory: file("moved") };
  await using two = await startTwo(urls, [common, { ...common, storage }]);
  const [a, b] = two.members;
  await a?.local.put("a", "1");
  await b?.stop();
  const listenPeerUrls = [urls[1].replace("127.0.0.1", "0.0.0.0")];
  const later = { ...common, name: "b", clusterToken: "two", listenPeerUrls, storage };
  await using again = await startMember(later);
  await again.local.put("a", "2");
  expect(await a?.local.get("a")).toMatchObject({ version: 2 });
});

describe("a member that joins", () => {
  test.each(["http", "https"])("learns its cluster from a peer URL (%s)", async (scheme) => {
    const peerTls = scheme === "https" ? { peerTls: tlsOf("good") } : {};
    const urls = await freeUrls(scheme);
    await using first = await startMember({
      name: "a",
      initialCluster: { a: [urls[0]] },
      listenPeerUrls: [urls[0]],
      ...peerTls,
    });
    await first.ready();
    await first.local.put("a", "1");
    const joining: MemberOptions = {
      name: "b",
      initialCluster: { a: [urls[0]], b: [urls[1]] },
      initialClusterState: "existing",
      listenPeerUrls: [urls[1]],
      ...peerTls,
    };
    await expect(startMember(joining)).rejects.toThrow("add it first");
    const added = await fetch(`${first.clientUrls[0]}/v3/cluster/member/add`, {
      method: "POST",
      body: JSON.stringify({ peerURLs: [urls[1]] }),
    });
    expect(added.status).toBe(200);
    await using second = await startMember(joining);
    expect(second.clusterId).toBe(first.clusterId);
    expect(await second.local.get("a")).toMatchObject({ version: 1 });
  });

  test("says which peers did not answer", async () => {
    const [gone] = await freeUrls("http");
    const initialCluster = { a: [gone], b: ["http://127.0.0.1:1"] };
    const joining = { name: "b", initialCluster, initialClusterState: "existing" } as const;
    await expect(startMember(joining)).rejects.toThrow(`cannot fetch the member list from ${gone}`);
  });
});

test("TLS between members is switched on one by one, and the cluster serves all through", async () => {
  await using cluster = await startCluster(3);
  await using client = connect({ endpoints: cluster.endpoints });
  const restarted = async (i: number, more: MemberOptions): Promise<void> => {
    await cluster.members[i]!.stop();
    await client.put("while", `${i} is down`);
    await cluster.restart(i, { ...more, peerTls: tlsOf("good") });
    // The next may only go when all three are there.
    await expect.poll(() => cluster.members[i]!.status().leader).not.toBe(0n);
    await cluster.members[i]!.local.put("after", `${i} is back`);
  };
  for (const i of [0, 1, 2]) await restarted(i, {});
  for (const i of [0, 1, 2]) {
    const { id, peerUrls } = cluster.members[i]!.status().members.find(
      ({ name }) => name === `m${i}`,
    )!;
    const listenPeerUrls = peerUrls.map((url) => url.replace("http:", "https:"));
    await client.cluster.update(id, listenPeerUrls);
    await restarted(i, { listenPeerUrls });
  }
  const { members } = cluster.members[0]!.status();
  expect(members.every(({ peerUrls }) => peerUrls[0]?.startsWith("https:"))).toBe(true);
});

test("TLS between members is switched on by stopping all of them", async () => {
  await using cluster = await startCluster(3);
  await cluster.members[0]!.local.put("a", "1");
  const own = cluster.members.map(({ peerUrls }) => peerUrls);
  await Promise.all(cluster.members.map((member) => member.stop()));
  const secure = own.map((urls) => urls.map((url) => url.replace("http:", "https:")));
  await Promise.all(
    secure.map((listenPeerUrls, i) =>
      cluster.restart(i, { listenPeerUrls, peerTls: tlsOf("good") }),
    ),
  );
  await cluster.members[2]!.ready();
  expect((await cluster.members[1]!.local.get("a"))?.version).toBe(1);
});
