import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";
import { errorCode } from "../disk/disk.js";
import { placeOf } from "./direct-dial.js";

/** Probe timeout. An unreachable machine does not respond at all. */
const ANSWER_MS = 1_000;
/** An exiting process may close its connections shortly before its listening port. */
const TRIES = 4;
const PAUSE_MS = 25;

/**
 * Probes `address` after a broken connection. Returns true if the connection is refused, which
 * means that the process has exited. Returns false if it is accepted, or on a timeout, which proves
 * nothing.
 */
export async function hasExited(address: string): Promise<boolean> {
  for (let left = TRIES; ; left--) {
    const answer = await tryConnect(address);
    if (answer !== "taken" || left === 1) return answer === "refused";
    await sleep(PAUSE_MS);
  }
}

function tryConnect(address: string): Promise<"taken" | "refused" | "silence"> {
  return new Promise((resolve) => {
    const socket = connect({ ...placeOf(address), timeout: ANSWER_MS });
    let answer: "taken" | "refused" | "silence" = "silence";
    socket.once("connect", () => {
      answer = "taken";
      socket.destroy();
    });
    socket.once("timeout", () => socket.destroy());
    socket.once("error", (error) => {
      const code = errorCode(error);
      // A missing Unix socket gives ENOENT.
      if (code === "ECONNREFUSED" || code === "ENOENT") answer = "refused";
    });
    socket.once("close", () => resolve(answer));
  });
}
