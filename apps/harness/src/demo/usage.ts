import type { FlotillaCluster, Member } from "../cluster/flotilla-cluster.js";
import { bold, dim, relative, say } from "./progress.js";

/** One variant of the demo. */
export interface Scenario {
  /** Holds the machines' data and logs. */
  readonly directory: string;
  /** The unix sockets of the machines' APIs. */
  readonly endpoints: readonly string[];
  run(): Promise<void>;
  printUsage(): Promise<void>;
  stop(): Promise<void>;
}

/** The application that the demo left running. */
export interface Application {
  /** The name of its template and of its service in discovery. */
  readonly name: string;
  /** The port of its first instance. */
  readonly port: number;
  /** Further `flotilla` commands to suggest. */
  readonly commands: readonly string[];
}

/** Prints commands to try on the running cluster. */
export async function printUsage(
  cluster: FlotillaCluster,
  directory: string,
  { name, port, commands }: Application,
): Promise<void> {
  const [first] = cluster.members as [Member];
  const unit = `${name}@2.service`;
  const victim = await cluster.byMachine((await first.api.unit(unit)).target ?? "");
  const endpoints = cluster.members.map(({ socket }) => socket).join(",");
  const suggested = ["list-machines", "list-units", `status ${name}@1`, `logs -f ${name}@2`];
  say(`
${bold("The cluster is running.")} In another terminal, in this folder:

  export FLOTILLA_ENDPOINT=${endpoints}
${[...suggested, ...commands].map((command) => `  npm run -s flotilla -- ${command}`).join("\n")}
  curl http://127.0.0.1:${port}/
  dig @127.0.0.1 -p ${first.ports.dns} ${name}.flotilla.internal SRV      ${dim("(Debian package dnsutils)")}
  ETCDCTL_API=3 etcdctl --endpoints ${first.clientUrl} endpoint status      ${dim("(Debian package etcd-client)")}

${bold("Kill a machine yourself")}: ${victim.name} runs ${unit}

  kill -9 ${victim.process.pid}
  sleep 7; npm run -s flotilla -- list-units

Logs are in ${relative(directory)}/*.log. ${bold("To stop: Ctrl-C here")}, or kill ${process.pid}.
`);
}
