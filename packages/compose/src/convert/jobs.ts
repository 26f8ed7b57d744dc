// The loader has made services of `jobs` and `pre_start`. This file has what remains for the converter.
import { NEEDS_FILES_LABEL } from "@flotilla/internal/compose";
import type { ServiceContext } from "./context.js";

/** Refuses the uses of `pre_start` that one job before all replicas cannot serve. */
export function checkPreStart({ service, mode, unit }: ServiceContext): void {
  const { pre_start: hooks = [], volumes = [] } = service;
  if (hooks.length > 0 && mode === "global") {
    const message = "a hook runs on one machine, but a global service on all";
    unit.refuse(["pre_start"], message, "put the commands in the entrypoint");
  }
  for (const [index, hook] of hooks.entries()) {
    if (hook.per_replica) {
      const hint = "remove it, or put the commands in the entrypoint";
      unit.refuse(["pre_start", index, "per_replica"], "not supported", hint);
    }
    const replaced = (hook.volumes ?? []).map(({ target }) => target);
    for (const [place, { type, source, target }] of volumes.entries()) {
      if (type !== "volume" || source || replaced.includes(target)) continue;
      const message = "a pre_start hook cannot share an anonymous volume";
      unit.refuse(["volumes", place], message, "give the volume a name");
    }
  }
}

/** Marks a job for which `run` must read the Compose file, because the unit lacks its rules. */
export function writeRunRestriction({ project, service, unit }: ServiceContext): void {
  if (service.triggers === undefined) return;
  const dependencies = Object.keys(service.depends_on ?? {});
  const needsJob = dependencies.some((other) => project.services[other]?.triggers);
  if (needsJob || service.triggers.manual === false) {
    unit.raw("Container.Label", `${NEEDS_FILES_LABEL}=true`, ["triggers"]);
  }
}
