import { Resolver } from "node:dns/promises";
import { startDnsServer } from "@flotilla/discovery";
import { MemoryStore } from "@flotilla/discovery/testing";
import { afterEach, beforeEach, expect, test } from "vitest";
import { type Names, srvCluster } from "./dns-srv.js";

const DOMAIN = "flotilla.local";
let store: MemoryStore;
let names: Names;
let stop: () => Promise<void>;

beforeEach(async () => {
  store = new MemoryStore();
  const server = await startDnsServer(store, { domain: DOMAIN });
  stop = () => server.close();
  const resolver = new Resolver();
  resolver.setServers([`127.0.0.1:${server.port}`]);
  names = {
    srv: (name) => resolver.resolveSrv(name),
    addresses: (host) => resolver.resolve4(host),
  };
});
afterEach(() => stop());

/** A server's record, which has an SRV and an address. */
async function record(service: string, id: string, host: string, port: number): Promise<void> {
  const value = JSON.stringify({ host, port, protocol: "tcp" });
  await store.put(`/skydns/local/flotilla/${service}/${id}`, value);
}

const find = (name: string, url: string, suffix?: string) =>
  srvCluster(
    { domain: DOMAIN, name, peerUrls: [url], ...(suffix === undefined ? {} : { suffix }) },
    names,
  );
const at = (service: string, id: string, port: number, scheme = "http"): string =>
  `${scheme}://${id}.${service}.${DOMAIN}:${port}`;

test("finds the members, and itself by the address that it advertises", async () => {
  await record("etcd-server", "a", "10.0.0.1", 2380);
  await record("etcd-server", "b", "10.0.0.2", 2380);
  const [a, b] = [at("etcd-server", "a", 2380), at("etcd-server", "b", 2380)];
  await expect.poll(async () => (await names.srv(`_etcd-server._tcp.${DOMAIN}`)).length).toBe(2);
  const first = await find("one", "http://10.0.0.1:2380");
  expect(first.ownUrls).toEqual([a]);
  expect(first.cluster.split(",").sort()).toEqual([`${b}=${b}`, `one=${a}`].sort());
  // By name as well; whatever it is called.
  expect((await find("two", b)).ownUrls).toEqual([b]);
});

test("takes TLS from its own records, and other clusters' from names with a suffix", async () => {
  await record("etcd-server-ssl-blue", "a", "10.0.0.1", 2380);
  await record("etcd-server-ssl-blue", "b", "10.0.0.1", 443);
  const service = "etcd-server-ssl-blue";
  await expect.poll(async () => (await names.srv(`_${service}._tcp.${DOMAIN}`)).length).toBe(2);
  const { ownUrls } = await find("one", "https://10.0.0.1:2380", "blue");
  expect(ownUrls).toEqual([at(service, "a", 2380, "https")]);
  expect((await find("two", "https://10.0.0.1:443", "blue")).ownUrls).toEqual([
    at(service, "b", 443, "https"),
  ]);
  // The same place without TLS is another.
  await expect(find("one", "http://10.0.0.1:2380", "blue")).rejects.toThrow("matches this member");
});

test("refuses a domain without records", async () => {
  await expect(find("one", "http://10.0.0.1:2380")).rejects.toThrow(`SRV records of a cluster in`);
});
