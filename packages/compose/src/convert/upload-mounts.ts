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

/** Reuses a copy that the container has written to, until a version differs in more than times. */
const UNPACK_WRITABLE = [
  'set -e; umask 077; mkdir -p "$0"; cd "$0"',
  `new=$({ cat "$@" | tar -tvzf - | sed 's/ [0-9]*-..-.. [0-9:]* / /'; cat "$@" | tar -xzOf -; } | sha256sum)`,
  `if ${IS_WRITTEN}; then [ "$new" != "$(cat version)" ] || exit 0`,
  "rm -rf previous; mv content previous",
  'echo "flotilla: a new upload replaces files that this container changed; they are in $0/previous"; fi',
  'rm -rf version content; cat "$@" | tar -xpzf -',
  'if [ -d content ]; then sync -f .; else sync content; fi; echo "$new" >version',
].join("; ");

const RELEASE_WRITABLE = [
  `cd "$0" || exit 0; if ${IS_WRITTEN}`,
  'then echo "flotilla: the changes to an upload exist only on this machine, in $0/content"',
  'else rm -rf version content; [ -e previous ] || rmdir "$0"; fi',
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
