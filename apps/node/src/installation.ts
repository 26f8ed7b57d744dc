import { existsSync, realpathSync } from "node:fs";
import { join, resolve } from "node:path";

/** How the running flotillad was installed. `root` is the prefix that has `bin` and `lib/flotilla`. */
export type Installation =
  | { readonly type: "archive" | "os-image"; readonly root: string }
  | { readonly type: "npm" }
  | { readonly type: "checkout" };

/** Returns the real path of the script that Node was started with. */
export function ownScript(): string {
  return realpathSync(process.argv[1] ?? "");
}

/** An installed command that runs the current slot's in its place passes its script in this variable. */
export const INSTALLED_SCRIPT = "FLOTILLAD_INSTALLED";

/** Recognizes an installation by the path of its script, by default that of this process. */
export function findInstallation(script: string = ownScript()): Installation {
  const [, root] = /^(.*\/)lib\/flotilla\/bin\/flotillad$/s.exec(script) ?? [];
  if (root !== undefined && existsSync(join(root, "lib/flotilla/node"))) {
    const type = existsSync(join(root, "lib/flotilla/os")) ? "os-image" : "archive";
    return { type, root: resolve(root) };
  }
  return { type: script.includes("/node_modules/") ? "npm" : "checkout" };
}
