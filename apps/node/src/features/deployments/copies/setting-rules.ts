// A *copy* is the project that `up --from` makes of another, its *source*. These rules rewrite each setting
// of its units, so that it takes none of the source's traffic and changes none of its data.

import { parseBoolean } from "@flotilla/units";
import {
  isDockerSocket,
  isReadOnlyMount,
  isUploadPath,
  type MountSetting,
  type NetworkSetting,
  networkNameOf,
  optionIn,
  type PolicySetting,
  type PortSetting,
  policyOf,
  type RouteSetting,
  ruleOf,
  type Setting,
  type SettingPlace,
  type ShareSetting,
  sourceOf,
} from "@flotilla/units/internal";
import { hostsOverlap } from "../../ingress/index.js";

/** Everything that decides how a copy's definitions differ from those that were submitted. */
export interface CopyRules {
  readonly project: string;
  readonly from: string;
  /** The project whose containers first wrote the data. It is `from`, unless that is a copy too. */
  readonly origin: string;
  readonly allowEgress: boolean;
  /** The copy's host names, by the one in the file. */
  readonly hosts: Readonly<Record<string, string>>;
  /** The source's host names, and its ports as `FIRST-LAST/PROTOCOL`. */
  readonly withheld: { readonly hosts: readonly string[]; readonly ports: readonly string[] };
  /** Returns the copy's own volume for a name, or undefined if the volume is shared. */
  volumeFor(name: string): string | undefined;
  /** Returns why the copy must not share a volume or host path, even read-only, if it must not. */
  whyNotShared(source: string): { readonly cause: string; readonly hint: string } | undefined;
  networkFor(name: string): string;
}

/** A difference from the submitted definition: verb, object, explanation. */
export type Note = readonly [string, string, string];

/** The rules of a copy, and the ways to report on one of its units. */
export interface Isolation {
  readonly rules: CopyRules;
  readonly note: (...note: Note) => void;
  readonly refuse: (cause: string, hint: string) => never;
}

/** A setting as the copy has it. An empty list removes it. */
type Isolated = Setting | [];

/**
 * Matches the host paths that may be or contain a socket. A container can connect even through a
 * read-only mount.
 */
const SOCKET = /^(?:\/var)?\/run(?:\/|$)|\.sock(?:et)?$/;

const LEAVE_OUT = "remove it in an override file for the copy, or name the other services";

/** The keys whose values a copy must understand, by section. */
const GUARDED_KEYS: ReadonlyMap<string, readonly string[]> = new Map([
  ["Container", ["Network", "PublishPort", "Volume", "Mount"]],
  ["Pod", ["Network", "PublishPort", "Volume"]],
  ["X-Compose", ["Share"]],
  ["X-Flotilla", ["Ingress", "VolumePolicy"]],
]);

/** Returns a setting that cannot act as the copy's source. */
export function isolateSetting(setting: Setting, place: SettingPlace, copy: Isolation): Isolated {
  switch (setting.type) {
    case "network":
      return ownNetwork(setting, copy);
    case "port":
      return freePort(setting, copy);
    case "route":
      return ownRoute(setting, copy);
    case "mount":
      return harmlessMount(setting, place, copy);
    case "share":
      return readOnlyShare(setting, copy);
    case "policy":
      return ownPolicy(setting, copy);
    case "description":
      // A container's name is cluster-wide.
      return { type: "description", text: setting.text };
    case "other":
      return setting.value === "" ? setting : isolateOther(setting, place, copy);
    default:
      return setting;
  }
}

/**
 * Moves a container to the copy's own network, without fixed addresses and by default without
 * egress.
 */
function ownNetwork(network: NetworkSetting, { rules, note, refuse }: Isolation): Isolated {
  if (network.name === "host") refuse("it uses the machine's network", LEAVE_OUT);
  if (network.name === "none") return network;

  const given = networkNameOf(network.name);
  const name = rules.networkFor(given);
  if (name !== given) note("replace", `network ${given}`, `the copy has its own ${name}`);

  // The source has the subnet and the addresses, and macvlan would lead past the firewall.
  const options = network.options.filter(({ name }) => name === "alias" || name === "internal");
  if (options.length < network.options.length) {
    const ip = optionIn(network.options, "ip");
    const what = ip ? `address ${ip}` : `addresses of ${given}`;
    note("omit", what, "the copy gets its addresses from the cluster's range");
  }
  const isInternal = options.some(
    ({ name, value = "" }) => name === "internal" && parseBoolean(value),
  );
  if (!rules.allowEgress && !isInternal) options.push({ name: "internal", value: "true" });
  return { ...network, name, options };
}

/** Removes a port that the source publishes. */
function freePort(port: PortSetting, { rules, note }: Isolation): Isolated {
  const { host: own, protocol } = port.mapping;
  if (own === undefined) return port;

  const isTaken = rules.withheld.ports.some((range) => {
    const [first, last, takenProtocol] = range.split(/[-/]/);
    return takenProtocol === protocol && own.first <= Number(last) && own.last >= Number(first);
  });
  if (!isTaken) return port;
  note("omit", `port ${own.first}/${protocol}`, `${rules.from} publishes it`);
  return [];
}

/** Gives a route the copy's host name, or removes it if the source serves that host. */
function ownRoute(route: RouteSetting, copy: Isolation): Isolated {
  const { rules, note } = copy;
  const { host } = ruleOf(route) ?? refuseUnreadable("Ingress", copy);
  if (Object.values(rules.hosts).includes(host)) return route;

  const own = Object.hasOwn(rules.hosts, host) ? rules.hosts[host] : undefined;
  if (own !== undefined) {
    note("replace", `host ${host}`, `the copy is served as ${own}`);
    // The source's certificate is not valid for the new name.
    const options = route.options.filter(({ name }) => name !== "cert" && name !== "key");
    return { ...route, host: own, options };
  }
  if (!rules.withheld.hosts.some((withheld) => hostsOverlap(withheld, host))) return route;
  note("omit", `host ${host}`, `${rules.from} serves it; --host gives the copy a name`);
  return [];
}

/** Mounts the copy's own volume if there is one, and anything else read-only. */
function harmlessMount(
  mount: MountSetting,
  { section }: SettingPlace,
  { rules, note, refuse }: Isolation,
): Isolated {
  if (mount.source === undefined || mount.kind === "tmpfs" || isUploadPath(mount.source)) {
    return mount;
  }

  const source = sourceOf(mount);
  const isVolume = mount.kind === "volume";
  if (!isVolume) {
    // A copy's container gets Flotilla's socket, and sees only the copy. A pod's mount is the machine's.
    if (section !== "Pod" && isDockerSocket(source)) return mount;
    if (SOCKET.test(source)) {
      refuse(`it mounts ${source}, through which it could act on the machine`, LEAVE_OUT);
    }
  }

  const own = isVolume && rules.volumeFor(source);
  if (own) return { ...mount, source: own };

  const risk = rules.whyNotShared(source);
  if (risk !== undefined) refuse(risk.cause, risk.hint);
  if (isReadOnlyMount(mount)) return mount;

  note("mount", isVolume ? `volume ${source}` : source, "read-only, because it is not copied");
  // The option's place is part of the hashes of deployed copies.
  const others = mount.options.filter(({ name }) => name !== "rw");
  const readOnly = { name: "ro" };
  const options = mount.key === "Volume" ? [readOnly, ...others] : [...others, readOnly];
  return { ...mount, options };
}

function readOnlyShare({ share }: ShareSetting, { note }: Isolation): Isolated {
  if (share.readOnly && !share.copy) return { type: "share", share };
  if (!share.readOnly) {
    note("mount", `share ${share.device}`, "read-only, because it is not copied");
  }
  return { type: "share", share: { ...share, readOnly: true, copy: false } };
}

/** Keeps a policy only for the copy's own volumes, and without standbys or backups. */
function ownPolicy(setting: PolicySetting, copy: Isolation): Isolated {
  const { volume, standby, snapshots } =
    policyOf(setting) ?? refuseUnreadable("VolumePolicy", copy);
  const own = !volume.startsWith("/") && copy.rules.volumeFor(volume);
  if (!own) return [];

  if (standby) copy.note("omit", `standby of ${own}`, "a copy has none");
  const options = [{ name: "snapshots", value: "true" }];
  return snapshots ? { ...setting, source: own, options } : [];
}

function isolateOther(
  setting: Extract<Setting, { type: "other" }>,
  { section }: SettingPlace,
  copy: Isolation,
): Isolated {
  const { key, value } = setting;
  if (GUARDED_KEYS.get(section)?.includes(key)) refuseUnreadable(key, copy);

  switch (`${section}.${key}`) {
    // Filling an empty directory would write to the source's data.
    case "X-Compose.Populate":
      return [];
    // These names are cluster-wide.
    case "X-Flotilla.Service":
    case "X-Flotilla.Port":
      return [];
    case "X-Flotilla.Store":
      return { ...setting, value: copy.rules.project };
    case "X-Compose.AutoUpdate":
      copy.note("omit", "auto-update", "a copy has none");
      return [];
    case "X-Compose.DockerApi":
      return value === "host" ? copy.refuse("it uses the machine's Docker", LEAVE_OUT) : setting;
    default: {
      const isSchedule = section === "Timer" && (key.startsWith("On") || key === "Persistent");
      return isSchedule ? [] : setting;
    }
  }
}

function refuseUnreadable(key: string, { refuse }: Isolation): never {
  return refuse(
    `${key}= is not valid, or has several mounts, a variable or a specifier`,
    "write one literal value a line; flotilla units lint shows what is not valid",
  );
}
