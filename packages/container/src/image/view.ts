import { chmod, mkdir, readdir, readFile, rm, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import { deferred } from "../deferred.js";
import { type Step, stepsCommand } from "../oci/steps.js";
import type { ContainerRoot } from "../runtime.js";
import type { Bundle } from "./bundle.js";
import type { ImageHost } from "./host.js";
import { idMap } from "./id-ranges.js";
import { type Overlay, overlaySteps } from "./overlay.js";
import { failing, StartFailure } from "./start-failure.js";

/**
 * A temporary mount of the image and the container's earlier changes, used to prepare a start.
 * Writes go to a separate layer, so mount points made here never appear in the container's upper
 * directory.
 */
export interface ImageView {
  /** A host path of the merged root. */
  readonly root: string;
  /** The paths in {@link openView}'s `probed` that can be mounted with an ID mapping. */
  readonly mappable: ReadonlySet<string>;
  /** True if the user namespace that owns `mapping.network` has the container's ID mapping. */
  readonly ownsNetwork: boolean;
  close(): Promise<void>;
}

/**
 * The overlay that the container runs on: the image, then the mount points, then its changes.
 * With `isMapped`, they are mounted with the container's ID mapping.
 */
export function containerOverlay(root: ContainerRoot, isMapped: boolean): Overlay {
  return {
    lower: [join(root.work, "mount-points"), ...topFirst(root)],
    upper: resolve(root.upper),
    work: join(root.work, "overlay"),
    isMapped,
    isDurable: root.durable === true,
  };
}

/**
 * Prepares the upper and work directories and mounts the view in a helper process. That process
 * also tests whether each path in `probed` supports an ID mapping that starts at `firstId`.
 */
export async function openView(
  host: ImageHost,
  bundle: Bundle,
  root: ContainerRoot,
  mapping: {
    readonly firstId: number;
    readonly probed: readonly string[];
    readonly network?: string;
  },
): Promise<ImageView> {
  await prepareDirectories(root);
  const { firstId, probed, network = "" } = mapping;
  const probes: Step[] = probed.map((path) => ["probe", path]);
  const steps: Step[] = [
    ["unshare"],
    ["stage", bundle.stage],
    ...overlaySteps({
      lower: [root.upper, ...topFirst(root)],
      upper: join(root.work, "mount-points"),
      work: join(root.work, "view"),
      isMapped: false,
      isDurable: false,
    }),
    ...(probes.length > 0 ? [["users", idMap(firstId), network], ...probes, ["probe-owner"]] : []),
    ["hold"],
  ];
  const ready = deferred<boolean>();
  let output = "";
  const command = await host.commands.start(stepsCommand(host, bundle.errorFile, steps), (text) => {
    output += text;
    if (output.endsWith("ready\n")) ready.resolve(true);
  });
  if (!(await Promise.race([ready.promise, command.succeeded.then(() => false)]))) {
    const reason = await readFile(bundle.errorFile, "utf8").catch(() => output);
    const hint = /overlay.*Invalid argument/.test(reason)
      ? `; ${root.upper} must be on a local file system such as ext4, XFS or Btrfs`
      : "";
    throw new StartFailure("NAMESPACE", `${reason.trim() || "cannot mount the image"}${hint}`);
  }
  const answers = output.split("\n");
  return {
    root: `/proc/${command.pid}/root${bundle.stage}/root`,
    mappable: new Set(probed.filter((_, index) => answers[index] === "yes")),
    ownsNetwork: answers[probed.length] === "yes",
    close: () => command.kill(),
  };
}

/** Overlayfs refuses a directory that is listed twice. The topmost use hides the others anyway. */
function topFirst({ layers }: ContainerRoot): string[] {
  return [...new Set(layers.toReversed())];
}

async function prepareDirectories({ layers, upper, work }: ContainerRoot): Promise<void> {
  await Promise.all(layers.map((layer) => stat(layer).catch(failing(`cannot use layer ${layer}`))));
  const prepareUpper = async (): Promise<void> => {
    await mkdir(upper, { recursive: true, mode: 0o700 });
    // The container's root directory takes its mode from here.
    if ((await readdir(upper)).length === 0) await chmod(upper, 0o755);
  };
  const prepareWork = async (name: string): Promise<void> => {
    const path = join(work, name);
    const created = await mkdir(path, { recursive: true, mode: 0o700 });
    if (created !== undefined) return;
    await rm(path, { recursive: true });
    await mkdir(path, { mode: 0o700 });
  };
  await Promise.all([
    prepareUpper().catch(failing(`cannot create ${upper}`)),
    Promise.all(["mount-points", "view", "overlay"].map(prepareWork)).catch(
      failing(`cannot create ${work}`),
    ),
  ]);
}
