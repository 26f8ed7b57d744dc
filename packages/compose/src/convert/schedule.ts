import { parseCalendar, UnitsError } from "@flotilla/units";
import { fromCron } from "@flotilla/units/internal";
import type { ServiceContext } from "./context.js";
import type { ConvertedTimer } from "./types.js";
import { UnitWriter } from "./unit-writer.js";

const PATH = ["x-flotilla", "schedule"];
const HINT =
  'write five cron fields, such as "30 2 * * *", or a calendar time, such as "Mon 02:30"';

/** Converts `x-flotilla.schedule` to a timer that starts `job`, the service's only instance. */
export function convertSchedule(context: ServiceContext, job: string): ConvertedTimer | undefined {
  const { project, name, extension, replicas, unit, report } = context;
  if (extension.schedule.length === 0) return undefined;
  checkScheduled(context);
  const timer = new UnitWriter(report, name);
  timer.plain(
    "Unit.Description",
    `Schedule of Compose service ${name} of project ${project.name}`,
    [],
  );
  const calendars = extension.schedule.flatMap((text) =>
    calendarsOf(text).map((one) => [text, one] as const),
  );
  for (const [text, calendar] of calendars) {
    try {
      parseCalendar(calendar);
    } catch (error) {
      if (!UnitsError.is(error)) throw error;
      unit.refuse(PATH, `${JSON.stringify(text)} is not a valid schedule`, HINT);
      return undefined;
    }
    timer.plain("Timer.OnCalendar", calendar, PATH);
  }
  timer.plain("Timer.Unit", job, PATH);
  timer.plain("X-Compose.Project", project.name, []);
  timer.plain("X-Compose.Service", name, []);
  const file = `${project.name}-${name}.timer`;
  return replicas === 0 ? undefined : { unit: file, content: timer.finish(file) };
}

/** If cron has both a day of the month and a day of the week, either is enough (crontab(5)). */
function calendarsOf(schedule: string): string[] {
  const fields = schedule.trim().split(/\s+/);
  const [, , day = "*", , weekday = "*"] = fields;
  const isEither = fields.length === 5 && !day.startsWith("*") && !weekday.startsWith("*");
  const lines = isEither ? [fields.with(4, "*"), fields.with(2, "*")] : [fields];
  const calendars = lines.map((line) => fromCron(line.join(" ")));
  return calendars.every((one) => one !== undefined) ? calendars : [schedule.trim()];
}

function checkScheduled({ project, name, mode, replicas, pod, unit }: ServiceContext): void {
  if (mode === "global" || replicas > 1 || pod !== undefined) {
    const hint = "remove its replicas, its deploy.mode or the network_mode that puts it in a pod";
    unit.refuse(PATH, "a scheduled service runs as one container of its own", hint);
  }
  for (const [other, { depends_on }] of Object.entries(project.services)) {
    if (depends_on === undefined || !Object.hasOwn(depends_on, name)) continue;
    unit.refuse(
      PATH,
      `${other} would wait for the first scheduled run`,
      `remove ${name} from its depends_on`,
    );
  }
}
