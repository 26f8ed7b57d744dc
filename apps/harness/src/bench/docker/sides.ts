import { randomUUID } from "node:crypto";
import { cpSync, readFileSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { allocatorAssignments } from "@flotilla/internal/allocator";
import { DOCKER_ROOT, waitFor } from "@flotilla/test-support";
import { type Certificates, makeCertificates } from "../../cluster/certificates.js";
import type { RealProcess } from "../../process/real-process.js";
import { type Machine, SLEEPER } from "./machine.js";
import { HOST_NAME, type OwnKeys, WEB_IMAGE } from "./projects.js";
import { REGISTRY } from "./registry.js";

/** Flotilla or Docker. Their CLIs take the same arguments, except in a cluster. */
export interface Side {
  readonly name: string;
  readonly cli: readonly string[];
  /** Docker runs beside this Flotilla, and has the projects until they move. */
  readonly hasDocker?: boolean;
  /** Starts the daemons, as one cluster if there are several. */
  start(machines: readonly Machine[]): Promise<void>;
  /** Starts the daemon of a single machine after a reboot. It does not wait for the daemon. */
  resume(machine: Machine): Promise<void>;
  /** Runs after a trial, before the machines are powered off. */
  finish?(machines: readonly Machine[]): Promise<void>;
  /** The arguments that run this many sleepers on a network that spans the cluster. */
  spread(count: number): readonly string[];
  /** Gives the laptop a context with mutual TLS, and makes each machine a proxy for the replicas. */
  connect(laptop: Machine, machines: readonly Machine[]): Promise<void>;
  readonly routing: OwnKeys;
  /** The commands that build the replicas' image, and wait until all of them run it. */
  readonly deploy: readonly (readonly string[])[];
}

/** One build of Flotilla. */
export interface FlotillaOptions {
  readonly name: string;
  /** The root of a built checkout. */
  readonly root: string;
  /** A copy of Node, so that the daemons share no memory with the benchmark. */
  readonly node: string;
  /** A directory for each daemon's log and CPU profile. */
  readonly profiles?: string | undefined;
}

/** Returns the side that runs a build of Flotilla. */
export function flotilla({ name, root, node, profiles }: FlotillaOptions): Side {
  const cli = [node, join(root, "bin/flotilla")];
  const dataOf = (machine: Machine): string => join(machine.directory, "data");
  function startDaemon(machine: Machine, ...args: string[]): RealProcess {
    const trust = `NODE_EXTRA_CA_CERTS=${machine.environment["SSL_CERT_FILE"]}`;
    const kept = profiles && resolve(profiles, machine.host.name);
    const profiling = kept ? ["--cpu-prof", `--cpu-prof-dir=${kept}`] : [];
    const program = [node, ...profiling, join(root, "bin/flotillad")];
    // An installed daemon has these variables, which change its memory and CPU time.
    const env = ["env", trust, ...allocatorAssignments()];
    return machine.start([...env, ...program, ...args, `--data-dir=${dataOf(machine)}`]);
  }
  return {
    name,
    cli,
    async start(machines) {
      let token: string | undefined;
      for (const machine of machines) {
        machine.environment["FLOTILLA_ENDPOINT"] = `unix://${dataOf(machine)}/api.sock`;
        const setUp = token === undefined ? ["init"] : ["join", token];
        // Swarm does not encrypt either.
        const daemon = startDaemon(machine, ...setUp, "--foreground", "--network-backend=vxlan");
        token ??= await waitFor("a join token", () => /flj1_[\w-]+/.exec(daemon.output())?.[0]);
        await waitFor("flotillad", async () =>
          (await machine.run([...cli, "list-machines"])).includes(machine.host.ip),
        );
        machine.cgroup = readFileSync(join(dataOf(machine), "machine-id"), "utf8").trim();
      }
    },
    resume: async (machine) => void startDaemon(machine),
    async finish(machines) {
      if (!profiles) return;
      // Node writes a profile when it exits.
      await Promise.all(machines.map((machine) => machine.stopDaemon()));
      for (const { directory, host } of machines) {
        cpSync(join(directory, "daemon.log"), resolve(profiles, host.name, "daemon.log"));
      }
    },
    spread: (count) => ["compose", "up", "-d", "--scale", `s=${count}`],
    async connect(laptop, [first]) {
      const printed = await first!.run([...cli, "context", "create", "laptop", "--role=admin"]);
      await laptop.run([...cli, "context", "import", /flc1_\S+/.exec(printed)![0]]);
    },
    routing: { service: { "x-flotilla": { ingress: `${HOST_NAME} 8000 tls=off` } } },
    deploy: [["compose", "up", "-d", "--wait", "--build"]],
  };
}

/** Docker's programs need the libraries of their own tree. dockerd pauses if /sys lacks its links. */
const ENTER_TREE = `for d in /var/lib /opt; do mount -t tmpfs tmpfs $d; done
mkdir /run/sys
mount -t sysfs sysfs /run/sys
for d in /sys/class/net /sys/devices/virtual/net; do mount --bind /run$d $d; done
for d in /etc/alternatives /usr; do mount --bind "$0$d" $d; done
mount --make-rshared /`;

/** Swarm's own ingress needs IPVS too, so it gets the proxy that Flotilla uses. It finds the replicas in DNS. */
const CADDYFILE = `:80 {
  reverse_proxy {
    dynamic a web 8000 {
      refresh 500ms
    }
    lb_try_duration 5s
  }
}`;

const certificates = new WeakMap<Machine, Certificates>();

async function startDockerd(machine: Machine, flags: readonly string[] = []): Promise<void> {
  const config = join(machine.directory, "daemon.json");
  writeFileSync(config, "{}");
  // Some kernels lack this table.
  machine.environment["DOCKER_INSECURE_NO_IPTABLES_RAW"] ??= "1";
  await machine.run(["sh", "-ec", ENTER_TREE, DOCKER_ROOT]);
  machine.start([
    "dockerd",
    `--data-root=${machine.directory}/data`,
    `--config-file=${config}`,
    "--exec-opt=native.cgroupdriver=cgroupfs",
    `--cgroup-parent=/flotilla/${machine.cgroup}`,
    ...flags,
  ]);
}

/** Docker with Compose, and Swarm for a cluster. */
export const DOCKER: Side = {
  name: "Docker",
  cli: ["docker"],
  resume: startDockerd,
  async start(machines) {
    for (const machine of machines) {
      machine.cgroup = randomUUID();
      const tls = await makeCertificates(machine.directory, ["laptop"], machine.host.ip);
      certificates.set(machine, tls);
      const listeners = [
        "--host=unix://",
        `--host=tcp://${machine.host.ip}:2376`,
        "--tlsverify",
        `--tlscacert=${tls.ca}`,
        `--tlscert=${tls.server.cert}`,
        `--tlskey=${tls.server.key}`,
      ];
      await startDockerd(machine, machines.length > 1 ? listeners : []);
    }
    for (const machine of machines) await waitFor("dockerd", () => machine.run(["docker", "info"]));
    const [first, ...others] = machines;
    if (first === undefined || others.length === 0) return;
    await first.run(["docker", "swarm", "init", "--advertise-addr", first.host.ip]);
    const token = (await first.run(["docker", "swarm", "join-token", "-q", "manager"])).trim();
    for (const machine of others) {
      await machine.run(["docker", "swarm", "join", "--token", token, first.host.ip]);
    }
    await first.run(["docker", "network", "create", "--driver=overlay", "net"]);
  },
  // Swarm's virtual addresses need IPVS, which some kernels lack. DNS round robin is less work for it.
  spread: (count) => [
    "service",
    "create",
    "--detach",
    "--network=net",
    "--endpoint-mode=dnsrr",
    `--replicas=${count}`,
    "--stop-signal=SIGKILL",
    `${REGISTRY}/busybox`,
    ...SLEEPER,
  ],
  async connect(laptop, machines) {
    const first = machines[0]!;
    const { ca, client } = certificates.get(first)!;
    const { cert, key } = client("laptop");
    await laptop.run(["sh", "-ec", ENTER_TREE, DOCKER_ROOT]);
    const endpoint = `host=tcp://${first.host.ip}:2376,ca=${ca},cert=${cert},key=${key}`;
    await laptop.run(["docker", "context", "create", "far", "--docker", endpoint]);
    const proxy = join(laptop.directory, "proxy");
    cpSync("/usr/bin/caddy", join(proxy, "caddy"));
    writeFileSync(join(proxy, "Caddyfile"), CADDYFILE);
    await first.run([
      "docker",
      "service",
      "create",
      "--mode=global",
      "--network=net",
      "--endpoint-mode=dnsrr",
      "--publish=mode=host,published=80,target=80",
      "--workdir=/proxy",
      `--mount=type=bind,src=${proxy},dst=/proxy`,
      `${REGISTRY}/debian`,
      "./caddy",
      "run",
    ]);
  },
  routing: {
    top: { networks: { default: { name: "net", external: true } } },
    deploy: { endpoint_mode: "dnsrr" },
  },
  deploy: [
    ["--context=far", "build", "--push", "-t", WEB_IMAGE, "web"],
    ["--context=far", "stack", "deploy", "--detach=false", "-c", "compose.yaml", "shop"],
  ],
};
