import { existsSync, lstatSync, readlinkSync } from "node:fs";
import { join } from "node:path";
import { environmentName } from "../../config/load-config.js";
import { OPTIONS } from "../../config/options.js";
import { INSTALLED_SCRIPT } from "../../installation.js";
import { readIfPresent, writeDurably } from "../../pki/files.js";
import READ_DATA_DIR from "./read-data-dir.sh?raw";

const SHEBANG = "#!/bin/sh\n";
const MARKER = "# Added by flotillad: after an update, run the release in the current slot.";
const DEFAULT_DIRECTORY = OPTIONS["data-dir"].default;
/** The set-up over SSH and cloud-config install the archive here. */
const USUAL_ROOT = "/usr/local";

/** The launcher chooses a slot itself, and a slot that is a link stands for the installation. */
function followSlot(command: string): string {
  return `${MARKER}
data=\${${environmentName("data-dir")}:-${DEFAULT_DIRECTORY}}
${command === "flotillad" ? READ_DATA_DIR : ""}tree=$data/update/current/tree
if [ -z "\${FLOTILLAD_SLOT:-}" ] && [ ! -L "$tree" ] && [ -x "$tree/bin/${command}" ]; then
  export ${INSTALLED_SCRIPT}="$(dirname "$(readlink -f "$0")")/../lib/flotilla/bin/flotillad"
  exec "$tree/bin/${command}" "$@"
fi
`;
}

/**
 * Makes the commands of the archive that a machine was installed from run the current slot's. The daemon
 * does this, because an installed archive outlives updates.
 */
export function redirectInstalledCommands(dataDirectory: string): void {
  // The second update replaces the first slot's link to the installation.
  const linked = linkTarget(join(dataDirectory, "update/a/tree"));
  const root = linked ?? (dataDirectory === DEFAULT_DIRECTORY ? USUAL_ROOT : undefined);
  if (root === undefined || !existsSync(join(root, "lib/flotilla/node"))) return;
  for (const command of ["flotilla", "flotillad"]) {
    const path = join(root, "bin", command);
    // A link leads to another installation, such as the newer command that install.sh has brought.
    if (linkTarget(path) !== undefined) continue;
    const text = readIfPresent(path) ?? "";
    if (!text.startsWith(SHEBANG) || text.includes(MARKER)) continue;
    writeDurably(path, SHEBANG + followSlot(command) + text.slice(SHEBANG.length), 0o755);
  }
}

function linkTarget(path: string): string | undefined {
  return lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()
    ? readlinkSync(path)
    : undefined;
}
