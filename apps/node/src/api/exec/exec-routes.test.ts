import { PassThrough } from "node:stream";
import { expect, it } from "vitest";
import { relayOutput } from "./exec-routes.js";

/** Relays one message, and then loses the connection to the command's machine. */
function relayAndDisconnect(message) {
  const answer = new PassThrough();
  const response = Object.assign(new PassThrough(), { headersSent: true });
  response.once("data", () => answer.destroy(new Error("aborted")));
  answer.write(`${JSON.stringify(message)}\n`);
  return relayOutput(answer, { response, signal: new AbortController().signal });
}

it("fails on a lost connection only before the command's last message", async () => {
  await expect(relayAndDisconnect({ type: "end", code: 0 })).resolves.toBeUndefined();
  const output = { type: "output", stream: "stdout", data: "" };
  await expect(relayAndDisconnect(output)).rejects.toThrow("the connection was lost");
});
