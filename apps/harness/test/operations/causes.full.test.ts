import { existsSync, readdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { waitFor } from "@flotilla/test-support";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { canRunIngress } from "../ingress/pebble.js";
import {
  BUSYBOX,
  canRunNetworkCluster,
  type NetworkCluster,
  type NetworkMachine,
  startNetworkCluster,
} from "../network/cluster.js";
import { attachmentOf, containerFile, enterOf } from "../network/containers.js";
import { journalOf } from "../observe.js";
import { run } from "../run.js";
import { canLimitMemory, limitMemory, MEMORY_PEAK } from "../soak/memory.js";
import { doctorClears, doctorNames } from "./support.js";

const FAKETIME = readdirSync("/usr/lib")
  .map((folder) => `/usr/lib/${folder}/faketime/libfaketimeMT.so.1`)
  .find(existsSync);
const SLOWLY = { timeoutMs: 180_000, intervalMs: 500 };

describe.runIf(canRunNetworkCluster)("doctor names the cause", { timeout: 400_000 }, () => {
  let cluster: NetworkCluster;
  let n1: NetworkMachine;
  let n2: NetworkMachine;
  let n3: NetworkMachine;
  let addresses: string[];

  const start = (name, content) => n1.api.put(name, { content, desired: "launched" });
  const setClock = (offset) => writeFileSync(join(cluster.root, "clock"), offset);

  async function onSwitch(rules: string): Promise<void> {
    const [command, ...args] = [...cluster.network.enter, "nft", rules];
    expect(await run(command, args)).toMatchObject({ code: 0 });
  }

  /** Fetches 300 kB from the container on n2, and returns curl's exit code. */
  async function download(from: readonly string[], seconds = 30): Promise<number> {
    const curl = ["curl", "-fsSo", "/dev/null", "--noproxy", "*", "-m", `${seconds}`];
    return (await n1.exec(...from, ...curl, `http://${addresses[1]}/big`)).code;
  }

  beforeAll(async () => {
    cluster = await startNetworkCluster({
      prepare({ name, env, home }) {
        if (name !== "n3" || FAKETIME === undefined) return;
        writeFileSync(join(home, "../clock"), "+0");
        Object.assign(env, {
          LD_PRELOAD: FAKETIME,
          FAKETIME_TIMESTAMP_FILE: join(home, "../clock"),
          FAKETIME_CACHE_DURATION: "1",
          FAKETIME_DONT_FAKE_MONOTONIC: "1",
        });
      },
    });
    [n1, n2, n3] = cluster.machines;
    await cluster.loadBusybox();
    await start("a.container", containerFile(n1));
    await start("b.container", containerFile(n2));
    addresses = [(await attachmentOf(n1, "a")).address, (await attachmentOf(n1, "b")).address];
    await n1.ok("exec", "b.service", "sh", "-c", "head -c 300000 /dev/zero >/www/big");
    await n1.api.setAvailability(n3.id, { availability: "cordoned" });
  }, 600_000);
  afterAll(() => cluster?.[Symbol.asyncDispose](), 120_000);

  it("of a path that drops large packets, which running containers then avoid", async () => {
    const container = enterOf(n1, addresses[0]);
    const paths = async () => (await n1.api.doctor()).findings.filter((f) => /mtu/.test(f.code));
    // Unlike a wire, a veth carries several segments as one packet, which the switch would drop.
    for (const one of cluster.machines)
      await one.exec("ip", "link", "set", "eth0", "gso_max_segs", "1");
    await onSwitch(`table bridge path { chain forward {
      type filter hook forward priority 0; ip protocol udp meta length > 1400 drop; }; }`);
    expect(await download(container, 2)).toBe(28);
    await waitFor("all to notice", async () => (await paths()).length === 3, SLOWLY);
    const [root, ...others] = await paths();
    expect(others.map(({ cause }) => cause)).not.toContain(undefined);
    const mtu = Number(/--network-mtu=(\d+)/.exec(root.hint)[1]);
    expect(mtu).toBeGreaterThan(1_300);
    // A machine has a finding after its first limited path, and may measure the other one 30 s later.
    await waitFor("a download", async () => (await download(container, 5)) === 0, SLOWLY);
    expect(await download([])).toBe(0);

    await n2.restartDaemon("SIGUSR2", `--network-mtu=${mtu}`);
    const link = async () => (await n2.exec("sh", "-c", "ip link | grep flotilla-")).stdout;
    await waitFor("the option to apply", async () => (await link()).includes(`mtu ${mtu} `));
    expect(await download(container)).toBe(0);

    await onSwitch("delete table bridge path");
    await waitFor("the limits to go", async () => (await paths()).length === 0, SLOWLY);
    expect((await n1.exec("ip", "route")).stdout).not.toContain("mtu");
  });

  it.runIf(canRunIngress)("of a route whose container waits for its database", async () => {
    const file = (command) => `[Container]\nImage=${BUSYBOX}\nExec=${command}\nStopSignal=KILL\n`;
    await n1.api.put("db.container", { content: file("sleep 100000"), desired: "inactive" });
    const keys = "[X-Flotilla]\nWaitFor=db.service started\nIngress=shop.test 8080 tls=off\n";
    await start("web.container", file("httpd -f -p 8080") + keys);
    await doctorNames(n1.api, "unit-waiting");
    await doctorClears(n1.api, "ingress-proxy-down");
    expect((await n1.flotilla("doctor")).stdout.split("\n").slice(0, 4)).toEqual([
      "error: web.service: has not started: it waits for db.service to start",
      "  hint: db.service is not started: flotilla start db.service",
      "    warning: web.service: shop.test has no healthy backend",
      "      hint: see flotilla status web.service",
    ]);
    await n1.ok("start", "db.service");
    await doctorClears(n1.api, "unit-waiting", "ingress-no-backend");
    await n1.ok("destroy", "web.service", "db.service");
  });

  it.runIf(canLimitMemory)("of a memory peak, which kills only its own workers", async () => {
    const pids = async () => [await n1.pidsOf("b.service", 1), n2.daemon.running];
    const before = await pids();
    {
      using _ = limitMemory(n2, 2 ** 30);
      // The daemon counts the kills in its new group from this check on.
      await n1.api.doctor();
      await start(
        "peak.container",
        containerFile(n2).replace(/Exec=.*/, `Exec=sh -c "${MEMORY_PEAK}"`),
      );
      await waitFor("the peak", async () => {
        return !n2.daemon.running || /^peak$/m.test(await journalOf(n1.api, "peak"));
      });
      expect(n2.daemon.running).toBe(true);
      await doctorNames(n1.api, "out-of-memory", "n2");
      await n1.ok("destroy", "peak.service");
    }
    expect(await pids()).toEqual(before);
  });

  it("of a silent tunnel: a firewall only if the machine is on", async () => {
    // The other tunnels stay open, because a machine takes a moment to notice that one works again.
    await onSwitch(`table bridge path { chain forward {
      type filter hook forward priority 0; ip daddr ${n2.ip} ip protocol udp drop; }; }`);
    expect((await doctorNames(n1.api, "network-unreachable", "n1")).hint).toContain("UDP port");
    await n2.powerOff();
    await onSwitch("delete table bridge path");
    const { stdout } = await n1.flotilla("doctor");
    expect(stdout).toMatch(/^warning: n2: (this store member does not answer|is down)/);
    expect(stdout).toMatch(/\n {4}error: n1: containers here cannot reach those on n2/);
    expect(stdout).not.toContain("UDP");
    await n2.powerOn();
    await n2.printed(/node is up/);
  });

  it.runIf(FAKETIME)("of a machine whose clock is months ahead, whichever is asked", async () => {
    const namesClock = ({ api }: NetworkMachine) =>
      waitFor("doctor to name the clock", async () => {
        const roots = (await api.doctor()).findings.filter(
          ({ cause, code }) =>
            cause === undefined && !/^(cgroups-missing|out-of-memory)$/.test(code),
        );
        expect(roots.map(({ where, what }) => `${where}: ${what}`)).toEqual([
          "n3: its clock is 400 days ahead",
        ]);
        return true;
      });
    setClock("+400d");
    await namesClock(n1);
    await namesClock(n3);
    await n3.endDaemon("SIGKILL");
    n3.start();
    await waitFor("its lease to end", async () => (await n1.api.machines()).length === 2, SLOWLY);
    await namesClock(n1);
    setClock("+0");
    await n3.printed(/node is up/);
    await doctorClears(n1.api, "clock-skew", "machine-unreachable", "store-member-down");
  });
});
