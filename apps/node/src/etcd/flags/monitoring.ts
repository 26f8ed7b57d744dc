import { ignored, yes } from "./spec.js";

const NO_TRACING = "calls are not traced: /metrics has their counts and times";

/** etcd's flags of logs, metrics and the command itself. */
export const MONITORING_FLAGS = {
  "enable-pprof": ignored("bool", "Go's profiles are Go's: start it by node --cpu-prof"),
  metrics: ignored("string", "/metrics is the same with 'basic' and 'extensive'"),
  "listen-metrics-urls": yes(
    "string",
    "",
    "More URLs to listen on for /metrics and /health, where nobody is asked for a certificate.",
  ),
  "audit-log": yes(
    "string",
    "",
    "File that tells who did what to which keys; 64 MiB, and four older ones (not etcd's).",
  ),
  "audit-log-level": yes("string", "changes", "changes, or all: reads too (not etcd's)."),
  "audit-log-prefixes": yes(
    "string",
    "",
    "Prefixes of the keys that are told of, by comma; empty: any (not etcd's).",
  ),
  logger: ignored("string", "lines are JSON with zap's field names"),
  "log-outputs": yes("string", "default", "stderr (default), stdout or files, by comma."),
  "log-output": yes("string", "default", "As --log-outputs."),
  "log-format": yes("string", "json", "json, or console: lines for people."),
  "log-level": yes("string", "info", "debug, info, warn, error, panic or fatal."),
  "log-package-levels": ignored("string", "use --log-level"),
  debug: yes("bool", "false", "As --log-level=debug."),
  "enable-log-rotation": yes("bool", "false", "Put the log's file aside when it is large."),
  "log-rotation-config-json": yes(
    "string",
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    "From how many MB on, and how many days and files are kept (0: all).",
  ),
  "warning-unary-request-duration": ignored("duration", "/metrics has the times of requests"),
  "enable-distributed-tracing": ignored("bool", NO_TRACING, ["false"]),
  "distributed-tracing-address": ignored("string", NO_TRACING),
  "distributed-tracing-service-name": ignored("string", NO_TRACING),
  "distributed-tracing-instance-id": ignored("string", NO_TRACING),
  "distributed-tracing-sampling-rate": ignored("int", NO_TRACING),
  "config-file": yes(
    "string",
    "",
    "Path to a configuration file, which all other flags give way to.",
  ),
  version: yes("bool", "false", "Print the version and exit."),
  help: yes("bool", "false", "Print this and exit."),
  h: yes("bool", "false", "As --help."),
} as const;
