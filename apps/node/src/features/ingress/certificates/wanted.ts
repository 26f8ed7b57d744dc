import type { AcmeDnsSettings } from "@flotilla/client";
import type { IngressRule } from "@flotilla/units";
import type { ClusterView } from "../../../state/view/cluster-view.js";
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

/** Returns the reason why the ACME settings cannot use a secret. Its value reaches lego, as root. */
export function secretProblem(
  view: ClusterView,
  secret: string,
  projectOf: (secret: string) => string | undefined,
): string | undefined {
  if (!view.records.secret.has(secret)) return `secret ${secret} does not exist`;
  const project = projectOf(secret);
  return project && `secret ${secret} belongs to project ${project}, whose users can change it`;
}

/** Returns the settings for DNS-01, if a host uses that challenge. */
export function dnsFor(view: ClusterView, host: string): AcmeDnsSettings | undefined {
  const dns = view.records.ingressSettings.get(ACME_SETTINGS)?.value.dns;
  const { domains = [] } = dns ?? {};
  const isCovered = domains.some((domain) => `.${host}`.endsWith(`.${domain}`));
  return domains.length === 0 || isCovered ? dns : undefined;
}

/** The certificate that a rule asks for; undefined for plain HTTP. */
export function wantedBy(view: ClusterView, rule: IngressRule): Wanted | undefined {
  const settings = view.records.ingressSettings.get(ACME_SETTINGS);
  const directory = settings?.value.directory;
  const dns = dnsFor(view, rule.host);
  const source = sourceOf(rule, directory !== undefined, dns !== undefined);
  if (source === undefined) return undefined;
  if (source === "acme") {
    const secrets = [settings?.value.eab?.secret, dns?.credentials].flatMap((one) => one ?? []);
    const values = secrets.map((secret) => currentValueId(view, secret));
    const attempt = ["acme", settings?.modRevision ?? 0, ...values].join(" ");
    return { source, origin: directory ?? "", attempt };
  }
  if (source === "internal") {
    const origin = view.records.ingressSigner.get("ca")?.value.key.id ?? "";
    return { source, origin, attempt: `internal ${currentKeyId(view)}` };
  }
  const secrets = [rule.secrets?.cert ?? "", rule.secrets?.key ?? ""];
  const origin = secrets.map((secret) => currentValueId(view, secret) ?? secret).join(" ");
  return { source, origin, attempt: origin };
}
