import { ignored, yes } from "./spec.js";

const NO_TRACING = "tracing is not supported; /metrics has request counts and durations";

/** etcd's flags of logs, metrics and the command itself. */
export const MONITORING_FLAGS = {
  "enable-pprof": ignored("bool", "pprof is specific to Go; run with node --cpu-prof instead"),
  metrics: ignored("string", "/metrics is the same with 'basic' and 'extensive'"),
  "listen-metrics-urls": yes(
    "string",
    "",
    "Additional URLs that serve /metrics and /health without requiring a client certificate.",
  ),
  "audit-log": yes(
    "string",
    "",
    "Path to the audit log. It is rotated at 64 MiB, and four old files are kept (Flotilla only).",
  ),
  "audit-log-level": yes(
    "string",
    "changes",
    "Requests to audit: 'changes', or 'all' to include reads (Flotilla only).",
  ),
  "audit-log-prefixes": yes(
    "string",
    "",
    "Comma-separated key prefixes to audit; empty for all keys (Flotilla only).",
  ),
  logger: ignored("string", "logs always use zap's field names"),
  "log-outputs": yes(
    "string",
    "default",
    "Comma-separated log destinations: stderr (default), stdout or file paths.",
  ),
  "log-output": yes("string", "default", "As --log-outputs."),
  "log-format": yes("string", "json", "Log format: 'json', or 'console' for human-readable lines."),
  "log-level": yes("string", "info", "Log level: debug, info, warn, error, panic or fatal."),
  "log-package-levels": ignored("string", "use --log-level"),
  debug: yes("bool", "false", "As --log-level=debug."),
  "enable-log-rotation": yes(
    "bool",
    "false",
    "Rotate the log file when it reaches its maximum size.",
  ),
  "log-rotation-config-json": yes(
    "string",
    '{"maxsize": 100, "maxage": 0, "maxbackups": 0, "localtime": false, "compress": false}',
    "Rotation settings as JSON: maximum size in MB, and days and files to keep (0: all).",
  ),
  "warning-unary-request-duration": ignored(
    "duration",
    "request durations are available in /metrics",
  ),
  "enable-distributed-tracing": ignored("bool", NO_TRACING, ["false"]),
  "distributed-tracing-address": ignored("string", NO_TRACING),
  "distributed-tracing-service-name": ignored("string", NO_TRACING),
  "distributed-tracing-instance-id": ignored("string", NO_TRACING),
  "distributed-tracing-sampling-rate": ignored("int", NO_TRACING),
  "config-file": yes(
    "string",
    "",
    "Path to a configuration file. If set, other flags and environment variables are ignored.",
  ),
  version: yes("bool", "false", "Print the version and exit."),
  help: yes("bool", "false", "Print this help and exit."),
  h: yes("bool", "false", "As --help."),
} as const;
