import { connect } from "node:net";
import { gatewayAddress } from "../addresses.js";
import { PROBE_PORT } from "../names.js";

/**
 * Tells whether the machine with this subnet answers through the tunnel in time. Its kernel answers, so
 * the result does not depend on any process there.
 */
export function probePeer(subnet: string, timeoutMs: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: gatewayAddress(subnet), port: PROBE_PORT });
    const finish = (isUp: boolean): void => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isUp);
    };
    // After a stall of this process, the timer fires before an answer that has long arrived is read.
    const timer = setTimeout(() => setImmediate(finish, false), timeoutMs);
    socket.on("connect", () => finish(true));
    socket.on("error", ({ code }: NodeJS.ErrnoException) => finish(code === "ECONNREFUSED"));
  });
}
