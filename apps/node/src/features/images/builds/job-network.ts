import type { BuildSettings } from "@flotilla/client";
import { NodeError } from "../../../errors.js";

/** The network of a build, as a manager sends it to the machine that builds. */
export interface JobNetwork {
  readonly network: "host" | "private" | "none";
  /**
   * Widens `private` to the network `bridge`. It is a field of its own, so that a machine of 0.7.0,
   * which ignores it, builds on the narrower network.
   */
  readonly bridged?: boolean;
}

/**
 * Chooses the network of a build from the request and the cluster's settings. A caller that is
 * limited to a project gets at most `private`, and is refused if it asks for more.
 */
export function jobNetwork(
  requested: BuildSettings["network"] | undefined,
  settings: BuildSettings,
  limitedTo: string | undefined,
): JobNetwork {
  const network = requested ?? settings.network;
  if (network === "private" || network === "none") return { network };
  if (limitedTo === undefined) {
    return network === "host" ? { network } : { network: "private", bridged: true };
  }
  if (requested === undefined) return { network: "private" };
  const refused = requested === "host" ? "the machine's network" : "the network bridge";
  throw new NodeError("not-allowed", `a build of project ${limitedTo} cannot use ${refused}`, {
    hint: "use the network private or none",
  });
}
