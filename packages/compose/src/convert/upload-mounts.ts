import { posix } from "node:path";
import type { KeyPath } from "../model/project.js";
import type { Mount } from "../model/service.js";
import type { ServiceContext } from "./context.js";
import { absolute } from "./deployed.js";
import { fromDirectory } from "./local-paths.js";
import { labelOf } from "./names.js";
import { quoteArgument } from "./quoting.js";
import { writeFileMount } from "./secrets.js";
import type { BindPlan } from "./types.js";
import { VALUE_BYTES_MAX } from "./uploads.js";
import { UPLOAD_DIRECTORY, writeVolume } from "./volume-line.js";

/** The directory of a unit's uploads that are unpacked again for each start. */
const UPLOADS = `%C/${UPLOAD_DIRECTORY}/%n`;

// In these scripts, $0 is the upload's directory and the arguments are the parts of its archive.
const UNPACK = 'rm -rf "$0" && umask 077 && mkdir -p "$0" && cat "$@" | tar -xpzf - -C "$0"';

const IS_WRITTEN = '[ -s version ] && [ "$(find content -cnewer version -print -quit 2>&1)" ]';

/**
 * Reuses a copy that the container has written to, until a version differs in more than times. The
 * copy is then set aside, and returns with its version, as in a rollback. It still counts as written,
 * because `version` gets the oldest time.
 */
export const UNPACK_WRITABLE: string = [
  'set -e; umask 077; mkdir -p "$0"; cd "$0"',
  `new=$({ cat "$@" | tar -tvzf - | sed 's/ [0-9]*-..-.. [0-9:]* / /'; cat "$@" | tar -xzOf -; } | sha256sum | cut -c-16)`,
  `if [ -e content ] && ${IS_WRITTEN}; then old=$(cat version); [ "$new" != "$old" ] || exit 0`,
  'mv -T content "previous.$old"',
  'echo "flotilla: a new upload replaces files that this container changed; they are in $0/previous.$old"; fi',
  "rm -rf version content",
  'if [ -e "previous.$new" ]; then echo "$new" >version; touch -d @0 version; sync version',
  'mv -T "previous.$new" content; echo "flotilla: an earlier upload is back, with the changes that this container made to it"; exit 0; fi',
  'cat "$@" | tar -xpzf -',
  'if [ -d content ]; then sync -f .; else sync content; fi; echo "$new" >version',
].join("; ");

/** Deletes a copy after the container has stopped, unless it has written to it. */
export const RELEASE_WRITABLE: string = [
  `cd "$0" || exit 0; if ${IS_WRITTEN}`,
  'then echo "flotilla: the changes to an upload exist only on this machine, in $0/content"',
  'else rm -rf version content; [ "$(ls -A)" ] || rmdir "$0"; fi',
].join("; ");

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
  const { project, name, options, deployed, uploads, legacy, unit, needs } = context;
  const { source } = plan;
  const at = ["services", name, ...path];
  const facts = await uploads.files.inspect(source);
  const isExact = !legacy && uploads.files.archive !== undefined;
  const isWritable = isExact && !mount.read_only;
  const shown = legacy ? fromDirectory(project.directory, source) : plan.shown;
  if (facts?.kind === "other" || (facts === undefined && !isExact)) return;
  if (facts?.kind === "file" && !isWritable && !facts.executable && facts.size <= VALUE_BYTES_MAX) {
    const value = await uploads.attempt(uploads.files.read(source), at);
    const file = uploads.store("config", `file.${shown.replace(/^\.\//, "")}`, shown, value);
    const { uid, gid, mode } = (isExact && facts.attributes) || {};
    const owner = mode !== undefined && { uid: `${uid}`, gid: `${gid}`, mode: mode.toString(8) };
    needs.files.push(file);
    writeFileMount(context, file, { target: absolute(mount.target), ...owner }, path);
    return;
  }
  // Other mounts hide these, as a volume does that is mounted on node_modules.
  const skip = targets
    .map((target) => posix.relative(mount.target, target))
    .filter((inner) => inner !== "" && !/^\.\.(\/|$)/.test(inner));
  const upload = { source, shown, at, content: { skip, create: plan.content.create } };
  const known = options.recreates?.(name) ? [] : (deployed.get(name)?.configs ?? []);
  const { names, files } = await (isExact
    ? uploads.storeExact(upload, known)
    : uploads.storePlain(upload));
  needs.files.push(...files);
  const number = targets.indexOf(mount.target);
  const parts = names.map((file, index) => {
    const credential = `upload-${number}-${index}`;
    unit.raw("X-Flotilla.Config", `${file},type=credential,target=${credential}`, path);
    return `%d/${credential}`;
  });
  const directory = isWritable
    ? `${UPLOADS}.${labelOf(absolute(mount.target))}`
    : `${UPLOADS}/${number}`;
  const run = (script: string): string => `/bin/sh -c ${quoteArgument(script)} ${directory}`;
  const release = isWritable ? run(RELEASE_WRITABLE) : `/bin/rm -rf ${UPLOADS}`;
  unit.once("Service.ExecStopPost", `-${release}`);
  const unpack = run(isWritable ? UNPACK_WRITABLE : UNPACK);
  unit.raw("Service.ExecStartPre", `${unpack} ${parts.join(" ")}`, path);
  writeVolume(unit, { upload: directory }, mount, {}, path);
}
