import { readdir, stat } from "node:fs/promises";
import { join, resolve } from "node:path";
import type { ContainerDevice, ContainerMount } from "../runtime.js";

/** The entries of /dev that each container has its own version of. */
const OWN =
  /^(?:console|core|fd|flotilla.*|full|mqueue|null|ptmx|pts|random|shm|std(?:in|out|err)|tty|urandom|zero|\..*)$/;

/** Returns the device nodes that a device stands for: itself, or all nodes below a directory. */
export async function nodesOf(device: ContainerDevice): Promise<ContainerDevice[]> {
  if (!(await stat(device.source)).isDirectory()) return [device];
  const nodes = await nodesBelow(device);
  if (nodes.length === 0) throw new Error("it is a directory without device nodes");
  return nodes;
}

/** Returns the host's device nodes, for a privileged container. */
export function hostNodes(): Promise<ContainerDevice[]> {
  return nodesBelow({ source: "/dev" });
}

/**
 * Replaces a mount of the host's /dev at /dev by mounts of its entries. The runtime creates files in
 * a container's /dev, which must not appear on the host.
 */
export async function splitDevMount(mounts: readonly ContainerMount[]): Promise<ContainerMount[]> {
  const whole = mounts.find(
    (one) =>
      one.kind === "bind" && [one.source, one.path].every((path) => resolve(path) === "/dev"),
  );
  if (whole?.kind !== "bind") return [...mounts];
  const others = mounts.filter((one) => one !== whole);
  const paths = (await readdir("/dev"))
    .filter((name) => !OWN.test(name))
    .map((name) => join("/dev", name))
    .filter((path) => !others.some((one) => resolve(one.path) === path));
  // A link may lead nowhere.
  const found = await Promise.all(
    paths.map((path) =>
      stat(path).then(
        () => path,
        () => [],
      ),
    ),
  );
  return [...others, ...found.flat().map((path) => ({ ...whole, source: path, path }))];
}

async function nodesBelow(directory: ContainerDevice): Promise<ContainerDevice[]> {
  const { source, path = source } = directory;
  const nodes: ContainerDevice[] = [];
  for (const entry of await readdir(source, { withFileTypes: true })) {
    if (resolve(source) === "/dev" && OWN.test(entry.name)) continue;
    const child = { ...directory, source: join(source, entry.name), path: join(path, entry.name) };
    if (entry.isDirectory()) nodes.push(...(await nodesBelow(child)));
    else if (entry.isCharacterDevice() || entry.isBlockDevice()) nodes.push(child);
  }
  return nodes;
}
