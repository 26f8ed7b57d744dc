import { type CaRotation, ClientError } from "@flotilla/client";
import type { Command } from "commander";
import { poll } from "../../cluster-units/wait.js";
import { type GivenWaitOptions, waitOptions } from "../../cluster-units/wait-options.js";
import type { Context, ContextOf } from "../../command-context.js";
import { stepText } from "../../descriptions/rotation.js";
import { CliError } from "../../errors.js";
import { withFormat } from "../../output/format-option.js";
import { isRenewable, renewFiles } from "../../saved-contexts/renewal.js";

const STEPS = {
  none: "starting",
  trust: "adding the new CA to the machines",
  contexts: "adding the new CA to the machines",
  issue: "renewing the machines' certificates",
  retire: "removing the old CA from the machines",
} as const;

type Options = GivenWaitOptions & { readonly force: boolean };

/** Adds `flotilla machine ca rotate`. */
export function addCaRotation(machine: Command, contextOf: ContextOf): void {
  const ca = machine.command("ca").description("manage the cluster's certificate authority");
  withFormat(ca.command("rotate"))
    .description("replace the CA and all certificates, or resume that; no unit restarts")
    .option("--force", "wait neither for machines that are down nor for other contexts", false)
    .option("--timeout <span>", "time limit, then exit with 124 (default: two minutes per step)")
    .action((options: Options, command: Command) => rotate(() => contextOf(command), options));
}

/** `connect` reads the context's files again, which change during the rotation. */
async function rotate(connect: () => Context, { force, ...given }: Options): Promise<void> {
  const limits = waitOptions(given);
  let context = connect();
  const renew = async (): Promise<void> => {
    if (isRenewable(context.files)) await renewFiles(context.api, context.files);
    context = connect();
  };
  const { membership } = context.api;
  const before = await membership.caRotation();
  const isNew = before.phase === "none" || before.phase === "done";
  const { generation } = isNew ? await membership.rotateCa({}) : before;
  // The cluster cannot tell whether a token's clients have the new CA, so the first run stops for them.
  const tokenNames = isNew && !force ? (await context.api.tokens()).map(({ name }) => name) : [];
  let isRenewed = false;
  const result = await poll(context, "the new CA", limits, async () => {
    try {
      let now = await context.api.membership.caRotation();
      // Another manager may answer before it has heard of the rotation.
      if (now.generation !== generation) return { waiting: STEPS.none };
      if (now.phase === "contexts") {
        if (!isRenewed) await renew();
        isRenewed = true;
        if (tokenNames.length > 0)
          refuseAbsent(await context.api.membership.caRotation(), tokenNames);
        now = await context.api.membership.rotateCa({ resume: true, force });
        if (now.phase === "contexts" && !force) refuseAbsent(now, []);
      }
      if (now.phase !== "done") return { waiting: stepText(STEPS[now.phase], now.waitingFor) };
      return { value: await context.api.membership.rotateCa({ resume: true }) };
    } catch (error) {
      if (!ClientError.is(error) || error.status === 401 || error.status === 403) throw error;
      return { waiting: error.message };
    }
  });
  // This deletes the retired CA from the context's file.
  await renew();
  await context.output.show(result, () => summary(result));
  if (before.phase === "done" && before.generation === generation) {
    context.note("That rotation had ended before this command. To start another, repeat it.");
  }
}

function refuseAbsent({ waitingFor, contexts }: CaRotation, tokens: readonly string[]): void {
  const down = waitingFor.filter(({ reason }) => reason === "down");
  if (down.length + contexts.length + tokens.length === 0) return;
  throw new CliError("the rotation of the CA is waiting; both CAs are valid until it ends", {
    details: [
      ...down.map(({ name }) => `machine ${name} is down: start it, or remove it`),
      ...contexts.map(
        (each) => `context ${label(each)}: run flotilla context renew with it, or revoke it`,
      ),
      ...tokens.map((name) => `token ${name}: run flotilla context renew where it is used`),
    ],
    hint: "then repeat this command; with --force it finishes now, which locks those contexts out and lets those machines catch up when they return",
  });
}

function summary({ generation, startedAt = 0, behind, contexts }: CaRotation): string {
  const began = new Date(startedAt).toISOString().slice(0, 16);
  return [
    `The rotation of ${began} is complete. Only CA ${generation} is valid, and older join tokens are revoked.`,
    ...behind.map((name) => `Machine ${name} has missed it, and catches up when it returns.`),
    ...contexts.map(
      (each) => `Context ${label(each)} is locked out. Replace it with flotilla context create.`,
    ),
    "Clients with a token need the new CA too. It is pki/ca.crt in a machine's data directory.",
    "",
  ].join("\n");
}

function label({ name, id }: CaRotation["contexts"][number]): string {
  return `${name} (${id.slice(0, 12)})`;
}
