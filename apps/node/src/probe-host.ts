import { connect, isIP } from "node:net";

/** `unknown` means that the fault may be this machine's own, or that of its resolver. */
export type HostProbe = "up" | "silent" | "unknown";

/**
 * Tells whether the kernel at a URL's host answers a TCP handshake in time. A refusal is an answer, so
 * the result does not depend on any process there. Never rejects.
 */
export function probeHost(url: string, timeoutMs: number): Promise<HostProbe> {
  const address = addressOf(url);
  if (address === undefined) return Promise.resolve("unknown");

  const { promise, resolve } = Promise.withResolvers<HostProbe>();
  const socket = connect(address);
  let hasAddress = isIP(address.host) !== 0;
  const finish = (result: HostProbe): void => {
    clearTimeout(timer);
    socket.destroy();
    resolve(result);
  };
  // After a stall of this process, the timer fires before an answer that has long arrived is read.
  const expire = (): void => finish(hasAddress ? "silent" : "unknown");
  const timer = setTimeout(() => setImmediate(expire), timeoutMs);

  socket.on("lookup", (error) => {
    hasAddress = !error;
  });
  socket.on("connect", () => finish("up"));
  socket.on("error", ({ code }: NodeJS.ErrnoException) => {
    if (code === "ECONNREFUSED" || code === "ECONNRESET") finish("up");
    // A host that has not answered ARP counts as silent, but only once the time is over.
    else if (code !== "EHOSTUNREACH") finish("unknown");
  });
  return promise;
}

/** Machines write their own URLs, so one may be invalid. */
function addressOf(url: string): { host: string; port: number } | undefined {
  const parsed = URL.parse(url);
  if (parsed === null || parsed.hostname === "") return undefined;
  const defaultPort = parsed.protocol === "https:" ? 443 : 80;
  return {
    host: parsed.hostname.replace(/^\[(.*)\]$/, "$1"),
    port: Number(parsed.port || defaultPort),
  };
}
