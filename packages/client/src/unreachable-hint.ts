import { X509Certificate } from "node:crypto";

const UNKNOWN_CA = /self-signed certificate|unable to (get|verify)|certificate signature failure/;
const MACHINE_GONE = /^https:.*(ECONNREFUSED|EHOSTUNREACH|ETIMEDOUT|no answer in)/;

/** Hints, by the pattern of the connection error that they apply to. */
const HINTS: readonly (readonly [what: RegExp, hint: string])[] = [
  [
    UNKNOWN_CA,
    "give the CA certificate that signed the nodes' certificates (tls.ca, --ca-file); if the cluster has rotated its CA, copy the new one from a machine",
  ],
  [
    /altnames/,
    "connect to a name or address in the node's certificate, or add this one to it " +
      "(subjectAltName)",
  ],
  [/key values mismatch/, "the private key does not match the certificate (tls.key, --key-file)"],
  [/certificate has expired/, "renew the node's certificate; flotillad reloads it on SIGHUP"],
  [/wrong version number/, "that port does not use TLS; try http://"],
  [/socket hang up/, "the port closes unencrypted connections; try https://"],
  [
    /certificate required/,
    "check that this is not the store's port; the default API port is 49153",
  ],
  [
    /^http:\/\/127\.0\.0\.1:49153: .*ECONNREFUSED/,
    "check that flotillad is running here. For a cluster elsewhere, run flotilla context use NAME, or create one with flotilla machine init USER@HOST",
  ],
  [
    /^https:.*no answer in/,
    "the machine is down, or a firewall drops its API port: open that port to this computer, or go through SSH with --tunnel USER@HOST",
  ],
  [
    /^unix:.*EACCES/,
    "only root and the daemon's user may use the socket: use sudo, or import a context that root creates with flotilla context create",
  ],
];

/**
 * Returns the hint for unreachable endpoints, based on the last one's error. `certificate` is the
 * client's own.
 */
export function unreachableHint(reasons: readonly string[], certificate?: unknown): string {
  // A context has the CA that issued it. Another CA file would not help, because its certificate is old too.
  const lockedOut = reasons.some((one) => UNKNOWN_CA.test(one)) && replacement(certificate);
  if (lockedOut) return `the cluster has rotated its CA, or was recreated. ${lockedOut}`;
  const reason = reasons.at(-1) ?? "";
  const hint =
    HINTS.find(([what]) => what.test(reason))?.[1] ??
    "check that the machine is up, and that flotillad is running there";
  const outdated = MACHINE_GONE.test(reason) && replacement(certificate);
  if (!outdated) return hint;
  return `${hint}. If the machine was replaced, this context needs the new addresses. ${outdated}`;
}

/** Says how to replace a certificate that `flotilla context create` has issued. */
function replacement(pem: unknown): string | undefined {
  if (typeof pem !== "string" && !(pem instanceof Uint8Array)) return undefined;
  const { subject, issuer } = new X509Certificate(pem);
  const [, role, name] = /^OU=(read|deploy|admin)\nCN=([\w.@-]+)$/.exec(subject) ?? [];
  if (role === undefined || !/^O=flotilla$/im.test(issuer)) return undefined;
  const limit = role === "admin" ? "" : " (with --project, if it was limited to one)";
  return `On a manager, run flotilla context create ${name} --role ${role}${limit}, and run the command that it prints here`;
}

/** Returns an error's reason in one line, without OpenSSL's source locations and error numbers. */
export function reasonOf(error: NodeJS.ErrnoException): string {
  const [, ofTls] = /:[\w ]+ routines:[^:]*:([^:]+)/.exec(error.message) ?? [];
  // A host with several addresses fails with an AggregateError, which has no message.
  return ofTls ?? (error.message || String(error.code));
}
