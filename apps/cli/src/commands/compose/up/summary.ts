import type { DeployResult, ServiceEndpoints, UpChoices } from "@flotilla/deploy";
import { printable } from "../../../output/printable.js";
import { shownName } from "../../../projects/deployed.js";
import { portsText } from "../../../projects/endpoints.js";

/** Formats the result of an `up`, with the project's addresses. */
export function summaryText(result: DeployResult, options: Pick<UpChoices, "wait">): string {
  const { plan, endpoints } = result;
  const lines = endpoints.map(endpointsLine);
  if (plan.copy && lines.length === 0) {
    const command = `flotilla compose -p ${plan.project} port-forward SERVICE LOCAL:CONTAINER`;
    lines.push(`  It has no host name or port. To reach it: ${command}\n`);
  }
  return `Project ${plan.project} ${outcomeOf(result, options)}.\n${lines.join("")}`;
}

function outcomeOf(
  { deployment, isChanged }: DeployResult,
  { wait }: Pick<UpChoices, "wait">,
): string {
  // A container that only had to start may have failed. A scheduled job's last run is not this command's.
  const { services = [], containers = [] } = deployment ?? {};
  const untouched = services
    .filter(({ action }) => action === "none")
    .map(({ service }) => service);
  const failed = containers
    .filter(({ service, status }) => status === "failed" && !untouched.includes(service))
    .map((container) => printable(shownName(container)));
  if (failed.length > 0) return `was started, but ${[...new Set(failed)].join(", ")} failed`;
  if (!isChanged) return "is up to date";
  return wait === false ? "is started" : "is up";
}

function endpointsLine({ service, urls, isServed, ports }: ServiceEndpoints): string {
  const routes = urls.map((url) => (isServed ? url : `${url} (not served)`));
  return `  ${service}: ${[...routes, ...ports.map(portsText)].join(", ")}\n`;
}
