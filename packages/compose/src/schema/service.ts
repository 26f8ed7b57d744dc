import { list, nodeOf, scalar, textAt } from "../document/node.js";
import { ComposeError } from "../errors.js";
import { build } from "./build.js";
import {
  listOf,
  listOrMap,
  mapOf,
  object,
  oneOrMore,
  orNull,
  pairs,
  rewritten,
  settings,
  short,
  stringSet,
  strings,
  textOrEmpty,
} from "./collections.js";
import { deploy, deviceRequests } from "./deploy.js";
import { devices, fileReferences, mounts } from "./mounts.js";
import { dnsServers, extraHosts, ports, serviceNetworks } from "./networking.js";
import {
  command,
  envFiles,
  environment,
  healthcheck,
  hook,
  hookFields,
  ulimits,
} from "./process.js";
import {
  boolean,
  bytes,
  composePath,
  count,
  duration,
  filePath,
  float,
  integer,
  integerIn,
  kept,
  oneOf,
  string,
  stringOf,
  text,
  umask,
} from "./scalars.js";
import { invalid, type Shape } from "./shape.js";
import { triggers } from "./triggers.js";

const textSet = listOf(text, (item) => textAt(item) ?? "");

const dependsOn = listOrMap(
  mapOf(
    object(
      {
        condition: oneOf("service_started", "service_healthy", "service_completed_successfully"),
        restart: boolean,
        required: kept(boolean),
      },
      { required: ["condition"], defaults: { required: true } },
    ),
  ),
  ({ text: name, at }) => [name, nodeOf({ condition: "service_started", required: true }, at)],
);

const loggingFields = object({ driver: string, options: mapOf(textOrEmpty) });

/** The options of one logging driver do not carry over to another. */
const logging: Shape = {
  ...loggingFields,
  merge(base, override) {
    const [before, after] = [textAt(base, "driver"), textAt(override, "driver")];
    const differs = before !== undefined && after !== undefined && before !== after;
    return differs ? override : loggingFields.merge!(base, override);
  },
};

const pullPolicy = stringOf((policy, _, node, path) => {
  if (policy === "if_not_present") return "missing";
  if (/^(always|never|build|missing|refresh|daily|weekly|every_(\d+[wdhms])+)$/.test(policy)) {
    return policy;
  }
  const hint = "use always, never, missing, build, daily, weekly or every_DURATION";
  throw invalid(node, path, `cannot be "${policy}"`, hint);
});

const containerName = stringOf((name, _, node, path) => {
  if (/[a-z\d][\w.-]/i.test(name)) return name;
  const hint = 'use at least two letters, digits, ".", "_" or "-"';
  throw invalid(node, path, `cannot be "${name}"`, hint);
});

const watchRule = object(
  {
    path: filePath,
    action: oneOf("rebuild", "sync", "restart", "sync+restart", "sync+exec"),
    target: string,
    exec: hook,
    include: oneOrMore(strings),
    ignore: oneOrMore(strings),
    initial_sync: boolean,
  },
  { required: ["path", "action"], defaults: { exec: {} } },
);

const throttles = listOf(object({ path: string, rate: bytes }));

const blkioConfig = object({
  weight: count,
  weight_device: listOf(object({ path: string, weight: count })),
  device_read_bps: throttles,
  device_read_iops: throttles,
  device_write_bps: throttles,
  device_write_iops: throttles,
});

const providerOption = rewritten(listOf(text), (node) =>
  node.kind === "scalar" ? list([node], node.at) : node,
);

/** The keys of a service before its hooks, in the order in which Docker Compose prints them. */
const FIELDS = {
  profiles: settings,
  annotations: pairs,
  attach: kept(boolean),
  build,
  develop: orNull(object({ watch: listOf(watchRule) })),
  blkio_config: blkioConfig,
  cap_add: settings,
  cap_drop: settings,
  cgroup_parent: string,
  cgroup: oneOf("host", "private"),
  cpu_count: count,
  cpu_percent: float,
  cpu_period: integer,
  cpu_quota: integer,
  cpu_rt_period: integer,
  cpu_rt_runtime: integer,
  cpus: float,
  cpuset: string,
  cpu_shares: integer,
  command,
  configs: fileReferences(""),
  container_name: containerName,
  credential_spec: object({ config: string, file: string, registry: string }),
  depends_on: dependsOn,
  deploy: orNull(deploy),
  device_cgroup_rules: stringSet,
  devices,
  dns: dnsServers,
  dns_opt: settings,
  dns_search: oneOrMore(settings),
  domainname: string,
  entrypoint: command,
  provider: object({ type: string, options: mapOf(providerOption) }, { required: ["type"] }),
  environment,
  env_file: envFiles,
  expose: textSet,
  extends: short(object({ file: composePath, service: string }), (name) => ({ service: name })),
  external_links: stringSet,
  extra_hosts: extraHosts,
  group_add: textSet,
  gpus: short(deviceRequests, (value) => {
    if (value === "all") return [{}];
    const hint = "write all, or a list such as [{ count: 1 }]";
    throw new ComposeError("invalid-value", `invalid gpus ${JSON.stringify(value)}`, { hint });
  }),
  hostname: string,
  healthcheck,
  image: string,
  init: kept(boolean),
  ipc: string,
  isolation: string,
  labels: pairs,
  label_file: oneOrMore(listOf(filePath)),
  links: settings,
  logging,
  mem_limit: bytes,
  mem_reservation: bytes,
  memswap_limit: bytes,
  mem_swappiness: bytes,
  mac_address: string,
  models: listOrMap(
    mapOf(orNull(object({ endpoint_var: string, model_var: string }), null)),
    ({ text: name, at }) => [name, scalar(null, at)],
  ),
  network_mode: string,
  networks: serviceNetworks,
  oom_kill_disable: boolean,
  oom_score_adj: integerIn(-1000, 1000),
  pid: orNull(string),
  pids_limit: integer,
  platform: string,
  ports,
  privileged: boolean,
  pull_policy: pullPolicy,
  pull_refresh_after: string,
  read_only: boolean,
  restart: string,
  runtime: string,
  scale: kept(count),
  secrets: fileReferences("/run/secrets"),
  security_opt: stringSet,
  shm_size: bytes,
  stdin_open: boolean,
  stop_grace_period: duration,
  stop_signal: string,
  storage_opt: mapOf(textOrEmpty),
  sysctls: pairs,
  tmpfs: oneOrMore(settings),
  tty: boolean,
  ulimits,
  umask: kept(orNull(umask)),
  use_api_socket: boolean,
  user: string,
  userns_mode: string,
  uts: string,
  volumes: mounts,
  volumes_from: stringSet,
  working_dir: string,
};

/** The keys that a job has, but a `pre_start` hook has not. */
const OF_WORKLOADS = [
  "profiles",
  "extends",
  "build",
  "depends_on",
  "healthcheck",
  "ports",
  "expose",
  "stdin_open",
  "tty",
];

/** The keys that neither a job nor a `pre_start` hook has. */
const OF_SERVICES = [
  "deploy",
  "develop",
  "restart",
  "scale",
  "attach",
  "container_name",
  "provider",
  "links",
  "external_links",
];

function fieldsWithout(keys: readonly string[]): Record<string, Shape> {
  return Object.fromEntries(Object.entries(FIELDS).filter(([key]) => !keys.includes(key)));
}

const containerFields = fieldsWithout([...OF_WORKLOADS, ...OF_SERVICES]);

/** The keys that describe a container. A `pre_start` hook inherits them from its service. */
export const CONTAINER_KEYS: readonly string[] = Object.keys(containerFields);

const preStartHook = object(
  { ...hookFields, ...containerFields, per_replica: boolean },
  { defaults: { command: null } },
);

const defaults = { command: null, entrypoint: null };

/** An entry of `services`. */
export const service: Shape = object(
  { ...FIELDS, pre_start: listOf(preStartHook), post_start: listOf(hook), pre_stop: listOf(hook) },
  { defaults },
);

/** An entry of `jobs`. */
export const job: Shape = object(
  { triggers, ...fieldsWithout(OF_SERVICES) },
  { required: ["triggers"], defaults },
);
