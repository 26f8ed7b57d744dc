import { posix } from "node:path";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import type { ServiceContext } from "./context.js";
import { quoteArgument } from "./quoting.js";
import { writeFileMount } from "./secrets.js";
import type { BindPlan } from "./types.js";
import { VALUE_BYTES_MAX } from "./uploads.js";
import { UPLOADS, writeVolume } from "./volume-line.js";

/** Uploads are kept in the store, which every manager holds in memory. */
const ARCHIVE_BYTES_MAX = 8 * 1024 * 1024;

const UNPACK = 'rm -rf "$0" && umask 077 && mkdir -p "$0" && cat "$@" | tar -xpzf - -C "$0"';

/**
 * Mounts a local path whose content travels with the unit. A small file becomes a config file.
 * Anything else becomes an archive that is unpacked before each start, because config files cannot
 * hide a directory of the image or be executed. `targets` lists all of the service's mounts.
 */
export async function writeUpload(
  context: ServiceContext,
  { source, shown }: BindPlan,
  mount: Mount,
  targets: readonly string[],
  path: KeyPath,
): Promise<void> {
  const { name, uploads, unit, needs } = context;
  const at = ["services", name, ...path];
  const facts = await uploads.files.inspect(source);
  const key = shown.replace(/^\.\//, "");
  if (facts === undefined || facts.kind === "other") return;
  if (facts.kind === "file" && !facts.executable && facts.size <= VALUE_BYTES_MAX) {
    const value = await uploads.attempt(uploads.files.read(source), at);
    const file = uploads.store("config", `file.${key}`, shown, value);
    needs.files.push(file);
    writeFileMount(context, file, { target: posix.resolve("/", mount.target) }, path);
    return;
  }
  // Other mounts hide these, as a volume does that is mounted on node_modules.
  const hidden = targets
    .map((target) => posix.relative(mount.target, target))
    .filter((inner) => inner !== "" && !/^\.\.(\/|$)/.test(inner));
  const archive = await uploads.attempt(uploads.pack(source, hidden, ARCHIVE_BYTES_MAX), at);
  if (archive === undefined) {
    const hint = `copy it into the image, or set x-flotilla.binds: { ${shown}: pin }`;
    unit.refuse(path, `cannot upload ${shown}: it exceeds 8 MiB after compression`, hint);
    return;
  }
  const number = targets.indexOf(mount.target);
  const parts: string[] = [];
  for (let from = 0; from < archive.length; from += VALUE_BYTES_MAX) {
    const part = archive.subarray(from, from + VALUE_BYTES_MAX);
    const file = uploads.store("config", `archive${parts.length}.${key}`, shown, part);
    const credential = `upload-${number}-${parts.length}`;
    needs.files.push(file);
    unit.raw("X-Flotilla.Config", `${file.name},type=credential,target=${credential}`, path);
    parts.push(`%d/${credential}`);
  }
  unit.once("Service.ExecStopPost", `-/bin/rm -rf %C/${UPLOADS}`);
  const command = `/bin/sh -c ${quoteArgument(UNPACK)} %C/${UPLOADS}/${number} ${parts.join(" ")}`;
  unit.raw("Service.ExecStartPre", command, path);
  writeVolume(unit, number, mount, {}, path);
}
