import { stat } from "node:fs/promises";
import { isWithin } from "@flotilla/internal";
import { CREATE_DIRECTORY, UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import type { PreparationRequest } from "@flotilla/supervisor";
import type { ExecCommand, UnitModel } from "@flotilla/units";
import { isDockerSocket } from "@flotilla/units/internal";
import { withContainers } from "../../state/units/pods.js";
import { isFromCompose, parseUnit } from "../../state/units/unit-models.js";

/** Throws if this machine lacks a bind source or a device of a container or pod. */
export async function checkHostPaths(request: PreparationRequest): Promise<void> {
  const { container, pod } = request.model;
  const isMissing = async (path: string): Promise<boolean> =>
    !mayBeCreatedFirst(path, request) && (await isAbsent(path));

  for (const { source, destination } of (container ?? pod)?.binds ?? []) {
    // The cluster gives the container a socket of its own.
    if (isDockerSocket(source) || !(await isMissing(source))) continue;
    throw new Error(`cannot mount ${source} at ${destination}: it does not exist`);
  }
  for (const { source, optional } of container?.devices ?? []) {
    if (optional || !(await isMissing(source))) continue;
    throw new Error(`cannot add the device ${source}: it does not exist`);
  }
}

/** Tells whether the start itself may create a path before it is mounted. Only that start can then check it. */
export function mayBeCreatedFirst(path: string, { model, content }: PreparationRequest): boolean {
  // A specifier names a directory of the unit, such as that of an upload.
  if (path.includes("%")) return true;

  const podName = model.container?.pod?.unit;
  const pod = podName === undefined ? undefined : parseUnit(podName, content).model;
  const parts = withContainers(pod?.pod ? pod : model);
  const commands = parts.flatMap(({ service }) => [
    ...(service?.execCondition ?? []),
    ...(service?.execStartPre ?? []),
  ]);
  if (commands.some((command) => mayCreate(command, path))) return true;
  return !isFromCompose(content) && (pullsInOthers(parts) || hasOwnDirectories(path, content));
}

/** The commands that Flotilla writes create only the directory that is their argument. Others may create any. */
function mayCreate({ argv }: ExecCommand, path: string): boolean {
  const [, , script = "", directory = ""] = argv.map((word) => word.replaceAll("$$", "$"));
  if (directory.includes(UPLOAD_DIRECTORY)) return false;
  return script !== CREATE_DIRECTORY || isWithin(directory, path);
}

/** Tells whether a start pulls in other units, such as a mount or a job that sets up a directory. */
function pullsInOthers(parts: readonly UnitModel[]): boolean {
  const own = parts.map(({ name }) => name.name);
  const pulledIn = parts.flatMap(({ unit }) => [
    ...unit.requires,
    ...unit.wants,
    ...unit.bindsTo,
    ...unit.requiresMountsFor,
  ]);
  return pulledIn.some((name) => !own.includes(name) && !name.endsWith(".target"));
}

/** Tells whether a path may be one that RuntimeDirectory= or a similar key creates. */
function hasOwnDirectories(path: string, content: string): boolean {
  const hasKey = /^\s*(?:Runtime|State|Cache|Logs|Configuration)Directory\s*=/m.test(content);
  return hasKey && ["/run", "/var", "/etc"].some((root) => isWithin(path, root));
}

/** Another error, such as a denied permission, does not prove that the runtime cannot mount the path. */
async function isAbsent(path: string): Promise<boolean> {
  try {
    await stat(path);
    return false;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === "ENOENT" || code === "ENOTDIR";
  }
}
