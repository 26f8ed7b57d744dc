import { expect, it } from "vitest";
import { summaryText } from "./summary.js";

const RESULT = { plan: { project: "shop" }, isChanged: true, endpoints: [] };

it("does not call a project up if a container that only had to start has failed", () => {
  const containers = [
    { name: "db-1", status: "healthy" },
    { name: "migrate-1", status: "failed" },
  ];
  expect(summaryText({ ...RESULT, deployment: { containers } }, {})).toBe(
    "Project shop was started, but migrate-1 failed.\n",
  );
});

it("does not report the last run of a scheduled job that it has left alone", () => {
  const services = [{ service: "report", action: "none" }];
  const containers = [{ service: "report", name: "report-1", status: "failed" }];
  expect(summaryText({ ...RESULT, deployment: { services, containers } }, {})).toBe(
    "Project shop is up.\n",
  );
});

it.each([
  [true, undefined, "Project shop is up.\n"],
  [true, false, "Project shop is started.\n"],
  [false, false, "Project shop is up to date.\n"],
])("with a change: %s, and wait: %s", (isChanged, wait, text) => {
  expect(summaryText({ ...RESULT, isChanged }, { wait })).toBe(text);
});

it("lists routes and ports, and marks a route that is not served", () => {
  const ports = [{ ip: "10.0.0.2", host: 8080, container: 80, count: 1, protocol: "tcp" }];
  const endpoints = [{ service: "web", urls: ["https://shop.test/"], isServed: false, ports }];
  expect(summaryText({ ...RESULT, endpoints }, {})).toContain(
    "  web: https://shop.test/ (not served), 10.0.0.2:8080->80/tcp\n",
  );
});
