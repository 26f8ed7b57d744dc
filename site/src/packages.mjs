// The published packages and their public entry points.
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root, workspaces } from "../../scripts/run.mjs";

/** Returns the name and folder of each published package, and the modules that a program may import. */
export function publishedPackages() {
  return workspaces.flatMap((folder) => {
    const manifest = JSON.parse(readFileSync(join(root, folder, "package.json"), "utf8"));
    if (manifest.private) return [];
    const modules = Object.entries(manifest.exports)
      .filter(([subpath, target]) => target.types && !subpath.startsWith("./internal"))
      .map(([subpath, target]) => ({
        name: manifest.name + subpath.slice(1),
        source: join(root, folder, target["@flotilla/source"]),
      }));
    return [{ name: manifest.name, folder, modules }];
  });
}
