import { posix } from "node:path";
import type { BindOptions, Mount } from "@flotilla/compose";
import type { DockerContainer, DockerMount } from "../../docker/types.js";
import { stated } from "./keys.js";

/**
 * Returns a container's mounts in Compose's long syntax, without those of `--tmpfs`. A volume's source
 * is its name in Docker, and an anonymous one has none.
 */
export function mountsOf({ Mounts, HostConfig }: DockerContainer): Mount[] {
  const requests = HostConfig.Mounts ?? [];
  const lasting = Mounts.filter(({ Type }) => Type !== "tmpfs").map((mount): Mount => {
    const target = clean(mount.Destination);
    const { BindOptions, VolumeOptions } =
      requests.find(({ Target }) => clean(Target) === target) ?? {};
    const flags = mount.Mode?.split(",") ?? [];
    const propagation =
      BindOptions?.Propagation ?? flags.find((flag) => /^r?(?:shared|slave)$/.test(flag));
    const nocopy = VolumeOptions?.NoCopy || flags.includes("nocopy");
    const options = stated<Mount>({
      source: sourceOf(mount),
      read_only: !mount.RW,
      bind: stated<BindOptions>({ propagation }),
      volume: stated<NonNullable<Mount["volume"]>>({ nocopy, subpath: VolumeOptions?.Subpath }),
    });
    return { type: mount.Type as Mount["type"], ...options, target };
  });

  const temporary = requests
    .filter(({ Type }) => Type === "tmpfs")
    .map(({ Target, TmpfsOptions }): Mount => {
      const { SizeBytes: size, Mode: mode } = TmpfsOptions ?? {};
      const tmpfs = stated<NonNullable<Mount["tmpfs"]>>({ size: size && `${size}`, mode });
      return { type: "tmpfs", target: clean(Target), ...stated<Mount>({ tmpfs }) };
    });
  // Docker lists them in a random order.
  return [...lasting, ...temporary].sort((a, b) => a.target.localeCompare(b.target));
}

/** Tells whether a mount is a volume whose name Docker has generated. */
export function isAnonymous({ Name = "" }: Pick<DockerMount, "Name">): boolean {
  return /^[\da-f]{64}$/.test(Name);
}

function sourceOf(mount: DockerMount): string | undefined {
  if (mount.Type === "bind") return clean(mount.Source);
  return isAnonymous(mount) ? undefined : mount.Name;
}

function clean(path: string): string {
  return posix.resolve("/", path);
}
