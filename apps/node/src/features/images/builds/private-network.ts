import { randomBytes } from "node:crypto";
import type { PrivateNetwork } from "@flotilla/image/build";
import { NodeError } from "../../../errors.js";
import type { Names } from "../../names/index.js";
import type { Network } from "../../network/index.js";

/** Runs `build` with a network namespace that reaches only DNS and hosts outside the cluster. */
export async function withPrivateNetwork<T>(
  { network: { machine }, names }: { readonly network: Network; readonly names: Names },
  signal: AbortSignal | undefined,
  build: (network: PrivateNetwork) => Promise<T>,
): Promise<T> {
  if (machine === undefined) {
    throw new NodeError("failed", "cannot build on a private network: this machine has none", {
      hint: "run flotilla doctor",
    });
  }
  // If the daemon dies, the next one releases the attachment, because no unit has this name.
  const name = `build-${randomBytes(8).toString("hex")}.service`;
  const request = { name, networks: [], outsideOnly: true, ...(signal && { signal }) };
  const { namespacePath, address, dnsServers } = await machine.attach(request);
  try {
    await names.flush();
    return await build({ namespacePath, address, dnsServers });
  } finally {
    // The network's periodic repair removes a link that this leaves behind.
    await machine.detach(name).catch(() => undefined);
  }
}
