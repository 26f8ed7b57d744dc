// A machine that loses its power closes no connection, so a client must notice the silence.
import type { ClientRequest } from "node:http";
import { HEARTBEAT_MS, SILENCE_MS } from "./api/heartbeat.js";

/** The kernel gives up after as long a silence as a reader of heartbeats. */
const TCP_KEEPALIVE = {
  enable: true,
  initialDelay: HEARTBEAT_MS,
  interval: HEARTBEAT_MS,
  count: SILENCE_MS / HEARTBEAT_MS - 1,
};

/** Destroys a request or a response unless it is disposed within `silenceMs`. */
export function limitSilence(
  stream: { destroy(error: Error): unknown },
  silenceMs: number = SILENCE_MS,
): Disposable {
  let verdict: NodeJS.Immediate | undefined;
  const giveUp = (): unknown => stream.destroy(new Error(`no answer in ${silenceMs / 1_000} s`));
  // A process that was suspended runs its timers before it reads what has arrived meanwhile.
  const timer = setTimeout(() => {
    verdict = setImmediate(giveUp);
  }, silenceMs);
  return {
    [Symbol.dispose]() {
      clearTimeout(timer);
      clearImmediate(verdict);
    },
  };
}

/**
 * Fails a request whose connection has died. Until the response begins, that is one that does not
 * open, or whose `102 Processing` heartbeats stop. A node that sends none may take any time. TCP
 * keepalives cover such a node, and the bodies that have no room for heartbeats.
 */
export function watchConnection(request: ClientRequest, silenceMs: number = SILENCE_MS): void {
  let limit: Disposable | undefined;
  const stopWaiting = (): void => limit?.[Symbol.dispose]();
  const startWaiting = (): void => {
    stopWaiting();
    limit = limitSilence(request, silenceMs);
  };

  request.once("socket", (socket) => {
    if (!socket.connecting) return void socket.setKeepAlive(TCP_KEEPALIVE);
    startWaiting();
    socket.once("connect", () => {
      stopWaiting();
      socket.setKeepAlive(TCP_KEEPALIVE);
    });
  });
  request.on("information", ({ statusCode }) => {
    if (statusCode === 102) startWaiting();
  });
  request.once("response", stopWaiting);
  request.once("close", stopWaiting);
}
