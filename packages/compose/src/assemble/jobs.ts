// A job becomes a service that has `triggers`, so that all later steps treat the two alike.
import { type Dict, dict, entriesAt, get, itemsAt, type Node } from "../document/node.js";
import type { Service } from "../model/service.js";
import { invalid } from "../schema/shape.js";

/** Adds each entry of `jobs` to `services`, in place. Both sections then share its node. */
export function addJobsToServices(root: Dict): void {
  const jobs = entriesAt(root, "jobs");
  if (jobs.size === 0) return;
  const services = entriesAt(root, "services");
  for (const [name, service] of services) {
    const namesake = jobs.get(name);
    if (namesake)
      throw invalid(namesake, ["jobs", name], "is also a service", "rename one of them");
    const hint = "use pre_start, or make the job a service with service_completed_successfully";
    refuseJobDependencies(root, "services", name, service, hint);
  }
  for (const [name, job] of jobs) {
    if (itemsAt(job, "triggers", "schedule").length === 0) continue;
    const hint = "a schedule starts only its own job; run both steps in one command";
    refuseJobDependencies(root, "jobs", name, job, hint);
  }
  root.entries.set("services", dict([...services, ...jobs], (get(root, "services") ?? root).at));
}

function refuseJobDependencies(
  root: Dict,
  section: string,
  name: string,
  node: Node,
  hint: string,
): void {
  for (const [other, dependency] of entriesAt(node, "depends_on")) {
    if (get(root, "jobs", other) === undefined) continue;
    throw invalid(dependency, [section, name], `cannot depend on the job ${other}`, hint);
  }
}

/** Returns the service that stands for a job. Without a schedule it has no replica, so only `run` starts it. */
export function serviceOfJob(job: Service): Service {
  return job.triggers?.schedule ? job : { ...job, scale: 0 };
}
