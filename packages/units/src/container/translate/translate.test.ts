// biome-ignore-all lint/suspicious/noTemplateCurlyInString: these are systemd's variables
import { describe, expect, it } from "vitest";
import { loadUnit, parseUnitFile } from "../../index.js";
import { withPodContainers } from "../../pod/bundle.js";
import { expandKeyVariables } from "./variables.js";

const BASE = "[Container]\nImage=localhost/web\n";
const load = (lines: string) => loadUnit("web.service", parseUnitFile(`${BASE}${lines}\n`));
const findings = (lines: string) =>
  load(lines).diagnostics.map(
    ({ span, severity, code }) => `${span.start.line} ${severity} ${code}`,
  );

function expectSame(lines: string, plain: string) {
  expect(findings(lines)).toEqual([]);
  expect(load(lines).unit).toEqual(load(plain).unit);
}

describe("PodmanArgs=", () => {
  it.each([
    [`-e A=1 --env "B=x 'y'" -eC=%N -e=D=4`, `Environment=A=1 "B=x 'y'" C=web D=4`],
    ["-v '/a b:/c:ro' -p8080:80", "Volume=/a b:/c:ro\nPublishPort=8080:80"],
    ["--init \\\n  --read-only=false --net host", "RunInit=true\nNetwork=host"],
    ["--security-opt no-new-privileges:false", "NoNewPrivileges=false"],
    ["--cpus=1.5 -m 1g -c 2048", "Memory=1g\n[Service]\nCPUQuota=150%\nCPUWeight=200"],
    ["--entrypoint= --no-healthcheck", 'Entrypoint=""\nHealthCmd=none'],
    ["--user=last\nUser=first", "User=last"],
    ["--privileged -p 80\nPodmanArgs=\nPodmanArgs=--tz UTC", "Timezone=UTC"],
  ])("reads %j as keys", (options, plain) => expectSame(`PodmanArgs=${options}`, plain));

  it.each([
    "--privileged",
    "--memory",
    "--memory lots",
    "--cpus many",
    "-v /a:/b:O",
    "-v=",
    "-dit",
    "--security-opt apparmor=strict",
    "--network container:vpn",
    "-p 80\nPod=web.pod",
    "$MORE",
  ])("refuses %j at its line, with a hint", (options) => {
    const { diagnostics } = load(`PodmanArgs=--init ${options}\nReadOnly=true`);
    const expected = { severity: "error", span: { start: { line: 3 } }, hint: expect.any(String) };
    expect(diagnostics).toMatchObject([expected]);
  });
});

describe("a variable in a key", () => {
  const SERVICE =
    '\n[Service]\nEnvironment=TAG=1 PORT=80 "DIR=%S/a b" "MORE=-e A=1"\nEnvironment=TAG=2';

  it.each([
    ["Image=web:${TAG}", "Image=web:2"],
    ["PublishPort=$PORT", "PublishPort=80"],
    ["Volume=${DIR}:/a\nVolume=${HOME}/b:/b", "Volume=%S/a b:/a\nVolume=%h/b:/b"],
    ["Mount=type=bind,src=${DIR},dst=/a", "Volume=%S/a b:/a"],
    ["PodmanArgs=-v ${DIR}:/a\nPodmanArgs=$MORE", "Volume=%S/a b:/a\nEnvironment=A=1"],
    ["Label=a=${TAG} b=${OTHER}", "Label=a=2 b=\\x24{OTHER}"],
  ])("is replaced in %j", (lines, plain) => expectSame(lines + SERVICE, plain + SERVICE));

  it.each([
    "Image=web:${TAG}\nEnvironment=TAG=1",
    `Image=web:$TAG${SERVICE}`,
    `Image=web:\${TAG:-1}${SERVICE}`,
    `Image=web:\${TAG}${SERVICE}\nEnvironment=`,
    `Image=web:\${TAG}${SERVICE}\nEnvironmentFile=-/etc/web.env`,
    "Network=${EMPTY}\n[Service]\nEnvironment=EMPTY=",
  ])("is refused in %j", (lines) => {
    expect(findings(lines)).toEqual(["3 error unsupported-value"]);
  });

  it("comes from a drop-in", () => {
    const dropIns = [parseUnitFile(SERVICE)];
    const { unit } = loadUnit("a.service", parseUnitFile(`${BASE}User=\${TAG}`), { dropIns });
    expect(unit?.container?.user).toBe("2");
  });

  it("from a file stays text, and moves no line", () => {
    const file = parseUnitFile("[Container]\r\nLabel=a \\\r\n b=${B}\r\nUser=${U}\r\n");
    const { text } = expandKeyVariables(file, { B: "5% $x", U: "a\nUser=root" });
    expect(text).toBe("[Container]\r\nLabel=a   b=5%%\\x20\\x24x\n\nUser=${U}\r\n");
  });
});

describe("other keys of Podman", () => {
  it.each([
    ["UserNS=keep-id:uid=7,gid=8", "User=7:8"],
    ["UserNS=keep-id:uid=7\nUser=web", "User=web"],
    ["ReloadCmd=a b\nReloadCmd=c", "ReloadCmd=c"],
    ["UserNS=auto:size=1024", "UserNS=auto"],
    ["ImageVolume=anonymous\nPodmanArgs=--image-volume bind", ""],
    ["ServiceName=web\nHttpProxy=false", ""],
    ["Mount=type=volume,src=a,dst=/a,rw=false,U=true", "Volume=a:/a:ro,U,idmap"],
    ["IP=10.5.0.9\nNetwork=a:subnet=10.5.0.0/24", "Network=a:subnet=10.5.0.0/24,ip=10.5.0.9"],
  ])("reads %j", expectSame);

  it.each([
    ["AutoUpdate=local", "3 warning ignored-key"],
    ["Exec=a\nExec=b", "4 warning conflicting-settings"],
    ["ServiceName=other", "3 warning ignored-key"],
    ["PodmanArgs=--log-opt max-size=1m", "3 warning ignored-key"],
    ["UserNS=keep-id", "3 warning no-kept-user"],
    ["[Service]\nExecReload=-/usr/bin/podman exec web reload", "4 warning runs-podman"],
    ["ImageVolume=ignore", "3 error unsupported-value"],
    ["Timezone=../../etc/shadow", "3 error unsupported-value"],
    ["SecurityLabelType=strict_t", "3 error unsupported-key"],
    ["Volume=/a:/a:idmap=uids=0-1-10", "3 error unsupported-value"],
    ["IP=10.5.0.9", "3 error conflicting-settings"],
  ])("reports %j", (lines, expected) => expect(findings(lines)).toEqual([expected]));

  it("refuses a pod's keep-id that would choose a container's user", () => {
    const pod = (lines: string) => {
      const containers = [{ file: "a.container", content: `${BASE}Pod=web.pod\n${lines}` }];
      const text = withPodContainers("[Pod]\nPodmanArgs=--userns keep-id:uid=7\n", containers);
      return loadUnit("web-pod.service", parseUnitFile(text)).diagnostics;
    };
    expect(pod("")).toMatchObject([{ hint: "Add User=7:0 to that file." }]);
    expect(pod("User=7")).toEqual([]);
  });
});
