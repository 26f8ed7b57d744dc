import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { memberOptions } from "../config.js";
import { ignoredFlags } from "../flags/parse.js";
import { UsageError } from "../flags/spec.js";
import { readConfigFile } from "./config-file.js";

let directory: string;
beforeAll(() => {
  directory = mkdtempSync(join(tmpdir(), "flotilla-etcd-config-"));
});
afterAll(() => rmSync(directory, { recursive: true, force: true }));

function read(text: string | Buffer): ReturnType<typeof readConfigFile> {
  const file = join(directory, "etcd.yml");
  writeFileSync(file, text);
  return readConfigFile(file);
}

describe("YAML as etcd reads it", () => {
  test.each([
    ["name: 'it''s' # comment", { name: "it's" }],
    ["name: 1.10\ndata-dir: null\nwal-dir: 'null'", { name: "1.10", "wal-dir": "null" }],
    ["name: >-\n  m1\ndata-dir: |\n  /srv\n", { name: "m1", "data-dir": "/srv" }],
    ["name: &n m1\ndata-dir: *n", { name: "m1", "data-dir": "m1" }],
    ["base: &b {name: m0, cors: x}\nname: m1\n<<: *b", { name: "m1", cors: "x" }],
    ["peer-transport-security: {auto-tls: yes}", { "peer-auto-tls": "true" }],
    ["debug: Off\nname: no", { debug: "false", name: "no" }],
    ["snapshot-count: 10_000", { "snapshot-count": "10000" }],
    ["quota-backend-bytes: 8.589934592e+09", { "quota-backend-bytes": "8589934592" }],
    ["max-txn-ops: 0x100", { "max-txn-ops": "256" }],
    ["grpc-keepalive-timeout: 2e9", { "grpc-keepalive-timeout": "2000ms" }],
    ["cipher-suites: [\nA, # first\nB,\n]\nname: m1", { "cipher-suites": "A,B", name: "m1" }],
    ["initial-cluster: 'a=x,\nb=y'", { "initial-cluster": "a=x, b=y" }],
    ["Name: !!str m1", { name: "m1" }],
    ["---\nname: m1\n---\nname: [", { name: "m1" }],
    ['{\n\t"name": "m1",\n\t"debug": true\n}', { name: "m1", debug: "true" }],
    ["\ufeffname: m1\r\ndebug: true\r\n", { name: "m1", debug: "true" }],
    ["name: m1\rdebug: true\r", { name: "m1", debug: "true" }],
    ["# nothing\n", {}],
    ["---\n", {}],
  ])("%j", async (text, flags) => {
    expect((await read(text)).flags).toEqual(flags);
  });

  test("initial-cluster may be folded and end in a comma", async () => {
    const text = "name: a\ninitial-cluster: >\n  a=http://h:1,\n  b=http://h:2,\n";
    const { initialCluster } = memberOptions((await read(text)).flags);
    expect(initialCluster).toEqual({ a: ["http://h:1"], b: ["http://h:2"] });
  });
});

describe("a configuration file", () => {
  test("has the flags' names, TLS in maps, and durations in nanoseconds", async () => {
    const text = `
name: a
wal-dir:
max-txn-ops: 5
cipher-suites: [ A, B ]
log-outputs: [stderr]
grpc-keepalive-timeout: 5000000000
client-transport-security:
  cert-file: c
  client-cert-auth: true
  allowed-hostname: h
peer-transport-security:
  cert-file: p
  allowed-cn: n
`;
    expect((await read(text)).flags).toEqual({
      name: "a",
      "max-txn-ops": "5",
      "cipher-suites": "A,B",
      "log-outputs": "stderr",
      "grpc-keepalive-timeout": "5000ms",
      "cert-file": "c",
      "client-cert-auth": "true",
      "client-cert-allowed-hostname": "h",
      "peer-cert-file": "p",
      "peer-cert-allowed-cn": "n",
    });
  });

  test("may be JSON", async () => {
    const text = '{"name":"a","max-txn-ops":5,"debug":false,"log-outputs":["stdout"],"cors":null}';
    const flags = { name: "a", "max-txn-ops": "5", debug: "false", "log-outputs": "stdout" };
    expect(await read(text)).toEqual({ flags, passedOver: [], repeated: [] });
  });

  test("reports unknown and repeated keys", async () => {
    const text =
      "name: a\nconstructor: {x: 1}\nversion: 3.4\npeer-transport-security:\n  ca-file: c\nname: b";
    expect(await read(text)).toEqual({
      flags: { name: "b" },
      passedOver: ["constructor", "version", "peer-transport-security.ca-file"],
      repeated: ["name"],
    });
  });

  test("may ask for tuning that has no effect, which is reported", async () => {
    const text = "socket-options: {reuse-port: true}\npre-vote: false\nenable-grpc-gateway: true";
    const { flags } = await read(text);
    expect(Object.keys(ignoredFlags(flags))).toEqual(["socket-reuse-port", "pre-vote"]);
  });

  test.each([
    ["a wrong type", "max-txn-ops: many", "expected an integer"],
    ["a fraction", "max-txn-ops: 1.5", "expected an integer"],
    ["a missing feature", "discovery-proxy: x", "-discovery-proxy=x is not supported"],
    ["a map as a value", "name: {a: b}", '"name" must be a single value'],
    ["a list that contains itself", "cors: &a [*a]", '"cors" must be a single value'],
    ["a value as a section", "socket-options: 1", "must be a map"],
    ["a tab", "socket-options:\n\treuse-port: true", "line 2: "],
    ["an open list", "name: a\ncors: [b", "line 2: "],
    ["open JSON", "{", "line 1: "],
    ["plain text", "ETCD_NAME=a", "expected settings"],
    ["deep JSON", `{"name":${"[".repeat(100_000)}`, "limit of 32 levels"],
    ["deep YAML", "- ".repeat(100_000), "limit of 32 levels"],
    ["a huge file", "#".repeat(2 ** 20 + 1), "larger than 1 MiB"],
  ])("%s is refused with the file", async (_, text, message) => {
    const error = await read(text).catch((reason) => reason);
    expect(error).toBeInstanceOf(UsageError);
    expect(error.message).toMatch(/etcd\.yml: /);
    expect(error.message).toContain(message);
  });
});
