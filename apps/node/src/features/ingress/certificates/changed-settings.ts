import type { AcmeBinding, AcmeDnsChange, PutAcmeSettings } from "@flotilla/client";
import { messageOf } from "@flotilla/internal";
import { NodeError } from "../../../errors.js";
import type { Records } from "../../../state/records.js";
import { withChange } from "../../../state/writes/settings.js";
import { parseChain } from "./key-pair.js";

type Settings = Records["ingressSettings"];
type Dns = NonNullable<Settings["dns"]>;

/** Returns the ACME settings after a request. Throws NodeError if a part of them is incomplete. */
export function changedAcme(stored: Settings, change: PutAcmeSettings): Settings {
  if (Object.keys(change).length === 0) return {};

  // A CA and a binding belong to their directory.
  const isMoved = change.directory !== undefined && change.directory !== stored.directory;
  const kept = isMoved ? withChange(stored, { ca: null, eab: null }) : stored;
  const { ca, eab, dns, ...rest } = change;
  return withChange(kept, {
    ...rest,
    ca: typeof ca === "string" ? onlyCertificates(ca) : ca,
    eab: eab && changedBinding(kept.eab, eab),
    dns: dns && changedDns(kept.dns, dns),
  });
}

function changedBinding(
  stored: AcmeBinding | undefined,
  change: Partial<AcmeBinding>,
): AcmeBinding {
  const { keyId, secret } = { ...stored, ...change };
  if (keyId && secret) return { ...stored, keyId, secret };
  throw new NodeError("bad-request", "a binding needs both --eab-key-id and --eab-secret");
}

function changedDns(stored: Dns | undefined, change: AcmeDnsChange): Dns {
  const { provider = stored?.provider, domains, resolvers, ...rest } = change;
  if (provider === undefined) {
    throw new NodeError("bad-request", "DNS-01 is not configured", {
      hint: "add --dns PROVIDER; lego dnshelp lists the providers",
    });
  }
  const lists = { domains: domains && [...domains], resolvers: resolvers && [...resolvers] };
  return withChange<Dns>({ ...stored, provider }, { ...rest, ...lists });
}

/** Every reader sees the settings, so a private key in the same file must not be stored. */
function onlyCertificates(pem: string): string {
  try {
    return parseChain(pem).join("");
  } catch (error) {
    throw new NodeError("bad-request", `ca: ${messageOf(error)}`);
  }
}
