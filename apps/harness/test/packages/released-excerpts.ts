// Some code blocks of the release's guides leave out their setup, or name an address or a path that a test must not use.

/** The code that makes a block a complete program. */
interface Completion {
  readonly before?: string;
  readonly after?: string;
  /** Patterns that must occur in the block, each with its replacement. */
  readonly replace?: readonly (readonly [RegExp, string])[];
}

const KV = `
  import { startStore } from "@flotilla/kv";
  import { connect } from "@flotilla/kv/client";
  await using server = await startStore();
  await using kv = connect({ endpoints: server.clientUrls });`;
const MEMORY_STORE = `
  import { register } from "@flotilla/discovery";
  import { MemoryStore } from "@flotilla/discovery/testing";
  const store = new MemoryStore();`;
const IMAGE_STORE = `
  import { openImageStore } from "@flotilla/image";
  await using store = await openImageStore({ directory: "images" });`;
const SIGNAL = "const { signal } = new AbortController();";

const COMPLETIONS: Record<string, Completion> = {
  "packages/container/docs/image-containers.md#1": {
    before: `
      import { resolve } from "node:path";
      import { createRuntime } from "@flotilla/container";
      await using runtime = await createRuntime({ directory: resolve("runtime") });`,
    replace: [[/"\/((?:layers|web)\/\w+)"/g, 'resolve("$1")']],
    after: "await sandbox.delete();",
  },
  "packages/discovery/README.md#3": {
    before: `${MEMORY_STORE}
      import { Client as GreeterClient, credentials, Server, ServerCredentials } from "@grpc/grpc-js";
      const { promise, resolve } = Promise.withResolvers<number>();
      new Server().bindAsync("127.0.0.1:0", ServerCredentials.createInsecure(), (_, port) => resolve(port));
      await register(store, { service: "greeter", id: "n1", host: "127.0.0.1", port: await promise });`,
    after: `client.waitForReady(Infinity, (error) => console.log(error ?? "connected"));`,
  },
  "packages/discovery/README.md#4": {
    before: `${MEMORY_STORE} ${SIGNAL}
      import { watchConfig } from "@flotilla/discovery";
      const endpoint = { service: "db", id: "n1", host: "127.0.0.1", port: 5432 };
      const reconnect = console.log;`,
  },
  "packages/discovery/docs/reference.md#1": {
    before: `${MEMORY_STORE}
      import { createServer } from "node:http";
      import { watchService } from "@flotilla/discovery";
      createServer((_, response) => response.end()).listen(Number(process.argv[2]), "127.0.0.1");`,
    replace: [[/:8080(\/healthz")/g, ':" + process.argv[2] + "$1']],
    after: `for await (const { endpoints } of watchService(store, "web")) console.log(endpoints);`,
  },
  "packages/image/docs/dockerfile.md#1": {
    before: IMAGE_STORE,
    replace: [[/"\/run\/example"/g, 'process.cwd() + "/runtime"']],
    after: "await runtime[Symbol.asyncDispose]();",
  },
  "packages/image/docs/registries.md#1": {
    before: IMAGE_STORE,
    replace: [[/"localhost:5000/g, 'process.argv[2] + "']],
  },
  "packages/kv-client/README.md#5": {
    before: `${KV} ${SIGNAL}
      import { jsonOf, putJson } from "@flotilla/kv-client";
      await putJson(kv, "users/7", { name: "Ada" });`,
  },
  "packages/kv/README.md#2": {
    before: `
      const url = (host: number, port: number) => "http://127.0.0.1:" + process.argv[2 * host + port - 2379];
      const initialCluster = { a: [url(1, 2380)], b: [url(2, 2380)], c: [url(3, 2380)] };
      const listeners = { listenClientUrls: [url(2, 2379)], listenPeerUrls: [url(2, 2380)] };
      void startMember({ name: "b", storage: { directory: "b" }, initialCluster, ...listeners });`,
    replace: [
      [/"http:\/\/10\.0\.0\.(\d):(\d+)"/g, "url($1, $2)"],
      [/"\/var\/lib\/store"/g, '"a"'],
    ],
    after: `console.log("ready");`,
  },
  "packages/kv/docs/api.md#1": {
    before: `${KV}
      import { KvError } from "@flotilla/kv/client";
      const replaceAll = (_: unknown) => void kv.put("config/a", "1");
      const apply = console.log;`,
  },
  "packages/kv/docs/api.md#2": { before: KV, after: "console.log(succeeded);" },
  "packages/kv/docs/api.md#3": { before: KV },
  "packages/kv/docs/embedding.md#2": {
    // Jest is not installed. Vitest has the same functions.
    before: `import { afterAll, beforeAll, expect, test } from "vitest";`,
  },
  "packages/kv/docs/operating.md#1": { before: KV },
  "packages/raft/docs/contract.md#1": {
    before: `
      import { type Entry, MemoryStorage, type Message, RawNode, type Snapshot } from "@flotilla/raft";
      const confState = { voters: [1], learners: [], votersOutgoing: [], learnersNext: [], autoLeave: false };
      const storage = new MemoryStorage();
      storage.applySnapshot({ metadata: { index: 1, term: 1, confState }, data: new Uint8Array(0) });
      const node = new RawNode({ id: 1, storage, electionTick: 10, heartbeatTick: 1, random: () => 0 });
      const tickMs = 100;
      const transport = { onMessage(_: (message: Message) => void) {}, send(_: Message) {} };
      const disk = { async sync() {} };
      const stateMachine = { restore(_: Snapshot) {} };
      const apply = (entry: Entry) => console.log("applied", entry.index);
      node.campaign();`,
  },
  "packages/raft/docs/groups.md#1": {
    before: `
      import { text } from "node:stream/consumers";
      import type { StateChunks } from "@flotilla/raft/node";
      async function* encodeRows(rows: string[]) { yield Buffer.from(rows.join()); }
      class Table { rows = ["a", "b"];`,
    after: "} console.log(await text(new Table().snapshot()));",
  },
  "packages/raft/docs/groups.md#2": {
    before: `
      import { GrpcTransport, RaftGroup } from "@flotilla/raft/node";
      const listen = [{ host: "127.0.0.1", port: 0 }];
      const stateMachine = { apply: (all: readonly unknown[]) => [...all], async *snapshot() {}, async restore() {} };
      const rest = { clusterId: "demo", members: [{ id: 1, address: "" }], storage: "memory" as const, stateMachine };`,
    replace: [[/…/g, "...rest"]],
    after: "await stock.close();",
  },
};

/** Returns the complete program for a block or an example. Most need no change. */
export function completed(name: string, source: string): string {
  const { before = "", after = "", replace = [] } = COMPLETIONS[name] ?? {};
  let text = source;
  for (const [pattern, replacement] of replace) {
    if (text.search(pattern) === -1) throw new Error(`${name} has no match for ${pattern}`);
    text = text.replaceAll(pattern, replacement);
  }
  return `${before}\n${text}\n${after}\n`;
}
