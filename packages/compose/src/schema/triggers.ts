import { entriesAt } from "../document/node.js";
import { listOf, object, short } from "./collections.js";
import { boolean, kept, oneOf, string } from "./scalars.js";
import { invalid, type Shape } from "./shape.js";

const schedule = object(
  {
    cron: string,
    timezone: string,
    concurrency: oneOf("forbid", "queue"),
    missed_fires: oneOf("one", "skip"),
  },
  { required: ["cron"] },
);

const fields = object({
  manual: kept(boolean),
  schedule: listOf(short(schedule, (cron) => ({ cron }))),
});

/** The `triggers` of a job. */
export const triggers: Shape = {
  ...fields,
  write(node, path) {
    const stated = entriesAt(node);
    if (stated.has("manual") || stated.has("schedule")) return fields.write(node, path);
    throw invalid(node, path, "is empty", 'add "manual: true" or "schedule:"');
  },
};
