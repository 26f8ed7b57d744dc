import { parseExecLine } from "../values/exec.js";

const IS_WRITTEN = '[ -s version ] && [ "$(find content -cnewer version -print -quit 2>&1)" ]';

/** The shell command that prints the version of an upload. Its arguments are the parts of the archive. */
export const UPLOAD_VERSION_COMMAND = `{ cat "$@" | tar -tvzf - | sed 's/ [0-9]*-..-.. [0-9:]* / /'; cat "$@" | tar -xzOf -; } | sha256sum | cut -c-16`;

/**
 * The shell scripts with which a Compose service's unit unpacks an uploaded path on its machine. `$0`
 * is the upload's directory, and the arguments are the parts of its archive. Deployed units contain
 * these texts, so a change must keep the old ones recognisable.
 */
export const UPLOAD_SCRIPTS: Readonly<Record<"unpack" | "unpackWritable" | "release", string>> = {
  unpack: 'rm -rf "$0" && umask 077 && mkdir -p "$0" && cat "$@" | tar -xpzf - -C "$0"',
  // Reuses a copy that the container has written to. flotillad merges a new version into it beforehand.
  // Without that merge, the copy is set aside, and returns with its version. It then still
  // counts as written, because `version` gets the oldest time.
  unpackWritable: [
    'set -e; umask 077; mkdir -p "$0"; cd "$0"',
    `new=$(${UPLOAD_VERSION_COMMAND})`,
    `if [ -e content ] && ${IS_WRITTEN}; then old=$(cat version); [ "$new" != "$old" ] || exit 0`,
    'mv -T content "previous.$old"',
    'echo "flotilla: a new upload replaces files that this container changed; they are in $0/previous.$old"; fi',
    "rm -rf version content",
    'if [ -e "previous.$new" ]; then echo "$new" >version; touch -d @0 version; sync version',
    'mv -T "previous.$new" content; echo "flotilla: an earlier upload is back, with the changes that this container made to it"; exit 0; fi',
    'cat "$@" | tar -xpzf -',
    'if [ -d content ]; then sync -f .; else sync content; fi; echo "$new" >version',
  ].join("; "),
  // Deletes a copy after the container has stopped, unless it has written to it.
  release: [
    `cd "$0" || exit 0; if ${IS_WRITTEN}`,
    'then echo "flotilla: the changes to an upload exist only on this machine, in $0/content"',
    'else rm -rf version content; [ "$(ls -A)" ] || rmdir "$0"; fi',
  ].join("; "),
};

const ROOT = "%C/flotilla-compose/%n";
const DIRECTORY = new RegExp(`^${ROOT}(?:/\\d+|\\.[\\w.-]*[0-9a-f]{6})$`);

/**
 * Whether the source of a bind mount, with its specifiers unexpanded, is an unpacked upload of
 * the unit itself.
 *
 * @example
 * ```ts
 * isUploadPath("%C/flotilla-compose/%n/0/content"); // true
 * ```
 */
export function isUploadPath(source: string): boolean {
  return source.endsWith("/content") && DIRECTORY.test(source.slice(0, -"/content".length));
}

/**
 * If a command line only unpacks or deletes an upload of the unit itself, returns the credentials
 * that it unpacks as one archive. Returns undefined for every other command.
 *
 * @example
 * ```ts
 * readUploadCommand("-/bin/rm -rf %C/flotilla-compose/%n"); // []
 * ```
 */
export function readUploadCommand(line: string): readonly string[] | undefined {
  return line === `-/bin/rm -rf ${ROOT}` ? [] : readUpload(line)?.parts;
}

/** If a command line unpacks or releases one upload, returns its directory and its credentials. */
export function readUpload(
  line: string,
): { readonly directory: string; readonly parts: readonly string[] } | undefined {
  if (!/^-?\/bin\/sh -c /.test(line)) return undefined;
  const { commands, problems } = parseExecLine(line);
  const [, , given, directory = "", ...parts] = commands[0]?.argv ?? [];
  const isExpected =
    commands.length === 1 &&
    problems.length === 0 &&
    Object.values(UPLOAD_SCRIPTS).some((script) => script.replaceAll("$", "$$$$") === given) &&
    DIRECTORY.test(directory) &&
    parts.every((part) => /^%d\/upload-\d+-\d+$/.test(part));
  return isExpected
    ? { directory, parts: parts.map((part) => part.slice("%d/".length)) }
    : undefined;
}
