// `flotillad check` on a single machine whose firewall ends in reject rules, as in Oracle Cloud's images.
import { spawnSync } from "node:child_process";
import { readdirSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import {
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "./cluster.js";

const has = (program: string) => spawnSync("sh", ["-c", `command -v ${program}`]).status === 0;
const canRun = canRunNetworkCluster && has("iptables") && has("caddy");
if (!canRun) console.warn("skipped: needs iptables and caddy");

const FIREWALL = `iptables -A INPUT -m state --state RELATED,ESTABLISHED -j ACCEPT
iptables -A INPUT -i lo -j ACCEPT
for chain in INPUT FORWARD; do iptables -A $chain -j REJECT --reject-with icmp-host-prohibited; done`;

describe.runIf(canRun)("the host check on one machine", { timeout: 300_000 }, () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;

  async function succeeds(machine: NetworkMachine, ...command: string[]) {
    expect(await machine.exec(...command)).toMatchObject({ code: 0, stderr: "" });
  }

  beforeAll(async () => {
    const prepare = (machine: NetworkMachine) => succeeds(machine, "sh", "-ec", FIREWALL);
    cluster = await startNetworkCluster({ machines: 1, prepare });
    [n1] = cluster.machines;
  }, 300_000);

  afterAll(() => cluster?.[Symbol.asyncDispose](), 300_000);

  it("passes a firewall that ends in reject rules, and leaves nothing behind", async () => {
    const { stdout, code } = await n1.flotillad("check", `--data-dir=${n1.data}`);
    expect(stdout).toMatch(
      /^ok +a container can look up names\nok +a container can reach another\nok +Caddy can reach a container$/m,
    );
    expect(code, stdout).toBe(0);
    expect((await n1.exec("ip", "link")).stdout).not.toContain("flotillav");
    expect((await n1.exec("ps", "-eo", "args")).stdout).not.toMatch(/caddy|Socket/);
    expect(readdirSync(n1.data).filter((name) => name.startsWith("check-"))).toEqual([]);
  });

  it("finds rules that cut containers off from each other, and only from unprivileged programs", async () => {
    const table = `table inet own {
      chain between { type filter hook forward priority 5; ip daddr 172.16.0.0/12 reject; }
      chain out { type filter hook output priority 5; meta skuid != 0 reject; }
    }`;
    await succeeds(n1, "nft", table);
    onTestFinished(() => succeeds(n1, "nft", "delete table inet own"));
    const { stdout, code } = await n1.flotillad("check", `--data-dir=${n1.data}`);
    expect(stdout).toMatch(/^error +a container cannot reach another\n +hint: accept forwarding/m);
    expect(stdout).toMatch(/^error +Caddy cannot reach a container\n +hint: accept output/m);
    expect(code).toBe(1);
  });
});
