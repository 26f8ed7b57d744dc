import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { describe, expect, it, onTestFinished } from "vitest";
import { NodeError } from "../errors.js";
import { loadConfig, unknownVariables } from "./load-config.js";

function configFile(content: string): string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-config-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  const path = join(directory, "flotilla.json");
  writeFileSync(path, content);
  return path;
}

function refusal(sources: Parameters<typeof loadConfig>[0]): NodeError {
  try {
    loadConfig(sources);
  } catch (error) {
    if (NodeError.is(error)) return error;
    throw error;
  }
  throw new Error("it was accepted");
}

describe("loadConfig", () => {
  it("takes flags before environment before file before defaults", () => {
    const file = configFile('{"name": "file", "domain": "file.example", "machine-ttl": 9}');
    const config = loadConfig({
      flags: { name: "flag" },
      environment: { FLOTILLA_NAME: "environment", FLOTILLA_DOMAIN: "environment.example" },
      file,
    });
    expect(config.name).toBe("flag");
    expect(config.domain).toBe("environment.example");
    expect(config["machine-ttl"]).toBe(9);
    expect(config["cluster-id"]).toBe("flotilla");
  });

  it("reads lists and pairs", () => {
    const config = loadConfig({
      flags: {
        "initial-cluster": "a=http://10.0.0.1:2380,b=http://10.0.0.2:2380,a=http://10.0.0.3:2380",
        metadata: "region=eu, disk=ssd",
      },
      environment: {},
    });
    expect(config["initial-cluster"]).toEqual({
      a: ["http://10.0.0.1:2380", "http://10.0.0.3:2380"],
      b: ["http://10.0.0.2:2380"],
    });
    expect(config.metadata).toEqual({ region: "eu", disk: "ssd" });
  });

  it.each([
    ["cluster-id", "a cluster!"],
    ["cluster-id", ""],
    ["listen-api", "nowhere"],
    ["initial-cluster", "a=10.0.0.1:2380"],
    ["metadata", "a=b=c"],
    ["store", "http://10.0.0.1:2379"],
    ["machine-ttl", "1"],
    ["machine-ttl", "soon"],
    ["public-ip", "localhost"],
    ["log-level", "loud"],
  ])("refuses --%s=%s, naming the flag and giving a hint", (name, value) => {
    const error = refusal({ flags: { [name]: value }, environment: {} });
    expect(error.code).toBe("bad-option");
    expect(error.message).toContain(`--${name}: "${value}"`);
    expect(error.hint).toContain(name);
  });

  it("names the variable or the file that is wrong", () => {
    const environment = { FLOTILLA_CLUSTER_ID: "?" };
    expect(refusal({ flags: {}, environment }).message).toMatch(/^FLOTILLA_CLUSTER_ID: "\?"/);
    const pairs = { FLOTILLA_METADATA: "a=1,b" };
    expect(refusal({ flags: {}, environment: pairs }).message).toMatch(
      /^FLOTILLA_METADATA: "b" must be/,
    );
    const file = configFile('{"cluster-id": "?"}');
    expect(refusal({ flags: {}, environment: {}, file }).message).toMatch(`${file}: cluster-id`);
    const unknown = configFile('{"colour": "red"}');
    expect(refusal({ flags: {}, environment: {}, file: unknown }).message).toContain('"colour"');
    const torn = configFile("{");
    expect(refusal({ flags: {}, environment: {}, file: torn }).message).toContain(torn);
  });

  it("distinguishes a misspelt variable from other programs' variables", () => {
    const environment = {
      FLOTILLA_LISTN_API: "10.0.0.1:49153",
      FLOTILLA_LISTEN_API: "10.0.0.1:49153",
      FLOTILLA_ENDPOINT: "https://10.0.0.1:49153",
      HOME: "/root",
    };
    expect(unknownVariables(environment)).toEqual(["FLOTILLA_LISTN_API"]);
  });
});

it("gives an external etcd time for an election, unless the TTL is set", () => {
  const ttl = (flags) => loadConfig({ flags, environment: {} })["machine-ttl"];
  const store = "etcd://127.0.0.1:2379";
  expect([ttl({}), ttl({ store }), ttl({ store, "machine-ttl": "3" })]).toEqual([3, 10, 3]);
});

it("lets the TTL grow unless it is set", () => {
  const max = (sources) =>
    loadConfig({ flags: {}, environment: {}, ...sources })["machine-ttl-max"];
  expect(max({})).toBe(48);
  expect(max({ flags: { store: "etcd://127.0.0.1:2379" } })).toBe(48);
  expect(max({ flags: { "machine-ttl": "3" } })).toBe(3);
  expect(max({ environment: { FLOTILLA_MACHINE_TTL: "7" } })).toBe(7);
  expect(max({ defaults: { "machine-ttl": "8" } })).toBe(8);
  expect(max({ flags: { "machine-ttl": "5", "machine-ttl-max": "20" } })).toBe(20);
});
