// A move from Docker keeps the defaults of daemon.json under a key that Docker Compose ignores.
import {
  type Dict,
  dict,
  entriesAt,
  get,
  itemsAt,
  list,
  settle,
  textAt,
} from "../document/node.js";
import { service as serviceShape } from "../schema/service.js";
import { read, type Scope } from "../schema/shape.js";

const KEY = "x-flotilla-engine-defaults";

/** Gives each service the settings under {@link KEY} that it does not state itself, in place. */
export function applyEngineDefaults(root: Dict, scope: Scope): void {
  const written = get(root, KEY);
  if (written === undefined) return;
  const defaults = entriesAt(read(serviceShape, written, [KEY], scope));

  for (const service of entriesAt(root, "services").values()) {
    const own = entriesAt(service);
    const hasResolver = !/^(?:service:|container:|none$)/.test(
      textAt(service, "network_mode") ?? "",
    );
    for (const [key, value] of defaults) {
      if (key === "ulimits") {
        own.set(key, dict([...entriesAt(value), ...entriesAt(service, key)], value.at));
      } else if (key === "security_opt") {
        const stated = itemsAt(service, key);
        const names = stated.map((option) => textAt(option)?.split(/[:=]/)[0]);
        const missing = itemsAt(value).filter((option) => !names.includes(textAt(option)));
        own.set(key, list([...stated, ...missing], get(service, key)?.at ?? value.at));
      } else if (!own.has(key) && (hasResolver || !key.startsWith("dns"))) {
        own.set(key, settle(value));
      }
    }
  }
}
