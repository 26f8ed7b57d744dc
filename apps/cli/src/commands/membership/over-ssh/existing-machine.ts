// Finds the machine that a server already has, and refuses a set-up that would harm it.
import { CliError } from "../../../errors.js";
import { inspect, type ServerFacts } from "./inspect.js";
import type { Server } from "./server.js";

/** The default of flotillad's `--data-dir`. */
export const DATA_DIRECTORY = "/var/lib/flotilla";

/** The options by which a command selects one of a server's machines. */
export interface Selection {
  readonly dataDirectory: string | undefined;
  /** The command gives a name or an address, as a second machine on one server needs. */
  readonly isDistinct: boolean;
}

/** The cluster that the servers are to be in. */
export interface TargetCluster {
  /** Undefined if the cluster does not exist yet. */
  readonly id: string | undefined;
  /** The names of its removed machines, by ID. */
  readonly removed: ReadonlyMap<string, string>;
}

/** Inspects the machine that a command means. A repeated command need not repeat the data directory. */
export async function inspectMachine(
  server: Server,
  { dataDirectory, isDistinct }: Selection,
): Promise<ServerFacts> {
  const facts = await inspect(server, dataDirectory ?? DATA_DIRECTORY);
  const others = facts.serviceDirectories.filter((path) => path !== facts.dataDirectory);
  const [other] = others;
  if (facts.ca !== undefined || other === undefined) return facts;
  if (dataDirectory === undefined) {
    if (others.length === 1) return await inspect(server, other);
    throw refusal(
      server,
      `it has machines in ${others.join(" and ")}`,
      "choose one with --set data-dir=DIRECTORY",
    );
  }
  if (isDistinct) return facts;
  throw refusal(
    server,
    `it already has a machine in ${other}, and the set-up does not move data`,
    "leave out --set data-dir; for a second machine on this server, add --name and --public-ip",
  );
}

/** Throws if a server's machine cannot be in the cluster. flotillad would notice only after changes. */
export function checkMembership(
  server: Server,
  { clusterId, machineId = "", dataDirectory }: ServerFacts,
  cluster: TargetCluster,
): void {
  if (clusterId === undefined) return;
  const afresh = `run flotillad uninstall there, move ${dataDirectory} aside (it may hold volumes), and repeat the command`;
  if (clusterId !== cluster.id) {
    throw refusal(
      server,
      `it belongs to another cluster, ${clusterId}`,
      `check the server's address and the context. To take it from that cluster, ${afresh}`,
    );
  }
  const name = cluster.removed.get(machineId);
  if (name === undefined) return;
  throw refusal(
    server,
    `machine ${name} was removed from the cluster`,
    `to add it again, ${afresh}`,
  );
}

function refusal({ label }: Server, reason: string, hint: string): CliError {
  return new CliError(`cannot set up ${label}: ${reason}`, { hint });
}
