import { splitPins, withPins } from "@flotilla/client";
import { withoutContainerName } from "@flotilla/internal/compose";
import {
  type AssignmentNode,
  attachmentOf,
  composeValue,
  containerHostName,
  isDockerSocket,
  isUploadPath,
  loadUnit,
  parseUnitFile,
  type UnitFile,
  type UnitModel,
} from "@flotilla/units";
import { NodeError } from "../../../errors.js";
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

interface Line {
  readonly value: string;
  readonly rules: CopyRules;
  /** Loads a unit that has only this line. */
  readonly model: () => UnitModel;
  readonly note: (...note: Note) => void;
  readonly refuse: (cause: string, hint: string) => never;
}

/** Returns a line's new value, or undefined to remove the line. */
type Edit = (line: Line) => string | undefined;

/** A timer needs a time, and this one has passed. */
const NEVER = "2000-01-01 00:00:00 UTC";
/** A read-only mount does not keep a container from connecting to a socket. */
const SOCKET = /^(?:\/var)?\/run(?:\/|$)|\.sock(?:et)?$/;
const HOST_NAME_MAX = 63;
const LEAVE_OUT = "remove it in an override file for the copy, or name the other services";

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

const publishedPort: Edit = ({ value, rules, model, note }) => {
  for (const mapping of attachmentOf(model())!.publishedPorts) {
    const own = mapping.host;
    const isTaken = rules.withheld.ports.some((text) => {
      const [first, last, protocol] = text.split(/[-/]/);
      return own && protocol === mapping.protocol && own.first <= +last! && own.last >= +first!;
    });
    if (!isTaken) continue;
    note("omit", `port ${own?.first}/${mapping.protocol}`, `${rules.from} publishes it`);
    return undefined;
  }
  return value;
};

/** Splits a value into words, with their quotes. */
const wordsOf = (value: string): string[] => value.match(/(?:"(?:\\.|[^"\\])*"|\S)+/g) ?? [];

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
  if (!rules.withheld.hosts.some((one) => hostsOverlap(one, host))) return value;
  note("omit", `host ${host}`, `${rules.from} serves it; --host gives the copy a name`);
  return undefined;
};

/** The two keys for mounts differ only in where the source and the options are. */
const mount =
  (source: RegExp, readOnly: (value: string) => string): Edit =>
  ({ value, rules, model, note, refuse }) => {
    if (isUploadPath(source.exec(value)?.[0] ?? "")) return value;
    const { volumes, binds } = (model().pod ?? model().container)!;
    const [volume, bind] = [volumes[0], binds[0]];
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

const share: Edit = ({ value, model, note }) => {
  const [given] = model().container!.shares ?? [];
  if (given === undefined || (given.readOnly && !given.copy)) return value;
  if (!given.readOnly)
    note("mount", `share ${given.device}`, "read-only, because it is not copied");
  return composeValue({ ...given, readOnly: true, copy: false });
};

const volumePolicy: Edit = ({ value, rules, model, note }) => {
  const [policy] = model().flotilla.volumePolicies ?? [];
  const own = policy && !policy.volume.startsWith("/") && rules.volumeFor(policy.volume);
  if (!own) return undefined;
  if (policy.standby) note("omit", `standby of ${own}`, "a copy has none");
  const words = wordsOf(value);
  const kept = words.slice(1).filter((one) => !/^"?(snapshots|standby|max-loss|backup)/.test(one));
  const options = [...(policy.snapshots ? ["snapshots=true"] : []), ...kept];
  return options.length === 0 ? undefined : [own, ...options].join(" ");
};

const dockerApi: Edit = ({ value, refuse }) =>
  value === "host" ? refuse("it uses the machine's Docker", LEAVE_OUT) : value;

const EDITS: readonly (readonly [keys: RegExp, edit: Edit])[] = [
  [/^(Container|Pod)\.Network$/, network],
  [/^(Container|Pod)\.PublishPort$/, publishedPort],
  [
    /^(Container|Pod)\.Volume$/,
    mount(/^[^:]*/, (value) => {
      const [from, to, options = ""] = value.split(":");
      const kept = options.split(",").filter((one) => one !== "" && one !== "rw");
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

/**
 * Returns a unit file that cannot act as the copy's source. A file that it has returned comes back
 * unchanged. Throws NodeError `not-allowed` if the unit cannot be made harmless.
 */
export function isolate(
  unit: string,
  content: string,
  rules: CopyRules,
  note: (...note: Note) => void = () => undefined,
): string {
  const refuse = (cause: string, hint: string): never => {
    const message = `cannot run ${unit} in a copy of ${rules.from}: ${cause}`;
    throw new NodeError("not-allowed", message, { hint });
  };
  const { source, pins } = splitPins(content);
  const file = parseUnitFile(source);
  const parts = file.nodes.map((node) => {
    const text = source.slice(node.start, node.end);
    if (node.kind === "section" && node.name === "Timer") {
      note("omit", `schedule ${unit}`, "a copy has none; flotilla compose run starts the job");
      return `[Timer]\nOnCalendar=${NEVER}\n`;
    }
    if (node.kind !== "assignment") return text;
    // The sections of a pod's containers have a prefix.
    const section = node.section.replace(/^X-Pod:/, "");
    const [, edit] = EDITS.find(([keys]) => keys.test(`${section}.${node.key}`)) ?? [];
    if (edit === undefined || node.isEmpty) return text;
    const model = (): UnitModel =>
      lineModel(section, node) ??
      refuse(`${node.key}= is not valid`, "flotilla units lint shows why");
    const value = edit({ value: node.value, rules, model, note, refuse });
    if (value === node.value) return text;
    return value === undefined ? "" : `${node.key}=${value}\n`;
  });
  const result = withOwnNetwork(unit, parseUnitFile(parts.join("")), rules, refuse);
  return withPins(withHostName(unit, result, rules), pins);
}

/** Without Network=, a container would join the network that all projects share. */
function withOwnNetwork(
  unit: string,
  file: UnitFile,
  rules: CopyRules,
  refuse: Line["refuse"],
): string {
  const model = loadUnit(unit, file).unit;
  // An invalid file is refused later, with its diagnostics.
  if (model === undefined || model.timer) return file.text;
  const attachment = attachmentOf(model) ?? refuse("it is not a container", "use a container");
  if (attachment.network !== "default" || model.container?.pod) return file.text;
  const value = rules.networkFor("default") + (rules.allowEgress ? "" : ":internal=true");
  return `${file.text.trimEnd()}\n\n[${model.pod ? "Pod" : "Container"}]\nNetwork=${value}\n`;
}

/** Programs such as RabbitMQ file their data under the host name, whose default has the project's name. */
function withHostName(unit: string, text: string, { project, origin }: CopyRules): string {
  const file = parseUnitFile(text);
  const model = loadUnit(unit, file).unit;
  const isService = file.values("X-Compose", "Project").includes(project);
  if (model === undefined || !isService || !attachmentOf(model) || model.container?.pod)
    return text;
  const section = model.pod ? "Pod" : "Container";
  const keys = ["HostName", "ContainerName", "PodName"];
  if (keys.some((key) => file.values(section, key).length > 0)) return text;
  const prefix = origin + model.name.prefix.slice(project.length);
  const name = containerHostName(model.name, {
    name: model.pod ? prefix.replace(/-pod$/, "") : prefix,
  });
  // The default is cut off at this length, with the replica's number.
  const number = unit.includes("@") && name.length <= HOST_NAME_MAX - 2 ? "-%i" : "";
  return `${text.trimEnd()}\n\n[${section}]\nHostName=${name}${number}\n`;
}

function lineModel(section: string, { key, value }: AssignmentNode): UnitModel | undefined {
  const head = section === "Pod" ? "[Pod]" : "[Container]\nImage=none";
  const text = `${head}\n[${section}]\n${key}=${value}\n`;
  return loadUnit("line-pod.service", parseUnitFile(text)).unit;
}
