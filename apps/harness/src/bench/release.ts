import { existsSync } from "node:fs";
import { join, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { REPOSITORY } from "../cluster/executables.js";

/** The exports of scripts/releases.mjs. */
interface Releases {
  readonly LAST_RELEASE: string;
  readonly hasHistory: boolean;
  releasedBuild(commit: string, options: { optimized: boolean }): Promise<string>;
}

/**
 * Returns the root of an earlier release. `release` is a commit, which is built once, or the
 * directory of a built checkout.
 */
export async function findRelease(release: string): Promise<string> {
  const script = pathToFileURL(join(REPOSITORY, "scripts/releases.mjs")).href;
  const { LAST_RELEASE, hasHistory, releasedBuild } = (await import(script)) as Releases;
  if (/^[\da-f]{8,40}$/.test(release)) {
    if (!hasHistory) {
      throw new Error(`cannot build ${release}: this clone lacks it\nhint: git fetch --unshallow`);
    }
    console.error(`Building ${release}, unless it is built`);
    return await releasedBuild(release, { optimized: true });
  }
  // npm runs a script in its workspace, and records the user's directory in INIT_CWD.
  const root = resolve(process.env["INIT_CWD"] ?? ".", release);
  if (["node", "cli"].every((app) => existsSync(join(root, "apps", app, "dist/index.js")))) {
    return root;
  }
  throw new Error(
    `cannot use RELEASE=${release}: it is not a commit, and ${root} is not a built checkout\n` +
      `hint: give a commit such as ${LAST_RELEASE}, or run npm run build in that directory`,
  );
}
