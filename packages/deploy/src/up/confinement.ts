import type { Client, ProjectRefusal } from "@flotilla/client";
import { formatLocation, type KeyPath, type Project } from "@flotilla/compose";
import type { Conversion } from "@flotilla/compose/convert";
import { formatKeyPath } from "@flotilla/compose/internal";
import { DeployError } from "../errors.js";
import type { Deployment } from "../project/pods.js";

/**
 * Throws, before anything changes, if the caller is limited to the project and may not run these
 * services. The cluster decides; this finds the Compose key of each line that it refuses.
 * Returns whether the caller is limited.
 */
export async function checkConfinement(
  api: Client,
  project: Project,
  conversion: Conversion,
  deployments: readonly Deployment[],
): Promise<boolean> {
  const units = deployments.flatMap(({ unit, content, instances, timer }) => [
    { name: unit, content, ...(unit.includes("@") && { instances: instances.length }) },
    ...(timer ? [{ name: timer.unit, content: timer.content }] : []),
  ]);
  const { limited, refusals } = await api.projects.check(project.name, { units });
  if (!limited) return false;
  const problems = new Map<string, string>();
  const add = (path: KeyPath, reason: string, hint: string): void => {
    const text = `${formatLocation(project.locate(path))}: ${formatKeyPath(path)}: ${reason}`;
    problems.set(text, hint);
  };
  for (const refusal of refusals) {
    // Another line of the same mount has the reason that a user can act on.
    if (refusal.key === "ExecStartPre=" && refusals.length > 1) continue;
    add(pathOf(refusal, conversion, deployments), refusal.reason, refusal.hint);
  }
  for (const { service, image } of deployments.flatMap((one) => one.members ?? one)) {
    const network = image.build?.network;
    if (network !== "host" && network !== "bridge") continue;
    const refused = network === "host" ? "the machine's network" : "the network bridge";
    add(
      ["services", service, "build", "network"],
      `${refused} cannot be used`,
      "use private or none",
    );
  }
  if (problems.size === 0) return true;
  const details = [...problems].flatMap(([text, hint]) => [text, `  hint: ${hint}`]);
  throw new DeployError("not-allowed", `cannot run project ${project.name} with this credential`, {
    details,
  });
}

function pathOf(
  { unit, file, key, value = "" }: ProjectRefusal,
  conversion: Conversion,
  deployments: readonly Deployment[],
): KeyPath {
  const deployment = deployments.find((one) => one.unit === unit || one.timer?.unit === unit);
  const member = deployment?.members?.find((one) => one.file === file || one.unit === file);
  const service = (member ?? deployment)?.service;
  if (service === undefined) return ["services"];
  return conversion.keyOf(service, key + value) ?? ["services", service];
}
