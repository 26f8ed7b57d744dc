import type { Project } from "@flotilla/compose";
import type { BindPlan, ConvertedService, OneOffOptions } from "@flotilla/compose/convert";
import { bindMountsOf } from "@flotilla/compose/internal";
import type { PlannedBind } from "@flotilla/deploy";
import {
  checkCluster,
  checkConfinement,
  checkOwners,
  deployedServices,
  externalNetworksOf,
  fetchImages,
  type ImageOptions,
  ProjectData,
  planImages,
  resourcesOf,
  StoredFiles,
  warnOfDownNetworks,
} from "@flotilla/deploy/internal";
import { requireSupported } from "@flotilla/deploy/internal/light";
import { CliError } from "../../errors.js";
import { deployContext } from "../../projects/deploy-context.js";
import type { Invocation } from "../../projects/invocation.js";
import { loaderOf } from "../../projects/invocation.js";

/** A one-off container of a service. */
export interface OneOffRequest {
  readonly service: string;
  readonly unit: string;
  /** Returns the project as the container needs it, given the treatment of its local paths. */
  readonly change: (binds: readonly BindPlan[]) => Project;
  /** Rejects if the container must not run with that treatment. Nothing has changed by then. */
  readonly check?: (binds: readonly BindPlan[]) => Promise<void>;
}

/** A service whose one-off container the cluster can run. */
export interface ProvidedService {
  readonly converted: ConvertedService;
  readonly binds: readonly BindPlan[];
  /** The ID of the machine for its data, if it has no replica to show that. */
  readonly home?: string;
  /** Returns the container's unit file. */
  readonly oneOffUnit: (options: OneOffOptions) => Promise<string>;
}

/**
 * Converts a service for a one-off container, and gives the cluster its image, secrets, uploads and
 * pinned paths. If it keeps data on a machine and is not deployed, this chooses that machine.
 */
export async function provideService(
  invocation: Invocation,
  original: Project,
  request: OneOffRequest,
  options: ImageOptions & { readonly quiet?: boolean },
): Promise<ProvidedService> {
  const { service: name, unit, change } = request;
  const { context, environment } = invocation;
  const { api } = context;
  const machines = await api.machines();
  requireSupported(machines, `run a container of ${name}`);
  const [stored, images, units, states] = await Promise.all([
    StoredFiles.open(api, original.name),
    api.images.list({ project: original.name }),
    api.units(),
    api.states(),
  ]);
  const steps = { ...deployContext(context, options), environment };
  const state = { stored, machines, units, states, load: loaderOf(invocation) };
  // A volume outlasts the container, so only the services themselves decide which paths get one.
  const treated =
    bindMountsOf(original).length > 0
      ? (await ProjectData.open(steps, original, state)).conversion.binds
      : [];
  await request.check?.(treated);
  const project = change(treated);
  const data = await ProjectData.open(steps, project, { ...state, binds: treated });
  const { services } = data.conversion;
  const service = services.find((one) => one.service === name)!;
  // It adds a container to those of the service.
  const oneOff = { ...service, unit };
  const isLimited = await checkConfinement(api, project, data.conversion, [oneOff]);
  const network = externalNetworksOf(project, [name]);
  if (!isLimited) await warnOfDownNetworks(steps, network);
  const needsHome =
    service.facts.sticky === true && !deployedServices(units, project.name).has(name);
  checkCluster(project, [service], [], {
    machines,
    units: [],
    has: (one) =>
      one.kind === "volume" ? data.hasVolume(one.name) : stored.has(one.kind, one.name),
  });
  await data.check([name]);
  await context.consent.require(await data.dataInDocker([service], environment));
  await checkOwners(steps, project, [oneOff]);
  const { defines = {}, external } = resourcesOf(project, [oneOff]);
  await api.projects.addResources(project.name, { defines, external: { ...external, network } });
  // Another service may be the one that builds the image.
  const users = services.filter(({ image }) => image.reference === service.image.reference);
  await fetchImages(steps, planImages(users, images, options), users, {
    ...options,
    project: project.name,
  });
  await stored.store(service.files);
  const binds = await data.binds([service]);
  refuseRelinking(name, binds);
  // Only `up` relocates a volume, because that stops its services.
  const needed = binds.map(({ relocation: _relocation, ...bind }) => bind);
  await data.createVolumes(needed, await data.homesOf(needed));

  const provided: ProvidedService = {
    converted: service,
    binds: treated,
    oneOffUnit: (settings) => data.conversion.oneOffUnit(name, settings),
  };
  if (!needsHome) return provided;
  const file = { unit: service.unit, content: service.content };
  const { machine: home } = await api.deployments.pin(project.name, file);
  return { ...provided, home };
}

/** Throws if a one-off container needs a volume linked again that deployed units mount. That would stop them. */
function refuseRelinking(service: string, binds: readonly PlannedBind[]): void {
  const moved = binds.find(({ relinkedUnits = [] }) => relinkedUnits.length > 0);
  if (moved === undefined) return;
  throw new CliError(
    `cannot run a container of ${service}: ${moved.reason}, and deployed services mount it`,
    {
      hint: `run flotilla compose up first, which gives them ${moved.source}`,
    },
  );
}
