// Brings the values that releases report in different ways into one form, so that they can be compared.
import type { Observation } from "./observe.js";

const PROJECTS = "/flotilla/projects/";
/** A container's copy of an upload, as `SERVICE:/TARGET` or as the host's path of that copy. */
const UPLOAD = /^(?:\w+:\/(.+)|\/var\/cache\/flotilla-compose\/.+\.service\.(.+)-[\da-f]+)$/;

/** Reduces each path in the status of backups to one name, and to whether backups save it. */
export function withPlainPaths(observation: Observation): Observation {
  const status = observation.api["backup-status"];
  if (status?.items === undefined) return observation;
  const items = status.items.map((item) => {
    if (item.type !== "path") return item;
    const target = UPLOAD.exec(item.name)?.slice(1).find(Boolean);
    const name = target ? `${item.units}:/${target}` : item.name;
    return { name, ...(item.method !== "none" && { isSaved: true }) };
  });
  return { ...observation, api: { ...observation.api, "backup-status": { ...status, items } } };
}

/** Shows the settings of each declaration in its project's record, where releases up to 0.7.0 have them. */
export function withDeclaredSettings(observation: Observation): Observation {
  const store = { ...observation.store };
  for (const key of Object.keys(store).filter((one) => one.startsWith(PROJECTS))) {
    const { applied, pending } = store[key.replace(PROJECTS, "/flotilla/declarations/")] ?? {};
    const declared = applied?.services.map(({ unit, pod = unit, settings }) => [pod, settings]);
    const services = { ...Object.fromEntries(declared ?? []), ...pending?.settings };
    const checkpointPolicy = pending?.checkpoints ?? applied?.checkpoints;
    store[key] = { ...store[key], services, checkpointPolicy };
  }
  return { ...observation, store };
}
