import { entriesAt, get, scalar } from "../document/node.js";
import { listOf, object, pairs, short, stringSet, strings } from "./collections.js";
import { bytes, count, duration, float, integer, kept, oneOf, string, unless } from "./scalars.js";
import { invalid, type Shape } from "./shape.js";

const requestFields = object({
  capabilities: stringSet,
  driver: string,
  count: short(integer, (text) => (text.toLowerCase() === "all" ? -1 : text)),
  device_ids: stringSet,
  options: pairs,
});

/** A request without `count` and `device_ids` is for all devices. */
export const deviceRequests: Shape = listOf({
  ...requestFields,
  read(node, path, scope) {
    const hasCount = get(node, "count") !== undefined;
    const hasIds = get(node, "device_ids") !== undefined;
    if (hasCount && hasIds)
      throw invalid(node, path, "has both count and device_ids", "remove one");
    const result = requestFields.read(node, path, scope);
    if (!hasCount && !hasIds) entriesAt(result).set("count", scalar(-1, node.at));
    return result;
  },
});

const updateConfig = object({
  parallelism: kept(count),
  delay: unless("0s", duration),
  failure_action: string,
  // Docker drops a zero. Here it differs from the default.
  monitor: duration,
  max_failure_ratio: float,
  order: oneOf("start-first", "stop-first"),
});

const resources = object({
  limits: object({ cpus: float, memory: bytes, pids: integer }),
  reservations: object({
    cpus: float,
    memory: bytes,
    devices: deviceRequests,
    generic_resources: listOf(
      object({ discrete_resource_spec: object({ kind: kept(string), value: kept(integer) }) }),
    ),
  }),
});

export const deploy: Shape = object(
  {
    mode: string,
    replicas: kept(count),
    labels: pairs,
    update_config: updateConfig,
    rollback_config: updateConfig,
    resources,
    restart_policy: object({
      condition: string,
      delay: duration,
      max_attempts: kept(count),
      window: duration,
    }),
    placement: object({
      constraints: strings,
      preferences: listOf(object({ spread: string })),
      max_replicas_per_node: count,
    }),
    endpoint_mode: string,
  },
  { defaults: { resources: {}, placement: {} } },
);
