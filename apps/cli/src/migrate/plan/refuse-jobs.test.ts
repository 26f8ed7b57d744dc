import { loadProject } from "@flotilla/compose";
import { expect, it } from "vitest";
import { refuseJobs } from "./refuse-jobs.js";

const load = (text: string) =>
  loadProject({ cwd: "/shop", files: ["-"], stdin: ReadableStream.from([text]) });

it("names the hooks and schedules that cannot move, but no manual job", async () => {
  const manual = "jobs:\n  dump: { image: a, triggers: { manual: true } }";
  const movable = await load(manual);
  expect(() => refuseJobs(movable, "up")).not.toThrow();

  const project = await load(`${manual}
  tidy: { image: a, triggers: { schedule: ["@daily"] } }
services: { web: { image: a, pre_start: [{ command: a }] } }`);
  expect(() => refuseJobs(project, "up")).toThrow(/with jobs.tidy, services.web.pre_start$/);
});
