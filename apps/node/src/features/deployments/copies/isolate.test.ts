import { withPins } from "@flotilla/client/internal";
import { elapses, parseCalendar, parseUnitFile } from "@flotilla/units";
import { readDefinition, renderDefinition, withPodContainers } from "@flotilla/units/internal";
import { describe, expect, it } from "vitest";
import { parseUnit } from "../../../state/units/unit-models.js";
import { isolate } from "./isolate.js";
import type { CopyRules } from "./setting-rules.js";

const RULES: CopyRules = {
  project: "try",
  from: "shop",
  origin: "shop",
  allowEgress: false,
  hosts: { "shop.example.com": "try.example.com" },
  withheld: { hosts: ["shop.example.com", "api.example.com"], ports: ["8080-8082/tcp"] },
  volumeFor: (name) => ({ try_data: name, named: "try.named", "try.named": name })[name],
  whyNotShared: () => undefined,
  networkFor: (name) => (name.startsWith("try_") ? name : `try_${name}`),
};
const WEB = "try-web@.service";
const HEAD = "[Container]\nImage=localhost/base\nNetwork=try_default:internal=true\n";

const isolated = (unit: string, text: string, rules: CopyRules): string =>
  renderDefinition(isolate(readDefinition(unit, text), rules));

/** Returns what becomes of some lines, and checks that the result is valid and final. */
function edited(section: string, line: string, rules = RULES): string {
  const start = `${HEAD}[${section}]\n`;
  const result = isolated(WEB, `${start}${line}\n`, rules);
  expect(parseUnit(WEB, result).model, result).toBeDefined();
  expect(isolated(WEB, result, rules)).toBe(result);
  return result.slice(start.length).trim();
}

describe("the files of a copy", () => {
  it("cannot write to a share, or fill a bound directory", () => {
    const share = 'Share={"name":"a","destination":"/a","type":"nfs","device":"nas:/a"';
    expect(edited("X-Compose", `${share},"copy":true}\nPopulate=/b`)).toBe(
      `${share},"copy":false,"readOnly":true}`,
    );
  });

  it.each([
    ["Network=try_back", "Network=try_back:internal=true"],
    ["Network=proxy:alias=web", "Network=try_proxy:alias=web,internal=true"],
    ["Network=try_back:internal=false", "Network=try_back:internal=false,internal=true"],
    ["Network=try_a:ip=10.0.0.2,alias=a,subnet=10.0.0.0/24", "Network=try_a:alias=a,internal=true"],
    ["Network=lan:subnet=10.0.0.0/24,driver=macvlan,parent=eth0", "Network=try_lan:internal=true"],
    ["Network=bridge", "Network=try_default:internal=true"],
    ["PublishPort=8080:80", ""],
    ["PublishPort=127.0.0.1:8082-8090:80", ""],
    ["PublishPort=8080:80/udp", "PublishPort=8080:80/udp"],
    ["PublishPort=8083:80", "PublishPort=8083:80"],
    ["PublishPort=80", "PublishPort=80"],
    ["Volume=try_data:/data", "Volume=try_data:/data"],
    ["Volume=/anonymous", "Volume=/anonymous"],
    ["Volume=named:/data:nocopy", "Volume=try.named:/data:nocopy"],
    ["Volume=media:/data", "Volume=media:/data:ro"],
    ["Volume=media:/data:rw,nocopy", "Volume=media:/data:ro,nocopy"],
    ["Volume=/srv/shop:/data", "Volume=/srv/shop:/data:ro"],
    ["Volume=%C/flotilla-compose/%n/0/content:/a", "Volume=%C/flotilla-compose/%n/0/content:/a"],
    ["Mount=type=bind,src=/srv,dst=/data", "Mount=type=bind,source=/srv,destination=/data,ro"],
    [
      'Mount="type=bind,source=/a b,destination=/c"',
      'Mount="type=bind,source=/a b,destination=/c,ro"',
    ],
    [
      'Mount="type=volume,source=named,destination=/a b"',
      'Mount="type=volume,source=try.named,destination=/a b"',
    ],
  ])("turn %s into %j", (line, expected) => {
    expect(edited("Container", line)).toBe(expected);
  });

  it.each([
    [
      "Ingress=Shop.example.com/a 80 cert=c key=k strip=yes",
      "Ingress=try.example.com/a 80 strip=yes",
    ],
    ["Ingress=api.example.com 80 shared=yes", ""],
    ["Ingress=other.example.com 80", "Ingress=other.example.com 80"],
    ["VolumePolicy=named standby=true max-loss=1min", "VolumePolicy=try.named snapshots=true"],
    ['VolumePolicy=try_data "backup-command=pg_dump -U a" backup-schedule=hourly', ""],
    ["VolumePolicy=media backup=none", ""],
    ["Store=shop", "Store=try"],
    ["Service=shop", ""],
  ])("turn %s into %j", (line, expected) => {
    expect(edited("X-Flotilla", line)).toBe(expected);
  });

  it("have no automatic updates, and keep their pins", () => {
    const pins = { "image:localhost/base:latest": "sha256:1" };
    const file = withPins(`${HEAD}[X-Compose]\nAutoUpdate=daily\n`, pins);
    expect(isolated(WEB, file, RULES)).toBe(withPins(`${HEAD}[X-Compose]\n`, pins));
  });

  it("keep their own networks if egress is allowed", () => {
    const rules = { ...RULES, allowEgress: true };
    expect(edited("Container", "Network=proxy", rules)).toBe("Network=try_proxy");
  });

  it("leave the shared network, also after a reset", () => {
    const { model } = parseUnit(WEB, isolated(WEB, `${HEAD}Network=\n`, RULES));
    expect(model.container.networks).toEqual([
      { name: "try_default", aliases: [], internal: true },
    ]);
  });

  it("have timers that never elapse", () => {
    const timer =
      "[Timer]\nOnCalendar=daily\nOnActiveSec=1\nPersistent=true\nUnit=try-job@1.service\n";
    const result = isolated("try-job.timer", timer, RULES);
    expect(isolated("try-job.timer", result, RULES)).toBe(result);
    const file = parseUnitFile(result);
    expect(file.assignments.map(({ key }) => key)).toEqual(["OnCalendar", "Unit"]);
    const [calendar] = file.values("Timer", "OnCalendar");
    expect([...elapses(parseCalendar(calendar), Date.now() * 1_000)]).toEqual([]);
  });

  it("cover a pod and its containers", () => {
    const content = "[Container]\nImage=localhost/base\nPod=try-web@.pod\nVolume=media:/data\n";
    const pod = withPodContainers("[Pod]\nNetwork=proxy\nPublishPort=8080:80\n", [
      { file: "try-web@.container", content },
    ]);
    const unit = "try-web-pod@.service";
    const { model } = parseUnit(unit, isolated(unit, pod, RULES));
    expect(model.pod).toMatchObject({
      networks: [{ name: "try_proxy", internal: true }],
      publishedPorts: [],
      containers: [{ model: { container: { volumes: [{ name: "media", readOnly: true }] } } }],
    });
  });

  it.each([
    ["[Container]\nImage=a\nNetwork=host\n", "uses the machine's network"],
    [`${HEAD}Volume=/run/podman.sock:/s:ro\n`, "mounts /run/podman.sock"],
    ["[Pod]\nVolume=/var/run/docker.sock:/s:ro\n", "mounts /var/run/docker.sock"],
    [`${HEAD}[X-Compose]\nDockerApi=host\n`, "uses the machine's Docker"],
    [`${HEAD}Mount=type=bind,src=/a,dst=/a type=bind,src=/b,dst=/b\n`, "several mounts"],
    [`${HEAD}Environment=DATA=/run\nVolume=\${DATA}:/a\n`, "a variable"],
    ["[Service]\nExecStart=/bin/true\n", "is not a container"],
  ])("refuse %j", (content, cause) => {
    expect(() => isolated(WEB, content, RULES)).toThrow(cause);
  });
});
