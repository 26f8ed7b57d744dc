import { NodeError } from "../../../errors.js";
import type { Authority } from "../../../pki/authority.js";
import { generationOf } from "../../../pki/succession.js";
import { CURRENT_AUTHORITY } from "../../../state/kinds/membership.js";
import type { MembershipContext } from "../routes/context.js";

/**
 * Returns the CA that signs client certificates, and the bundle that clients should trust. During a
 * rotation, clients switch before the machines do.
 */
export async function clientAuthority(
  context: MembershipContext,
  signal: AbortSignal,
): Promise<{
  readonly authority: Authority;
  readonly bundle: string;
  readonly generation: number;
}> {
  const { view, enrollment } = context;
  const own = await context.authority();
  await view.refresh({ signal });
  const rotation = view.records.authority.get(CURRENT_AUTHORITY)?.value;
  if (rotation === undefined || rotation.phase === "trust") {
    return { authority: own, bundle: own.certificate, generation: generationOf(own.certificate) };
  }
  const { certificate, previous, generation, phase } = rotation;
  const authority = enrollment.authorityOf(certificate);
  if (authority === undefined) {
    throw new NodeError("store-unavailable", "this manager does not have the new CA yet", {
      hint: "try again in a moment",
    });
  }
  const isRetired = phase === "retire" || phase === "done";
  return { authority, bundle: isRetired ? certificate : certificate + previous, generation };
}
