import { composeServiceOf } from "@flotilla/client/internal/status";
import type { DockerContainer } from "../../containers/names.js";
import type { Invocation } from "../../projects/invocation.js";

/** Warns of the local edits that the containers of Compose projects do not get from `action`. */
export async function warnOfLocalEdits(
  invocation: Invocation,
  action: "start" | "restart",
  containers: readonly DockerContainer[],
): Promise<void> {
  const members = containers.flatMap(({ unit }) => composeServiceOf(unit) ?? []);
  if (members.length === 0) return;

  // The other commands for containers need not load the converter.
  const { warnOfUnappliedEdits } = await import("../../projects/edits/warnings.js");
  for (const project of new Set(members.map((member) => member.project))) {
    const ownMembers = members.filter((member) => member.project === project);
    const services = ownMembers.map((member) => member.service);
    await warnOfUnappliedEdits(invocation, action, project, services);
  }
}
