import { hostname } from "node:os";
import { allocatorAssignments } from "@flotilla/internal/allocator";
import type { Plan, PlannedCluster, PlannedUnit } from "../plan.js";
import { once, type Target } from "./target.js";

const DATA_DIRECTORY = "/var/lib/flotilla";

function flagsOf(options: Readonly<Record<string, string>>): string[] {
  return Object.entries(options).map(([name, value]) => `--${name}=${value}`);
}

/** Has flotillad check its options, which changes nothing. */
export async function checkOptions(target: Target, cluster: PlannedCluster): Promise<void> {
  await target.host.run({
    argv: [...target.flotillad, "--print-config", ...flagsOf(cluster.options)],
  });
}

/** Returns the service of a machine that finds its cluster by discovery, or nothing. */
export function discoveryUnits({ flotillad }: Target, plan: Plan): PlannedUnit[] {
  if (plan.cluster?.type !== "discovery") return [];
  const { url, options } = plan.cluster;
  const flags = flagsOf({ name: plan.hostname ?? hostname(), ...options, discovery: url });
  const content = `# Written by flotilla cloud-config apply. Change it with: systemctl edit
[Unit]
Description=Flotilla
Wants=network-online.target
After=network-online.target remote-fs.target docker.service
StartLimitIntervalSec=0

[Service]
ExecStart=${[...flotillad, ...flags].map(quote).join(" ")}
ExecReload=/bin/kill -HUP $MAINPID
Environment=${allocatorAssignments().join(" ")}
Restart=always
RestartSec=1
KillMode=process
RestartKillSignal=SIGUSR2
OOMPolicy=continue
TimeoutStopSec=160
LimitNOFILE=65536

[Install]
WantedBy=multi-user.target
`;
  const settings = { dropIns: [], runtime: false, enable: true, mask: false, command: "start" };
  return [{ name: "flotillad.service", content, ...settings }];
}

/** Quotes a word of a command line as systemd.service(5) describes. */
function quote(word: string): string {
  return `"${word.replaceAll(/["\\]/g, "\\$&").replaceAll(/[%$]/g, "$&$&")}"`;
}

/** Runs `flotillad init` or `join`, unless that has succeeded here with the same token and options. */
export async function joinCluster(target: Target, plan: Plan): Promise<void> {
  const { root, host, live, flotillad, changed } = target;
  const { cluster } = plan;
  if (cluster === undefined || cluster.type === "discovery") return;
  const directory = cluster.options["data-dir"] ?? DATA_DIRECTORY;
  await once(target, `${directory}/cloud-config.joined`, cluster, async () => {
    const real = root.resolve(directory, true);
    const options = { ...cluster.options, "data-dir": real };
    // In another root, flotillad must use neither this host's name, nor its systemd, nor its
    // user's contexts. It finds no systemd below the data directory.
    const offline = { ...(plan.hostname && { name: plan.hostname }), "system-root": real };
    const command = cluster.type === "init" ? ["init"] : ["join", "-"];
    await host.run({
      argv: [...flotillad, ...command, ...flagsOf(live ? options : { ...offline, ...options })],
      ...(cluster.type === "token" && { input: cluster.token }),
      environment: live ? {} : { XDG_CONFIG_HOME: root.resolve("/root/.config", true) },
    });
    changed(cluster.type === "init" ? "created a cluster" : "joined the cluster");
  });
}
