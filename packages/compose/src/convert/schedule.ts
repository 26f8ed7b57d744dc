import { parseCalendar, UnitsError } from "@flotilla/units";
import { fromCron } from "@flotilla/units/internal";
import type { KeyPath } from "../model/project.js";
import type { ServiceContext } from "./context.js";
import type { ConvertedTimer } from "./types.js";
import { UnitWriter } from "./unit-writer.js";

const HINT =
  'write five cron fields, such as "30 2 * * *", or a calendar time, such as "Mon 02:30"';

/** One schedule, and its key relative to the service. */
interface Time {
  readonly text: string;
  readonly timezone?: string;
  readonly path: KeyPath;
}

/** Converts `x-flotilla.schedule` and `triggers.schedule` to a timer that starts `job`, the service's only instance. */
export function convertSchedule(context: ServiceContext, job: string): ConvertedTimer | undefined {
  const { project, name, service, replicas, unit, report } = context;
  const times = timesOf(context);
  if (times[0] === undefined) return undefined;
  const { path: first } = times[0];
  checkScheduled(context, first);
  const timer = new UnitWriter(report, name);
  timer.plain(
    "Unit.Description",
    `Schedule of Compose service ${name} of project ${project.name}`,
    [],
  );
  for (const { text, timezone, path } of times) {
    const calendars = calendarsOf(text);
    if (!calendars.every(isCalendar)) {
      unit.refuse(path, `${JSON.stringify(text)} is not a valid schedule`, HINT);
      return undefined;
    }
    for (const calendar of calendars) {
      const zoned = timezone === undefined ? calendar : `${calendar} ${timezone}`;
      if (isCalendar(zoned)) timer.plain("Timer.OnCalendar", zoned, path);
      else {
        const hint = "set timezone to an IANA name, such as Europe/Berlin, and cron to five fields";
        unit.refuse(
          [...path, "timezone"],
          `${JSON.stringify(timezone)} is not a valid time zone`,
          hint,
        );
        return undefined;
      }
    }
  }
  if (service.triggers && catchesUp(context)) timer.raw("Timer.Persistent", "true");
  timer.plain("Timer.Unit", job, first);
  timer.plain("X-Compose.Project", project.name, []);
  timer.plain("X-Compose.Service", name, []);
  const file = `${project.name}-${name}.timer`;
  return replicas === 0 ? undefined : { unit: file, content: timer.finish(file) };
}

function timesOf({ service: { triggers }, extension, unit }: ServiceContext): Time[] {
  const ofExtension = extension.schedule.map((text) => ({
    text,
    path: ["x-flotilla", "schedule"],
  }));
  if (triggers === undefined) return ofExtension;
  if (ofExtension[0])
    unit.refuse(ofExtension[0].path, "a job has triggers", "use triggers.schedule");

  return (triggers.schedule ?? []).map(({ cron, timezone, concurrency }, index) => {
    const path = ["triggers", "schedule", index];
    if (concurrency === "queue") {
      const hint = "use forbid: a time that comes during a run starts no second one";
      unit.refuse([...path, "concurrency"], '"queue" is not supported', hint);
    }
    // Docker's engine also uses UTC by default, whatever its host's time zone is.
    return { text: cron, timezone: timezone || "UTC", path };
  });
}

/** Tells whether a job runs once for the times that passed during an outage. One timer has all of its schedules. */
function catchesUp({ service, unit }: ServiceContext): boolean {
  const choices = (service.triggers?.schedule ?? []).map(
    ({ missed_fires }) => missed_fires !== "skip",
  );
  const other = choices.indexOf(!choices[0]);
  if (other >= 0) {
    const path = ["triggers", "schedule", other, "missed_fires"];
    unit.refuse(path, "the schedules of a job cannot differ in it", "give all the same value");
  }
  return choices[0] === true;
}

function isCalendar(text: string): boolean {
  try {
    parseCalendar(text);
    return true;
  } catch (error) {
    if (UnitsError.is(error)) return false;
    throw error;
  }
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

function checkScheduled(
  { project, name, mode, replicas, pod, unit }: ServiceContext,
  path: KeyPath,
): void {
  if (mode === "global" || replicas > 1 || pod !== undefined) {
    const hint = "remove its replicas, its deploy.mode or the network_mode that puts it in a pod";
    unit.refuse(path, "a scheduled service runs as one container of its own", hint);
  }
  for (const [other, { depends_on }] of Object.entries(project.services)) {
    if (depends_on === undefined || !Object.hasOwn(depends_on, name)) continue;
    unit.refuse(
      path,
      `${other} would wait for the first scheduled run`,
      `remove ${name} from its depends_on`,
    );
  }
}
