import { posix } from "node:path";
import { UPLOAD_DIRECTORY } from "@flotilla/internal/compose";
import { labelOf } from "@flotilla/internal/node";
import { quoteArgument, UPLOAD_SCRIPTS } from "@flotilla/units";
import type { ServiceContext } from "../convert/context.js";
import { absolute } from "../convert/deployed.js";
import { writeFileMount } from "../convert/secrets.js";
import type { BindPlan } from "../convert/types.js";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import { writeVolume } from "./lines.js";
import { fromDirectory } from "./local-paths.js";
import type { DeployedUpload } from "./overridden-upload.js";
import { VALUE_BYTES_MAX } from "./uploads.js";

/** The directory of a unit's uploads that are unpacked again for each start. */
const UPLOADS = `%C/${UPLOAD_DIRECTORY}/%n`;

/**
 * Returns the name of the directory in which a unit's machine keeps its copy of a writable upload.
 *
 * @example
 * ```ts
 * writableUploadName("shop-web@1.service", "/etc/ui.yml"); // "shop-web@1.service.etc-ui.yml-…"
 * ```
 */
export function writableUploadName(unit: string, target: string): string {
  return `${unit}.${labelOf(absolute(target))}`;
}

/**
 * Mounts a local path whose content travels with the unit. A small read-only file becomes a config
 * file. Anything else becomes an archive that is unpacked before each start, because config files
 * cannot be written or executed, or hide a directory. `targets` lists all of the service's mounts.
 */
export async function writeUpload(
  context: ServiceContext,
  plan: BindPlan,
  mount: Mount,
  targets: readonly string[],
  path: KeyPath,
): Promise<void> {
  const { project, name, options, deployed, uploads, legacy, needs } = context;
  const { source } = plan;
  const at = ["services", name, ...path];
  const facts = await uploads.files.inspect(source);
  const isExact = !legacy && uploads.files.archive !== undefined;
  const isWritable = isExact && !mount.read_only;
  const shown = legacy ? fromDirectory(project.directory, source) : plan.shown;
  if (facts?.kind === "other" || (facts === undefined && !isExact)) return;

  // Other mounts hide these, as a volume does that is mounted on node_modules.
  const skip = targets
    .map((target) => posix.relative(mount.target, target))
    .filter((inner) => inner !== "" && !/^\.\.(\/|$)/.test(inner));
  const content = { skip, create: plan.content.create };
  const upload = { source, shown, storedPath: plan.storedPath ?? shown, at, content };
  const mounted = { source, target: absolute(mount.target), readOnly: mount.read_only ?? false };

  if (facts?.kind === "file" && !isWritable && !facts.executable && facts.size <= VALUE_BYTES_MAX) {
    const file = await uploads.storeFile(upload);
    const { uid, gid, mode } = (isExact && facts.attributes) || {};
    const owner = mode !== undefined && { uid: `${uid}`, gid: `${gid}`, mode: mode.toString(8) };
    needs.files.push(file);
    needs.uploads.push({ ...mounted, storedAs: file.name });
    writeFileMount(context, file, { target: mounted.target, ...owner }, path);
    return;
  }

  const known = options.recreates?.(name) ? [] : (deployed.get(name)?.configs ?? []);
  const { names, files } = await (isExact
    ? uploads.storeExact(upload, known)
    : uploads.storePlain(upload));
  needs.files.push(...files);
  needs.uploads.push({ ...mounted, storedAs: names[0] ?? "" });
  writeArchiveMount(context, { names, isWritable }, mount, targets, path);
}

/** Mounts an upload as the deployed unit does, without reading its path. */
export function writeDeployedUpload(
  context: ServiceContext,
  upload: DeployedUpload,
  mount: Mount,
  targets: readonly string[],
  path: KeyPath,
): void {
  if ("file" in upload) {
    const { name, ...placement } = upload.file;
    writeFileMount(context, { kind: "config", name }, placement, path);
    return;
  }
  const isWritable = !context.legacy && !mount.read_only;
  writeArchiveMount(context, { names: upload.parts, isWritable }, mount, targets, path);
}

/** Writes the commands that unpack the parts of an archive and delete the result, and mounts that. */
function writeArchiveMount(
  { unit }: ServiceContext,
  { names, isWritable }: { readonly names: readonly string[]; readonly isWritable: boolean },
  mount: Mount,
  targets: readonly string[],
  path: KeyPath,
): void {
  const number = targets.indexOf(mount.target);
  const parts = names.map((file, index) => {
    const credential = `upload-${number}-${index}`;
    unit.raw("X-Flotilla.Config", `${file},type=credential,target=${credential}`, path);
    return `%d/${credential}`;
  });
  const directory = isWritable ? writableUploadName(UPLOADS, mount.target) : `${UPLOADS}/${number}`;
  const run = (script: string): string => `/bin/sh -c ${quoteArgument(script)} ${directory}`;
  const release = isWritable ? run(UPLOAD_SCRIPTS.release) : `/bin/rm -rf ${UPLOADS}`;
  unit.once("Service.ExecStopPost", `-${release}`);
  const unpack = run(isWritable ? UPLOAD_SCRIPTS.unpackWritable : UPLOAD_SCRIPTS.unpack);
  unit.raw("Service.ExecStartPre", `${unpack} ${parts.join(" ")}`, path);
  writeVolume(unit, { upload: directory }, mount, {}, path);
}
