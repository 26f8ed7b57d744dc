import type { UnitStateInfo, VolumeInfo } from "@flotilla/client";
import {
  type DockerContainer,
  type DockerDetails,
  describeContainer,
  dockerContainers,
  dockerId,
  hasEnded,
  isExpired,
} from "@flotilla/client/internal/docker";
import { containerHostName } from "@flotilla/units/internal";
import type { UnitReader } from "../../../api/unit-info.js";
import { isConfined } from "../../../state/capabilities/confined.js";
import type { StateRecord, UnitRecord } from "../../../state/records.js";
import { fileOn } from "../../../state/rollouts/file-on.js";
import { recordedRunOf } from "../../../state/runs/run-record.js";
import { isInCopy } from "../../../state/units/copy-pin.js";
import { definitionOfUnit } from "../../../state/units/definitions.js";
import type { FeatureContext } from "../../feature.js";
import { imagesIn } from "../../images/index.js";
import { type Ownership, storedDeclaration } from "../../projects/index.js";
import { ownerOf } from "../access/owner.js";
import type { ImageConfigs } from "./image-configs.js";

/** One container of the cluster. */
export interface Entry {
  readonly details: DockerDetails;
  /** The file that it runs. During an update, the cluster already has the next one. */
  readonly file: UnitRecord;
  readonly machine: string | undefined;
  /** The project that it belongs to, also if it is no service of that project. */
  readonly owner: string | undefined;
  readonly isConfined: boolean;
  readonly isInCopy: boolean;
  readonly isOfFolder: boolean;
  readonly hostName: string;
  readonly hasTerminal: boolean;
  /** Milliseconds since the epoch. */
  readonly createdAt: number;
  /** The code of its latest exit, also if it runs again. */
  readonly lastExitCode: number | undefined;
  /** It has been told to stop, and still has a process. */
  readonly isStopping: boolean;
  /** It is shown as exited, so that proxies drop it before it stops. */
  readonly isLeaving: boolean;
}

/** The sources of entries. */
export interface EntrySource extends Pick<FeatureContext, "view" | "models"> {
  readonly reader: UnitReader;
  readonly ownership: Ownership;
  readonly images: Pick<ImageConfigs, "get">;
  readonly volumes: () => readonly VolumeInfo[];
  /** Returns the present state of a unit of this machine, while the store cannot take it. */
  readonly unpublished: (unit: string, machine: string) => Partial<StateRecord> | undefined;
}

/** Returns a unit's containers. `before` are those that it had at the last change. */
export function entriesOf(name: string, before: readonly Entry[], source: EntrySource): Entry[] {
  const { reader, view, unpublished } = source;
  const unit = reader.info(name);
  if (unit === undefined) return [];
  const states = reader.states(name).map((state) => {
    const facts = unpublished(name, state.machine);
    if (facts === undefined) return state;
    // The published verdict is older than these facts.
    const { readiness: _readiness, problem: _problem, ...published } = state;
    const { run: _run, ...present } = facts;
    return { ...published, ...present };
  });
  return dockerContainers(unit, states).flatMap((container) => {
    const { machine = "" } = container.state ?? {};
    const published = view.states.get(name)?.get(machine)?.value;
    const state = published && { ...published, ...unpublished(name, machine) };
    const earlier = before.find((one) => one.machine === machine);
    return isExpired(container) ? [] : (entryOf(container, state, earlier, source) ?? []);
  });
}

function entryOf(
  listed: DockerContainer,
  state: StateRecord | undefined,
  earlier: Entry | undefined,
  source: EntrySource,
): Entry | undefined {
  const { view, models, images } = source;
  const { name, pod, target, finishedAt } = listed.unit;
  const machine = listed.state?.machine ?? target;
  const file = loadedFile(name, machine ?? "", state, earlier, source);
  const { model, composeSection } = (file && models.get(name, file)) ?? {};
  if (file === undefined || model?.container === undefined) return undefined;
  const times = state?.container;
  const isStopping = state?.active === "deactivating" && state.mainPid > 0;
  const isLeaving = state?.leaving === true || (isStopping && earlier?.isLeaving === true);
  const shown = listed.state && shownState(listed.state, isLeaving);
  const unit = { ...listed.unit, hash: file.hash, generation: file.generation };
  const container = { ...listed, unit, state: shown, id: dockerId({ unit, state: shown }) };
  const attached = view.records.attachment.get(`${pod ?? name}/${machine}`)?.value;
  const address = times?.address ?? attached?.address;
  // The record of an earlier run may have other addresses in the networks' subnets.
  const { networks } = attached && attached.address === address ? attached : model.container;
  const [digest = ""] = imagesIn(definitionOfUnit(name, file).pins).values();
  const details = describeContainer(container, {
    content: file.content,
    section: model.container,
    config: images.get(digest) ?? {},
    // The record of an attachment may follow that of the start, and no event would announce it.
    attachment: address ? { ports: [], ...attached, address, networks } : undefined,
    files: [...(model.flotilla.secrets ?? []), ...(model.flotilla.configs ?? [])],
    volumes: source.volumes(),
    exitCode: isLeaving ? 0 : exitCodeOf(container, state, source),
    ...statedFacts(container, source),
  });
  return {
    details,
    hasTerminal: composeSection?.tty === true,
    file,
    machine,
    isStopping,
    isLeaving,
    lastExitCode: times?.exitCode,
    owner: ownerOf(name, file, source),
    isConfined: isConfined(file.content),
    isInCopy: isInCopy(file.content),
    isOfFolder: listed.unit.folder !== undefined,
    hostName: containerHostName(model.name, model.container),
    createdAt: times?.loadedAt ?? state?.changedAt ?? finishedAt ?? earlier?.createdAt ?? 0,
  };
}

/** A container stays the old one until its machine has unloaded it. */
function loadedFile(
  name: string,
  machine: string,
  state: StateRecord | undefined,
  earlier: Entry | undefined,
  { view }: EntrySource,
): UnitRecord | undefined {
  const wanted = fileOn(view, name, machine);
  if (state === undefined || state.hash === wanted?.hash) return wanted;
  if (state.hash === earlier?.file.hash) return earlier.file;
  return fileInRollout(name, state.hash, view) ?? wanted;
}

/** Returns a version of a unit's file that its latest update has kept. */
export function fileInRollout(
  name: string,
  hash: string,
  view: EntrySource["view"],
): UnitRecord | undefined {
  const rollout = view.rollouts.get(name) ?? view.rollouts.get(name.replace(/@.*\./, "@."));
  const content = rollout?.value.contents[hash];
  return content === undefined ? undefined : { hash, content };
}

function statedFacts(
  { project, service }: DockerContainer,
  source: EntrySource,
): Pick<DockerDetails, "exposed" | "declared"> {
  const { applied } = (project && storedDeclaration(project, source)) || {};
  const { exposed, hostConfig = {} } =
    applied?.services.find((one) => one.service === service) ?? {};
  return { exposed, declared: hostConfig };
}

/** Docker shows a container as running from the start of its program. */
function shownState(state: UnitStateInfo, isLeaving: boolean): UnitStateInfo {
  return isLeaving || state.settingUp ? { ...state, mainPid: 0 } : state;
}

function exitCodeOf(
  { unit, state: shown, status }: DockerContainer,
  state: StateRecord | undefined,
  { view }: EntrySource,
): number | undefined {
  if (shown?.mainPid) return undefined;
  const reported = state?.container?.exitCode;
  if (reported !== undefined || !hasEnded(status) || unit.run?.type === "created") return reported;
  const recorded = state?.run
    ? state.run.exit?.code
    : recordedRunOf(view, unit.name)?.outcome?.exitCode;
  // A stored unit without a generation has no record of its exit, so it may have run.
  const hasNeverRun =
    status === "stopped" && unit.generation !== undefined && !state?.container?.startedAt;
  if (hasNeverRun) return recorded;
  return recorded ?? Number(status === "failed");
}
