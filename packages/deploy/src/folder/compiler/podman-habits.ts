/** Rewrites the lines that Podman files often have and a cluster refuses, where that widens no access. */
import { DATA_DIRECTORY } from "./directories.js";
import { type Draft, type Line, unquoted } from "./draft.js";
import { podOf } from "./links.js";
import type { PathMount } from "./mounts.js";

const ID_MAPS = ["UIDMap", "GIDMap", "SubUIDMap", "SubGIDMap"];

/** The modes of rootless Podman, without the options that open a way to the machine. */
const USER_NETWORK = /^(?:pasta|slirp4netns(?::(?:,?(?:port_handler|mtu|enable_ipv6)=\w+)+)?)$/;

/** Adapts a folder's containers and pods. Each change gets a warning. */
export function adaptPodmanHabits(drafts: readonly Draft[], mounts: readonly PathMount[]): void {
  for (const draft of drafts) {
    const section = draft.quadletSection;
    if (section === undefined) continue;
    const containers = drafts.filter((other) => podOf(other) === draft.name.name);
    dropIdlePorts(draft, section);
    replaceUserNetwork(draft, section);
    dropPacketSize(draft, section);
    if (section === "Pod") {
      shareMemorySize(draft, containers);
      for (const container of containers) dropRepeatedNamespace(container, draft);
    } else if (podOf(draft) === undefined && !mounts.some((mount) => mount.draft === draft)) {
      replaceIdMaps(draft);
    }
  }
}

/**
 * Replaces `%D` in a container or pod that has a path below it. Such a file is written for a user's systemd.
 * For the system's, it would be /usr/share. Call it before the paths are read.
 */
export function replaceDataDirectory(draft: Draft): void {
  const section = draft.quadletSection;
  if (section === undefined) return;
  const replaced = ({ value }: Line): string =>
    value.replaceAll(/%./g, (specifier) => (specifier === "%D" ? DATA_DIRECTORY : specifier));

  const paths = ["Volume", "Mount", "EnvironmentFile"].flatMap((key) => draft.lines(section, key));
  const first = paths.find((line) => replaced(line) !== line.value);
  if (first === undefined) return;

  for (const line of [section, "Service", "Unit"].flatMap((name) => draft.lines(name))) {
    line.value = replaced(line);
  }
  const message = `%D is taken for ${DATA_DIRECTORY}, as by a user's systemd.`;
  draft.warn(first, "unknown-specifier", message, "Write the path itself.");
}

/** With pasta or slirp4netns, a container reaches the outside and no other container. So does it alone on a network. */
function replaceUserNetwork(draft: Draft, section: string): void {
  const [line, second] = draft.lines(section, "Network");
  // The instances of a template would share the network.
  const isSingle = !draft.name.name.includes("@");
  if (!line || second || !isSingle || !USER_NETWORK.test(unquoted(line.value))) return;

  const name = `isolated-${draft.name.prefix}`;
  const message = `Network=${line.value} is replaced by ${name}, a network of its own.`;
  draft.warn(line, "ignored-key", message, `Write Network=${name}.`);
  line.value = name;
}

/** Podman discards the ports of a container that has no network of its own. */
function dropIdlePorts(draft: Draft, section: string): void {
  const mode = draft.value(section, "Network");
  if (mode !== "host" && mode !== "none") return;

  const effect =
    mode === "host"
      ? "with Network=host, the container listens on the machine's own addresses and ports"
      : "with Network=none, the container cannot be reached";
  for (const line of draft.lines(section, "PublishPort")) drop(draft, line, effect);
}

/** The option is also ignored in a `.network` file. */
function dropPacketSize(draft: Draft, section: string): void {
  for (const line of draft.lines(section, "Network")) {
    const [name, written = ""] = unquoted(line.value).split(/:(.*)/s);
    const options = written.split(",");
    const kept = options.filter((option) => !option.startsWith("mtu="));
    if (kept.length === options.length) continue;

    line.value = kept.length === 0 ? `${name}` : `${name}:${kept.join(",")}`;
    draft.warn(
      line,
      "ignored-key",
      "The option mtu is ignored: the cluster sets it.",
      "Remove it.",
    );
  }
}

/** A pod's containers share /dev/shm, so the size that they agree on is the pod's. */
function shareMemorySize(pod: Draft, containers: readonly Draft[]): void {
  const sizes = new Set([
    ...pod.lines("Pod", "ShmSize").map(({ value }) => value),
    ...containers.flatMap((draft) => draft.value("Container", "ShmSize") ?? []),
  ]);
  if (sizes.size !== 1) return;

  for (const draft of containers) {
    for (const line of draft.lines("Container", "ShmSize")) {
      pod.add("Pod", "ShmSize", line.value);
      draft.remove(line);
      const message = `ShmSize=${line.value} applies to the whole pod, whose containers share /dev/shm.`;
      draft.warn(line, "ignored-key", message, "Move the line to [Pod].");
    }
  }
}

/** A container has its pod's user namespace. Of keep-id, only the choice of a user has an effect. */
function dropRepeatedNamespace(container: Draft, pod: Draft): void {
  const value = container.value("Container", "UserNS");
  const isKept = /^keep-id(?::(?:,?[ug]id=\d+)+)?$/.test(value ?? "");
  const ofPod = pod.value("Pod", "UserNS");
  if (value === undefined || !(value === ofPod || (isKept && ofPod !== "host"))) return;

  const [, uid] = /[:,]uid=(\d+)/.exec(value) ?? [];
  const [, gid] = /[:,]gid=(\d+)/.exec(value) ?? [];
  const choosesUser = (uid ?? gid) !== undefined && !container.value("Container", "User");
  if (choosesUser) container.add("Container", "User", `${uid ?? 0}:${gid ?? 0}`);

  const user = container.value("Container", "User") ?? "its image's user";
  for (const line of container.lines("Container", "UserNS")) {
    drop(container, line, `the container has its pod's user namespace, and runs as ${user}`);
  }
}

/**
 * A map decides who owns the files on the machine. If a container mounts none of its paths, any user
 * namespace confines it as well. Otherwise its root could open files that the map keeps from it.
 */
function replaceIdMaps(draft: Draft): void {
  const lines = draft.lines("Container");
  const maps = lines.filter(({ key }) => ID_MAPS.includes(key));
  if (maps.length === 0 || lines.some(mayReachMachine)) return;

  draft.add("Container", "UserNS", "auto");
  const effect = "the container gets UserNS=auto, and its volumes store the IDs that it sees";
  for (const line of maps) drop(draft, line, effect);
}

function mayReachMachine({ key, value }: Line): boolean {
  if (key === "Volume") return /^[/.%$].*:/.test(unquoted(value));
  if (key === "Mount") return !/^type=(?:volume|tmpfs),\S*$/.test(value);
  return ["UserNS", "AddDevice", "PodmanArgs"].includes(key);
}

function drop(draft: Draft, line: Line, effect: string): void {
  draft.remove(line);
  draft.warn(line, "ignored-key", `${line.key}=${line.value} is ignored: ${effect}.`, "Remove it.");
}
