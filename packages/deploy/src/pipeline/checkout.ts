import { execFile } from "node:child_process";
import { promisify } from "node:util";
import type { Provenance } from "@flotilla/client";

/** A huge work tree must not hold up a deployment. */
const GIT_MS = 3_000;
const OUTPUT_BYTES_MAX = 8 * 1024 * 1024;
const COMMIT = /^[0-9a-f]{40}([0-9a-f]{24})?$/;

/** A checkout's commit. */
export type Checkout = Pick<Provenance, "commit" | "isDirty">;

/**
 * Reads the commit of a directory, and whether files in it differ from that. The result is empty without Git or
 * a commit, and if Git refuses the repository or is too slow. It runs no program that the repository configures.
 *
 * @param environment - The variables for `git`, which is looked up in their `PATH`.
 */
export async function readCheckout(
  directory: string,
  environment: Readonly<Record<string, string | undefined>>,
): Promise<Checkout> {
  const signal = AbortSignal.timeout(GIT_MS);
  const git = async (args: readonly string[], disabled: readonly string[] = []) => {
    const env = gitEnvironment(environment, disabled);
    const options = { env, signal, maxBuffer: OUTPUT_BYTES_MAX };
    return (await promisify(execFile)("git", ["-C", directory, ...args], options)).stdout;
  };

  try {
    const settings = await git(["config", "--list", "--name-only", "--show-scope", "--null"]);
    const status = await git(
      ["status", "--porcelain=v2", "--branch", "--no-ahead-behind", "--no-renames"].concat([
        "--untracked-files=normal",
        "--ignore-submodules=dirty",
        "--",
        ".",
      ]),
      ["core.fsmonitor", ...filtersOfRepository(settings)],
    );
    const lines = status.split("\n").filter((line) => line !== "");
    const commit = lines.find((line) => line.startsWith("# branch.oid "))?.split(" ")[2] ?? "";
    if (!COMMIT.test(commit)) return {};
    return lines.every((line) => line.startsWith("#")) ? { commit } : { commit, isDirty: true };
  } catch {
    // The commit is only shown, so its absence is no error.
    return {};
  }
}

/** `git status` passes edited files through filters. Those of the user's own configuration may run. */
function filtersOfRepository(settings: string): string[] {
  const matches = settings.matchAll(/(?:^|\0)(?:local|worktree)\0(filter\.[^\0]+)/g);
  return [...matches].flatMap(([, name]) => name ?? []);
}

/** In a hook of Git, the inherited `GIT_DIR` and the like would name another repository. */
function gitEnvironment(
  given: Readonly<Record<string, string | undefined>>,
  disabled: readonly string[],
): Record<string, string | undefined> {
  const inherited = Object.entries(given).filter(([name]) => !name.startsWith("GIT_"));
  const overrides = disabled.flatMap((key, index) => [
    [`GIT_CONFIG_KEY_${index}`, key],
    [`GIT_CONFIG_VALUE_${index}`, ""],
  ]);
  return {
    ...Object.fromEntries([...inherited, ...overrides]),
    GIT_CONFIG_COUNT: `${disabled.length}`,
    GIT_OPTIONAL_LOCKS: "0",
    GIT_NO_LAZY_FETCH: "1",
  };
}
