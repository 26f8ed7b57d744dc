import { dockerContainers, isExpired } from "@flotilla/client/internal/docker";
import { renderDefinition } from "@flotilla/units/internal";
import { UnitReader } from "../../../api/unit-info.js";
import { NodeError } from "../../../errors.js";
import { claimFence } from "../../../state/data/claims.js";
import { mayHaveFixedName, refuseSecondContainer } from "../../../state/units/fixed-names.js";
import { parseUnit } from "../../../state/units/unit-models.js";
import type { NamedFile, UnitResolver } from "../../../state/units/unit-resolver.js";
import { templateOf } from "../plan/names.js";
import { destroyedUnits, type Program } from "../plan/program.js";
import type { Parts } from "./parts.js";

type Source = Pick<Parts, "view" | "models" | "keys" | "ownership">;

/**
 * Returns the fence that gives a template's fixed name, or that of a `docker run --name`, to one container only. A
 * caller that is limited to a project competes only with that project's containers, because it must not learn of others.
 */
export function containerNameFence(source: Source): NonNullable<UnitResolver["fence"]> {
  const { view, models, ownership } = source;
  const reader = new UnitReader(view, models, { reason: () => undefined });
  return (files, { project }) => {
    refuseSecondContainer(files, view);

    const wanted = files.flatMap((file) => (view.units.has(file.name) ? [] : givenName(file)));
    if (wanted.length === 0) return files.some(competes) ? claimFence(source, "routes") : undefined;

    const rival = reader
      .names()
      .filter((name) => project === undefined || ownership.ownerOf("unit", name) === project)
      .flatMap((name) => reader.info(name) ?? [])
      .flatMap((unit) => dockerContainers(unit, reader.states(unit.name)))
      .find((container) => wanted.includes(container.name) && !isExpired(container));
    if (rival === undefined) return claimFence(source, "routes");

    const message = `the container name "/${rival.name}" is already in use by container "${rival.id}"`;
    throw new NodeError("unit-differs", message, {
      hint: "remove that container, or choose another name",
    });
  };
}

/** Throws NodeError if a deployment would give a second container the fixed name of a template. */
export function refuseSecondContainers(program: Program, { view }: Pick<Source, "view">): void {
  // In a folder, each instance has a file of its own.
  const written = program.plan.services.flatMap(({ unit, instances }) =>
    instances.flatMap((name) => {
      const definition = program.files[unit ?? templateOf(name)];
      return definition === undefined ? [] : { name, content: renderDefinition(definition) };
    }),
  );
  refuseSecondContainer(written, view, destroyedUnits(program));
}

/** Tells whether a file is that of a template or an instance, and has a name that only one instance can get. */
function competes({ name, content }: NamedFile): boolean {
  return name.includes("@") && mayHaveFixedName(content) && !!parseUnit(name, content).fixedNames;
}

/**
 * Returns the name that `docker run --name` has given, if any. Without one, a container has the
 * name of its unit, which the store keeps unique.
 */
function givenName({ name, content }: NamedFile): string | [] {
  const { oneOff } = parseUnit(name, content);
  return oneOff?.command === "docker" && `${oneOff.name}.service` !== name ? oneOff.name : [];
}
