// Defines the top-level networks, volumes, secrets and configs of a project as Docker has them.
import { isDeepStrictEqual } from "node:util";
import type { FileObject, IpamPool, Network, Project, Volume } from "@flotilla/compose";
import type { DockerContainer, DockerNetwork, DockerVolume, Labels } from "../../docker/types.js";
import { stated } from "./keys.js";

const PROJECT_LABEL = "com.docker.compose.project";
/** Docker gives every network these options. */
const IMPLIED_OPTION = /^com\.docker\.network\.enable_ipv[46]$/;

/** All containers, networks and volumes of Docker. */
export interface Engine {
  readonly containers: readonly DockerContainer[];
  readonly networks: readonly DockerNetwork[];
  readonly volumes: readonly DockerVolume[];
}

/** Collects the resources that a project's services use. Each method returns the key of one. */
export class Resources {
  readonly networks: Record<string, Network> = {};
  readonly volumes: Record<string, Volume> = {};
  readonly secrets: Record<string, FileObject> = {};
  readonly configs: Record<string, FileObject> = {};
  /** The definitions that differ from the files, such as `network shop_default`. */
  readonly changes: Set<string> = new Set();
  readonly #project: string;
  readonly #engine: Engine;

  constructor(project: string, engine: Engine) {
    this.#project = project;
    this.#engine = engine;
  }

  /** Adds a network by its name. It has the definition of the files, if Docker's agrees with that. */
  network(name: string, files: Project | undefined): string {
    const actual = this.#engine.networks.find(({ Name }) => Name === name);
    const [key, written] = definitionOf(files?.networks, name);
    const hasFixedAddress = this.#engine.containers.some(
      ({ NetworkSettings }) => NetworkSettings.Networks?.[name]?.IPAMConfig?.IPv4Address,
    );

    let definition = written ?? { name, external: true, ipam: {} };
    const isDefinedHere = written ? !written.external : this.#owns(actual?.Labels);
    if (actual && isDefinedHere && !(written && isSameNetwork(written, actual, hasFixedAddress))) {
      definition = networkOf(actual, hasFixedAddress || Boolean(written?.ipam.config?.length));
      if (written) this.changes.add(`network ${name}`);
    }
    return add(this.networks, key ?? this.#keyOf(name), definition);
  }

  /** Adds a named volume. It has the definition of the files, if Docker's agrees with that. */
  volume(name: string, files: Project | undefined): string {
    const actual = this.#engine.volumes.find(({ Name }) => Name === name);
    const [key, written] = definitionOf(files?.volumes, name);
    const options = stated<Volume>({ driver_opts: actual?.Options });
    const isExternal = !options.driver_opts && !this.#owns(actual?.Labels);

    let definition = written ?? { name, ...options, ...stated<Volume>({ external: isExternal }) };
    const device = actual?.Options?.["device"];
    if (actual && written && !written.external && written.driver_opts?.["device"] !== device) {
      definition = { name, ...options };
      this.changes.add(`volume ${name}`);
    }
    return add(this.volumes, key ?? this.#keyOf(name), definition);
  }

  /** Adds a secret or config, under this key if it is free. */
  file(section: "secrets" | "configs", key: string, definition: FileObject): string {
    return add(this[section], key, definition);
  }

  #owns(labels: Labels | null | undefined): boolean {
    return labels?.[PROJECT_LABEL] === this.#project;
  }

  #keyOf(name: string): string {
    const prefix = `${this.#project}_`;
    return (name.startsWith(prefix) && name.slice(prefix.length)) || name;
  }
}

function definitionOf<T extends { readonly name: string }>(
  section: Readonly<Record<string, T>> | undefined,
  name: string,
): readonly [key?: string, definition?: T] {
  return Object.entries(section ?? {}).find(([, definition]) => definition.name === name) ?? [];
}

/** Stores a definition under the wanted key, or under a numbered one if another has that. */
function add<T>(section: Record<string, T>, wanted: string, definition: T): string {
  let key = wanted;
  for (let count = 2; Object.hasOwn(section, key); count++) {
    if (isDeepStrictEqual(section[key], definition)) return key;
    key = `${wanted}-${count}`;
  }
  section[key] = definition;
  return key;
}

/** Options that only Docker's network has are not compared, because they may be the daemon's defaults. */
function isSameNetwork(written: Network, actual: DockerNetwork, hasFixedAddress: boolean): boolean {
  const subnets = written.ipam.config?.flatMap(({ subnet }) => subnet ?? []) ?? [];
  const actualSubnets = actual.IPAM.Config?.map(({ Subnet }) => Subnet) ?? [];
  const options = Object.entries(written.driver_opts ?? {});
  const driver =
    written.driver === undefined || written.driver === "default" ? "bridge" : written.driver;
  return (
    driver === actual.Driver &&
    Boolean(written.internal) === actual.Internal &&
    (actual.EnableIPv6 || !written.enable_ipv6) &&
    options.every(([name, value]) => actual.Options?.[name] === value) &&
    subnets.every((subnet) => subnet.includes(":") || actualSubnets.includes(subnet)) &&
    (subnets.length > 0 || !hasFixedAddress)
  );
}

function networkOf(actual: DockerNetwork, statesSubnet: boolean): Network {
  const pools = (actual.IPAM.Config ?? [])
    .filter(({ Subnet }) => (statesSubnet || actual.Driver !== "bridge") && Subnet?.includes("."))
    .map(({ Subnet, Gateway, IPRange, AuxiliaryAddresses }) =>
      stated<IpamPool>({
        subnet: Subnet,
        gateway: Gateway,
        ip_range: IPRange,
        aux_addresses: AuxiliaryAddresses,
      }),
    );
  const options = Object.entries(actual.Options ?? {}).filter(([key]) => !IMPLIED_OPTION.test(key));
  const settings = stated<Network>({
    driver: actual.Driver !== "bridge" && actual.Driver,
    driver_opts: Object.fromEntries(options),
    internal: actual.Internal,
    enable_ipv6: actual.EnableIPv6,
  });
  return { name: actual.Name, ...settings, ipam: pools.length > 0 ? { config: pools } : {} };
}
