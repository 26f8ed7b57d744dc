/** A mount that a line of `docker run` states. */
export interface StatedMount {
  /** A path or the name of a volume. It may have a variable. */
  readonly source: string;
  readonly isReadOnly: boolean;
}

/** Returns the mounts in a line's `-v`, `--volume` and `--mount` options. */
export function mountsIn(line: string): StatedMount[] {
  const unquoted = line.replaceAll(/["']/g, "");
  const mounts: StatedMount[] = [];
  for (const [, value = ""] of unquoted.matchAll(/ (?:-[dit]*v|--volume)[ =]+(\S+)/g)) {
    const [source = "", destination, options = ""] = value.split(":");
    if (destination !== undefined)
      mounts.push({ source, isReadOnly: options.split(",").includes("ro") });
  }
  for (const [, value = ""] of unquoted.matchAll(/ --mount[ =]+(\S+)/g)) {
    const source = /(?:^|,)(?:source|src)=([^,]+)/.exec(value)?.[1];
    const isReadOnly = /(?:^|,)(?:readonly|ro)(?:=true|=1)?(?:,|$)/.test(value);
    if (source !== undefined) mounts.push({ source, isReadOnly });
  }
  return mounts.map((mount) => ({ ...mount, source: mount.source.replace(/(?<=.)\/+$/, "") }));
}
