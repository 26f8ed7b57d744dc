import { ClientError, type Connection } from "@flotilla/client";
import { readOutcome } from "@flotilla/client/internal";
import { ImageError } from "@flotilla/image";
import type {
  BuildNetwork,
  BuildOptions,
  PrivateNetwork,
  RunExecutor,
} from "@flotilla/image/build";
import type { Jobs } from "../jobs.js";
import type { JobContext } from "./handler.js";

/**
 * Stands for the build's private network until a step runs. The cache keys are thus the same on a
 * machine that has no network to give, and an unchanged build keeps its digest there.
 */
const ON_DEMAND: PrivateNetwork = { namespacePath: "", address: "", dnsServers: [] };

const NO_NETWORK =
  "RUN has no network, because this machine has no container networks; " +
  "--network host, or build.network: host in Compose, gives it the machine's";

/** Returns the options that give the RUN steps of a build their network. */
export function stepNetwork(
  { network, bridged = false, networkName = "" }: Jobs["build"]["takes"],
  executor: RunExecutor,
  daemon: Connection,
  context: JobContext,
): Pick<BuildOptions, "network" | "allowsHostNetwork" | "executor"> {
  if (network !== "private") return { network, executor };

  let connection: Promise<BuildNetwork> | undefined;
  const run: RunExecutor["run"] = async (request) => {
    if (request.network !== ON_DEMAND) return executor.run(request);
    connection ??= connect(networkName, daemon, context);
    return executor.run({ ...request, network: await connection });
  };
  return { network: ON_DEMAND, allowsHostNetwork: bridged, executor: { run } };
}

/** Asks the daemon for the build's network. */
async function connect(
  name: string,
  daemon: Connection,
  { signal, report }: JobContext,
): Promise<BuildNetwork> {
  const path = `/flotilla/v1/local/images/build-networks/${name}`;
  try {
    const response = await daemon.open({ method: "POST", path, signal });
    const network = await readOutcome<PrivateNetwork | null>(response);
    if (network === null) await report({ type: "warning", text: NO_NETWORK });
    return network ?? "none";
  } catch (error) {
    if (!ClientError.is(error)) throw error;
    const { message, hint } = error;
    throw new ImageError("build-failed", message, { cause: error, ...(hint && { hint }) });
  }
}
