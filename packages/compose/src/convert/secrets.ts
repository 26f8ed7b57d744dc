import { posix } from "node:path";
import type { KeyPath } from "../model/project.js";
import { checkFileMount, fileLine } from "../mounts/lines.js";
import type { StoredFile } from "../mounts/types.js";
import type { ServiceContext } from "./context.js";

/** Converts a service's `secrets` and `configs`. The unit gets their names, never their values. */
export async function writeSecrets(context: ServiceContext): Promise<void> {
  const { service, unit } = context;
  for (const kind of ["secret", "config"] as const) {
    for (const [index, use] of (service[`${kind}s`] ?? []).entries()) {
      const { source } = use;
      const name = await storedName(context, kind, source);
      const target = posix.resolve(kind === "secret" ? "/run/secrets" : "/", use.target ?? source);
      const file = { ...use, name, target };
      const problem = checkFileMount(file);
      if (problem === undefined) unit.line(fileLine(kind, file), [`${kind}s`, index]);
      else unit.report([`${kind}s`, index], problem);
    }
  }
}

/** Makes the service need a top-level secret or config, and returns its name in the cluster. */
export async function storedName(
  { project, storedValues, needs }: ServiceContext,
  kind: StoredFile["kind"],
  source: string,
): Promise<string> {
  const value = await storedValues.valueOf(kind, source);
  if (value === "external") {
    const name = project[`${kind}s`][source]?.name ?? source;
    needs.externals.push({ kind, name, location: project.locate([`${kind}s`, source]) });
    return name;
  }
  const file = storedValues.store(kind, source, `${kind} ${source}`, value);
  needs.files.push(file);
  return file.name;
}

/** Stores a value that the machine needs and the container must not see. Returns its credential's name. */
export function writeCredential(
  { storedValues, needs, unit }: ServiceContext,
  key: string,
  origin: string,
  value: string,
  path: KeyPath,
): string {
  const file = storedValues.store("secret", key, origin, Buffer.from(value));
  if (!needs.files.some(({ name }) => name === file.name)) needs.files.push(file);
  unit.once("X-Flotilla.Secret", `${file.name},type=credential`, path);
  return file.name;
}
