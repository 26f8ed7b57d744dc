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
  /** Those of `changes` for which the files name other storage. */
  readonly switched: Set<string> = new Set();
  /** The volumes with `driver_opts` that are in none of the user's files that load. */
  readonly unstated: Set<string> = new Set();
  readonly #isGenerated: boolean;
  readonly #project: string;
  readonly #engine: Engine;

  /** `isGenerated` means that the project has no files, and keeps these definitions. */
  constructor(project: string, engine: Engine, isGenerated: boolean) {
    this.#isGenerated = isGenerated;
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

  /**
   * Adds a named volume. It has the definition of the files, if Docker's agrees with that. If only Docker
   * knows its storage, the definition states none: `planVolumes` then links the volume to that storage, or
   * refuses it, so that the next `up` does not create an empty one.
   */
  volume(name: string, files: Project | undefined): string {
    const actual = this.#engine.volumes.find(({ Name }) => Name === name);
    const [key, written] = definitionOf(files?.volumes, name);
    const definition = written ? this.#compared(written, actual) : this.#unwritten(name, actual);
    return add(this.volumes, key ?? this.#keyOf(name), definition);
  }

  /** Adds a secret or config, under this key if it is free. */
  file(section: "secrets" | "configs", key: string, definition: FileObject): string {
    return add(this[section], key, definition);
  }

  #compared(written: Volume, actual: DockerVolume | undefined): Volume {
    if (actual === undefined || written.external) return written;
    const wanted = written.driver_opts ?? {};
    const present = actual.Options ?? {};
    const isUnstated = !wanted["device"] && present["device"] && present["type"] !== "tmpfs";
    if (isUnstated || isDeepStrictEqual({ ...wanted }, { ...present })) return written;

    this.changes.add(`volume ${actual.Name}`);
    if (storageOf(wanted) !== storageOf(present)) this.switched.add(`volume ${actual.Name}`);
    const driver = actual.Driver !== "local" && actual.Driver;
    return { name: actual.Name, ...stated<Volume>({ driver, driver_opts: present }) };
  }

  #unwritten(name: string, actual: DockerVolume | undefined): Volume {
    const options = actual?.Options ?? {};
    // A link serves the next `up` too, whether or not the files then state the directory.
    const isLinked = !this.#isGenerated && /^r?bind$/.test(options["o"] ?? "");
    if (isLinked || Object.keys(options).length === 0)
      return { name, ...stated<Volume>({ external: !this.#owns(actual?.Labels) }) };
    if (!this.#isGenerated && options["type"] !== "tmpfs") this.unstated.add(name);
    return { name, driver_opts: options };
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

/** Returns the part of a volume's options that decides which data it has. */
function storageOf({ device, type, o: flags = "" }: Labels): string {
  const servers = flags.split(",").filter((flag) => /^(?:addr|ip)=/.test(flag));
  const isBind = /(?:^|,)r?bind(?:,|$)/.test(flags);
  return device ? [isBind ? "bind" : type?.replace(/\d$/, ""), device, ...servers].join(" ") : "";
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
