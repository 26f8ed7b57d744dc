import { isOneOf } from "@flotilla/internal";
import { isServing } from "../../../state/readiness.js";
import { hashOf } from "../../../state/units/definitions.js";
import { isJob } from "../plan/is-job.js";
import type { Program } from "../plan/program.js";
import type { ProjectUnit } from "../plan/project-reader.js";

/** Returns the services of which a container with the program's file takes requests. */
export function servingServices(units: readonly ProjectUnit[], { files }: Program): Set<string> {
  const hasNewFile = ({ group, containers }: ProjectUnit): boolean => {
    const file = files[group];
    return file !== undefined && containers.some(({ state }) => state?.hash === hashOf(file));
  };

  const serves = (unit: ProjectUnit): boolean => {
    const { role, model, containers, hash } = unit;
    if (!isOneOf(role, ["container", "extra"])) return false;
    if (!model?.container || isJob({ model })) return false;

    const up = containers.filter(({ state }) => isServing(state));
    if (unit.pod === undefined) return hasNewFile({ ...unit, containers: up });

    // The program has only the pod's file, from which the container's is derived.
    const pod = units.find(({ name }) => name === unit.pod);
    return pod !== undefined && hasNewFile(pod) && up.some(({ state }) => state?.hash === hash);
  };
  return new Set(units.filter(serves).map(({ service }) => service));
}
