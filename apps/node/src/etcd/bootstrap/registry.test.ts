import { once } from "node:events";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { startStore } from "@flotilla/kv";
import { connect } from "@flotilla/kv/client";
import { afterEach, beforeEach, describe, expect, test } from "vitest";
import { BootstrapError } from "../../store/bootstrap/errors.js";
import { httpRegistry } from "../../store/bootstrap/http-registry.js";
import { joinRegistry, type Registry } from "../../store/bootstrap/registry.js";
import { storeRegistry } from "./store-registry.js";

const TOKEN = "3e86b59982e49066c5d813af1c2e2579cbf573de";

interface Service extends AsyncDisposable {
  readonly registry: Registry;
  setSize(size: string): Promise<void>;
}

async function storeService(): Promise<Service> {
  const store = await startStore();
  const client = connect({ endpoints: store.clientUrls });
  return {
    registry: storeRegistry(client, TOKEN),
    setSize: async (size) => void (await client.put(`/_etcd/registry/${TOKEN}/_config/size`, size)),
    [Symbol.asyncDispose]: async () => {
      await client.close();
      await store.stop();
    },
  };
}

/** Answers as etcd's v2 keys API does, of which the public service is a part. */
async function httpService(): Promise<Service & { failing: number }> {
  const keys = new Map<string, { value: string; createdIndex: number }>();
  const server: Server = createServer(async (request, response) => {
    if (service.failing > 0) {
      service.failing -= 1;
      response.writeHead(503).end("busy");
      return;
    }
    let body = "";
    for await (const chunk of request) body += String(chunk);
    const { pathname: key } = new URL(request.url ?? "", "http://here");
    const found = keys.get(key);
    const reply = (status: number, answer: object) =>
      response.writeHead(status).end(JSON.stringify(answer));
    if (request.method === "PUT") {
      if (found !== undefined) return void reply(412, { errorCode: 105, message: "exists" });
      const value = new URLSearchParams(body).get("value") ?? "";
      keys.set(key, { value, createdIndex: keys.size + 1 });
      return void reply(201, { action: "create", node: { key, value } });
    }
    if (key === `/${TOKEN}`) {
      // Omit hidden keys. Reverse the order, since only the index shows which came first.
      const listed = [...keys].filter(([key]) => !key.includes("/_"));
      const nodes = listed.map(([key, node]) => ({ key, ...node })).reverse();
      return void reply(200, { action: "get", node: { key, dir: true, nodes } });
    }
    if (found === undefined) return void reply(404, { errorCode: 100, message: "Key not found" });
    reply(200, { action: "get", node: { key, ...found } });
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const { port } = server.address() as { port: number };
  const service = {
    failing: 0,
    registry: httpRegistry(`http://127.0.0.1:${port}/${TOKEN}`),
    setSize: async (size: string) =>
      void keys.set(`/${TOKEN}/_config/size`, { value: size, createdIndex: 0 }),
    [Symbol.asyncDispose]: async () => {
      server.close();
      server.closeAllConnections();
    },
  };
  return service;
}

describe.each([
  ["a store", storeService],
  ["HTTP", httpService],
])("a registry over %s", (_, start) => {
  let service: Service;
  let ending: AbortController;
  beforeEach(async () => {
    service = await start();
    ending = new AbortController();
  });
  afterEach(async () => {
    ending.abort();
    await service[Symbol.asyncDispose]();
  });

  const join = (name: string, url = `http://${name}:2380`): Promise<string> => {
    const { signal } = ending;
    const options = { name, peerUrls: [url], token: TOKEN, signal, pollMs: 10 };
    return joinRegistry(service.registry, options);
  };

  test("gives all members the same cluster once they are enough, and refuses the next", async () => {
    await service.setSize("3");
    const waiting = [join("a"), join("b")];
    const clusters = await Promise.all([...waiting, join("c")]);
    expect(new Set(clusters).size).toBe(1);
    expect(clusters[0]?.split(",").sort()).toEqual(
      ["a", "b", "c"].map((name) => `${name}=http://${name}:2380`),
    );
    await expect(join("d")).rejects.toThrow("cluster is full");
    // A registered member can join again.
    expect(await join("b")).toBe(clusters[0]);
  });

  test("rejects unknown tokens and invalid sizes", async () => {
    await expect(join("a")).rejects.toThrow("unknown discovery token");
    await service.setSize("many");
    await expect(join("a")).rejects.toThrow('not "many"');
  });

  test("rejects two members with the same peer URL or name", async () => {
    await service.setSize("2");
    const first = join("a");
    first.catch(() => {});
    await expect.poll(async () => (await service.registry.members()).length).toBe(1);
    await expect(join("b", "http://a:2380")).rejects.toThrow("another member has the same peer");
    const clash = 'two members have the name "a"';
    await expect(join("a", "http://other:2380")).rejects.toThrow(clash);
    await expect(first).rejects.toThrow(clash);
  });

  test("stops waiting when aborted", async () => {
    await service.setSize("2");
    const waiting = join("a");
    ending.abort();
    await expect(waiting).rejects.toThrow(/abort/);
  });
});

test("retries a failing service, but not one that returns an invalid response", async () => {
  await using service = await httpService();
  await service.setSize("1");
  service.failing = 1;
  const waits: string[] = [];
  const options = {
    name: "a",
    peerUrls: ["http://a:1"],
    token: TOKEN,
    signal: AbortSignal.timeout(10_000),
    onWait: (what: string) => waits.push(what),
  };
  expect(await joinRegistry(service.registry, options)).toBe("a=http://a:1");
  expect(waits).toEqual([expect.stringContaining("HTTP 503")]);
  const page = createServer((_, response) => response.end("<html>"));
  await new Promise<void>((resolve) => page.listen(0, "127.0.0.1", resolve));
  const { port } = page.address() as { port: number };
  const joining = joinRegistry(httpRegistry(`http://127.0.0.1:${port}/t`), options);
  await expect(joining).rejects.toThrow(BootstrapError);
  page.close();
  page.closeAllConnections();
});

test("says why a service cannot be reached, which Node hides in the cause", async () => {
  const server = createServer().listen(0, "127.0.0.1");
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  server.close();
  await once(server, "close");
  await expect(httpRegistry(`http://127.0.0.1:${port}/a`).size()).rejects.toThrow("ECONNREFUSED");
});
