import { existsSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { containerNameOf, parseUnitFile } from "@flotilla/units";
import { podNameOf, withPodContainers } from "@flotilla/units/internal";
import { DeployError } from "../errors.js";
import {
  type DropInOwner,
  dropInsOf,
  dropInsOfInstances,
  instanceDropIns,
  withDropIns,
} from "./local-drop-ins.js";
import { readPodContainers } from "./pod-files.js";
import type { UnitArgument } from "./unit-argument.js";
import { checkUnitSize, readUnitText } from "./unit-file-limit.js";

/**
 * Returns the unit's local file with its drop-ins. An instance that has drop-ins of its own is made from
 * the local template, because it differs from the other instances.
 */
export function readUnitFile(unit: UnitArgument): string | undefined {
  const own = readEither(unit, unit.path);
  if (own !== undefined) return own;
  const isSpecial = [false, true].some((is) => instanceDropIns(dropInOwner(unit, is)).length > 0);
  return isSpecial ? readTemplateFile(unit) : undefined;
}

/** Returns the template's file beside an instance, with the drop-ins of both. */
export function readTemplateFile(unit: UnitArgument): string | undefined {
  const { name, path } = unit;
  if (name.template === undefined) return undefined;
  const nameOf = path.endsWith(".pod") ? podNameOf : containerNameOf;
  const own = isContainerPath(path) ? nameOf(name.template) : undefined;
  return readEither(unit, join(dirname(path), own ?? name.template));
}

/** As {@link readUnitFile}. A rollout gives all instances one file, so it refuses to drop their own drop-ins. */
export function readDeployedFile(unit: UnitArgument): string | undefined {
  const content = readUnitFile(unit);
  if (content === undefined) return undefined;
  const [lost] = dropInsOfInstances(dropInOwner(unit, hasContainerSection(content)));
  if (lost === undefined) return content;
  throw new DeployError(
    "bad-unit",
    `cannot deploy ${unit.name.name}: ${lost} applies to only one instance`,
    {
      hint: "a rollout gives all instances the same file; move the setting to the template's drop-ins (%i is the instance), or update each instance with flotilla start --replace",
    },
  );
}

/** Says where the drop-ins of an argument are looked for. */
export function dropInOwner({ name, path }: UnitArgument, isContainer: boolean): DropInOwner {
  return { name, folder: dirname(path), isContainer };
}

/** Whether a unit file describes a container. */
export function hasContainerSection(text: string): boolean {
  return (
    text.includes("[Container]") &&
    parseUnitFile(text).sections.some(({ name }) => name === "Container")
  );
}

/** Tells whether an argument was written with `.container` or `.pod`. */
export function isContainerPath(path: string): boolean {
  return /\.(?:container|pod)$/.test(path);
}

/** A service without a `.service` file may have a `.container` or `.pod` file. */
function readEither(unit: UnitArgument, path: string): string | undefined {
  const pod = podNameOf(basename(path));
  const found = [path, containerNameOf(path), pod && join(dirname(path), pod)].find(
    (one) => one !== undefined && existsSync(one),
  );
  if (found === undefined) return undefined;
  const text = readUnitText(found);
  if (found.endsWith(".pod")) return withItsContainers(unit, found, text);
  // The cluster sees only the service's name, and would run an ExecStart= on the host.
  if (isContainerPath(found) && !hasContainerSection(text)) {
    throw new DeployError("bad-unit", `${found} has no [Container] section`, {
      hint: "add [Container] with an Image=, or rename the file to end in .service",
    });
  }
  return withDropIns(unit.name.name, text, dropInsOf(dropInOwner(unit, hasContainerSection(text))));
}

/** The cluster stores a pod and its containers as one file, so that they are updated together. */
function withItsContainers(unit: UnitArgument, path: string, text: string): string {
  if (!parseUnitFile(text).sections.some(({ name }) => name === "Pod")) {
    throw new DeployError("bad-unit", `${path} has no [Pod] section`, {
      hint: "add the line [Pod], even if it needs no settings",
    });
  }
  const own = withDropIns(unit.name.name, text, dropInsOf(dropInOwner(unit, false)));
  const whole = withPodContainers(own, readPodContainers(path));
  checkUnitSize(`${path} with its containers`, Buffer.byteLength(whole));
  return whole;
}
