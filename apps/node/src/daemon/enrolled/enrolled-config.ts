import { advertised, formatAddress, parseAddress } from "../../address.js";
import { loadConfig } from "../../config/load-config.js";
import type { Config, OptionName } from "../../config/options.js";
import { NodeError } from "../../errors.js";
import type { Enrollment } from "../../pki/enrollment.js";
import type { MachineAddresses } from "../../pki/protocol.js";
import type { Environment } from "../arguments.js";
import type { SavedSetup } from "../setup/saved-setup.js";

const CREDENTIALS = {
  "store-username": "",
  "store-password": "",
  "store-cert-file": "",
  "store-key-file": "",
} as const satisfies Partial<Record<OptionName, string>>;

/** The options that reach an external etcd. Without one, they follow from the machine's role. */
const NO_EXTERNAL_STORE = { store: "embedded", "store-ca-file": "", ...CREDENTIALS } as const;

/** The options that follow from a machine's role, with their values where the role needs none. */
const UNSET = {
  "initial-cluster": "",
  discovery: "",
  join: "",
  "cert-file": "",
  "key-file": "",
  "trusted-ca-file": "",
  "client-cert-auth": "false",
  "peer-cert-file": "",
  "peer-key-file": "",
  "peer-trusted-ca-file": "",
  "api-cert-file": "",
  "api-key-file": "",
  "api-ca-file": "",
} as const satisfies Partial<Record<OptionName, string>>;

/** Options that cannot change after the set-up. */
const PERMANENT = ["name", "cluster-id", "key-prefix"] as const;

/** Whether an option follows from the machine's role, so that the user cannot set it. */
export function isDerivedOption(name: string): boolean {
  return name in UNSET;
}

/** Whether an option says how to reach an external etcd. */
export function isStoreOption(name: string): boolean {
  return name in NO_EXTERNAL_STORE;
}

/** Throws `bad-option` for an option that reaches an external etcd, in a cluster that has none. */
export function refuseStoreOptions(options: Readonly<Record<string, string>>): void {
  const name = Object.keys(options).find(
    (each) => isStoreOption(each) && options[each] !== "embedded",
  );
  if (name === undefined) return;
  throw new NodeError("bad-option", `--${name} does not apply to a cluster on the embedded store`, {
    hint: "leave it out; only the first `flotillad init --store etcd://…` of a new cluster chooses an external etcd",
  });
}

/** Throws `bad-option` for a flag that `flotillad init` and `join` set themselves. */
export function refuseDerivedFlags(flags: Readonly<Record<string, string>>): void {
  const name = Object.keys(flags).find(isDerivedOption);
  if (name === undefined) return;
  throw new NodeError("bad-option", `--${name} cannot be used with flotillad init or join`, {
    hint: "leave it out: the cluster manages its store members and certificates itself",
  });
}

/** Returns the configuration of a machine that ran `flotillad init` or `join`, for its current role. */
export function enrolledConfig(
  saved: SavedSetup,
  enrollment: Enrollment,
  sources: {
    readonly flags: Readonly<Record<string, string>>;
    readonly environment: Environment;
    readonly file?: string | undefined;
  },
): Config {
  const { flags, environment, file = saved.configFile } = sources;
  refuseDerivedFlags(flags);
  const { externalStore } = enrollment.state;
  if (!externalStore) refuseStoreOptions(flags);
  const store = externalStore ? {} : embeddedStoreOptions(enrollment, saved.options["name"] ?? "");
  const load = (received: Readonly<Record<string, string>>): Config =>
    loadConfig({
      flags: { ...flags, ...UNSET, ...roleOptions(enrollment), ...store },
      environment,
      // A worker reaches the managers' store over the network, but has the same TTL as a manager.
      hasManagersStore: !externalStore,
      defaults: { ...received, ...saved.options, ...atCurrentAddress(saved) },
      ...(file === undefined ? {} : { file }),
    });
  const own = load({});
  // A machine's own credentials replace all that it has received, not one of a pair.
  const hasCredentials = own["store-username"] !== "" || own["store-cert-file"] !== "";
  const config = externalStore
    ? load({ ...enrollment.storeAccess.options(), ...(hasCredentials && CREDENTIALS) })
    : own;
  if (externalStore && config.store === "embedded") {
    throw new NodeError("bad-option", "--store: this machine's cluster runs on an external etcd", {
      hint: "give that etcd's endpoints, or leave out --store",
    });
  }
  const belongsTo = `${config["data-dir"]} belongs to machine ${saved.options["name"]}`;
  const ifCopy =
    "if it is a copy, move it aside (it may hold volumes) and run `flotillad join TOKEN`";
  for (const option of PERMANENT) {
    const value = saved.options[option];
    if (value === undefined || config[option] === value) continue;
    throw new NodeError("bad-option", `cannot change --${option} from ${value}: ${belongsTo}`, {
      hint: `leave out --${option}; ${ifCopy}`,
    });
  }
  return config;
}

/** Returns the addresses at which other machines reach a machine with this configuration. */
export function addressesOf(config: Config): MachineAddresses {
  const ip = config["public-ip"];
  const url = (given: string, bound: string): string =>
    `https://${formatAddress(advertised(given, parseAddress(bound), ip))}`;
  return {
    ip,
    api: url(config["advertise-api"], config["listen-api"]),
    peerUrl: url("", config["listen-peer"]),
    clientUrl: url(config["advertise-client"], config["listen-client"]),
  };
}

type Options = Partial<Record<OptionName, string>>;

function atCurrentAddress({ options, currentAddress: host }: SavedSetup): Options {
  if (host === undefined) return {};
  const moved: Options = { "public-ip": host };
  for (const option of ["listen-api", "listen-peer", "listen-client"] as const) {
    const bound = parseAddress(options[option] ?? "");
    if (bound.host === options["public-ip"]) moved[option] = formatAddress({ ...bound, host });
  }
  return moved;
}

function roleOptions({ caFile, certFile, keyFile, state }: Enrollment): Options {
  const api = { "api-ca-file": caFile, "api-cert-file": certFile, "api-key-file": keyFile };
  return state.role === "worker" ? { ...api, engine: "false" } : api;
}

function embeddedStoreOptions(enrollment: Enrollment, name: string): Options {
  const { caFile, certFile, keyFile, state } = enrollment;
  if (state.role === "worker") {
    const endpoints = state.managers.map(({ clientUrl }) => clientUrl.replace("https://", ""));
    return {
      ...NO_EXTERNAL_STORE,
      store: `etcds://${endpoints.join()}`,
      "store-ca-file": caFile,
      "store-cert-file": certFile,
      "store-key-file": keyFile,
    };
  }
  return {
    ...NO_EXTERNAL_STORE,
    "initial-cluster": `${name}=${state.addresses.peerUrl}`,
    "trusted-ca-file": caFile,
    "cert-file": certFile,
    "key-file": keyFile,
    "peer-trusted-ca-file": caFile,
    "peer-cert-file": certFile,
    "peer-key-file": keyFile,
  };
}
