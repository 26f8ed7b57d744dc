import type { PathFacts } from "./types.js";

/** All that is known about a local path and its mounts. */
export interface BindUse {
  /** Relative to the project directory. */
  readonly shown: string;
  readonly facts: PathFacts | undefined;
  /** The targets of its writable mounts. */
  readonly writableTargets: readonly string[];
  /** It is the build context of a service that mounts it, or lies inside that. */
  readonly isSource: boolean;
}

/** An action and the reason for it. */
export type BindKind = readonly [action: "upload" | "pin", reason: string];

const words = (list: string): RegExp => new RegExp(`(^|[/_.-])(${list})($|[/_.-])`, "i");

const DATA_FILE = /\.(db|sqlite3?|rdb|aof|ldb|mdb|wal|log|dat)$|^(acme\.json|PG_VERSION|ibdata1)$/i;
const DATA_NAME = words(
  "\\w*data|db|database|storage|uploads?|media|logs?|cache|backups?|state|volumes?|letsencrypt",
);
const DATA_TARGET = /^\/(var\/(lib|log|cache|spool)|bitnami|config$)/;
const CONFIG_NAME = words(
  "etc|conf|configs?|templates?|provisioning|initdb|migrations?|scripts?|certs?|ssl|html|static|src",
);
const CONFIG_FILE = /\.(conf|cfg|cnf|ini|toml|ya?ml|sql|sh|html|template)$|^Caddyfile$/i;
const PLACEHOLDER = /^\.(git)?(keep|ignore)$|^\.DS_Store$/;

/**
 * Decides whether a path holds configuration or data. Uploading data would lose writes, whereas
 * pinning configuration only misses later edits, so a doubtful directory is pinned.
 */
export function classifyBind({ shown, facts, writableTargets, isSource }: BindUse): BindKind {
  if (writableTargets.length === 0) return ["upload", "it is mounted read-only"];
  if (facts === undefined) return ["pin", "it does not exist"];
  const name = shown.slice(shown.lastIndexOf("/") + 1);
  if (facts.kind === "file") {
    if (facts.size === 0) return ["pin", "it is empty and writable"];
    return DATA_FILE.test(name) ? ["pin", "its name suggests data"] : ["upload", "it is a file"];
  }
  const entries = facts.entries?.filter((entry) => !PLACEHOLDER.test(entry));
  if (entries === undefined) return ["pin", "another user owns it"];
  if (entries.length === 0) return ["pin", "it is empty and writable"];
  const data = entries.find((entry) => DATA_FILE.test(entry) && !(isSource && /log$/.test(entry)));
  if (data !== undefined) return ["pin", `it contains ${data}`];
  const looksLikeData = (target: string): boolean =>
    DATA_TARGET.test(target) || DATA_NAME.test(target.slice(target.lastIndexOf("/")));
  if (writableTargets.some(looksLikeData)) return ["pin", "its target suggests data"];
  if (writableTargets.every(isConfigTarget)) {
    const isConfig = entries.some((entry) => CONFIG_FILE.test(entry)) || !DATA_NAME.test(shown);
    if (isConfig) return ["upload", "its target suggests configuration"];
  }
  if (DATA_NAME.test(name)) return ["pin", "its name suggests data"];
  if (isSource) return ["upload", "it is part of the build context"];
  if (CONFIG_NAME.test(name) || entries.every((entry) => CONFIG_FILE.test(entry))) {
    return ["upload", "it looks like configuration"];
  }
  if (entries.includes("index.html")) return ["upload", "it looks like a static site"];
  return ["pin", "it is writable, and may hold data"];
}

/** Tells whether a file has a usual name for configuration. */
export function isConfigFile(path: string): boolean {
  return CONFIG_FILE.test(path.slice(path.lastIndexOf("/") + 1));
}

/** Tells whether a container's path is a usual place for configuration. */
export function isConfigTarget(target: string): boolean {
  return /^\/(etc\/|docker-entrypoint)/.test(target);
}
