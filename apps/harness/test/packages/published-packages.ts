import { readFileSync } from "node:fs";
import { join } from "node:path";
import { root, workspaces } from "../../../../scripts/run.mjs";

/** A workspace that is published to npm. */
export interface PublishedPackage {
  readonly folder: string;
  readonly name: string;
  readonly version: string;
  readonly dependencies?: Record<string, string>;
}

export function publishedPackages(): PublishedPackage[] {
  return workspaces
    .map((workspace) => join(root, workspace))
    .map((folder) => ({
      folder,
      ...JSON.parse(readFileSync(join(folder, "package.json"), "utf8")),
    }))
    .filter((manifest) => !manifest.private);
}
