import { withoutContainerName } from "@flotilla/internal/compose";
import type { UnitModel } from "@flotilla/units";
import { attachmentOf, composeValue, isDockerSocket, isUploadPath } from "@flotilla/units/internal";
import { hostsOverlap } from "../../ingress/index.js";

/** Everything that decides how a copy's unit files differ from those that were submitted. */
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

/** A difference from the submitted file: verb, object, explanation. */
export type Note = readonly [string, string, string];

/** One assignment of a unit file, as an {@link Edit} gets it. */
export interface Line {
  readonly value: string;
  readonly rules: CopyRules;
  /** Loads a unit that has only this line. */
  readonly model: () => UnitModel;
  readonly note: (...note: Note) => void;
  readonly refuse: (cause: string, hint: string) => never;
}

/** Returns a line's new value, or undefined to remove the line. */
type Edit = (line: Line) => string | undefined;

/**
 * Matches the host paths that may be or contain a socket. A container can connect even through a
 * read-only mount.
 */
const SOCKET = /^(?:\/var)?\/run(?:\/|$)|\.sock(?:et)?$/;

const LEAVE_OUT = "remove it in an override file for the copy, or name the other services";

/**
 * Moves a container to the copy's own network, without fixed addresses and by default without
 * egress.
 */
const network: Edit = ({ value, rules, model, note, refuse }) => {
  const { network: mode, networks } = attachmentOf(model())!;
  if (mode === "host") refuse("it uses the machine's network", LEAVE_OUT);
  const [first] = networks;
  if (first === undefined) return value;

  const name = rules.networkFor(first.name);
  if (name !== first.name) note("replace", `network ${first.name}`, `the copy has its own ${name}`);

  const given = value.split(/:(.*)/s)[1]?.split(",") ?? [];
  // The source has the subnet and the addresses, and macvlan would lead past the firewall.
  const options = given.filter((option) => /^(?:alias|internal)=/.test(option));
  if (options.length < given.length) {
    const what = first.ip ? `address ${first.ip}` : `addresses of ${first.name}`;
    note("omit", what, "the copy gets its addresses from the cluster's range");
  }
  if (!rules.allowEgress && !first.internal) options.push("internal=true");
  return options.length === 0 ? name : `${name}:${options.join(",")}`;
};

/** Removes a port that the source publishes. */
const publishedPort: Edit = ({ value, rules, model, note }) => {
  for (const mapping of attachmentOf(model())!.publishedPorts) {
    const own = mapping.host;
    if (own === undefined) continue;
    const isTaken = rules.withheld.ports.some((range) => {
      const [first, last, protocol] = range.split(/[-/]/);
      const overlaps = own.first <= Number(last) && own.last >= Number(first);
      return protocol === mapping.protocol && overlaps;
    });
    if (!isTaken) continue;
    note("omit", `port ${own.first}/${mapping.protocol}`, `${rules.from} publishes it`);
    return undefined;
  }
  return value;
};

/** Splits a value into words, with their quotes. */
const wordsOf = (value: string): string[] => value.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) ?? [];

/** Gives a route the copy's host name, or removes it if the source serves that host. */
const ingress: Edit = ({ value, rules, model, note }) => {
  const [{ host = "" } = {}] = model().flotilla.ingress ?? [];
  if (Object.values(rules.hosts).includes(host)) return value;
  if (Object.hasOwn(rules.hosts, host)) {
    note("replace", `host ${host}`, `the copy is served as ${rules.hosts[host]}`);
    // The source's certificate is not valid for the new name.
    const rest = wordsOf(value)
      .filter((word) => !/^["']?(cert|key)=/.test(word))
      .join(" ");
    return rest.replace(/^("?)[^\s/"]+/, `$1${rules.hosts[host]}`);
  }
  if (!rules.withheld.hosts.some((withheld) => hostsOverlap(withheld, host))) return value;
  note("omit", `host ${host}`, `${rules.from} serves it; --host gives the copy a name`);
  return undefined;
};

/**
 * Returns the edit for `Volume=` or `Mount=`. It mounts the copy's own volume if there is one, and
 * anything else read-only. `source` finds the source in the key's syntax, and `readOnly` adds that
 * option.
 */
const mount =
  (source: RegExp, readOnly: (value: string) => string): Edit =>
  ({ value, rules, model, note, refuse }) => {
    if (isUploadPath(source.exec(value)?.[0] ?? "")) return value;
    const { volumes, binds } = (model().pod ?? model().container)!;
    const [volume] = volumes;
    const [bind] = binds;
    if (volumes.length + binds.length > 1) refuse("a line has several mounts", "write one a line");

    // A copy's container gets Flotilla's socket, and sees only the copy. A pod's mount is the machine's.
    if (bind && !model().pod && isDockerSocket(bind.source)) return value;
    if (bind && SOCKET.test(bind.source)) {
      refuse(`it mounts ${bind.source}, through which it could act on the machine`, LEAVE_OUT);
    }
    if (!bind && volume?.name === undefined) return value;

    const own = volume?.name && rules.volumeFor(volume.name);
    if (own) return value.replace(source, own);

    const risk = rules.whyNotShared(bind?.source ?? volume?.name ?? "");
    if (risk !== undefined) refuse(risk.cause, risk.hint);
    if ((bind ?? volume)?.readOnly) return value;
    note("mount", bind?.source ?? `volume ${volume?.name}`, "read-only, because it is not copied");
    return readOnly(value);
  };

/** Makes a network share read-only. */
const share: Edit = ({ value, model, note }) => {
  const [given] = model().container!.shares ?? [];
  if (given === undefined || (given.readOnly && !given.copy)) return value;
  if (!given.readOnly)
    note("mount", `share ${given.device}`, "read-only, because it is not copied");
  return composeValue({ ...given, readOnly: true, copy: false });
};

/** Keeps a policy only for the copy's own volumes, and without standbys or backups. */
const volumePolicy: Edit = ({ value, rules, model, note }) => {
  const [policy] = model().flotilla.volumePolicies ?? [];
  const own = policy && !policy.volume.startsWith("/") && rules.volumeFor(policy.volume);
  if (!own) return undefined;
  if (policy.standby) note("omit", `standby of ${own}`, "a copy has none");
  const words = wordsOf(value);
  const kept = words
    .slice(1)
    .filter((word) => !/^"?(snapshots|standby|max-loss|backup)/.test(word));
  const options = [...(policy.snapshots ? ["snapshots=true"] : []), ...kept];
  return options.length === 0 ? undefined : [own, ...options].join(" ");
};

/** Refuses access to the machine's Docker. */
const dockerApi: Edit = ({ value, refuse }) =>
  value === "host" ? refuse("it uses the machine's Docker", LEAVE_OUT) : value;

/** The edit for each `SECTION.KEY`. Other lines stay as they are. */
export const EDITS: readonly (readonly [keys: RegExp, edit: Edit])[] = [
  [/^(Container|Pod)\.Network$/, network],
  [/^(Container|Pod)\.PublishPort$/, publishedPort],
  [
    /^(Container|Pod)\.Volume$/,
    mount(/^[^:]*/, (value) => {
      const [from, to, options = ""] = value.split(":");
      const kept = options.split(",").filter((option) => option !== "" && option !== "rw");
      return `${from}:${to}:${["ro", ...kept].join(",")}`;
    }),
  ],
  [
    /^Container\.Mount$/,
    mount(/(?<=(?:^|[,"])(?:source|src)=)[^,"]*/, (value) => value.replace(/(?="?$)/, ",ro")),
  ],
  [/^X-Compose\.Share$/, share],
  // Filling an empty directory would write to the source's data.
  [/^X-Compose\.Populate$/, () => undefined],
  [/^X-Flotilla\.Ingress$/, ingress],
  [/^X-Flotilla\.VolumePolicy$/, volumePolicy],
  [/^X-Flotilla\.Store$/, ({ rules }) => rules.project],
  // These names are cluster-wide.
  [/^Unit\.Description$/, ({ value }) => withoutContainerName(value)],
  [/^X-Flotilla\.(Service|Port)$/, () => undefined],
  [/^X-Compose\.AutoUpdate$/, ({ note }) => void note("omit", "auto-update", "a copy has none")],
  [/^X-Compose\.DockerApi$/, dockerApi],
  [/^Timer\.(On\w+|Persistent)$/, () => undefined],
];
