import type { ServiceVersion } from "@flotilla/client";
import { splitPins } from "@flotilla/client/internal";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import { parseUnit } from "../../../state/units/unit-models.js";
import { unitHash } from "../../../state/writes/registry.js";
import type { Program } from "../plan/program.js";
import type { Container, ProjectUnit } from "../plan/project-reader.js";
import { deploysNewVersion } from "../plan/service-change.js";

/** Says which version each service has once a program has ended. Equal containers share an entry. */
export function versionsAfter(program: Program, units: readonly ProjectUnit[]): ServiceVersion[] {
  const { services, containers } = program.plan;
  const replaced = containers.filter(({ action }) => action === "replace");
  const changed = new Set(
    [...services.filter(deploysNewVersion), ...replaced].map((row) => row.service),
  );

  const byName = new Map(units.map((unit) => [unit.name, unit]));
  const versions = new Map<string, ServiceVersion>();
  for (const unit of units.filter(({ role }) => role === "container")) {
    // The file that a deployment writes is that of the pod.
    const deployed = byName.get(unit.pod ?? unit.name) ?? unit;
    // A service that was to change its shape has no new file for its old units.
    const file = changed.has(deployed.service) ? (program.files[deployed.group] ?? "") : undefined;

    for (const container of unit.containers) {
      const { version, content } = versionOn(container, deployed, file);
      const entry = { service: unit.service, version, ...imageOf(unit, content) };
      const key = JSON.stringify([entry, container.status]);
      const containers = (versions.get(key)?.containers ?? 0) + 1;
      versions.set(key, { ...entry, status: container.status, containers });
    }
  }
  return [...versions.values()];
}

/**
 * Tells whether a container has `file`, which the deployment was to write, and returns the file
 * that it has. A global unit may have the new one on only some machines.
 */
function versionOn(
  { state }: Container,
  { global, hash, content }: ProjectUnit,
  file: string | undefined,
): Pick<ServiceVersion, "version"> & { readonly content: string } {
  if (file === undefined) return { version: "unchanged", content };
  const isNew = ((global && state?.hash) || hash) === unitHash(file);
  return isNew ? { version: "new", content: file } : { version: "previous", content };
}

/** Returns a container's image, and the digest that `file` pins for it. */
function imageOf(unit: ProjectUnit, file: string): Pick<ServiceVersion, "image" | "digest"> {
  const written = unit.global ? parseUnit(unit.name, file).model : undefined;
  const image = (written?.container ?? unit.model?.container)?.image ?? "";
  const reference = tryParseReference(image);
  const digest = reference && splitPins(file).pins[`image:${formatReference(reference)}`];
  return { image, ...(digest && { digest }) };
}
