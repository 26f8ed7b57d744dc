import { createSocket } from "node:dgram";
import { once } from "node:events";
import {
  type Answer,
  type DecodedPacket,
  decode,
  encode,
  type Packet,
  type RecordType,
  TRUNCATED_RESPONSE,
} from "dns-packet";
import { describe, expect, it, onTestFinished } from "vitest";
import { Forwarder } from "../src/dns/forwarder.js";
import { listen } from "../src/dns/listen.js";
import { NOTIMP, NXDOMAIN, REFUSED, SERVFAIL } from "../src/dns/rcode.js";
import { serveConnection } from "../src/dns/tcp-connection.js";
import { type DnsServerOptions, startDnsServer } from "../src/index.js";
import { MemoryStore } from "../src/testing/index.js";

const RECORDS = {
  "web/a": { host: "10.0.0.1", port: 80 },
  "web/six": { host: "fd00::1", port: 80 },
  "eu/api/a": { host: "10.0.0.2", port: 53, protocol: "udp" },
  "old/x": { host: "a.web.flotilla.local", port: 80 },
  "new/x": { host: "a.web.flotilla.internal.", port: 80 },
  "db/x": { host: "sql.provider.test", port: 5432 },
  "primary/x": { host: "db.flotilla.local" },
};

const query = (name: string, type: RecordType = "A") =>
  encode({ type: "query", id: 7, flags: 0x100, questions: [{ name, type }] });

async function serve(options: DnsServerOptions = {}) {
  const store = new MemoryStore();
  for (const [path, record] of Object.entries(RECORDS)) {
    await store.put(`/skydns/local/flotilla/${path}`, JSON.stringify(record));
  }
  const dns = await startDnsServer(store, options);
  onTestFinished(() => dns.close());
  return async (name: string, type?: RecordType) => {
    const socket = createSocket("udp4");
    onTestFinished(() => void socket.close());
    socket.send(query(name, type), dns.port, dns.host);
    const [response] = await once(socket, "message");
    return decode(response) as DecodedPacket & { rcode: string };
  };
}

/** A resolver on loopback. It stays silent if `respond` returns undefined. */
async function upstream(
  respond: (name: string, transport: string) => Packet | undefined,
  delayMs = 0,
) {
  const { udp, tcp, port } = await listen("127.0.0.1", 0);
  onTestFinished(() => {
    udp.close();
    tcp.close();
  });
  const asked: string[] = [];
  const handle = (message: Buffer, transport: string) => {
    const { id, questions = [] } = decode(message);
    asked.push(questions[0]!.name);
    const packet = respond(questions[0]!.name, transport);
    return packet && encode({ type: "response", id, questions, ...packet });
  };
  udp.on("message", (message, from) => {
    const response = handle(message, "udp");
    if (response) setTimeout(() => udp.send(response, from.port, from.address), delayMs);
  });
  tcp.on("connection", (socket) =>
    serveConnection(socket, 60_000, async (message) => handle(message, "tcp")),
  );
  return { address: `127.0.0.1:${port}`, asked };
}

const found = (name: string, data = "192.0.2.1"): Packet => ({
  answers: [{ type: "A", name, ttl: 60, data }],
});
const lines = (records: readonly Answer[] = []) =>
  records.map((each) => `${each.name} ${each.type} ${"data" in each ? each.data : ""}`);

describe("flotilla.internal", () => {
  it.each(["flotilla.internal", "flotilla.local"])(
    "%s answers in its own names",
    async (domain) => {
      const ask = await serve();
      expect(lines((await ask(`web.${domain}`)).answers)).toEqual([`web.${domain} A 10.0.0.1`]);
      for (const name of ["a.web", "old", "new"]) {
        const srv = await ask(`${name}.${domain}`, "SRV");
        expect(srv.answers).toMatchObject([{ data: { target: `a.web.${domain}` } }]);
        expect(lines(srv.additionals)).toEqual([`a.web.${domain} A 10.0.0.1`]);
      }
      for (const name of ["old", "new"]) {
        expect(lines((await ask(`${name}.${domain}`)).answers)).toEqual([
          `${name}.${domain} CNAME a.web.${domain}`,
          `a.web.${domain} A 10.0.0.1`,
        ]);
      }
      expect(await ask(`none.${domain}`)).toMatchObject({
        rcode: "NXDOMAIN",
        authorities: [{ type: "SOA", name: domain }],
      });
      expect(lines((await ask(domain, "NS")).answers)).toEqual([`${domain} NS ns.dns.${domain}`]);
    },
  );

  it("is not served if a custom domain is set", async () => {
    const ask = await serve({ domain: "cluster.test" });
    expect((await ask("web.flotilla.internal")).rcode).toBe("REFUSED");
  });
});

describe("names with children (RFC 8020)", () => {
  it("no ancestor of an existing name is NXDOMAIN", async () => {
    const { address } = await upstream(() => ({ flags: NXDOMAIN }));
    const ask = await serve({ forward: [address] });
    const existing: [string, RecordType][] = [
      ["_web._tcp.flotilla.internal", "SRV"],
      ["_api._udp.eu.flotilla.local", "SRV"],
      ["ns.dns.flotilla.internal", "A"],
      ["1.0.0.10.in-addr.arpa", "PTR"],
      [`1.${"0.".repeat(29)}d.f.ip6.arpa`, "PTR"],
    ];
    for (const [name, type] of existing) {
      expect((await ask(name, type)).answers, name).not.toEqual([]);
      const labels = name.split(".");
      for (const ancestor of labels.map((_, i) => labels.slice(i).join("."))) {
        expect(await ask(ancestor, "MX"), ancestor).toMatchObject({
          rcode: "NOERROR",
          answers: [],
        });
      }
    }
    const absent = ["_tcp.none.flotilla.internal", "dns.web.flotilla.local", "9.10.in-addr.arpa"];
    for (const name of [...absent, "other.internal"]) {
      expect((await ask(name)).rcode, name).toBe("NXDOMAIN");
    }
  });
});

describe("forwarding", () => {
  it("sets RA on own and forwarded answers, but not without resolvers", async () => {
    const { address } = await upstream((name) => found(name));
    const ask = await serve({ forward: [address] });
    for (const name of ["web.flotilla.local", "none.flotilla.local", "site.test"]) {
      expect(await ask(name), name).toMatchObject({ id: 7, flag_ra: true });
    }
    expect((await (await serve())("web.flotilla.local")).flag_ra).toBe(false);
  });

  it("serves private addresses only", () => {
    const forwarder = new Forwarder(["127.0.0.1"]);
    const clients = ["10.1.2.3", "::ffff:192.168.0.9", "203.0.113.5", "2001:db8::1"];
    expect(clients.map((client) => forwarder.serves(client))).toEqual([true, true, false, false]);
  });

  it.each([SERVFAIL, NOTIMP, REFUSED])("asks the next resolver after code %i", async (flags) => {
    const first = await upstream(() => ({ flags }));
    const second = await upstream((name) => found(name));
    const ask = await serve({ forward: [first.address, second.address] });
    expect(lines((await ask("site.test")).answers)).toEqual(["site.test A 192.0.2.1"]);
  });

  it("takes NXDOMAIN as final, and prefers SERVFAIL to a refusal", async () => {
    const first = await upstream((name) => ({ flags: name === "no.test" ? NXDOMAIN : SERVFAIL }));
    const second = await upstream(() => ({ flags: REFUSED }));
    const ask = await serve({ forward: [first.address, second.address] });
    expect((await ask("no.test")).rcode).toBe("NXDOMAIN");
    expect((await ask("broken.test")).rcode).toBe("SERVFAIL");
    expect(second.asked).toEqual(["broken.test"]);
  });

  it("asks a silent resolver last for 30 s", async () => {
    const first = await upstream((name) => (name === "1.test" ? undefined : found(name)));
    const second = await upstream((name) => found(name));
    let nowMs = 0;
    const forwarder = new Forwarder([first.address, second.address], () => nowMs);
    await forwarder.ask(query("1.test"), "udp");
    nowMs = 29_999;
    await forwarder.ask(query("2.test"), "udp");
    nowMs = 30_000;
    await forwarder.ask(query("3.test"), "udp");
    expect(first.asked).toEqual(["1.test", "3.test"]);
    expect(second.asked).toEqual(["1.test", "2.test"]);
  });

  it("takes a slow resolver's answer although it has asked the next", async () => {
    const slow = await upstream((name) => found(name), 2_100);
    const silent = await upstream(() => undefined);
    const ask = await serve({ forward: [slow.address, silent.address] });
    expect(lines((await ask("site.test")).answers)).toEqual(["site.test A 192.0.2.1"]);
  });

  it("ignores a response to another question", async () => {
    const questions = [{ name: "other.test", type: "A" } as const];
    const wrong = await upstream((name) => ({ ...found(name, "192.0.2.66"), questions }));
    const right = await upstream((name) => found(name));
    const ask = await serve({ forward: [wrong.address, right.address] });
    expect(lines((await ask("site.test")).answers)).toEqual(["site.test A 192.0.2.1"]);
  });

  it("adds the addresses of an alias that leaves the domain", async () => {
    const { address, asked } = await upstream((name) => found(name));
    const ask = await serve({ forward: [address] });
    expect(lines((await ask("primary.flotilla.internal")).answers)).toEqual([
      "primary.flotilla.internal CNAME db.flotilla.internal",
      "db.flotilla.internal CNAME sql.provider.test",
      "sql.provider.test A 192.0.2.1",
    ]);
    expect((await ask("db.flotilla.internal", "CNAME")).answers).toHaveLength(1);
    expect((await ask("old.flotilla.internal", "AAAA")).answers).toHaveLength(1);
    expect(asked).toEqual(["sql.provider.test"]);
  });

  it("looks the alias up again over TCP if the response is truncated", async () => {
    const { address } = await upstream((name, transport) =>
      transport === "udp" ? { flags: TRUNCATED_RESPONSE } : found(name, "192.0.2.9"),
    );
    const ask = await serve({ forward: [address] });
    expect(lines((await ask("db.flotilla.local")).answers)[1]).toBe(
      "sql.provider.test A 192.0.2.9",
    );
  });

  it.each([
    [NXDOMAIN, "NXDOMAIN", 1],
    [SERVFAIL, "SERVFAIL", 0],
    [REFUSED, "NOERROR", 1],
  ])("answers code %i for an alias's target with %s", async (flags, rcode, aliases) => {
    const { address } = await upstream(() => ({ flags }));
    const reply = await (await serve({ forward: [address] }))("db.flotilla.local");
    expect([reply.rcode, reply.answers?.length]).toEqual([rcode, aliases]);
  });
});
