import type { DerivedSetting } from "../../syntax/derive.js";
import { parseBoolean } from "../../values/scalars.js";
import { escapeInWord } from "./variables.js";

/** An option of `podman run` or `podman pod create`. */
export interface PodmanOption {
  /** It takes a value only after `=`. */
  readonly isFlag?: boolean;
  /**
   * Returns the equivalent setting of the unit, whose own section is `section`. The result is
   * `ignored` for a value that affects neither access nor data, and undefined for one that is refused.
   */
  readonly translate: (value: string, section: string) => DerivedSetting | "ignored" | undefined;
}

const key = (name: string): PodmanOption => ({
  translate: (value, section) => [section, name, value || '""'],
});
const word = (name: string): PodmanOption => ({
  translate: (value, section) => [section, name, escapeInWord(value) || '""'],
});
const flag = (option: PodmanOption): PodmanOption => ({ ...option, isFlag: true });
const ignored: PodmanOption = { translate: () => "ignored" };

/** A key of [Service]. systemd would ignore a bad value, so `pattern` checks it first. */
function ofService(
  name: string,
  pattern: RegExp,
  convert = (value: string) => value,
): PodmanOption {
  return {
    translate: (value) => (pattern.test(value) ? ["Service", name, convert(value)] : undefined),
  };
}

/** 1024 shares and a weight of 100 are the defaults. */
function weightOf(shares: string): string {
  const weight = Math.round((Number(shares) * 100) / 1024);
  return String(Math.min(10_000, Math.max(1, weight)));
}

function securityOption(text: string, section: string): DerivedSetting | undefined {
  const [name, value = "true"] = text.split(/[=:](.*)/s);
  if (name === "no-new-privileges") return [section, "NoNewPrivileges", value];
  if (name === "seccomp") return [section, "SeccompProfile", value];
  if (name === "label" && value === "disable") return [section, "SecurityLabelDisable", "true"];
  return undefined;
}

const OPTIONS: Readonly<Record<string, PodmanOption>> = {
  "--add-host": key("AddHost"),
  "--annotation": word("Annotation"),
  "--cap-add": word("AddCapability"),
  "--cap-drop": word("DropCapability"),
  "--cgroups": key("CgroupsMode"),
  "--cpu-shares -c": ofService("CPUWeight", /^[1-9]\d*$/, weightOf),
  "--cpus": ofService("CPUQuota", /^(?=.*[1-9])\d*\.?\d+$/, (cpus) => {
    return `${Math.max(1, Math.round(Number(cpus) * 100))}%`;
  }),
  "--cpuset-cpus": ofService("AllowedCPUs", /^\d+(?:[,-]\d+)*$/),
  "--device": word("AddDevice"),
  "--dns": key("DNS"),
  "--dns-option --dns-opt": key("DNSOption"),
  "--dns-search": key("DNSSearch"),
  "--entrypoint": key("Entrypoint"),
  "--env -e": word("Environment"),
  "--env-file": word("EnvironmentFile"),
  "--exit-policy": key("ExitPolicy"),
  "--expose": key("ExposeHostPort"),
  "--group-add": key("GroupAdd"),
  "--health-cmd": key("HealthCmd"),
  "--health-interval": key("HealthInterval"),
  "--health-on-failure": key("HealthOnFailure"),
  "--health-retries": key("HealthRetries"),
  "--health-start-period": key("HealthStartPeriod"),
  "--health-timeout": key("HealthTimeout"),
  "--hostname -h": key("HostName"),
  "--image-volume": key("ImageVolume"),
  "--init": flag(key("RunInit")),
  "--ip": key("IP"),
  "--label -l": word("Label"),
  "--log-driver": key("LogDriver"),
  "--log-opt": word("LogOpt"),
  "--memory -m": key("Memory"),
  "--memory-reservation": ofService("MemoryLow", /^\d+(?:\.\d+)?[kmg]?b?$/i, (size) =>
    size.toUpperCase().replace(/B$/, ""),
  ),
  "--mount": word("Mount"),
  "--name": { translate: (value, section) => [section, `${section}Name`, value] },
  "--network --net": key("Network"),
  "--network-alias": key("NetworkAlias"),
  "--no-healthcheck": flag({
    translate: (value, section) =>
      parseBoolean(value) ? [section, "HealthCmd", "none"] : "ignored",
  }),
  "--pids-limit": key("PidsLimit"),
  "--publish -p": key("PublishPort"),
  "--pull": key("Pull"),
  "--read-only": flag(key("ReadOnly")),
  "--read-only-tmpfs": flag(key("ReadOnlyTmpfs")),
  "--secret": word("Secret"),
  "--security-opt": { translate: securityOption },
  "--shm-size": key("ShmSize"),
  "--stop-signal": key("StopSignal"),
  "--stop-timeout": key("StopTimeout"),
  "--sysctl": word("Sysctl"),
  "--tmpfs": key("Tmpfs"),
  "--tz": key("Timezone"),
  "--ulimit": key("Ulimit"),
  "--user -u": key("User"),
  "--userns": key("UserNS"),
  "--volume -v": key("Volume"),
  "--workdir -w": key("WorkingDir"),
  "--infra-name --log-level --memory-swap --memory-swappiness": ignored,
  "--detach -d --quiet -q --replace --rm --sig-proxy": flag(ignored),
};

/** The options that PodmanArgs= accepts, by each of their names. */
export const PODMAN_OPTIONS: ReadonlyMap<string, PodmanOption> = new Map(
  Object.entries(OPTIONS).flatMap(([names, option]) =>
    names.split(" ").map((name) => [name, option] as const),
  ),
);

const HINTS: ReadonlyMap<string, string> = new Map([
  ["--privileged", "Name what it needs with AddCapability= and AddDevice=, and add UserNS=host."],
  ["--gpus", "Add the nodes with AddDevice=, or use gpus in a Compose file."],
  ["--mac-address", "Write Network=NAME:mac=ADDRESS."],
  ["--pid", "Remove it, or use pid: host in a Compose file."],
  ["--pod", "Write Pod=NAME.pod."],
  ["--restart", "Use Restart= in [Service]."],
]);

/** Returns the advice for an option that is refused. */
export function optionHint(name: string): string {
  return HINTS.get(name) ?? "Remove it. docs/reference/containers.md lists the supported keys.";
}
