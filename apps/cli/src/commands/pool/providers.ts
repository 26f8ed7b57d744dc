import { resolve } from "node:path";
import type { PutPool } from "@flotilla/client";
import { Option } from "commander";
import { CliError } from "../../errors.js";
import type { Environment } from "../../options/global-options.js";

/** The values of a command's options, by their camel-case names. */
export type Flags = Readonly<Record<string, string | string[] | boolean | undefined>>;

/** A provider's part of `flotilla pool create`. */
interface ProviderCommand {
  /** They must have no defaults, so that those of another provider can be refused. */
  options(): Option[];
  /** Turns the provider's own options into settings and credentials. `exists` is true for a change. */
  read(
    flags: Flags,
    environment: Environment,
    exists: boolean,
  ): Promise<Pick<PutPool, "settings" | "credentials">>;
}

/** Returns an option that can be given several times. */
export function repeatable(flags: string, description: string): Option {
  return new Option(flags, `${description}; repeatable`).argParser(
    (value, earlier: string[] | undefined) => [...(earlier ?? []), value],
  );
}

/** Drops the settings that were not given. An empty value removes one. */
function given(settings: Flags): NonNullable<PutPool["settings"]> {
  const entries = Object.entries(settings).flatMap(([name, value]) => {
    if (value === undefined) return [];
    const text = Array.isArray(value) ? value.filter(Boolean) : String(value);
    return [[name, text.length > 0 ? text : null]];
  });
  return Object.fromEntries(entries);
}

/** Flotilla's own image reads only a config drive; cloud-init also asks the metadata service. */
function configDriveOf({ configDrive, archiveUrl }: Flags, exists: boolean): Flags[string] {
  if (configDrive !== undefined) return configDrive;
  if (!exists) return !archiveUrl;
  return archiveUrl === "" ? true : undefined;
}

/** The providers, by the value of `--provider`. */
export const PROVIDERS: Readonly<Record<string, ProviderCommand>> = {
  local: {
    options: () => [
      new Option("--cpus <n>", "CPUs that each machine offers to units (default: 1)"),
      new Option("--memory <size>", "memory that each machine offers to units (default: 1G)"),
      new Option("--subnet <cidr>", "private /24 for the machines (default: 10.209.0.0/24)"),
      new Option("--directory <path>", "for the machines' data (default: /var/lib/flotilla-local)"),
      repeatable("--daemon-option <name=value>", "option of each machine's flotillad"),
    ],
    async read({ cpus, memory, subnet, directory, daemonOption }) {
      const path = directory && resolve(String(directory));
      const settings = { cpus, memory, subnet, directory: path, daemonOptions: daemonOption };
      return { settings: given(settings) };
    },
  },
  openstack: {
    options: () => [
      new Option("--image <name>", "name or ID of the servers' image (required)"),
      new Option("--flavor <name>", "name or ID of the servers' flavor (required)"),
      repeatable("--network <name>", "name or ID of a network (default: the only one)"),
      repeatable("--security-group <name>", "name or ID of a security group"),
      new Option("--key-name <name>", "key pair to install on the servers"),
      new Option("--availability-zone <name>", "zone of the servers"),
      new Option("--config-drive", "attach a config drive (default without --archive-url)"),
      new Option("--no-config-drive", "offer the user data only through the metadata service"),
      new Option(
        "--os-cloud <name>",
        "entry of clouds.yaml (default: OS_CLOUD, or OS_* variables)",
      ),
      new Option("--os-region-name <name>", "region (default: OS_REGION_NAME, or the entry's)"),
    ],
    async read(flags, environment, exists) {
      const { image, flavor, network, securityGroup, keyName, availabilityZone } = flags;
      if (!exists && (!image || !flavor)) {
        throw new CliError("--provider openstack needs --image and --flavor", { exitCode: 2 });
      }
      const lists = { networks: network, securityGroups: securityGroup };
      const rest = { keyName, availabilityZone, configDrive: configDriveOf(flags, exists) };
      const settings = given({ image, flavor, ...lists, ...rest });

      const { OS_CLOUD, OS_AUTH_URL } = environment;
      const namesCloud = flags["osCloud"] || flags["osRegionName"] || OS_CLOUD || OS_AUTH_URL;
      if (exists && !namesCloud) return { settings };
      const { loadOpenStackCredentials } = await import("@flotilla/cloud/openstack");
      const credentials = await loadOpenStackCredentials({
        cloud: flags["osCloud"]?.toString(),
        region: flags["osRegionName"]?.toString(),
        environment,
        directory: process.cwd(),
      });
      return { settings, credentials };
    },
  },
};
