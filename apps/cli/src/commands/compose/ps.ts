import type { NetworkPorts, UnitDetail, UnitInfo } from "@flotilla/client";
import { dockerId, dockerName } from "@flotilla/client/internal/docker";
import {
  type ContainerVerdict,
  judgeServices,
  withComposeNames,
} from "@flotilla/client/internal/status";
import type { Snapshot } from "@flotilla/deploy/internal/light";
import { readPorts } from "@flotilla/deploy/internal/light";
import { withoutUnitPrefix } from "@flotilla/internal/compose";
import { machineNames } from "../../output/machine-names.js";
import { table } from "../../output/table.js";
import { formatRows, type TemplateRow } from "../../output/template-rows.js";
import { ago, longTime } from "../../output/times.js";
import {
  type Container,
  containersOf,
  exitCodeOf,
  hasProcess,
  isStopped,
  oneOffsOf,
  readTargets,
} from "../../projects/containers.js";
import { shortNameOf } from "../../projects/deployed.js";
import type { StateFilter } from "../../projects/docker-listing.js";
import { labelsText, wantedStates } from "../../projects/docker-listing.js";
import { mayHaveIngress, portsText } from "../../projects/endpoints.js";
import { type Invocation, isAsDocker } from "../../projects/invocation.js";

/** Options of `flotilla compose ps`. */
export interface PsOptions extends StateFilter {
  readonly all?: boolean;
  readonly format?: string;
  readonly services?: boolean;
  readonly quiet?: boolean;
}

interface Judged extends Container {
  /** Absent for a one-off container. */
  readonly verdict: ContainerVerdict | undefined;
}

interface Described extends Judged {
  readonly machine: string | undefined;
  readonly reason: string | undefined;
  readonly image: string;
  readonly command: readonly string[];
  readonly labels: Readonly<Record<string, string>>;
  readonly ports: readonly NetworkPorts[];
  readonly endpoints: readonly string[];
}

const FIELDS = [
  "Command",
  "CreatedAt",
  "ExitCode",
  "Health",
  "ID",
  "Image",
  "Labels",
  "Machine",
  "Name",
  "Names",
  "Ports",
  "Project",
  "Publishers",
  "RunningFor",
  "Service",
  "State",
  "Status",
];
const DOCKER_TABLE =
  "table {{.Name}}\t{{.Image}}\t{{.Command}}\t{{.Service}}\t{{.RunningFor}}\t{{.Status}}\t{{.Ports}}";

/** `flotilla compose ps`. `-o json` and `-o yaml` list stopped containers even without `-a`. */
export async function ps(
  invocation: Invocation,
  names: readonly string[],
  options: PsOptions,
): Promise<void> {
  const { context } = invocation;
  const { api, output } = context;
  const { all = false, format: given = "table" } = options;
  // Scripts search Docker's table for names and for "Up".
  const format = given === "table" && isAsDocker(invocation) ? DOCKER_TABLE : given;
  const states = wantedStates(options);
  const targets = await readTargets(invocation, names);
  const existing = [
    ...containersOf(targets.services, targets.snapshot),
    ...(all ? oneOffsOf(targets, names) : []),
  ];
  const listsAll = all || output.isData || states.length > 0;
  const listed = withVerdicts(existing, targets.snapshot).filter(
    (one) => listsAll || !isStopped({ status: judgedStatus(one) }),
  );
  const needsCodes = format !== "table" || states.length > 0;
  const codes = new Map<Container["unit"], number | undefined>();
  for (const one of listed.filter(isStopped)) {
    if (!needsCodes && one.status !== "failed") continue;
    codes.set(one.unit, await exitCodeOf(api, one));
  }
  const wanted = listed.filter(
    (one) => states.length === 0 || states.includes(stateOf(one, codes.get(one.unit))),
  );
  const [containers, machineName] = await Promise.all([
    describe(
      invocation,
      targets.snapshot,
      wanted,
      format !== "table" || output.wide || output.isData,
    ),
    machineNames(context),
  ]);
  const machineText = ({ machine }: Described): string => (machine ? machineName(machine) : "-");
  const isDocker = isAsDocker(invocation);
  const idOf = (one: Described): string => (isDocker ? dockerId(one) : one.unit.name);
  await output.show(
    containers.map((one) => asData(targets.project, one)),
    () => {
      if (options.quiet || options.services) {
        const lines = containers.map((one) => `${options.quiet ? idOf(one) : one.service}\n`);
        return [...new Set(lines)].join("");
      }
      if (format !== "table") {
        const rows = containers.map((one) => {
          const id = isDocker ? dockerId(one).slice(0, 12) : one.unit.name;
          return asDocker(targets.project, one, id, machineText(one), codes.get(one.unit));
        });
        return formatRows(format, rows, FIELDS, isDocker ? { RunningFor: "CREATED" } : undefined);
      }
      const cells = containers.map((one) => [
        one.name,
        machineText(one),
        statusText(one, codes.get(one.unit)),
        `${one.state?.restarts ?? 0}`,
        one.image || "-",
        one.endpoints.join(", ") || "-",
        ...(output.wide ? [labelsText(one.labels) || "-"] : []),
      ]);
      const heading = ["NAME", "MACHINE", "STATUS", "RESTARTS", "IMAGE", "ENDPOINTS"];
      if (output.wide) heading.push("LABELS");
      return table(output.legend ? [heading, ...cells] : cells);
    },
  );
}

function withVerdicts(containers: readonly Container[], { units, states }: Snapshot): Judged[] {
  const judged = judgeServices(units, states).flatMap((service) => service.containers);
  const verdicts = new Map(judged.map((verdict) => [verdict.state ?? verdict.unit, verdict]));
  return containers.map((one) => ({ ...one, verdict: verdicts.get(one.state ?? one.unit) }));
}

/** Returns the status over time. Docker's formats have that of the moment. */
function judgedStatus({ verdict, status }: Judged): Container["status"] {
  // The verdict is about units that should run.
  return verdict?.unit.desired === "launched" ? verdict.status : status;
}

function statusText(container: Described, code: number | undefined): string {
  const status = judgedStatus(container);
  const detail = container.reason ?? (status === "failed" ? code : undefined);
  return detail === undefined ? status : `${status} (${detail})`;
}

/** Without `isDetailed`, `command` and `labels` may be empty. */
async function describe(
  { context: { api } }: Invocation,
  { units }: Snapshot,
  containers: readonly Judged[],
  isDetailed: boolean,
): Promise<Described[]> {
  // Running replicas with the same file share one request.
  const details = new Map<string, Promise<UnitDetail | undefined>>();
  const detailOf = ({ name, hash, current }: UnitInfo): Promise<UnitDetail | undefined> => {
    const key = `${hash} ${current}`;
    const detail = details.get(key) ?? api.findUnit(name);
    details.set(key, detail);
    return detail;
  };
  const [portsOf, found] = await Promise.all([
    readPorts(api),
    Promise.all(containers.map(({ unit }) => detailOf(unit))),
  ]);
  // Loading the model of unit files takes a fifth of the time of a plain listing.
  const isOfOlderNode = containers.some(({ unit }) => unit.image === undefined);
  const needsModel =
    isDetailed || isOfOlderNode || found.some((one) => mayHaveIngress(one?.content ?? ""));
  const reader = needsModel ? await import("./unit-details.js") : undefined;

  const unitsByName = new Map(units.map((unit) => [unit.name, unit]));
  return containers.map((container, index) => {
    const { unit, state, verdict } = container;
    const { content = "", awaits } = found[index] ?? {};
    const model = reader?.containerOf(unit.name, content);
    const ports = portsOf(unit.pod ?? unit.name, state?.machine);
    const crashes = verdict?.problem === "crashing" ? verdict.reason : undefined;
    const reason = crashes ?? state?.progress ?? unit.unplaced ?? awaits;
    return {
      ...container,
      machine: state?.machine ?? unit.target,
      reason: reason && withComposeNames(reason, (name) => unitsByName.get(name)),
      image: unit.image ?? model?.image ?? "",
      command: [...(model?.entrypoint ?? []), ...(model?.command ?? [])],
      labels: model?.labels ?? {},
      ports,
      endpoints: [...(reader?.ingressUrls(unit.name, content) ?? []), ...ports.map(portsText)],
    };
  });
}

function asData(project: string, one: Described): object {
  const { name, service, unit, machine, reason, state, image, endpoints, labels } = one;
  const restarts = state?.restarts ?? 0;
  const replica = unit.folder === undefined ? shortNameOf(service, unit.name) : service;
  return {
    name: one.isOneOff ? withoutUnitPrefix(project, name) : replica,
    containerName: name,
    service,
    unit: unit.name,
    machine,
    status: judgedStatus(one),
    reason,
    restarts,
    image,
    endpoints,
    labels,
  };
}

/** Returns Docker's word for a container's state. One that has no exit code has not run yet. */
function stateOf(container: Container, exitCode: number | undefined): string {
  if (container.status === "restarting") return "restarting";
  if (hasProcess(container)) return "running";
  return exitCode !== undefined || container.status === "failed" ? "exited" : "created";
}

/** Returns Docker's word for the health of a running container that has a health check. */
function healthOf(container: Container): string | undefined {
  const health = hasProcess(container) ? container.state?.health : undefined;
  return health?.replace("unready", "starting");
}

/** Returns Docker's STATUS column, such as `Up 5s (healthy)`. */
function dockerStatus(container: Container, exitCode: number | undefined): string {
  const health = healthOf(container)?.replace("starting", "health: starting");
  const since = ago(Date.now() - (container.state?.changedAt ?? Date.now()));
  const { unplaced } = container.unit;
  const statuses: Readonly<Record<string, string>> = {
    running: `Up ${since}${health ? ` (${health})` : ""}`,
    restarting: `Restarting ${since} ago`,
    exited: `Exited (${exitCode ?? 1}) ${since} ago`,
  };
  return statuses[stateOf(container, exitCode)] ?? `Created${unplaced ? ` (${unplaced})` : ""}`;
}

function asDocker(
  project: string,
  one: Described,
  id: string,
  machine: string,
  exitCode: number | undefined,
): TemplateRow {
  const state = stateOf(one, exitCode);
  const changedAt = one.state?.changedAt ?? Date.now();
  const labels = {
    ...one.labels,
    "com.docker.compose.oneoff": one.isOneOff ? "True" : "False",
    "com.docker.compose.project": project,
    "com.docker.compose.service": one.service,
  };
  const name = dockerName(one);
  const fields = {
    Command: JSON.stringify(one.command.join(" ")),
    CreatedAt: longTime(changedAt).slice(4).replace("UTC", "+0000 UTC"),
    ExitCode: exitCode ?? 0,
    Health: healthOf(one) ?? "",
    ID: id,
    Image: one.image,
    Labels: labelsText(labels),
    Machine: machine,
    Name: name,
    Names: name,
    Ports: one.ports.map(portsText).join(", "),
    Project: project,
    Publishers: one.ports.flatMap(({ ip, host, container, count, protocol }) =>
      Array.from({ length: count }, (_, i) => ({
        URL: ip,
        TargetPort: container + i,
        PublishedPort: host + i,
        Protocol: protocol,
      })),
    ),
    RunningFor: `${ago(Date.now() - changedAt)} ago`,
    Service: one.service,
    State: state,
    Status: dockerStatus(one, exitCode),
  };
  return { fields, labels };
}
