import { describe, expect, it } from "vitest";
import { podNameOf } from "../container/names.js";
import {
  checkContainerIntent,
  loadUnit,
  parseUnitFile,
  parseUnitName,
  serviceNameOf,
} from "../index.js";
import { podContainerFiles, withPodContainers } from "./bundle.js";

const app = (more = "", pod = "web.pod") => `[Container]\nImage=app\nPod=${pod}\n${more}`;

function load(pod: string, files: Record<string, string> = {}, name = "web-pod.service") {
  const containers = Object.entries(files).map(([file, content]) => ({ file, content }));
  return loadUnit(name, parseUnitFile(withPodContainers(pod, containers), { file: name }));
}

const problems = ({ diagnostics }) =>
  diagnostics.map(({ file, span, message }) => `${file}:${span.start.line} ${message}`).join("\n");

it.each([
  ["web.pod", "web-pod.service"],
  ["web@.pod", "web-pod@.service"],
  ["a-pod@1.2.pod", "a-pod-pod@1.2.service"],
])("names the service of %s as Quadlet does", (file, service) => {
  expect(serviceNameOf(file)).toBe(service);
  expect(podNameOf(service)).toBe(file);
});

describe("a pod's file", () => {
  it.each([
    ["comments and indentation", "# [Pod]\n  [Container]\nImage=a\n\n[X-Pod:Odd]\nA=[B]\n"],
    ["a continued line that looks like a header", "[Container]\nExec=sh \\\n[Service]\nImage=a\n"],
    ["a last line that is continued", "[Container]\nExec=sh \\\n"],
    ["CRLF", "[Container]\r\nImage=a\r\n[Service]\r\nNice=1\n"],
  ])("returns its containers unchanged: %s", (_, content) => {
    const files = ["a.container", "b.container"].map((file) => ({ file, content }));
    const text = `${withPodContainers("[Pod]", files)}\n[X-Fleet]\nMachineID=a\n`;
    expect(podContainerFiles(parseUnitFile(text))).toEqual(files);
  });

  it("keeps the settings of its containers apart from its own", () => {
    const { unit, diagnostics } = load(
      "\uFEFF[Pod]\r\nPublishPort=80:80\r\nVolume=data:/data\r\n",
      {
        "app.container": `\uFEFF${app("[Service]\nRestart=always\n[Unit]\nAfter=db.pod")}`,
      },
    );
    expect(diagnostics).toEqual([]);
    expect(unit.service.restart).toBe("on-failure");
    expect(unit.pod).toMatchObject({
      hostName: "web",
      exitPolicy: "stop",
      requiresNetwork: true,
      volumes: [{ name: "data", destination: "/data" }],
    });
    expect(unit.pod.containers[0].model).toMatchObject({
      service: { restart: "always" },
      unit: { bindsTo: ["web-pod.service"], after: ["db-pod.service", "web-pod.service"] },
      fleet: { machineOf: ["web-pod.service"] },
      container: { networks: [], pod: { startsWithPod: true } },
    });
  });

  it.each(["web@.pod", "web@%i.pod"])("gives its instance to containers with Pod=%s", (pod) => {
    const files = { "app@.container": app("", pod) };
    expect(problems(load("[Pod]", files, "web-pod@.service"))).toBe("");
    const { hostName, containers } = load("[Pod]", files, "web-pod@2.service").unit.pod;
    expect([hostName, containers[0].model.name.name]).toEqual(["web-2", "app@2.service"]);
  });

  it("needs container networks only if the pod or a container names a port or network", () => {
    const needs = (pod: string, more: string) =>
      load(`[Pod]\n${pod}`, { "app.container": app(more) }).unit.pod.requiresNetwork;
    const probe = "[X-Health]\nHTTP=80/";
    expect([needs("", ""), needs("", probe), needs("Network=host", probe)]).toEqual([
      false,
      true,
      false,
    ]);
  });
});

it.each([
  ["IP6=fd00::1", ":2 IP6= is not supported"],
  ["PublishPort=x", ":2 "],
  ["Volume=data:/data:subpath=a", "subpath is not supported in a pod"],
  ["Network=host\nPublishPort=80", "cannot be used with Network=host"],
  ["[Service]\nMemoryMax=1G", ":3 MemoryMax= in [Service] does not apply to a pod"],
  ["[X-Health]\nHTTP=80/", "does not apply to a pod"],
  ["[X-Flotilla]\nAutoscaleMax=3", "AutoscaleMax= is not supported in a pod"],
  ["[X-Fleet]\nGlobal=yes", "A pod cannot be global"],
])("refuses a pod with %j", (lines, message) => {
  const result = load(`[Pod]\n${lines}`);
  expect(result.unit).toBeUndefined();
  expect(problems(result)).toContain(message);
});

it.each([
  [{ "a.container": app("PublishPort=80") }, "a.container:4 PublishPort= cannot be used with Pod="],
  [{ "a.container": app("[X-Fleet]\nConflicts=b*") }, "a.container:5 Conflicts= cannot be used"],
  [{ "a.container": app("", "other.pod") }, "a.container is not a container of web.pod"],
  [{ "a.container": app("", "web") }, "not the name of a .pod file"],
  [{ "a.container": app("[Service]\nExecStart=/bin/true") }, "is not a container of web.pod"],
  [{ "a@.container": app() }, "Only one of a@.container and web.pod is a template"],
  [{ "web-pod.container": app() }, "cannot be a container of web.pod"],
  [Object.fromEntries([...Array(17).keys()].map((i) => [`c${i}.container`, app()])), "limit is 16"],
])("refuses a pod with a bad container: %#", (files, message) => {
  const result = load("[Pod]", files);
  expect(result.unit).toBeUndefined();
  expect(problems(result)).toContain(message);
});

it("refuses [Pod] in a unit that would run on the host", () => {
  const file = parseUnitFile("[Pod]\n[Service]\nExecStart=/bin/true\n");
  expect(checkContainerIntent(parseUnitName("web-pod.service"), file)).toHaveLength(1);
});
