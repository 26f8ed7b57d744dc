// Steps name revisions, snapshots and machines by position, so that they survive the removal of earlier steps.
import type { World } from "./world.js";

const newest = <T>(list: readonly T[], index: string): T | undefined =>
  list.at(-1 - (Number(index) % list.length));

/** Returns the word that a reference stands for now, or undefined if there is no such thing. */
export async function lookUp(
  world: World,
  directory: string,
  word: string,
): Promise<string | undefined> {
  if (!word.startsWith("@")) return word;
  const [type, first, second] = word.slice(1).split(":");
  const { machines } = world.cluster;
  if (type === "machine") return machines[Number(first) % machines.length].name;
  if (type === "home") {
    return world.applications.serving(first).find(({ service }) => service === second)?.task.host
      .name;
  }
  if (type === "snapshot")
    return newest((await world.query("volume snapshot ls")) ?? [], first)?.id;
  const revisions = await world.history(directory);
  const fitting = revisions.filter(({ checkpoint }) => type === "revision" || checkpoint);
  return newest(fitting, first)?.revision.toString();
}
