import { randomUUID } from "node:crypto";
import { describe, expect, onTestFinished, test } from "vitest";
import type { Provider, ServerRequest, ServerTags } from "../src/providers/index.js";

/** A provider under test, with an account that has room for five servers. */
export interface ContractSetup {
  /** Returns a new instance for the same account, as a new leader would create one. */
  connect(): Provider | Promise<Provider>;
  /** A cloud-config with which a server reaches the state `running`. It need not join a cluster. */
  readonly userData?: string;
}

/**
 * Tests what the pool controller relies on. `setup` runs inside each test, so it can clean up with
 * `onTestFinished`. The suite deletes its servers before that.
 */
export function describeProviderContract(
  name: string,
  setup: () => ContractSetup | Promise<ContractSetup>,
  options: { readonly skip?: boolean } = {},
): void {
  async function start() {
    const { connect, userData = "#cloud-config\n" } = await setup();
    const provider = await connect();
    const owner = { cluster: unique("cluster"), pool: "web" };
    const owners = new Map([[`${owner.cluster} ${owner.pool}`, owner]]);
    const request = (tags: Partial<ServerTags> = {}): ServerRequest => {
      const all = { ...owner, request: unique("request"), ...tags };
      owners.set(`${all.cluster} ${all.pool}`, all);
      return { name: unique("web"), tags: all, userData };
    };
    onTestFinished(async () => {
      for (const each of owners.values()) {
        for (const server of await provider.list(each)) await provider.delete(server);
        await expect.poll(() => provider.list(each)).toEqual([]);
      }
    });
    const ids = async (of = owner) => (await provider.list(of)).map(({ id }) => id).sort();
    return { provider, connect, owner, request, ids };
  }

  describe.skipIf(options.skip)(`the provider contract: ${name}`, () => {
    test("check returns the server size and creates nothing", async () => {
      const { provider, ids } = await start();
      const { cpus, memoryBytes } = await provider.check();
      expect(cpus).toBeGreaterThan(0);
      expect(memoryBytes).toBeGreaterThan(2 ** 20);
      expect(await ids()).toEqual([]);
    });

    test("a server is listed at once with its tags, runs, and disappears after delete", async () => {
      const { provider, owner, request, ids } = await start();
      const wanted = request();
      const server = await provider.create(wanted);
      expect(server).toMatchObject({ name: wanted.name, tags: wanted.tags });
      expect(["starting", "running"]).toContain(server.state);
      const listed = { id: server.id, name: wanted.name, tags: wanted.tags };
      expect(await provider.list(owner)).toMatchObject([listed]);
      await expect.poll(() => provider.list(owner)).toMatchObject([{ state: "running" }]);

      await provider.delete(server);
      for (const { state } of await provider.list(owner)) expect(state).toBe("deleting");
      await expect.poll(() => ids()).toEqual([]);
    });

    test("delete can be repeated, during and after the deletion", async () => {
      const { provider, request, ids } = await start();
      const server = await provider.create(request());
      await provider.delete(server);
      await provider.delete(server);
      await expect.poll(() => ids()).toEqual([]);
      await expect(provider.delete(server)).resolves.toBeUndefined();
    });

    test("concurrent creates make distinct servers, and delete removes only one", async () => {
      const { provider, request, ids } = await start();
      const servers = await Promise.all([1, 2, 3].map(() => provider.create(request())));
      expect(new Set(await ids()).size).toBe(3);
      await provider.delete(servers[1]!);
      await expect.poll(() => ids()).toEqual([servers[0]!.id, servers[2]!.id].sort());
    });

    test("list shows only the servers of this cluster and pool", async () => {
      const { provider, owner, request, ids } = await start();
      // Each name extends the owner's, so a match by prefix fails the test.
      const variants = [{}, { pool: `${owner.pool}-2` }, { cluster: `${owner.cluster}-2` }];
      const servers = await Promise.all(variants.map((tags) => provider.create(request(tags))));
      for (const { id, tags } of servers) expect(await ids(tags)).toEqual([id]);
    });

    test("delete refuses a server that has other tags", async () => {
      const { provider, owner, request } = await start();
      const { id, tags } = await provider.create(request());
      for (const key of ["cluster", "pool", "request"]) {
        const deletion = provider.delete({ id, tags: { ...tags, [key]: "other" } });
        await expect(deletion).rejects.toMatchObject({ name: "ProviderError", code: "invalid" });
      }
      await expect.poll(() => provider.list(owner)).toMatchObject([{ id, state: "running" }]);
    });

    test("another instance finds and deletes the servers of the first", async () => {
      const { provider, connect, owner, request, ids } = await start();
      const { id, tags } = await provider.create(request());
      const successor = await connect();
      expect(await successor.list(owner)).toMatchObject([{ id, tags }]);
      await successor.delete({ id, tags });
      await expect.poll(() => ids()).toEqual([]);
    });

    test("a call that is already aborted changes nothing", async () => {
      const { provider, owner, request } = await start();
      const server = await provider.create(request());
      const signal = AbortSignal.abort();
      await expect(provider.create(request(), { signal })).rejects.toThrow();
      await expect(provider.delete(server, { signal })).rejects.toThrow();
      const survivor = { id: server.id, state: "running" };
      await expect.poll(() => provider.list(owner)).toMatchObject([survivor]);
    });
  });
}

function unique(prefix: string): string {
  return `${prefix}-${randomUUID().slice(0, 8)}`;
}
