import { execFileSync } from "node:child_process";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { canCreateNetworks, TestNetwork } from "@flotilla/test-support";
import { describe, expect, onTestFinished, test } from "vitest";
import { createLocalProvider } from "../../src/local/index.js";
import { describeProviderContract } from "../provider-contract.js";

const skip = !canCreateNetworks();
const path = process.env["PATH"] ?? "";
const tags = { cluster: "one", pool: "web", request: "first" };

/** The bridge is made in a namespace, never on the host. */
async function setUp() {
  const network = await TestNetwork.create();
  const directory = mkdtempSync(join(tmpdir(), "flotilla-local-"));
  onTestFinished(async () => {
    await network[Symbol.asyncDispose]();
    rmSync(directory, { recursive: true, force: true });
  });
  const { enter } = await network.addHost("host");
  const connect = (settings = {}) =>
    createLocalProvider({
      settings: { directory, ...settings },
      flotillad: ["true"],
      path,
      commandPrefix: enter,
    });
  const links = () => execFileSync(enter[0], [...enter.slice(1), "ip", "-o", "link"]).toString();
  return { connect, directory, links };
}

describeProviderContract("local", setUp, { skip });

describe.skipIf(skip)("the local provider", () => {
  test("reports a server that has lost power, and leaves nothing behind", async () => {
    const { connect, directory, links } = await setUp();
    const provider = connect();
    const server = await provider.create({ name: "web-1", tags, userData: "#cloud-config\n" });
    onTestFinished(() => provider.delete(server));
    await expect.poll(links).toMatch(/flp-\w+-2@.* master flp-/);
    writeFileSync(join(directory, server.id, "power"), "\n");
    await expect.poll(() => provider.list(tags)).toMatchObject([{ state: "stopped" }]);
    expect(readFileSync(join(directory, server.id, "console.log"), "utf8")).toBe("");
    await provider.delete(server);
    expect(readdirSync(directory)).toEqual([]);
    expect(links()).not.toContain("flp-");
  });

  test("refuses a subnet that the host already routes", async () => {
    const { connect } = await setUp();
    await expect(connect({ subnet: "10.77.0.0/24" }).check()).rejects.toThrow(/overlaps the route/);
  });

  test("does not take a missing directory for an empty one", async () => {
    const { connect, directory } = await setUp();
    const listing = connect({ directory: join(directory, "elsewhere") }).list(tags);
    await expect(listing).rejects.toThrow(/does not exist on this host/);
  });
});

test.each([
  [{ flavor: "small" }, /no setting flavor/],
  [{ directory: "relative" }, /absolute/],
  [{ directory: "/run/pool" }, /cannot be in \/run/],
  [{ subnet: "8.8.8.0/24" }, /private/],
  [{ subnet: "10.300.0.0/24" }, /private/],
  [{ cpus: "0" }, /positive/],
  [{ memory: "lots" }, /size/],
  [{ memory: ["1G"] }, /one value/],
  [{ daemonOptions: ["--dev"] }, /NAME=VALUE/],
])("the local provider refuses the settings %j", (settings, message) => {
  expect(() => createLocalProvider({ settings, flotillad: [], path })).toThrow(message);
});
