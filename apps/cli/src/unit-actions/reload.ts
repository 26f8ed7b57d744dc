import type { UnitArgument } from "@flotilla/deploy/internal/units";
import { addressOf, attempt, placeText, type UnitContext } from "../cluster-units/outcome.js";
import { Selection } from "../cluster-units/selection.js";
import { CliError } from "../errors.js";

/** `flotilla reload`: runs ExecReload=. A template's instances take turns, up to the first failure. */
export async function reload(context: UnitContext, args: readonly string[]): Promise<void> {
  for (const arg of args) {
    await attempt(context, arg, async (unit) => {
      for (const name of await unitsOf(context, unit)) await reloadOne(context, name);
    });
  }
}

async function unitsOf({ api }: UnitContext, { name }: UnitArgument): Promise<string[]> {
  if (!name.isTemplate) return [name.name];
  const running = (await api.states()).filter(
    ({ active }) => active === "active" || active === "reloading",
  );
  const instances = new Selection([name.name]).among(running);
  if (instances.length > 0) return instances;
  throw new CliError(`cannot reload ${name.name}: none of its instances is active`, {
    hint: "flotilla list-units shows their states",
  });
}

async function reloadOne(context: UnitContext, name: string): Promise<void> {
  const { api, outcomes } = context;
  const machines = await api.machines();
  for (const { machine, result } of await api.reload(name)) {
    const where = addressOf(machines, machine);
    const place = await placeText(context, where);
    if (result !== "done") {
      const reason = result === "failed" ? "its reload command failed" : `the result is ${result}`;
      throw new CliError(`cannot reload ${name}${place}: ${reason}`, {
        hint: `flotilla journal ${name} shows its output`,
      });
    }
    await outcomes.add(
      { unit: name, result: "reloaded", ...where },
      `Unit ${name} reloaded${place}\n`,
    );
  }
}
