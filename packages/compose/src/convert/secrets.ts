import { posix } from "node:path";
import type { KeyPath } from "../model/project.js";
import type { FileReference } from "../model/service.js";
import type { ServiceContext } from "./context.js";
import type { StoredFile } from "./types.js";

const KEYS = { secret: "X-Flotilla.Secret", config: "X-Flotilla.Config" } as const;

/** Converts a service's `secrets` and `configs`. The unit gets their names, never their values. */
export async function writeSecrets(context: ServiceContext): Promise<void> {
  const { project, service, uploads, needs } = context;
  for (const kind of ["secret", "config"] as const) {
    for (const [index, use] of (service[`${kind}s`] ?? []).entries()) {
      const { source } = use;
      const value = await uploads.valueOf(kind, source);
      let name = project[`${kind}s`][source]?.name ?? source;
      if (value === "external") {
        needs.externals.push({ kind, name, location: project.locate([`${kind}s`, source]) });
      } else {
        const file = uploads.store(kind, source, `${kind} ${source}`, value);
        needs.files.push(file);
        name = file.name;
      }
      const target = posix.resolve(kind === "secret" ? "/run/secrets" : "/", use.target ?? source);
      writeFileMount(context, { kind, name }, { ...use, target }, [`${kind}s`, index]);
    }
  }
}

/** Mounts a stored file. As in Compose, every user of the container can read it by default. */
export function writeFileMount(
  { unit }: ServiceContext,
  { kind, name }: Pick<StoredFile, "kind" | "name">,
  { target, uid, gid, mode = "0444" }: Omit<FileReference, "source">,
  path: KeyPath,
): void {
  const options = Object.entries({ target, uid, gid, mode: mode.padStart(4, "0") })
    .filter(([, value]) => value !== undefined)
    .map(([option, value]) => `${option}=${value}`);
  const parts = [name, ...options];
  if (parts.some((part) => part.includes(","))) unit.refuse(path, "a comma is not supported here");
  else unit.words(KEYS[kind], [parts.join(",")], path);
}
