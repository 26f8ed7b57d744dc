import { isIP } from "node:net";
import { resolve } from "node:path";
import { isWithin } from "@flotilla/internal";
import { ContainerError } from "../errors.js";
import type { ContainerMount, ContainerRoot, ContainerSpec, PodSpec } from "../runtime.js";

/** Overlayfs allows 500 lower directories, and the runtime adds one. */
const LAYERS_MAX = 499;

const IPC_SYSCTL =
  /^(?:kernel\.(?:msg(?:max|mnb|mni)|sem|shm(?:all|max|mni|_rmid_forced))|fs\.mqueue\.\w+)$/;
const NETWORK_SYSCTL = /^net(?:\.[\w-]+)+$/;
const TMPFS_OPTION =
  /^(?:r[ow]|(?:no)?(?:exec|suid|atime)|nodev|(?:rel|strict)atime|(?:size|nr_inodes|nr_blocks)=\d+[kmg%]?|mode=[0-7]{1,5}|[ug]id=\d+)$/i;
/** `@flotilla/image` names the top layer under this key, in each list that it returns. */
const TOP_LAYER = Symbol.for("flotilla.topLayer");
const WORD = /^[!-~]+$/;

/** Throws "invalid-argument" for a specification that no machine can run. */
export function checkContainerSpec(spec: ContainerSpec): void {
  checkRoot(spec.root);
  checkPodSpec(spec);
  if ((spec.hostPids || spec.privileged) && spec.userNamespace !== "host") {
    refuse(
      "a privileged container, or one with the host's processes, cannot have a user namespace",
    );
  }
  const hasShares = spec.mounts?.some(({ kind }) => kind === "share");
  if ((hasShares || spec.hooks?.length) && spec.userNamespace !== "host") {
    refuse("a container with a share or a hook cannot have a user namespace");
  }
  if (spec.timeZone !== undefined && !/^[\w+-]+(?:\/[\w+-]+)*$/.test(spec.timeZone)) {
    refuse(`${JSON.stringify(spec.timeZone)} is not a time zone such as Europe/Berlin`);
  }
  for (const name of Object.keys(spec.sysctls ?? {})) checkSysctl(name, spec);
  for (const { source, path = source } of spec.devices ?? []) {
    checkPath("device", source);
    checkPath("device", path);
  }
}

/** As {@link checkContainerSpec}, for the settings that containers can share. */
export function checkPodSpec(spec: PodSpec): void {
  const { hostname, hosts = [], dns = {}, mounts = [], shmSizeBytes } = spec;
  if (typeof spec.network === "object") {
    checkPath("network namespace", spec.network.namespacePath);
    checkAddress(spec.network.address);
  } else if (spec.network !== "host" && spec.network !== "none" && !isEngineBridge(spec)) {
    refuse(`network ${JSON.stringify(spec.network)} is not supported; use host or none`);
  }
  if (hostname !== undefined && !/^\w[\w.-]{0,63}$/.test(hostname)) {
    refuse(`host name ${JSON.stringify(hostname)} must be 1 to 64 letters, digits, dots or dashes`);
  }
  for (const address of [...hosts.map((host) => host.address), ...(dns.servers ?? [])]) {
    checkAddress(address);
  }
  for (const word of [
    ...hosts.map(({ name }) => name),
    ...(dns.search ?? []),
    ...(dns.options ?? []),
  ]) {
    if (!WORD.test(word)) refuse(`${JSON.stringify(word)} is not a valid host name or DNS option`);
  }
  if (shmSizeBytes !== undefined && !(Number.isSafeInteger(shmSizeBytes) && shmSizeBytes > 0)) {
    refuse(`the size of /dev/shm must be a positive number of bytes, not ${shmSizeBytes}`);
  }
  for (const mount of mounts) checkMount(mount);
  const targets = mounts.map(({ path }) => resolve(path));
  const twice = targets.find((path, index) => targets.indexOf(path) !== index);
  if (twice !== undefined) refuse(`more than one mount has the target ${twice}`);
}

function checkAddress(address: string): void {
  if (isIP(address) === 0) refuse(`${JSON.stringify(address)} is not an IP address`);
}

function checkRoot({ layers, upper, work }: ContainerRoot): void {
  if (layers.length > LAYERS_MAX) {
    refuse(`the image has ${layers.length} layers; the limit is ${LAYERS_MAX}`);
  }
  if (layers.length > 1 && Reflect.get(layers, TOP_LAYER) === layers[0]) {
    refuse(
      "root.layers has the top layer first; pass the layers of unpack's result, not its lowerDirectories",
    );
  }
  for (const path of [...layers, upper, work]) checkPath("overlay directory", path);
  // The work directory is emptied, so it must not hold anything else.
  for (const [one, others] of [
    [work, [upper, ...layers]],
    [upper, layers],
  ] as const) {
    const other = others.find(
      (path) => isWithin(resolve(path), resolve(one)) || isWithin(resolve(one), resolve(path)),
    );
    if (other !== undefined) refuse(`overlay directories ${one} and ${other} overlap`);
  }
}

function isEngineBridge(spec: Partial<ContainerSpec>): boolean {
  return spec.network === "bridge" && spec.root?.engineImage !== undefined;
}

function checkSysctl(name: string, { network }: ContainerSpec): void {
  if (IPC_SYSCTL.test(name)) return;
  if (!NETWORK_SYSCTL.test(name)) refuse(`sysctl ${name} is not namespaced; set it on the host`);
  if (network === "host") {
    refuse(`sysctl ${name} would change the host's network; set it on the host`);
  }
}

function checkMount(mount: ContainerMount): void {
  checkPath("mount target", mount.path);
  if (mount.kind === "share") return;
  if (mount.kind !== "tmpfs") {
    checkPath("mount source", mount.source);
    return;
  }
  const unknown = mount.options?.find((option) => !TMPFS_OPTION.test(option));
  if (unknown !== undefined) refuse(`tmpfs ${mount.path}: option ${unknown} is not supported`);
}

function checkPath(role: string, path: string): void {
  if (!path.startsWith("/") || path.includes("\0")) {
    refuse(`${role} ${JSON.stringify(path)} is not an absolute path`);
  }
}

function refuse(message: string): never {
  throw new ContainerError("invalid-argument", message);
}
