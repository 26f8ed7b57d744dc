import type { KnownFinding } from "@flotilla/client";
import { managersOf } from "../../state/membership/member-table.js";
import { knownMembers } from "../../state/membership/member-view.js";
import type { ClusterView } from "../../state/view/cluster-view.js";

/** With so many managers, the cluster survives the loss of any one, and so should a credential. */
const MANAGERS_REDUNDANT = 3;
/** As `flotilla context issued` shows it. */
const ID_LENGTH_SHORT = 12;

/**
 * Finds the `deploy` credentials that depend on one manager, or know none. A CI job imports its credential
 * for each run, so it keeps the addresses from the day of its issue. People can update their contexts.
 */
export function credentialFindings(view: ClusterView, now: number): KnownFinding[] {
  const managers = managersOf(knownMembers(view)).map(([, member]) => member);
  const needed = managers.length >= MANAGERS_REDUNDANT ? 2 : 1;
  return [...view.records.client].flatMap(([id, { value, createRevision }]) => {
    const { name, role, project, revoked, expiresAt } = value;
    if (role !== "deploy" || revoked || expiresAt <= now || managers.length === 0) return [];
    const endpoints = value.endpoints ?? endpointsBefore(view, createRevision);
    const known = managers.filter(({ api }) => endpoints.includes(api));
    if (known.length >= needed) return [];
    const problem = known[0]
      ? `knows only the manager ${known[0].name}, and stops working without that machine`
      : "knows none of the present managers";
    const limit = project === undefined ? "" : ` --project ${project}`;
    return {
      severity: "warning",
      code: "context-outdated",
      where: "cluster",
      key: id,
      what: `the credential ${name} ${problem}`,
      hint: `run flotilla context create ${name} --role deploy${limit}, give the CI job the new credential, then run flotilla context revoke ${id.slice(0, ID_LENGTH_SHORT)}`,
    };
  });
}

/** A member record of an earlier release has no endpoints. It cannot have given out those of later machines. */
function endpointsBefore(view: ClusterView, revision: number): string[] {
  return [...view.records.member.values()]
    .filter(({ createRevision }) => createRevision < revision)
    .map(({ value }) => value.api);
}
