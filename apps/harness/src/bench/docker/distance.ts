import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestHost, type TestNetwork, waitFor } from "@flotilla/test-support";
import { REPOSITORY } from "../../cluster/executables.js";
import { GATEWAY, REGISTRY } from "./registry.js";

/** Installs wirefilter and the proxy, unless the host has them. */
export function installLaptopTools(): void {
  const script = 'command -v wirefilter && command -v caddy || sh "$0" vde2 caddy';
  execFileSync("sh", ["-c", script, join(REPOSITORY, "scripts/apt-install.sh")]);
}

/**
 * Replaces a host's cable with two taps and a delay between them. Some kernels lack netem.
 * It checks the delay against the registry. A network can have one such host.
 */
export async function moveAway(
  host: TestHost,
  network: TestNetwork,
  roundTripMs: number,
): Promise<Disposable> {
  const tap = ["tuntap add far mode tap", "link set far up"];
  ip(
    host,
    "address flush dev eth0",
    "link set eth0 down",
    ...tap,
    // A fixed MAC address keeps the other hosts' ARP caches valid after a reboot.
    "link set far address 02:77:00:00:01:01",
    `address add ${host.ip}/24 dev far`,
    `route add default via ${GATEWAY}`,
  );
  ip(network, ...tap, "link set far master br0");

  // The two ends exchange datagrams. Pipes can block each other in a large transfer, which cuts the link.
  const directory = mkdtempSync(join(tmpdir(), "flotilla-distance-"));
  const hub = join(directory, "hub");
  const programs = [startIn(host, ["vde_switch", "--hub", "--tap", "far", "--sock", hub])];
  function cut(): void {
    for (const { pid } of programs) process.kill(-pid!, "SIGKILL");
    ip(network, "link delete far");
    rmSync(directory, { recursive: true, force: true });
  }
  try {
    await waitFor("the hub to listen", () => existsSync(join(hub, "ctl")));
    const delay = String(roundTripMs / 2);
    programs.push(startIn(network, ["wirefilter", "-v", `${hub}:tap://far`, "-d", delay]));
    await waitFor(`a round trip of ${roundTripMs} ms`, () => {
      const curl = ["curl", "-s", "--noproxy", "*", "-m2", "--write-out", "%{time_connect}"];
      const ms = 1_000 * Number(runIn(host, [...curl, `http://${REGISTRY}`, "-o/dev/null"]));
      return ms >= roundTripMs && ms < 1.2 * roundTripMs;
    });
  } catch (error) {
    cut();
    throw error;
  }
  return { [Symbol.dispose]: cut };
}

type Place = Pick<TestHost, "enter">;

/** Starts a program in a process group of its own. It would exit at the end of its input. */
function startIn({ enter }: Place, argv: readonly string[]): ChildProcess {
  const [command = "", ...args] = [...enter, ...argv];
  return spawn(command, args, { stdio: ["pipe", "ignore", "ignore"], detached: true });
}

function ip(place: Place, ...commands: string[]): void {
  runIn(place, ["ip", "-batch", "-"], commands.join("\n"));
}

function runIn({ enter }: Place, argv: readonly string[], input = ""): string {
  return execFileSync(enter[0]!, [...enter.slice(1), ...argv], { input, encoding: "utf8" });
}
