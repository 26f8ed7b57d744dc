import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../../state/cluster-view.js";
import { currentKeyId, currentVersion, referenceOf, valueId } from "../../secrets/index.js";
import { sourceOf, type Wanted } from "./next-action.js";

/** The name of the record with the ACME settings. */
export const ACME_SETTINGS = "acme";

/** The ID of a secret's current value; undefined if the secret does not exist. */
export function currentValueId(view: ClusterView, secret: string): string | undefined {
  const reference = referenceOf("secret", secret);
  const version = currentVersion(view, reference);
  return version && valueId(reference, version);
}

/** The certificate that a rule asks for; undefined for plain HTTP. */
export function wantedBy(view: ClusterView, rule: IngressRule): Wanted | undefined {
  const settings = view.records.ingressSettings.get(ACME_SETTINGS);
  const directory = settings?.value.directory;
  const source = sourceOf(rule, directory !== undefined);
  if (source === undefined) return undefined;
  if (source === "acme") {
    return { source, origin: directory ?? "", attempt: `acme ${settings?.modRevision ?? 0}` };
  }
  if (source === "internal") {
    const origin = view.records.ingressSigner.get("ca")?.value.key.id ?? "";
    return { source, origin, attempt: `internal ${currentKeyId(view)}` };
  }
  const secrets = [rule.secrets?.cert ?? "", rule.secrets?.key ?? ""];
  const origin = secrets.map((secret) => currentValueId(view, secret) ?? secret).join(" ");
  return { source, origin, attempt: origin };
}
