/** Tells from a failed update whether its project still serves. */
import type { ContainerStatus, DeploymentInfo, DeploymentPlan } from "@flotilla/client";

const BROKEN: readonly ContainerStatus[] = ["unplaced", "unhealthy", "restarting", "failed"];

/** Says in one sentence which services were down at the end of a failed update. */
export function availabilityOf(
  { project, services, versions }: DeploymentInfo,
  plan: DeploymentPlan,
): { readonly isDown: boolean; readonly text: string } {
  if (versions === undefined || versions.some(({ serves }) => serves === undefined)) {
    return { isDown: true, text: `${project} may be down.` };
  }

  const jobs = plan.services.filter(({ isJob }) => isJob).map(({ service }) => service);
  const names = new Set(versions.map(({ service }) => service));
  const down = [...names].filter((name) => {
    const { state = "done" } = services.find(({ service }) => service === name) ?? {};
    const containers = versions.filter(({ service }) => service === name);
    const serves = containers.some((container) => container.serves);
    // A service that its user has stopped is not down.
    const isWanted = state !== "done" || containers.some(({ status }) => BROKEN.includes(status));
    return isWanted && !serves && !jobs.includes(name);
  });

  if (down.length === 0) return { isDown: false, text: `${project} is still running.` };
  const isPartly = versions.some(({ serves }) => serves);
  if (!isPartly) return { isDown: true, text: `${project} is down.` };
  const verb = down.length === 1 ? "is" : "are";
  return {
    isDown: true,
    text: `${down.join(", ")} ${verb} down. The rest of ${project} is running.`,
  };
}
