// A server with one engine and a neighbour on each of two interfaces, on a network without an uplink.
import { execFileSync } from "node:child_process";
import { chmodSync, cpSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { PATIENCE, TestNetwork } from "@flotilla/test-support";
import { Machine } from "../../../src/bench/docker/machine.js";
import { DOCKER, flotilla, type Side } from "../../../src/bench/docker/sides.js";
import { REPOSITORY } from "../../../src/cluster/executables.js";
import { onAll, PRIVATE, PROBE, PROJECT, PUBLIC } from "./plan.js";

export const FLOTILLA = flotilla({ name: "Flotilla", root: REPOSITORY, node: process.execPath });
export const SCRIPT = join(import.meta.dirname, "probe.pl");
/** A target that stays silent for this long is out of reach. */
export const WAIT_SECONDS = String(3 * PATIENCE);

/** Writes the contexts of an image with this computer's Perl, and of a build that probes. */
function writeProject(directory: string): void {
  const output = (...argv: string[]) => execFileSync(argv[0], argv.slice(1), { encoding: "utf8" });
  const libraries = output("ldd", "/usr/bin/perl").match(/\/\S+/g);
  const modules = output("perl", "-le", "print for grep /perl-base/, @INC").trim();
  const root = join(directory, "probe/root");
  for (const path of ["/usr/bin/perl", modules, ...libraries]) {
    mkdirSync(dirname(join(root, path)), { recursive: true });
    output("cp", "-RL", path, join(root, path));
  }
  cpSync(SCRIPT, join(root, "probe.pl"));
  mkdirSync(join(root, "bin"), { recursive: true });
  cpSync("/bin/busybox", join(root, "bin/sh"));
  writeFileSync(join(directory, "probe/Dockerfile"), "FROM scratch\nCOPY root /\n");

  mkdirSync(join(directory, "targets"));
  mkdirSync(join(directory, "build"));
  const steps = [
    "FROM localhost/probe",
    "COPY targets /",
    `RUN ${PROBE.join(" ")} ask ${WAIT_SECONDS} /targets >>/answers`,
  ];
  writeFileSync(join(directory, "build/Dockerfile"), steps.join("\n"));
  writeFileSync(join(directory, "compose.yaml"), JSON.stringify(PROJECT));
}

/** Gives the server its second interface. Each neighbour sends all that it can through the server. */
async function wire(server: Machine, outer: Machine, inner: Machine): Promise<void> {
  const [, , innerPid] = inner.host.enter;
  const [command, ...enter] = server.host.enter;
  const cable = ["link", "add", "name", "eth1", "type", "veth", "peer", "name", "eth1"];
  execFileSync(command, [...enter, "ip", ...cable, "netns", innerPid]);
  const sh = (machine: Machine, script: string) => machine.run(["sh", "-ec", script]);
  await sh(
    server,
    `echo 0 >/proc/sys/net/ipv4/ip_forward
    ip address add ${PUBLIC.ipv6}/64 dev eth0 nodad
    ip address add 2001:db8:50::1/64 dev eth1 nodad
    ip address add ${PRIVATE.server}/24 dev eth1
    ip link set eth1 up`,
  );
  const throughServer = (link: string, gateway: string) =>
    `ip route replace default via ${gateway}
    echo 1 >/proc/sys/net/ipv4/conf/${link}/route_localnet
    ip address delete 127.0.0.1/8 dev lo`;
  await sh(
    outer,
    `ip address add 2001:db8::2/64 dev eth0 nodad
    ${throughServer("eth0", PUBLIC.server)}`,
  );
  await sh(
    inner,
    `ip link delete eth0
    ip address add ${PRIVATE.neighbour}/24 dev eth1
    ip address add 2001:db8:50::2/64 dev eth1 nodad
    ip link set eth1 up
    ip route add default via 2001:db8:50::1
    ${throughServer("eth1", PRIVATE.server)}`,
  );
}

/** Starts the engine, and gives it the image `localhost/probe`. The project is in `directory`. */
export async function startSite(side: Side) {
  await using stack = new AsyncDisposableStack();
  const directory = mkdtempSync(join(tmpdir(), "flotilla-reach-"));
  stack.defer(() => rmSync(directory, { recursive: true, force: true, maxRetries: 10 }));
  chmodSync(directory, 0o755);
  writeProject(directory);

  const network = stack.use(await TestNetwork.create());
  // No name server listens at the gateway. Without a rate limit, each lookup learns that at once.
  const [command, ...enter] = network.enter;
  execFileSync(command, [...enter, "sh", "-c", "echo 0 >/proc/sys/net/ipv4/icmp_ratemask"]);
  const boot = async (name: string) =>
    stack.use(await Machine.boot(await network.addHost(name), join(directory, name)));
  const [server, outer, inner] = [await boot("server"), await boot("outer"), await boot("inner")];
  await wire(server, outer, inner);
  outer.start(["perl", SCRIPT, "serve", "public-neighbour", ...onAll(80, 81)]);
  inner.start(["perl", SCRIPT, "serve", "private-neighbour", ...onAll(80, 81)]);

  // Without that table, Docker lets neighbours reach more than it does by default.
  server.environment["DOCKER_INSECURE_NO_IPTABLES_RAW"] = "0";
  await side.start([server]);
  const cli = side === DOCKER ? side.cli : [...side.cli, "docker"];
  const docker = (...args: string[]) => server.run([...cli, ...args], directory);
  await docker("build", "-t", "localhost/probe", "probe");

  /** Runs `probe.pl ask` with these lines on a host. */
  function ask(machine: Machine, lines: string): Promise<string> {
    const file = join(machine.directory, "targets");
    writeFileSync(file, lines);
    return machine.run(["perl", SCRIPT, "ask", WAIT_SECONDS, file]);
  }

  const resources = stack.move();
  const dispose = () => resources.disposeAsync();
  return { directory, server, outer, inner, docker, ask, [Symbol.asyncDispose]: dispose };
}
