import { listOciRuntimes, type OciProgram, type OciRuntime } from "@flotilla/container/internal";
import type { FeatureContext } from "../../feature.js";

/** The OCI runtimes of this machine. */
export interface Runtimes {
  readonly installed: readonly OciRuntime[];
  /** Undefined if none is usable, or if a Docker Engine runs the containers. */
  readonly used: OciProgram | undefined;
}

/** Asks the installed runtimes for their versions. Never rejects. */
export async function findRuntimes(config: FeatureContext["config"]): Promise<Runtimes> {
  const installed =
    config["docker-engine"] === "off" ? await listOciRuntimes().catch(() => []) : [];
  const wanted = config["oci-runtime"];
  const used = installed.find(({ program, isTooOld }) =>
    wanted === "auto" ? !isTooOld : wanted === program,
  );
  return { installed, used: used?.program };
}
