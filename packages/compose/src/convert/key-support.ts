import type { Deploy } from "../model/deploy.js";
import type { KeyPath, Network, Project, Volume } from "../model/project.js";
import type { Build, Service, ServiceNetwork } from "../model/service.js";
import { checkPools } from "./addresses.js";
import type { ServiceContext } from "./context.js";
import { checkDriverOptions } from "./driver-options.js";
import { checkNetworkOptions } from "./network-options.js";
import type { Report } from "./report.js";

/** A key is converted, ignored for a reason, or refused with a hint. */
type Rule =
  | "converted"
  | { readonly ignored: string }
  | { readonly warning: string }
  /** `except` matches the values that ask for what Flotilla does anyway. */
  | { readonly refused: string; readonly except?: RegExp };

/** The type checker ensures that every key of the model has a rule. */
type Rules<T> = { readonly [Key in Exclude<keyof T, `x-${string}`>]-?: Rule };

function all<Key extends string>(rule: Rule, ...keys: readonly Key[]): Record<Key, Rule> {
  return Object.fromEntries(keys.map((key) => [key, rule])) as Record<Key, Rule>;
}

const REMOVE: Rule = { refused: "remove it" };
const METADATA = { ignored: "nothing reads this metadata" };
const WINDOWS = { ignored: "it applies only to Windows" };
const MISSPELT = /^x-fl[ao]+t+i+l+a+s?(\..*)?$/i;
const BY_NAME = { refused: "remove it, and use the service's name or ipv4_address" };

const SERVICE: Rules<Service> = {
  ...all("converted", "build", "image", "platform", "pull_policy", "profiles", "scale", "deploy"),
  ...all("converted", "command", "entrypoint", "environment", "user", "group_add", "working_dir"),
  ...all("converted", "init", "stop_signal", "stop_grace_period", "ulimits", "sysctls", "restart"),
  ...all("converted", "cap_add", "cap_drop", "privileged", "security_opt", "userns_mode"),
  ...all("converted", "networks", "network_mode", "links", "ports", "expose", "hostname"),
  ...all(
    "converted",
    "container_name",
    "mac_address",
    "extra_hosts",
    "dns",
    "dns_opt",
    "dns_search",
  ),
  ...all("converted", "volumes", "volumes_from", "tmpfs", "read_only", "shm_size", "devices"),
  ...all("converted", "secrets", "configs", "healthcheck", "depends_on", "labels", "logging"),
  ...all("converted", "cpus", "cpu_shares", "cpu_quota", "cpu_period", "cpuset", "pids_limit"),
  ...all("converted", "mem_limit", "mem_reservation", "memswap_limit", "oom_score_adj"),
  ...all(WINDOWS, "cpu_count", "cpu_percent", "credential_spec", "isolation"),
  ...all("converted", "tty", "stdin_open", "umask"),
  ...all({ ignored: "cgroup v2 has no such setting" }, "mem_swappiness", "oom_kill_disable"),
  annotations: METADATA,
  label_file: "converted",
  attach: { ignored: "up does not show logs" },
  develop: { ignored: "only compose watch reads it" },
  pull_refresh_after: { ignored: "images are refreshed by up --pull always" },
  ...all(REMOVE, "blkio_config", "cgroup_parent", "cpu_rt_period", "cpu_rt_runtime", "storage_opt"),
  ...all(REMOVE, "models", "provider"),
  use_api_socket: { refused: "give the service a token for Flotilla's API: flotilla token create" },
  ...all("converted", "gpus", "device_cgroup_rules", "post_start", "pre_stop"),
  ...all("converted", "pre_start", "hook", "triggers"),
  domainname: { refused: "put the full name in hostname" },
  external_links: { refused: "join the other project's network with external: true" },
  cgroup: { ...REMOVE, except: /^(host|private)$/ },
  ipc: {
    refused: "services share it only together with network_mode: service:NAME",
    except: /^(private|shareable)$/,
  },
  pid: { refused: "use host, or remove it for a PID namespace of its own", except: /^host$/ },
  uts: { refused: "set hostname instead" },
  runtime: { refused: "containers run under crun or runc", except: /^(crun|runc|nvidia)$/ },
};

const BUILD: Rules<Build> = {
  ...all("converted", "context", "dockerfile", "dockerfile_inline", "args", "labels", "tags"),
  ...all("converted", "target", "no_cache", "no_cache_filter", "pull", "secrets", "platforms"),
  ...all({ ignored: "Flotilla has its own build cache" }, "cache_from", "cache_to"),
  ...all({ ignored: "builds create no attestations" }, "provenance", "sbom"),
  ...all({ ignored: "build steps have the builder's limits" }, "shm_size", "ulimits"),
  isolation: WINDOWS,
  network: {
    refused: "use bridge, host, private or none",
    except: /^(default|bridge|host|private|none)$/,
  },
  additional_contexts: "converted",
  ...all(
    { refused: "build the image elsewhere, and name it in image" },
    ...(["entitlements", "extra_hosts", "privileged", "ssh"] as const),
  ),
};

const DEPLOY: Rules<Deploy> = {
  ...all("converted", "replicas", "update_config", "resources", "restart_policy", "placement"),
  mode: {
    refused: "use replicated, global or replicated-job",
    except: /^(replicated(-job)?|global)$/,
  },
  labels: METADATA,
  rollback_config: { ignored: "a rollback runs at the pace of update_config" },
  endpoint_mode: { refused: "a name resolves to one virtual address", except: /^vip$/ },
};

const ATTACHMENT: Rules<ServiceNetwork> = {
  ...all("converted", "aliases", "ipv4_address", "mac_address", "gw_priority"),
  use_service_name_alias: "converted",
  priority: {
    ignored: "it chooses only the network of mac_address; gw_priority chooses the default route",
  },
  ...all(BY_NAME, "ipv6_address", "link_local_ips"),
  ...all(REMOVE, "driver_opts", "interface_name"),
};

const NETWORK: Rules<Network> = {
  ...all("converted", "name", "external", "internal", "enable_ipv4", "ipam", "driver_opts"),
  driver: {
    refused: "use bridge, overlay, macvlan or ipvlan",
    except: /^(bridge|overlay|default|macvlan|ipvlan)$/,
  },
  enable_ipv6: {
    warning: "containers have IPv4 only; network_mode: host has the machine's IPv6",
  },
  attachable: { ignored: "any container can join a network" },
  labels: METADATA,
};

const VOLUME: Rules<Volume> = {
  ...all("converted", "name", "external", "driver_opts"),
  driver: {
    refused: "mount the file system on the machines, and bind its absolute path",
    except: /^local$/,
  },
  labels: METADATA,
};

/** Reports the keys of a service that are not converted. */
export function checkServiceKeys({ name, service, pod, report }: ServiceContext): void {
  const path = ["services", name];
  // The services of a pod share their IPC namespace anyway.
  const isShared =
    pod !== undefined && [service.network_mode, `service:${pod.owner}`].includes(service.ipc);
  apply(SERVICE, isShared ? { ...service, ipc: undefined } : service, path, report);
  apply(BUILD, service.build, [...path, "build"], report);
  apply(DEPLOY, service.deploy, [...path, "deploy"], report);
  for (const [network, settings] of Object.entries(service.networks ?? {})) {
    apply(ATTACHMENT, settings, [...path, "networks", network], report);
  }
  checkExtensions(service, path, report, true);
  for (const key of ["build", "deploy", "healthcheck"] as const) {
    checkExtensions(service[key], [...path, key], report);
  }
  for (const key of ["volumes", "ports"] as const) {
    for (const [index, entry] of (service[key] ?? []).entries()) {
      checkExtensions(entry, [...path, key, index], report, key === "volumes");
    }
  }
}

/** Reports the keys of top-level networks and volumes that are not converted. */
export function checkProjectKeys(project: Project, report: Report): void {
  const { networks, volumes, secrets, configs } = project;
  checkExtensions(project, [], report, true);
  checkPools(project, report);
  for (const [key, network] of Object.entries(networks)) {
    apply(NETWORK, network, ["networks", key], report);
    checkNetworkOptions(key, network, report);
    if (network.enable_ipv4 === false) {
      report.refuse(
        ["networks", key, "enable_ipv4"],
        "containers have IPv4 only",
        "remove it, or use network_mode: host for the machine's IPv6",
      );
    }
  }
  for (const [key, volume] of Object.entries(volumes)) {
    apply(VOLUME, volume, ["volumes", key], report);
    // Another driver has been refused, and has options of its own.
    if ((volume.driver || "local") === "local") checkDriverOptions(key, volume, report);
  }
  for (const [section, entries] of Object.entries({ networks, volumes, secrets, configs })) {
    for (const [key, entry] of Object.entries(entries))
      checkExtensions(entry, [section, key], report, section === "volumes");
  }
}

/** Reports a misspelt `x-flotilla`, and one in a place that has no such settings. */
function checkExtensions(
  section: object | null | undefined,
  parent: KeyPath,
  report: Report,
  hasSettings = false,
): void {
  for (const [key, value] of Object.entries(section ?? {})) {
    if (key === "x-flotilla" && !hasSettings) {
      const [first] = typeof value === "object" ? Object.keys(value ?? {}) : [];
      const hint =
        "x-flotilla has settings only in a service, a volume, a mount and at the top level";
      if (value === null || (typeof value === "object" && first === undefined)) continue;
      report.refuse([...parent, key, ...(first === undefined ? [] : [first])], "unknown key", hint);
    } else if (MISSPELT.test(key) && key !== "x-flotilla") {
      report.warn([...parent, key], "ignored: did you mean x-flotilla?", "harmless");
    }
  }
}

function apply(
  rules: Readonly<Record<string, Rule>>,
  section: object | null | undefined,
  parent: KeyPath,
  report: Report,
): void {
  for (const [key, value] of Object.entries(section ?? {})) {
    const isEmpty = typeof value === "object" ? Object.keys(value ?? {}).length === 0 : !value;
    const rule: Rule = rules[key] ?? REMOVE;
    const path = [...parent, key];
    if (rule === "converted" || isEmpty || key.startsWith("x-")) continue;
    if ("ignored" in rule) report.ignore(path, rule.ignored);
    else if ("warning" in rule) report.warn(path, rule.warning, "harmless");
    else if (rule.except === undefined) report.refuse(path, "not supported", rule.refused);
    else if (!rule.except.test(value)) {
      report.refuse(path, `${JSON.stringify(value)} is not supported`, rule.refused);
    }
  }
}
