import { constants } from "node:fs";
import { mkdir, open } from "node:fs/promises";

const DIRECTORY = constants.O_RDONLY | constants.O_DIRECTORY | constants.O_NOFOLLOW;

/**
 * Creates the missing directories of a path below `root`, and stops at a file or a symbolic link. It
 * works relative to open directories, because a running container may replace any of them.
 */
export async function createSubpath(root: string, subpath: string): Promise<void> {
  let parent = await open(root, DIRECTORY);
  try {
    for (const name of subpath.split("/")) {
      const path = `/proc/self/fd/${parent.fd}/${name}`;
      const isNew = await mkdir(path).then(() => true, unless("EEXIST"));
      const child = await open(path, DIRECTORY).catch(unless("ENOTDIR", "ELOOP"));
      if (child === undefined) return;
      await parent.close();
      parent = child;
      if (isNew) await child.chmod(0o755);
    }
  } finally {
    await parent.close();
  }
}

function unless(...codes: readonly string[]): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (!codes.includes(error.code ?? "")) throw error;
  };
}
