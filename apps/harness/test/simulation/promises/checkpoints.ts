// Promise 2.
import type { Command } from "../command.js";
import type { World } from "../world.js";

const CAUSES = {
  "an image is gone": /image/,
  "a secret is gone": /secret|config/,
  "no room": /MiB are free|MiB left|free some space|no space left/i,
  "a volume has moved": /volume move/,
  "a volume is shared": /shared/,
  "a volume is gone": /removed|no longer/,
};

const causeOf = (error: string) =>
  Object.keys(CAUSES).find((cause) => CAUSES[cause].test(error)) ?? "another reason";
const isMarked = ({ checkpoint }) => checkpoint.problem !== undefined;

export function watchCheckpoints(world: World): void {
  /** The revisions whose checkpoints were restorable at the last check, by project. */
  const listed = new Map<string, number[]>();

  let listedAtStep = 0;

  function refused(command: Command): void {
    world.report(`2/unrestorable: ${causeOf(command.error)}`, `${command.line}: ${command.error}`);
  }

  // A rollback that passes its plan can still be refused by a machine.
  world.checks.push(async ([command, ...others]) => {
    const { verb, project, operands } = command;
    if (verb !== "compose rollback" || !command.has("--data") || others.length > 0) return;
    if (command.succeeded || command.wasInterrupted || command.sawFault || !world.cluster.isWhole)
      return;
    const revision = Number(operands[0]);
    if (!listed.get(project)?.includes(revision) || causeOf(command.error) !== "no room") return;
    // A step since the last listing may have filled the disk. `history` must then show that.
    const now = world.steps > listedAtStep + 1 ? await world.history(project) : [];
    if (!now.some((one) => one.revision === revision && one.checkpoint?.problem)) refused(command);
  });

  world.checks.push(async () => {
    const mayHaveAny = (name: string) =>
      Object.values(world.files[name].services).some(
        ({ autoUpdate, image }) => autoUpdate && image === "pulled",
      ) ||
      world.commands.some(({ project, output }) => project === name && /heckpoint of/.test(output));
    listedAtStep = world.steps;
    for (const project of Object.keys(world.files).filter(mayHaveAny)) {
      const revisions = await world.history(project);
      const good = revisions
        .filter((one) => one.checkpoint && !isMarked(one))
        .map(({ revision }) => revision);
      listed.set(project, good);
      // Without --yes, the command plans the rollback and then stops at its question.
      for (const revision of world.cluster.isWhole ? good : []) {
        const probe = await world.probe(`compose -p ${project} rollback --data ${revision}`);
        if (/not confirmed|in progress|being moved|has no checkpoint/.test(probe.error)) continue;
        // This refusal is a question too, which --accept answers.
        if (probe.error.includes("the request can open access")) continue;
        world.transcript.shell(`${probe.line} </dev/null`);
        refused(probe);
      }
    }
  });

  // Retention must leave a way back from a failed upgrade.
  world.checks.push(async ([command, ...others]) => {
    const dropped = [...command.output.matchAll(/delete +checkpoint of revision (\d+)/g)].map(
      ([, one]) => Number(one),
    );
    if (dropped.length === 0 || others.length > 0 || !command.succeeded) return;
    const revisions = await world.history(command.project);
    const good = revisions.filter(({ outcome }) => outcome === undefined);
    const lost = good.findLast(({ revision }) => dropped.includes(revision));
    if (lost && !good.some(({ checkpoint }) => checkpoint)) {
      world.report(
        "2/retention kept only checkpoints of failed revisions",
        `it deleted that of ${lost.revision}`,
      );
    }
  });
}
