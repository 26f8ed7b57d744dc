import { PassThrough, Readable } from "node:stream";
import { hasHiddenValues, splitPins, withPins } from "@flotilla/client/internal";
import { loadUnit, parseUnitFile } from "@flotilla/units";
import { withPodContainers } from "@flotilla/units/internal";
import { expect, it } from "vitest";
import { passLines } from "../../journal-streams.js";
import { hideFromReader, hideValues } from "./index.js";
import { hideLineDetails, hideQuotes } from "./messages.js";

const bodyOf = (shown) => shown.slice(shown.indexOf("\n\n") + 2);

it.each([
  ["SetCredential=a:s3cret:more\r\n", "SetCredential=a:[hidden]\n"],
  ["SetCredential=s3cret\n", "# SetCredential=[hidden]\n"],
  ['Environment=A=s3cret "B=a s3cret" s3cret\n', "Environment=A=[hidden] B=[hidden]\n"],
  ['Environment="A=s3cret\n', "# Environment=[hidden]\n"],
  ["ExecStart=\nExecStart=/a \\\n# s3cret\n s3cret\n", "ExecStart=\nExecStart=[hidden]\n"],
  ["Restart=\\\n# s3cret\nalways\n", expect.stringMatching(/^Restart= *always\n$/)],
  ["# Environment=OLD=s3cret\ns3cret\ns3cret==\ns3/cret=x\n", ""],
  ["restart=s3cret\n", "# restart=[hidden]\n"],
])("hides %j", (lines, expected) => {
  const shown = hideValues(`[Service]\n${lines}`);
  expect(hasHiddenValues(shown)).toBe(true);
  expect(bodyOf(shown).replace("[Service]\n", "")).toEqual(expected);
});

it("returns a file without such values as it is", () => {
  const content = "[Container]\nImage=nginx\nPublishPort=80:80\n\n[Service]\nRestart=always";
  expect(hideValues(content)).toBe(content);
});

it("keeps a container's image, pins and routes, in a file that loads", () => {
  const pins = { "image:docker.io/library/nginx:latest": "sha256:1" };
  const source = `[Container]
Image=nginx
Entrypoint=["a","s3cret"]
User=s3cret
WorkingDir=/s3cret
HealthCmd=["CMD","s3cret"]
[X-Compose]
PostStart={"command":["s3cret"]}
Share={"name":"a","destination":"/a","type":"cifs","device":"//nas/a","options":"user=s3cret"}
[X-Health]
HTTP=80/health?key=s3cret
[X-Flotilla]
Ingress=example.com/app 80 tls=off "header=X-Key: s3cret" forward-auth=a.service:80/?k=s3cret
VolumePolicy=data "backup-command=dump s3cret"
`;
  const shown = hideValues(withPins(source, pins));
  expect(shown).not.toContain("s3cret");
  expect(splitPins(shown).pins).toEqual(pins);
  expect(loadUnit("a.service", parseUnitFile(shown)).unit).toMatchObject({
    container: { image: "nginx", entrypoint: ["[hidden]"] },
    flotilla: { ingress: [{ host: "example.com", path: "/app", tls: "off" }] },
  });
});

it("applies the same list to the containers of a pod", () => {
  const content = "[Container]\nImage=nginx\nPod=a.pod\nExec=s3cret\n";
  const shown = hideValues(withPodContainers("[Pod]\n", [{ file: "b.container", content }]));
  const [{ model }] = loadUnit("a-pod.service", parseUnitFile(shown)).unit.pod.containers;
  expect(model.container).toMatchObject({ image: "nginx", command: ["[hidden]"] });
});

it.each([
  [
    "Failed at step EXEC running a: s3cret: executable file a: s3cret not found",
    "Failed at step EXEC running [hidden]: not found",
  ],
  ["Unhealthy, restarting: Exec=/s3cret failed: s3cret", "Unhealthy, restarting: [hidden]"],
  [
    "/a: s3cret exited: code=exited, status=1/FAILURE",
    "[hidden] exited: code=exited, status=1/FAILURE",
  ],
  ["A later release's line: s3cret", "A later release's line: [hidden]"],
  ["Failed to prepare: no image a", "Failed to prepare: no image a"],
  ["pulling nginx:1: 40%", "pulling nginx:1: 40%"],
])("shows the supervisor's line %j as %j", (line, shown) => {
  expect(hideLineDetails(line)).toBe(shown);
});

it.each([
  "web runs, but the hook a s3cret failed (code=exited, status=1/FAILURE)",
  "the hook a very long s3cret; hint: see its log",
  "backup failed: the dump command in db@1.service exited with status 1: bad password s3cret",
  'a.service:3:15: warning: "s3cret" is invalid. [bad-value]\n  hint: remove s3cret',
])("hides the quote in %j", (text) => {
  expect(hideQuotes(text)).not.toContain("s3cret");
});

it("hides the supervisor's lines of another machine, and leaves a program's own", async () => {
  const lines = ["supervisor", "stdout"].map((source) => ({ source, message: "Unhealthy: a" }));
  const body = Readable.from(lines.map((line) => Buffer.from(`${JSON.stringify(line)}\n`)));
  const response = new PassThrough();
  const call = { response, query: new URLSearchParams(), signal: new AbortController().signal };
  hideFromReader("GET /flotilla/v1/units/:name/journal", call);
  await passLines(body, call);
  const sent = (await response.end().toArray()).join("").trim().split(/\n+/);
  expect(sent.map((text) => JSON.parse(text).message)).toEqual([
    "Unhealthy: [hidden]",
    "Unhealthy: a",
  ]);
});
