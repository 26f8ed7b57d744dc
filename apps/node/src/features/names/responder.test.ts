import { createSocket } from "node:dgram";
import { Resolver } from "node:dns/promises";
import { once } from "node:events";
import { register, startDnsServer } from "@flotilla/discovery";
import { NOERROR, rcodeOf } from "@flotilla/discovery/dns";
import { MemoryStore } from "@flotilla/discovery/testing";
import { freePorts } from "@flotilla/test-support";
import { expect, it, onTestFinished } from "vitest";
import { listen } from "./listeners.js";
import { nameServersIn, searchDomainsIn } from "./resolvers.js";
import { Responder } from "./responder.js";

const on = (name, ...aliases) => ({ name, aliases, internal: false });
const instance = (last, name, aliases, healthy = true) => ({
  address: `10.210.1.${last}`,
  names: [name],
  aliases,
  healthy,
});

const FRONT = {
  name: "Front",
  instances: [instance(2, "web-1", ["web"]), instance(3, "web-2", ["web"], false)],
  services: [["web", "10.210.250.1"]],
};
const BACK = {
  name: "back",
  instances: [instance(2, "web-1", ["web"]), instance(4, "db", ["db", "fresh"], false)],
  services: [
    ["web", "10.210.250.2"],
    ["db", "10.210.250.3"],
    ["stopped", "10.210.250.4"],
  ],
};
const OTHER = {
  name: "other",
  instances: Array.from({ length: 150 }, (_, i) => instance(100 + i, `n${i}`, ["many"])),
  services: [],
};

/** The clients have loopback addresses, so that the test can send from them. */
const TABLE = {
  clients: [
    { address: "127.0.0.2", networks: [on("Front"), on("back")], links: [], resolvers: [] },
    { address: "127.0.0.3", networks: [on("other")], links: [], resolvers: [] },
  ],
  networks: [FRONT, BACK, OTHER],
  range: "10.210.0.0/16",
};

async function upstream(host) {
  const store = new MemoryStore();
  const entry = await register(store, { service: "www", id: "a", host, port: 1, domain: "test" });
  const server = await startDnsServer(store, { domain: "test" });
  onTestFinished(() => Promise.all([entry.deregister(), server.close()]));
  return `127.0.0.1:${server.port}`;
}

async function start(table = TABLE, askForRecords = undefined) {
  const forward = [await upstream("192.0.2.1")];
  const responder = new Responder(
    { address: "127.0.0.1", domain: "flotilla.local", forward },
    askForRecords && (() => askForRecords(responder)),
  );
  responder.setTable(table);
  const [port, overflowPort] = await freePorts(2);
  const listeners = await listen(responder, { address: "127.0.0.1", port, overflowPort });
  onTestFinished(() => listeners.close());
  const from = (source) => {
    const resolver = new Resolver();
    resolver.setServers([`127.0.0.1:${port}`]);
    resolver.setLocalAddress(source);
    return (name, type = "A") =>
      resolver.resolve(name, type).then(
        (all) => all.sort(),
        ({ code }) => code,
      );
  };
  return { from, port, responder };
}

it("gives a container its own address and its peers' for the name of its service", async () => {
  const clients = [{ ...TABLE.clients[0], networks: [on("Front", "web"), on("back")] }];
  const ask = (await start({ ...TABLE, clients })).from("127.0.0.2");
  expect(await ask("web")).toEqual(["10.210.1.2", "127.0.0.2"]);
  expect(await ask("web.back")).toEqual(["10.210.250.2"]);
});

it("answers from the networks of the container that asks", async () => {
  const { from } = await start();
  const [ask, other] = [from("127.0.0.2"), from("127.0.0.3")];
  expect(await ask("web")).toEqual(["10.210.250.1"]);
  expect(await ask("web.back")).toEqual(["10.210.250.2"]);
  expect(await ask("web.front")).toEqual(["10.210.250.1"]);
  expect(await ask("db")).toEqual(["10.210.250.3"]);
  expect(await ask("fresh")).toEqual(["10.210.1.4"]);
  expect(await ask("web-2")).toEqual(["10.210.1.3"]);
  expect(await ask("tasks.web")).toEqual(["10.210.1.2"]);
  expect(await ask("tasks.db.back")).toEqual(["10.210.1.4"]);
  expect(await ask("tasks.stopped")).toBe("ENODATA");
  expect(await ask("web", "AAAA")).toBe("ENODATA");
  expect(await ask("4.1.210.10.in-addr.arpa", "PTR")).toEqual(["db.back"]);
  expect(await other("4.1.210.10.in-addr.arpa", "PTR")).toBe("ENOTFOUND");
  // This test's upstream resolver refuses every name outside its domain.
  expect(await other("db")).toBe("ENOTFOUND");
  expect(await other("db.back")).toBe("EREFUSED");
  expect(await other("tasks.many")).toHaveLength(150);
  expect(await from("127.0.0.4")("www.test")).toBe("EREFUSED");
});

it("forwards other names, to the container's own DNS= if it has one", async () => {
  const [first, second] = TABLE.clients;
  const own = { ...second, resolvers: [await upstream("192.0.2.2")] };
  const { from, port } = await start({ ...TABLE, clients: [first, own] });
  const socket = createSocket("udp4");
  for (const junk of ["", "\0".repeat(12), "x".repeat(600)]) socket.send(junk, port, "127.0.0.1");
  await once(socket, "message");
  socket.close();
  expect(await from("127.0.0.2")("www.test")).toEqual(["192.0.2.1"]);
  expect(await from("127.0.0.3")("www.test")).toEqual(["192.0.2.2"]);
});

it("sends the name of a stopped container to no other resolver, also not in a search domain", async () => {
  const [first, second] = TABLE.clients.map((client) => ({ ...client, search: ["Test."] }));
  const networks = [
    { ...FRONT, containers: ["web-1"] },
    { ...BACK, containers: ["www", "shop_db_1"] },
    OTHER,
  ];
  const { from } = await start({ ...TABLE, clients: [first, second], networks });
  const [ask, other] = [from(first.address), from(second.address)];
  // The upstream resolver has an address for the first name, and refuses the second.
  expect([await ask("WWW.test"), await ask("shop_db_1.back")]).toEqual(["ENOTFOUND", "ENOTFOUND"]);
  expect(await ask("shop_db_1", "TXT")).toBe("ENOTFOUND");
  expect(await ask("web-1")).toEqual(["10.210.1.2"]);
  expect(await ask("www.example")).toBe("EREFUSED");
  expect(await other("www.test")).toEqual(["192.0.2.1"]);
});

it("reads the last search domains of a resolv.conf", () => {
  const text = "domain old\nsearch lan  fritz.box # home\r\n# search other\n";
  expect(searchDomainsIn(Buffer.from(text))).toEqual(["lan", "fritz.box"]);
  expect(searchDomainsIn(Buffer.from("nameserver ::1\n"))).toEqual([]);
});

it("answers a repeated query from the present names", async () => {
  const { from, responder } = await start();
  const ask = from("127.0.0.2");
  expect([await ask("db"), await ask("db")]).toEqual([["10.210.250.3"], ["10.210.250.3"]]);
  expect(await from("127.0.0.3")("db")).toBe("ENOTFOUND");
  responder.setTable({ ...TABLE, networks: [{ ...BACK, services: [["db", "10.210.250.9"]] }] });
  expect(await ask("db")).toEqual(["10.210.250.9"]);
});

it("forwards 4,096 queries of a container at once, and then still those of others", async () => {
  const responder = new Responder({
    address: "127.0.0.1",
    domain: "flotilla.local",
    forward: [await upstream("192.0.2.1")],
  });
  responder.setTable(TABLE);
  const query = Buffer.from("0007010000010000000000000377777704746573740000010001", "hex");
  const ask = async (source) => rcodeOf(await responder.respond(query, "udp", source));
  const flood = Array.from({ length: 4_100 }, () => ask("127.0.0.2"));
  const other = Array.from({ length: 1_024 }, () => ask("127.0.0.3"));
  expect((await Promise.all(flood)).filter((rcode) => rcode !== NOERROR)).toHaveLength(4);
  expect(new Set(await Promise.all(other))).toEqual(new Set([NOERROR]));
  expect([...responder.refused]).toEqual([["127.0.0.2", 4]]);
  expect(await ask("127.0.0.2")).toBe(NOERROR);
});

it("reads the name servers of a resolv.conf", () => {
  const text =
    "\uFEFFnameserver 10.0.0.1\r\n# nameserver 10.0.0.2\nnameserver\tfd00::1;x\nnameserver x\n";
  expect(nameServersIn(Buffer.concat([Buffer.from(text), Buffer.from("# ü", "latin1")]))).toEqual([
    "10.0.0.1",
    "fd00::1",
  ]);
});

it("asks for the cluster's records at the first query for them, and answers it with them", async () => {
  let requests = 0;
  const records = [["/skydns/local/flotilla/api/a", { host: "192.0.2.9", leased: true }]];
  const { from } = await start(TABLE, (responder) => {
    requests++;
    setImmediate(() => responder.setClusterRecords({ records, revision: 1 }));
  });
  const ask = from(TABLE.clients[0].address);
  await ask("web");
  await ask("www.test");
  expect(requests).toBe(0);
  const answers = await Promise.all([ask("api.flotilla.local"), ask("api.flotilla.local")]);
  expect([answers, requests]).toEqual([[["192.0.2.9"], ["192.0.2.9"]], 1]);
});

it("shows a confined container no service of the cluster", async () => {
  const [open, second] = TABLE.clients;
  const record = { host: "192.0.2.9", port: 5432, text: "url=postgres://app", leased: true };
  const records = [["/skydns/local/flotilla/billing/a", record]];
  const clients = [open, { ...second, outsideOnly: true }];
  const { from } = await start({ ...TABLE, clients }, (responder) =>
    responder.setClusterRecords({ records, revision: 1 }),
  );
  const ask = from(second.address);
  for (const type of ["A", "SRV", "TXT"]) {
    for (const name of ["billing.flotilla.local", "billing.flotilla.internal"]) {
      expect(await from(open.address)(name, type)).toHaveLength(1);
      expect(await ask(name, type)).toBe("ENOTFOUND");
    }
  }
  expect(await ask("*.flotilla.local", "SRV")).toMatch(/^E/);
  expect(await ask("www.test")).toEqual(["192.0.2.1"]);
  expect(await ask("n0")).toEqual(["10.210.1.100"]);
});
