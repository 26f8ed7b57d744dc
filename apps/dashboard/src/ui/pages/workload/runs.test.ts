import { h } from "preact";
import { expect, it, vi } from "vitest";
import { dateAndTime, logTime } from "../../format.js";
import { useQuery } from "../../state/use-query.js";
import { Runs } from "./runs.js";

// These modules need a browser.
vi.mock("preact/hooks", () => ({ useState: (value) => [value] }));
vi.mock("../../api/http.js", () => ({}));
vi.mock("../../state/browser.js", () => ({}));
vi.mock("../../state/route.js", () => ({ href: (...path) => path.join("/") }));
vi.mock("../../state/use-query.js", () => ({ useQuery: vi.fn() }));
vi.mock("../../state/cluster.js", () => ({
  nameOf: (name) => ({ text: name }),
  machineName: (id) => `machine ${id}`,
}));

/** Renders a tree of components, and returns its texts in order. */
function textsOf(node): string[] {
  if (Array.isArray(node)) return node.flatMap(textsOf);
  if (typeof node === "string") return [node];
  if (!node?.props) return [];
  return textsOf(typeof node.type === "function" ? node.type(node.props) : node.props.children);
}

function render(jobs: object[]): string[] {
  vi.mocked(useQuery).mockReturnValue({ data: jobs });
  return textsOf(h(Runs, { name: "report@.service" }));
}

it("shows a job's next time and its runs", () => {
  const times = { startedAt: 1_000, endedAt: 13_000 };
  const runs = [
    { cause: "deploy", status: "waiting", requestedAt: 90_000 },
    { cause: "timer", status: "failed", exitCode: 3, machine: "a", ...times },
  ];
  expect(render([{ unit: "report@1.service", nextAt: 900_000, runs }])).toEqual([
    ...["Runs", "Next run: ", dateAndTime(900_000)],
    ...["Time", "Result", "Cause", "Duration", "Machine"],
    ...[logTime(90_000), "waiting", "deploy", "–", "–"],
    ...[logTime(1_000), "failed with code 3", "timer", "12 s", "machine a"],
  ]);
});

it("names the jobs of a template that has several", () => {
  const jobs = [1, 2].map((i) => ({ unit: `report@${i}.service`, runs: [] }));
  expect(render(jobs)).toEqual([
    ...["Runs of report@1.service", "It has not run yet."],
    ...["Runs of report@2.service", "It has not run yet."],
  ]);
});

it("shows nothing for a unit that is no job", () => {
  expect(render([])).toEqual([]);
});
