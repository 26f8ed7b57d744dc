import type { Context } from "../../command-context.js";
import { printable } from "../../output/printable.js";

/** `flotilla image auto-update`. The words of a schedule need no quotes. */
export async function autoUpdate(
  { api, output }: Context,
  words: readonly string[],
): Promise<void> {
  if (words.length > 0) {
    const schedule = words.join(" ");
    await api.images.setAutoUpdate(/^(off|false)$/i.test(schedule) ? {} : { schedule });
  }
  const settings = await api.images.autoUpdate();
  await output.show(settings, ({ schedule = "off" }) => `auto-update: ${printable(schedule)}\n`);
}
