/** Converts a URL to a gRPC target: `host:port`, or `unix:path` for a Unix socket. */
export function dialAddress(url: string): string {
  const unix = /^unixs?:\/\/(.+)$/.exec(url);
  if (unix !== null) return `unix:${unix[1]}`;
  // `URL` omits the scheme's default port, and gRPC would then use 443.
  const { hostname, port, protocol } = new URL(url);
  return `${hostname}:${port || (protocol === "https:" ? 443 : 80)}`;
}

/** Whether the URL's scheme uses TLS. */
export function isSecureUrl(url: string): boolean {
  return /^(https|unixs):/.test(url);
}
