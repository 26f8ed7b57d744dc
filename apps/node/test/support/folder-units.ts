import { TAG } from "./auto-update-world.js";

/** A unit of the folder `shop`, as its deployment has it. The simulated machine reads the comment. */
export function folderUnit(unit: string, text: string, more = {}) {
  const content = `# V=1 ACT=serve\n${text}\n[X-Folder]\nName=shop\n`;
  return { unit, content, instances: unit.includes("@.") ? [] : [unit], ...more };
}

/** A container of that folder, with the image {@link TAG}. */
export function folderContainer(name: string, lines = "", more = {}) {
  return folderUnit(`${name}.service`, `[Container]\nImage=${TAG}\nPull=missing\n${lines}`, more);
}

/** A job, and the timer that alone starts it. */
export function timedJob(name: string, lines = "") {
  return [
    folderContainer(name, `${lines}\n[Service]\nType=oneshot`, { onDemand: true }),
    folderUnit(`${name}.timer`, "[Timer]\nOnCalendar=daily"),
  ];
}
