import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { readUnitFile, unitArgument } from "@flotilla/deploy/internal/units";
import { parseUnitFile } from "@flotilla/units";
import { podContainerFiles } from "@flotilla/units/internal";
import { expect, it, onTestFinished } from "vitest";
import { podPathOf } from "../cluster-units/pod-arguments.js";

function folder(files: Record<string, string>): (name: string) => string {
  const directory = mkdtempSync(join(tmpdir(), "flotilla-pods-"));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  for (const [name, text] of Object.entries(files)) {
    mkdirSync(dirname(join(directory, name)), { recursive: true });
    writeFileSync(join(directory, name), text);
  }
  return (name) => join(directory, name);
}

it("reads a pod with the containers that name it, and their drop-ins", () => {
  const path = folder({
    "web@.pod": "[Pod]\n",
    "web@.pod.d/port.conf": "[Pod]\nPublishPort=80\n",
    "app@.container": "\uFEFF[Container]\r\nImage=app\r\nPod = web@%i.pod \r\n",
    "late@.container": "[Container]\nImage=late\n",
    "late@.container.d/pod.conf": "[Container]\nPod=web@.pod\n",
    "other.container": "[Container]\nImage=other\n# Pod=web@.pod\n",
    "broken.container/file": "a folder",
  });
  const file = parseUnitFile(readUnitFile(unitArgument(path("web@.pod"))));
  expect(readUnitFile(unitArgument(path("web-pod@")))).toBe(file.text);
  expect(file.values("Pod", "PublishPort")).toEqual(["80"]);
  const containers = podContainerFiles(file);
  expect(containers.map((one) => one.file)).toEqual(["app@.container", "late@.container"]);
  expect(containers[1].content).toContain("Pod=web@.pod");
  expect(podPathOf(path("app@.container"))).toBe(path("web@.pod"));
  expect(podPathOf(path("app@2.container"))).toBe(path("web@2.pod"));
  expect(podPathOf(path("other.container"))).toBeUndefined();
});

it("refuses a .pod file without [Pod], which would run on the host", () => {
  const path = folder({ "web.pod": "[Service]\nExecStart=/bin/true\n" });
  expect(() => readUnitFile(unitArgument(path("web.pod")))).toThrow("has no [Pod] section");
});
