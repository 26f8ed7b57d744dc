import { expect } from "vitest";
import type { Application } from "../application.js";
import { eventually, linesOf } from "../project.js";

const LIMIT = 256 * 1024 ** 2;

/** A record is a file in its volume. The check asks the JVM for the limits that it has detected. */
export const jvm: Application = {
  name: "jvm",
  images: ["java"],
  async write(project, record) {
    await project.compose("exec", "-T", "--user", "root", "app", "touch", `/dumps/${record}`);
  },
  read: async (project) => linesOf(await project.exec("app", "ls", "/dumps")),
  async check(project) {
    const url = project.url(8080, "/");
    await eventually("the service", () => project.curl(url));
    const { memory, heap, processors } = JSON.parse(await project.curl(url));
    expect({ memory, processors }).toEqual({ memory: LIMIT, processors: 1 });
    // The JVM leaves a survivor space out of the size that it reports.
    expect(heap / LIMIT).toBeCloseTo(0.5, 1);
  },
};
