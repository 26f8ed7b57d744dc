import { isUploadOf } from "@flotilla/internal/node";
import type { DeployedConfig } from "./deployed-mounts.js";
import type { Application, MountOptions, RequestedMount } from "./inputs.js";
import { absolute } from "./local-paths.js";
import type { BindPlan } from "./types.js";

/** An upload as a deployed unit names it: one config file, or the parts of an archive. */
export type DeployedUpload = { readonly file: DeployedConfig } | { readonly parts: string[] };

/**
 * Returns the deployed upload of a mount that an override of 0.5.0 replaces with the path itself. The unit
 * keeps naming that upload, so the path need not be read and the container is not restarted.
 */
export function overriddenUpload(
  { application, options }: { readonly application: Application; readonly options: MountOptions },
  service: string,
  mount: RequestedMount,
  { source, shown }: Pick<BindPlan, "source" | "shown">,
): DeployedUpload | undefined {
  const target = absolute(mount.target);
  const override = options.knownPaths?.overrides.find(
    (known) => known.isInEffect && known.service === service && known.target === target,
  );
  if (override === undefined || override.readOnly !== mount.readOnly) return undefined;
  const hasMoved = override.machine === options.localMachine?.id && override.source !== source;
  if (hasMoved || override.isEnding || !isUploadOf(shown, override.storedAs)) return undefined;

  const { configFiles = [], mounts } = application.deployed.get(service) ?? {};
  const ofPath = configFiles.filter(({ name }) => isUploadOf(shown, name));
  const file = ofPath.find((config) => config.target === target);
  if (file !== undefined) return { file };

  // The parts of an archive are the credentials upload-N-0, upload-N-1 and so on.
  const archives = ofPath.filter((config) => config.target.startsWith("upload-"));
  const first = archives.find(({ name }) => name === override.storedAs) ?? archives[0];
  if (first === undefined || mounts?.get(target)?.kind !== "upload") return undefined;
  const prefix = first.target.slice(0, -1);
  const parts = configFiles.filter((config) => config.target.startsWith(prefix));
  return { parts: parts.map(({ name }) => name) };
}
