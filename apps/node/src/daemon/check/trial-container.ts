import { withTrialContainers } from "../../trial-containers.js";
import PROGRAM from "./reach-gateway.pl?raw";
import type { TrialNetwork } from "./trial-network.js";

const TIMEOUT_MS = 60_000;

/** Runs a container with an OCI runtime, on the file system of the data directory. Throws if it fails. */
export async function runTrialContainer(
  oci: string,
  dataDirectory: string,
  network: TrialNetwork | undefined,
): Promise<void> {
  await withTrialContainers(oci, dataDirectory, (run) =>
    run({
      program: PROGRAM,
      arguments: network ? [network.gateway] : [],
      network,
      signal: AbortSignal.timeout(TIMEOUT_MS),
    }),
  );
}
