const COPYING_PROGRAM = /\b(?:borg|cp|duplicity|kopia|rclone|restic|rsync|tar|zip)\b/;

/** The volumes in Docker's data directory, by name. */
export interface DockerData {
  readonly dockerRoot: string;
  /** Docker has only an old copy of these. */
  readonly movedVolumes: readonly string[];
  readonly stayingVolumes: readonly string[];
}

/** Tells whether a line of a script may read the directory of a volume that has moved from Docker. */
export function readsOldData(line: string, data: DockerData): boolean {
  if (data.movedVolumes.length === 0) return false;
  const included = line.replace(/--exclude[ =]\S+/g, "");
  const paths = included.split(/[\s"'=:,;]+/).map((word) => word.replace(/\/+$/, ""));
  const roots = [data.dockerRoot, "/var/lib/docker"];
  if (COPYING_PROGRAM.test(line) && paths.some((path) => roots.includes(path))) return true;

  return roots.some((root) =>
    paths.some((path) => {
      if (!`${path}/`.startsWith(`${root}/volumes/`)) return false;
      // The whole directory, a variable or a pattern may mean any volume.
      const [volume = ""] = path.slice(`${root}/volumes/`.length).split("/");
      return data.movedVolumes.includes(volume) || !data.stayingVolumes.includes(volume);
    }),
  );
}
