/** Hints, by the pattern of the connection error that they apply to. */
const HINTS: readonly (readonly [what: RegExp, hint: string])[] = [
  [
    /self-signed certificate|unable to (get|verify)/,
    "give the CA certificate that signed the nodes' certificates (tls.ca, --ca-file); if the cluster has rotated its CA, import a new context",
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
    /^unix:.*EACCES/,
    "only root and the daemon's user may use the socket: use sudo, or import a context that root creates with flotilla context create",
  ],
];

/** Returns the hint for unreachable endpoints, based on the last one's error. */
export function unreachableHint(reason: string): string {
  const known = HINTS.find(([what]) => what.test(reason))?.[1];
  return (
    known ?? "check that flotillad is running; the default API endpoint is http://127.0.0.1:49153"
  );
}

/** Returns an error's reason in one line, without OpenSSL's source locations and error numbers. */
export function reasonOf(error: NodeJS.ErrnoException): string {
  const [, ofTls] = /:[\w ]+ routines:[^:]*:([^:]+)/.exec(error.message) ?? [];
  // A host with several addresses fails with an AggregateError, which has no message.
  return ofTls ?? (error.message || String(error.code));
}
