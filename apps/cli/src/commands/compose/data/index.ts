import { stat } from "node:fs/promises";
import type {
  Client,
  CopyRequest,
  DeploymentPlan,
  MachineInfo,
  UnitInfo,
  UnitStateInfo,
} from "@flotilla/client";
import type { Project } from "@flotilla/compose";
import {
  type BindPlan,
  bindMountsOf,
  type Conversion,
  type ConvertedService,
  type ConvertOptions,
  convertProject,
  hostPathsOf,
  localFiles,
  OPEN_TO_ALL,
} from "@flotilla/compose/convert";
import { CliError } from "../../../errors.js";
import { printable } from "../../../output/printable.js";
import { deployedFiles } from "../conversion.js";
import type { Invocation } from "../invocation.js";
import { ifAbsent } from "../ownership.js";
import { loadComposeProject } from "../project.js";
import type { StoredFiles } from "../stored-files.js";
import { comingVolumes } from "../up/copy.js";
import { deploymentsOf } from "../up/pods.js";
import { seedVolume } from "../volumes.js";
import { anonymousWarning, mayLeaveData } from "./anonymous.js";
import type { PlannedBind } from "./bind-rows.js";
import { problemOf, splitPathWarning } from "./check.js";
import { type DataFacts, type DataGroup, dataGroups, isInEffect, machineNameOf } from "./groups.js";
import { hostPathRows } from "./host-path-rows.js";
import { checkLinkedPaths } from "./linked-paths.js";
import { localMachine } from "./local-machine.js";
import {
  changesMounts,
  type LocalPathsPlan,
  localPathsAfter,
  readLocalPaths,
} from "./local-paths.js";
import { checkOwnPaths } from "./own-paths.js";
import { hasStandby, standbyLosses } from "./standby-loss.js";
import { askWhatSuits, type Suits } from "./suits.js";

/** The state of the cluster that a command has read already. */
export interface ClusterState {
  readonly stored: StoredFiles;
  readonly machines: readonly MachineInfo[];
  readonly units: readonly UnitInfo[];
  readonly states: readonly UnitStateInfo[];
  /** Tells whether a service is recreated even if it is unchanged. */
  readonly recreates?: (service: string) => boolean;
  /** The treatment of local paths that the project must keep. */
  readonly binds?: readonly BindPlan[];
  readonly copy?: CopyRequest | undefined;
}

interface PlacedConversion {
  readonly conversion: Conversion;
  readonly suits: Suits;
}

/** A project converted for one cluster, with the places of its data. */
export class ProjectData {
  readonly conversion: Conversion;
  /** The project with all profiles, if some are inactive and their services can be loaded. */
  readonly wholeProject: Project | undefined;
  readonly #invocation: Invocation;
  readonly #stored: StoredFiles;
  readonly #facts: DataFacts;
  readonly #local: MachineInfo | undefined;
  readonly #groups: readonly DataGroup[];
  /** It knows no service unless the project mounts paths, because only those are placed from here. */
  readonly #suits: Suits;
  /** The volumes that the cluster fills with the data of the project that this one copies. */
  readonly #coming: readonly string[];
  readonly #warned = new Set<string | undefined>();

  private constructor(
    invocation: Invocation,
    stored: StoredFiles,
    facts: DataFacts,
    local: MachineInfo | undefined,
    { conversion, suits }: PlacedConversion,
    wholeProject: Project | undefined,
    coming: readonly string[] = [],
  ) {
    this.wholeProject = wholeProject;
    this.#coming = coming;
    this.conversion = conversion;
    this.#suits = suits;
    this.#invocation = invocation;
    this.#stored = stored;
    this.#facts = facts;
    this.#local = local;
    this.#groups = dataGroups(conversion.services, facts);
  }

  /** Converts a project. It changes nothing. */
  static async open(
    invocation: Invocation,
    project: Project,
    state: ClusterState,
  ): Promise<ProjectData> {
    const { context } = invocation;
    const { stored, machines, units, states, recreates, binds } = state;
    const hasBinds = bindMountsOf(project).length > 0;
    const [volumes, deployed, own, wholeProject, coming, subnets] = await Promise.all([
      context.api.volumes.list(),
      deployedFiles(context.api, project.name, units),
      hasBinds ? localMachine(context, machines, project.directory) : undefined,
      project.disabledServices.length > 0 ? withAllProfiles(invocation) : undefined,
      hasBinds ? comingVolumes(context.api, project.name, state.copy) : undefined,
      subnetsFor(context.api, project, machines),
    ]);
    // A copy uses no path in place, because that may hold the data of its source.
    const local = coming ? undefined : own;
    const facts = { project: project.name, machines, volumes, units, states, deployed };
    const existing = volumes.filter(({ state }) => state !== "pending" && state !== "deleting");
    const linked = existing.filter((one) => isInEffect(one) && one.path !== undefined);
    const convert = (elsewhere: ReadonlySet<string>): Promise<Conversion> =>
      convertProject(project, {
        files: localFiles,
        fingerprint: stored.fingerprint,
        deployed,
        recreates,
        wholeProject,
        binds,
        privateVariables: machines.every(holdsVariables) ? "secret" : "unsupported",
        backupSettings: machines.every(knowsBackupSettings) ? "service" : "unsupported",
        subnets,
        existingVolumes: new Set([...existing.map(({ name }) => name), ...(coming ?? [])]),
        linkedVolumes: new Set(linked.map(({ name }) => name)),
        localMachine: local && { id: local.id, canRun: (service) => !elsewhere.has(service) },
      });
    const place = async (elsewhere: readonly string[]): Promise<PlacedConversion> => {
      const conversion = await convert(new Set(elsewhere));
      const asked = hasBinds ? conversion.services : [];
      return { conversion, suits: await askWhatSuits(context.api, asked, facts) };
    };
    // Only the result shows which services would have to run on this machine together.
    const first = await place([]);
    const elsewhere = (local ? dataGroups(first.conversion.services, facts) : [])
      .filter((group) => local !== undefined && !canRunOn(local, group, first.suits))
      .flatMap(({ services }) => services.map(({ service }) => service));
    const placed = elsewhere.length === 0 ? first : await place(elsewhere);
    return new ProjectData(invocation, stored, facts, local, placed, wholeProject, coming);
  }

  /** Tells whether a volume exists, even if no machine has created its directory yet. */
  hasVolume(name: string): boolean {
    return this.#facts.volumes.some((one) => one.name === name && one.state !== "deleting");
  }

  /**
   * Returns the local paths that these services mount, with the directories whose volumes they use.
   * Throws or warns if such a volume is another path of this machine.
   */
  async binds(services: readonly ConvertedService[]): Promise<PlannedBind[]> {
    const names = new Set(services.map(({ service }) => service));
    const volumes = new Set(services.flatMap((service) => service.volumes));
    const used = this.conversion.binds.filter(
      (bind) =>
        bind.services.some((one) => names.has(one)) ||
        (hasVolume(bind) && volumes.has(bind.volume)),
    );
    const planned = await Promise.all(used.map((bind) => this.#plan(bind)));
    const here = this.#facts.volumes.filter(
      (one) => isInEffect(one) && one.machine === this.#local?.id,
    );
    this.#warnOnce(await checkLinkedPaths(this.#facts.project, planned, here));
    await checkOwnPaths(this.#invocation.context, this.#facts.project, this.#local?.id, planned);
    return planned;
  }

  /** Returns the services whose containers have mounted a path that is gone, and gets a successor. */
  usersOfRelinked(binds: readonly PlannedBind[]): ReadonlySet<string> {
    const linked = this.#facts.volumes.filter((one) => isInEffect(one) && one.path !== undefined);
    const relinked = binds.filter(
      ({ isNew, volume }) => isNew && linked.some(({ name }) => name === volume),
    );
    const users = this.conversion.services.filter(({ volumes }) =>
      relinked.some(({ volume }) => volumes.includes(volume)),
    );
    return new Set(users.map(({ service }) => service));
  }

  /** Plans the uploads that this computer's machine mounts in place. Undefined if it is no such machine. */
  async localPaths(
    project: Project,
    services: readonly ConvertedService[],
  ): Promise<LocalPathsPlan | undefined> {
    const machine = this.#local;
    const info = await readLocalPaths(this.#invocation.context.api, project.name, machine);
    if (machine === undefined || info === undefined) return undefined;
    const { storedFiles, ...known } = info;
    const { binds } = this.conversion;
    const staysHere = (service: string): boolean => this.#staysOn(machine, service);
    const after = localPathsAfter(project, services, {
      known,
      binds,
      storedFiles,
      staysHere,
    });
    const switched = services.filter(({ service, unit, pod }) =>
      changesMounts(service, this.#facts.deployed.get(pod?.unit ?? unit) ?? "", [known, after]),
    );
    return { machine, known, after, switched: switched.map(({ service }) => service) };
  }

  /** Returns the paths that are used in place on the machine that this command runs on. */
  inPlaceHere(binds: readonly PlannedBind[]): PlannedBind[] {
    const here = this.#facts.volumes.filter(
      (one) => isInEffect(one) && one.path !== undefined && one.machine === this.#local?.id,
    );
    return binds.filter((bind) => hasVolume(bind) && here.some(({ name }) => name === bind.volume));
  }

  /** Returns the plan's lines for the paths of machines that these services mount. */
  hostPathRows(services: readonly ConvertedService[]): string[][] {
    const explained = new Set(this.conversion.binds.map(({ source }) => source));
    const paths = hostPathsOf(this.conversion.services).filter(({ path }) => !explained.has(path));
    return hostPathRows(paths, services, this.#facts);
  }

  /** Throws if one of these services would find no machine that has all of its data. */
  async check(services: readonly string[]): Promise<void> {
    const groups = this.#groups
      .filter(({ volumes }) => volumes.length > 0)
      .filter((group) => group.services.some(({ service }) => services.includes(service)));
    const asked = groups.flatMap((group) => group.services);
    const suits = await askWhatSuits(this.#invocation.context.api, asked, this.#facts);
    const details = groups
      .flatMap((group) => problemOf(group, this.#facts, suits) ?? [])
      .flatMap(({ message, hint }) => [message, `  hint: ${hint}`]);
    if (details.length === 0) return;
    throw new CliError(`cannot run project ${this.#facts.project} on this cluster`, { details });
  }

  /** Warns about paths of machines that these services cannot share, or do not share `now`. */
  warnOfSplitPaths(
    services: readonly ConvertedService[],
    now?: Pick<DataFacts, "units" | "states">,
  ): void {
    for (const one of this.conversion.hostPaths) {
      if (!services.some(({ service }) => one.services.includes(service))) continue;
      const facts = { ...this.#facts, ...now };
      this.#warnOnce(splitPathWarning(one, this.#groups, facts, this.#suits), one.path);
    }
  }

  /** Warns about data that a failover would leave behind. Call it again after images were fetched. */
  async warnOfAnonymousVolumes(
    services: readonly ConvertedService[],
    hasImage: (reference: string) => boolean,
  ): Promise<void> {
    const { api } = this.#invocation.context;
    const names = new Set(services.map(({ service }) => service));
    const movable = this.#groups
      .flatMap((group) => group.services.map((one) => ({ one, group })))
      .filter(
        ({ one, group }) =>
          names.has(one.service) && (hasStandby(group) || mayLeaveData(one, group)),
      );
    const references = [...new Set(movable.map(({ one }) => one.image.reference))].filter(hasImage);
    const declared = new Map<string, string[]>();
    for (const reference of references) {
      // The image's machine may be down, which must not stop an update.
      const image = await api.images.inspect(reference).catch(() => undefined);
      declared.set(reference, Object.keys(image?.config["Volumes"] ?? {}));
    }
    for (const { one, group } of movable) {
      const paths = declared.get(one.image.reference) ?? [];
      const warnings = hasStandby(group)
        ? standbyLosses(one, group, paths)
        : [anonymousWarning(one, paths)];
      for (const warning of warnings) this.#warnOnce(warning);
    }
  }

  /** Asks the cluster where the new volumes of local paths belong, without a deployment. */
  async homesOf(binds: readonly PlannedBind[]): Promise<Record<string, string>> {
    const groups = new Set(binds.map(({ isNew, volume }) => isNew && this.#groupOf(volume)));
    const users = deploymentsOf([...groups].flatMap((group) => (group ? group.services : [])));
    if (users.length === 0) return {};
    const services = users.map(({ unit, content, instances }) => ({ unit, content, instances }));
    const { deployments } = this.#invocation.context.api;
    return (await deployments.homes(this.#facts.project, { services }).catch(ifAbsent)) ?? {};
  }

  /** Creates the new volumes of local paths. If the new services are submitted, the cluster places them. */
  async createVolumes(
    binds: readonly PlannedBind[],
    {
      isSubmitted = true,
      homes = {},
    }: { readonly isSubmitted?: boolean } & Pick<DeploymentPlan, "homes"> = {},
  ): Promise<void> {
    const { context } = this.#invocation;
    const roots = binds.filter(({ isNew, subpath }) => isNew && subpath === undefined);
    const chosen = new Map<DataGroup | undefined, string>();
    for (const { volume, linkedPath: path } of roots) {
      if (path === undefined || this.#local === undefined) continue;
      await context.api.volumes.link(volume, { machine: this.#local.id, path });
      chosen.set(this.#groupOf(volume), this.#local.id);
    }
    for (const bind of roots.filter(({ linkedPath }) => linkedPath === undefined)) {
      // A volume starts as an empty directory of root, which is what Docker makes of a missing path.
      const isDefault = !OPEN_TO_ALL && bind.content.create.length === 0;
      if (isDefault && (await isMissing(bind.source))) continue;
      if (bind.isShared) await this.#stored.storeKey();
      const group = this.#groupOf(bind.volume);
      const planned = Object.hasOwn(homes, bind.volume) ? homes[bind.volume] : undefined;
      const machine =
        chosen.get(group) ?? planned ?? (group && this.#machineFor(group, isSubmitted));
      chosen.set(group, await seedVolume(context, bind, machine));
    }
  }

  async #plan(bind: BindPlan): Promise<PlannedBind> {
    if (!hasVolume(bind)) return { ...bind, isNew: false };
    if (this.#coming.includes(bind.volume)) return { ...bind, isNew: false, isCopied: true };
    const copies = this.#facts.volumes.filter(
      ({ name, state }) => name === bind.volume && state !== "pending" && state !== "deleting",
    );
    const found = copies.find(isInEffect) ?? copies[0];
    const local = this.#local;
    const here = { ...bind, isNew: true, machine: local?.name, linkedPath: bind.source };
    if (found === undefined) {
      if (bind.inPlace) return here;
      const group = this.#groupOf(bind.volume);
      const id = group && this.#machineFor(group);
      return { ...bind, isNew: true, machine: id && machineNameOf(id, this.#facts) };
    }
    const { path, machine, machineName } = found;
    const isHere = path !== undefined && machine === local?.id && bind.subpath === undefined;
    if (isHere && (await isMissing(path))) return { ...here, reason: `${path} is gone` };
    return { ...bind, isNew: false, machine: machineName, linkedPath: path };
  }

  #staysOn(machine: MachineInfo, service: string): boolean {
    const group = this.#groups.find(({ services }) =>
      services.some((one) => one.service === service),
    );
    if (group === undefined || !canRunOn(machine, group, this.#suits)) return false;
    const isTied = this.conversion.binds.some(
      ({ inPlace, volume }) => inPlace && group.volumes.includes(volume),
    );
    const others = this.#facts.machines.filter((one) => one !== machine);
    return isTied || !others.some((one) => canRunOn(one, group, this.#suits));
  }

  #warnOnce(text: string | undefined, key = text): void {
    if (text === undefined || this.#warned.has(key)) return;
    this.#warned.add(key);
    this.#invocation.context.warn(`warning: ${printable(text)}`);
  }

  #groupOf(volume: string): DataGroup | undefined {
    return this.#groups.find(({ volumes }) => volumes.includes(volume));
  }

  /** The choice for managers that give no `homes`. They choose only for new services that are submitted. */
  #machineFor({ homes, current, services }: DataGroup, isSubmitted = true): string | undefined {
    if (homes[0] !== undefined) return homes[0].machine;
    const { machines, deployed } = this.#facts;
    const isNew = !services.some(({ unit, pod }) => deployed.has(pod?.unit ?? unit));
    if (isNew && isSubmitted) return undefined;
    const able = machines.filter(
      (one) => one.availability === "active" && this.#suits(one, services),
    );
    return current.find((id) => able.some((one) => one.id === id)) ?? able[0]?.id;
  }
}

async function subnetsFor(
  api: Client,
  { networks }: Project,
  machines: readonly MachineInfo[],
): Promise<ConvertOptions["subnets"]> {
  if (!machines.every(hasSubnets)) return "unsupported";
  const isAsked = Object.values(networks).some(({ ipam }) => ipam.config?.length);
  const caller = isAsked ? await api.membership.whoami() : undefined;
  return caller?.project === undefined ? "supported" : "not-allowed";
}

function hasVolume({ action, isShared }: BindPlan): boolean {
  return action === "pin" || isShared;
}

function canRunOn(
  machine: MachineInfo,
  { services, homes, anonymousHome }: DataGroup,
  suits: Suits,
): boolean {
  return (
    machine.availability === "active" &&
    suits(machine, services) &&
    homes.every((home) => home.machine === machine.id) &&
    (anonymousHome ?? machine.id) === machine.id
  );
}

/** A service that is not selected may lack its `env_file`, which must not stop the others. */
function withAllProfiles({ command, environment }: Invocation): Promise<Project | undefined> {
  const options = { profiles: ["*"], quiet: true };
  return loadComposeProject(command, environment, options).catch(() => undefined);
}

function isMissing(path: string): Promise<boolean> {
  return stat(path).then(
    () => false,
    (error: NodeJS.ErrnoException) => error.code === "ENOENT",
  );
}

/** An older manager would refuse the settings, and an older machine would not run a `before` command. */
function knowsBackupSettings({ capabilities = [] }: MachineInfo): boolean {
  return capabilities.includes("live-capture");
}

/** An older manager would refuse a unit with private variables, even if it runs no containers. */
function holdsVariables({ capabilities = [] }: MachineInfo): boolean {
  const has = (capability: string): boolean => capabilities.includes(capability);
  return has("variable-sets") && (has("secrets") || !has("containers"));
}

function hasSubnets({ capabilities = [] }: MachineInfo): boolean {
  return capabilities.includes("network-addresses");
}
