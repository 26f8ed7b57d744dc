import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { createClient } from "@flotilla/client";
import { waitFor } from "@flotilla/test-support";
import { FLOTILLA, FLOTILLAD } from "../../cluster/executables.js";
import { FlotillaCluster } from "../../cluster/flotilla-cluster.js";
import { RealProcess } from "../../process/real-process.js";
import { SLEEPER } from "./processes.js";

const run = promisify(execFile);
const STORE_MEMBERS = 3;
/** The network namespace is the benchmark's own, so all ports are free. */
const FIRST_PORT = 20_000;
const JOIN_MS = 300_000;

/** Launches `count` services through a running orchestrator's CLI. */
export type Launch = (count: number) => Promise<unknown>;

/** Starts real daemons. Those beyond the third are workers. They run until the namespace ends. */
export async function startFlotilla(directory: string, machines: number): Promise<Launch> {
  const socket =
    machines === 1
      ? (await FlotillaCluster.start({ directory, members: 1 })).other().socket
      : await joinMachines(directory, machines);
  const flotilla = (...args: string[]): Promise<unknown> =>
    run(process.execPath, [FLOTILLA, `--endpoint=${socket}`, ...args]);
  const file = join(directory, "s@.service");
  writeFileSync(file, `[Service]\nExecStart=${SLEEPER.join(" ")}\n`);
  await flotilla("submit", file);
  return (count) => flotilla("scale", "s@", String(count));
}

/** Runs `flotillad init` and `join`, and returns the first machine's endpoint. `TTL=` sets --machine-ttl. */
async function joinMachines(directory: string, machines: number): Promise<string> {
  const ttl = process.env["TTL"] === undefined ? [] : [`--machine-ttl=${process.env["TTL"]}`];
  async function launch(i: number, args: readonly string[], done: RegExp): Promise<string> {
    const listeners = ["api", "peer", "client"].map(
      (each, offset) => `--listen-${each}=127.0.0.1:${FIRST_PORT + 3 * i + offset}`,
    );
    const flags = [`--name=m${i}`, `--data-dir=${join(directory, `m${i}`)}`, "--network=false"];
    const daemon = new RealProcess({
      command: process.execPath,
      args: [FLOTILLAD, ...args, "--foreground", ...flags, ...listeners, ...ttl],
      log: join(directory, `m${i}.log`),
      env: { XDG_CONFIG_HOME: join(directory, `m${i}-config`) },
    });
    return waitFor(`machine ${i}`, () => done.exec(daemon.output())?.[1], { timeoutMs: JOIN_MS });
  }
  // The first three machines that join with this token become managers.
  const token = await launch(0, ["init"], /^flotillad join (\S+)$/m);
  for (let i = 1; i < machines; i++) await launch(i, ["join", token], /( of cluster )/);
  const endpoint = `unix://${join(directory, "m0/api.sock")}`;
  const { membership } = createClient({ endpoints: [endpoint] });
  await waitFor("the store's voters", async () => {
    const voters = (await membership.members()).filter(({ store }) => store === "voter");
    return voters.length === Math.min(machines, STORE_MEMBERS);
  });
  return endpoint;
}

/** Starts one Nomad agent as server and client, with its cloud probes and update check off. */
export async function startNomad(directory: string, nomad: string): Promise<Launch> {
  const loopback = "127.0.0.1";
  const config = join(directory, "agent.hcl");
  writeFileSync(
    config,
    `data_dir = "${directory}/data"
bind_addr = "${loopback}"
disable_update_check = true
advertise { http = "${loopback}" rpc = "${loopback}" serf = "${loopback}" }
consul { auto_advertise = false server_auto_join = false client_auto_join = false }
server { enabled = true bootstrap_expect = 1 }
client {
  enabled = true
  network_interface = "lo"
  cpu_total_compute = 100000
  options {
    "fingerprint.denylist" = "env_aws,env_gce,env_azure,env_digitalocean,consul,vault"
    "driver.allowlist" = "raw_exec"
  }
}
plugin "raw_exec" { config { enabled = true } }
`,
  );
  const log = join(directory, "nomad.log");
  new RealProcess({ command: nomad, args: ["agent", "-config", config], log });
  await waitFor("Nomad's client", async () =>
    (await run(nomad, ["node", "status"])).stdout.includes(" ready"),
  );
  return (count) => {
    const job = join(directory, "job.hcl");
    writeFileSync(job, nomadJob(count));
    return run(nomad, ["job", "run", "-detach", job]);
  };
}

function nomadJob(count: number): string {
  return `job "s" {
  group "g" {
    count = ${count}
    ephemeral_disk {
      size = 110
    }
    task "t" {
      driver = "raw_exec"
      config {
        command = "${SLEEPER[0]}"
        args = ["${SLEEPER[1]}"]
      }
      resources {
        cpu = 10
        memory = 32
      }
    }
  }
}
`;
}
