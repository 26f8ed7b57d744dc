/** What stands in the message of a failure, and how to mend it. */
const HINTS: readonly (readonly [what: RegExp, hint: string])[] = [
  [
    /self-signed certificate|unable to (get|verify)/,
    "give the certificate of who signed the nodes' (tls.ca, --ca-file)",
  ],
  [
    /altnames/,
    "ask by a name or address that the node's certificate has, or give it this one (subjectAltName)",
  ],
  [/key values mismatch/, "the key is not that of the certificate (tls.key, --key-file)"],
  [/certificate has expired/, "renew the node's certificate; flotillad reads it anew at SIGHUP"],
  [/wrong version number/, "there is no TLS on that port: is it http://?"],
  [/socket hang up/, "the port ends plain connections: is it https://?"],
  [/certificate required/, "is it perhaps the store's port? The API's is 49153 by default"],
  [
    /^unix:.*EACCES/,
    "only root and the daemon's user may use the socket: use sudo, or import a context that root creates with flotilla context create",
  ],
];

/** How to mend that no endpoint could be asked, by what the last of them said. */
export function unreachableHint(reason: string): string {
  const known = HINTS.find(([what]) => what.test(reason))?.[1];
  return known ?? "is flotillad running? The API of a node is at http://127.0.0.1:49153 by default";
}

/** An error in one line, without the source files and numbers that OpenSSL tells with it. */
export function reasonOf(error: NodeJS.ErrnoException): string {
  const [, ofTls] = /:[\w ]+ routines:[^:]*:([^:]+)/.exec(error.message) ?? [];
  // A host with several addresses fails with an AggregateError, which has no message.
  return ofTls ?? (error.message || String(error.code));
}
