import { ClientError, type KeyRotation } from "@flotilla/client";
import type { Command } from "commander";
import { poll } from "../../cluster-units/wait.js";
import { type GivenWaitOptions, waitOptions } from "../../cluster-units/wait-options.js";
import type { ContextOf } from "../../command-context.js";
import { stepText } from "../../descriptions/rotation.js";
import { withFormat } from "../../output/format-option.js";

const STEPS = {
  distribute: "copying the new key to the managers",
  reencrypt: "encrypting all values again",
} as const;

/** Adds `flotilla secret key rotate`. */
export function addKeyRotation(key: Command, contextOf: ContextOf): void {
  withFormat(key.command("rotate"))
    .description("replace the cluster key, or resume that; no unit restarts")
    .option("--timeout <span>", "time limit, then exit with 124 (default: two minutes per step)")
    .action(async (options: GivenWaitOptions, command: Command) => {
      const context = contextOf(command);
      const { secrets } = context.api;
      const limits = waitOptions(options);
      const started = await secrets.rotateKey();
      const result = await poll(context, "the new cluster key", limits, async () => {
        try {
          const now = await secrets.keyRotation();
          if (now.phase !== "done") return { waiting: stepText(STEPS[now.phase], now.waitingFor) };
          // Another manager may answer before it has heard of the rotation.
          const isStale = started.phase === "distribute" && now.key === started.key;
          return isStale ? { waiting: STEPS.distribute } : { value: now };
        } catch (error) {
          if (!ClientError.is(error) || error.code === "unauthenticated") throw error;
          return { waiting: error.message };
        }
      });
      await context.output.show(result, () => summary(result));
    });
}

function summary({ key, down, unreadable }: KeyRotation): string {
  return [
    `The cluster key is now ${key}.`,
    ...down.map((name) => `Manager ${name} is down. It fetches the key when it returns.`),
    ...unreadable.map((path) => `Cannot decrypt ${path}, which is unchanged. Set it again.`),
    "If you keep an export of the key, replace it: flotilla secret key export FILE",
    "",
  ].join("\n");
}
