import type { ServiceVersion } from "@flotilla/client";
import { formatReference, tryParseReference } from "@flotilla/image/reference";
import type { UnitDefinition } from "@flotilla/units/internal";
import { isRecovering, isServing } from "../../../state/readiness.js";
import { factsOf, hashOf } from "../../../state/units/definitions.js";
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
    const isChanged = changed.has(deployed.service);

    for (const container of unit.containers) {
      const { version, definition } = isChanged
        ? versionOn(container, deployed, program.files[deployed.group])
        : { version: "unchanged" as const, definition: deployed.definition };
      const serves = isServing(container.state) && !isRecovering(container.state);
      const entry = { service: unit.service, version, serves, ...imageOf(unit, definition) };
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
  { global, hash, definition }: ProjectUnit,
  file: UnitDefinition | undefined,
): Pick<ServiceVersion, "version"> & { readonly definition: UnitDefinition } {
  // A service that was to change its shape has no new file for its old units.
  const isNew = file !== undefined && ((global && state?.hash) || hash) === hashOf(file);
  return isNew ? { version: "new", definition: file } : { version: "previous", definition };
}

/** Returns a container's image, and the digest that `file` pins for it. */
function imageOf(
  unit: ProjectUnit,
  file: UnitDefinition,
): Pick<ServiceVersion, "image" | "digest"> {
  const written = unit.global ? factsOf(file, unit.name).model : undefined;
  const image = (written?.container ?? unit.model?.container)?.image ?? "";
  const reference = tryParseReference(image);
  const digest = reference && file.pins[`image:${formatReference(reference)}`];
  return { image, ...(digest && { digest }) };
}
