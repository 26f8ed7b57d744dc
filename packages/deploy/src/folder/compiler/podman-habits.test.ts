import { expect, it } from "vitest";
import { container, folderWith } from "../../../test/folder.js";
import { loaded } from "../../../test/loaded-folder.js";

function load(lines: string, others = {}) {
  const folder = loaded(folderWith({ "a.container": container(lines), ...others }));
  return { ...folder, own: folder.model("a.service")?.container };
}
const POD = { "p.pod": "[Pod]\n" };

it("ignores the ports of a container on the host's network, with a warning", () => {
  const { own, problems } = load("Network=host\nPublishPort=127.0.0.1:80:80");
  expect(own.publishedPorts).toEqual([]);
  expect(problems).toEqual([expect.stringMatching(/^warning a.container:4 .*machine's own/)]);
});

it("ignores a network's mtu, and keeps its other options", () => {
  const { own, problems } = load("Network=back:mtu=1400,internal=true");
  expect(own.networks).toMatchObject([{ name: "back", internal: true }]);
  expect(problems).toEqual([expect.stringMatching(/^warning a.container:3 .*mtu/)]);
});

it.each(["pasta", "slirp4netns:port_handler=slirp4netns"])("isolates Network=%s", (mode) => {
  const { own, problems } = load(`Network=${mode}\nPublishPort=80:80`);
  expect(own).toMatchObject({ networks: [{ name: "isolated-a" }], publishedPorts: [{}] });
  expect(problems).toEqual([expect.stringMatching(/^warning a.container:3 .*of its own/)]);
});

it("takes %D for the user's data directory, also in the commands that prepare it", () => {
  const lines = "Volume=%D/a:/a\nLabel=b=%%D\n[Service]\nExecStartPre=/bin/mkdir -p %D/a";
  const { mounts, texts, problems } = load(lines);
  expect(mounts).toMatchObject([{ source: "/root/.local/share/a" }]);
  expect(texts[0]).toMatch(/b=%%D\n.*\n.*mkdir -p %h.\.local.share.a/);
  expect(problems).toEqual([expect.stringMatching(/^warning a.container:3 %D/)]);
});

it("gives a container's ShmSize= to its pod, and keeps the user of its keep-id", () => {
  const { own, texts, problems } = load("Pod=p.pod\nShmSize=1g\nUserNS=keep-id:uid=7,gid=8", POD);
  expect(problems.map((text) => text.split(" ")[0])).toEqual(["warning", "warning"]);
  expect(own).toMatchObject({ user: "7", group: "8" });
  expect(texts[0]).toContain("[Pod]\nShmSize=1g");
});

it("requires a user namespace in place of the ID maps of a container without paths", () => {
  const { texts, problems } = load("UIDMap=0:100000:65536\nVolume=data:/data");
  expect(problems).toEqual([expect.stringMatching(/^warning a.container:3 .*UserNS=auto/)]);
  expect(texts[0]).toMatch(/^UserNS=auto$/m);
});

it.each([
  ["UIDMap=0:100000:65536\nVolume=/srv:/srv:ro", {}],
  ["UIDMap=0:100000:65536\nVolume=%T/a:/a", {}],
  ["UIDMap=0:100000:65536\nPodmanArgs=-v /srv:/srv", {}],
  ["UIDMap=0:100000:65536\nUserNS=host", {}],
  ["Network=slirp4netns:allow_host_loopback=true", {}],
  ["Network=pasta:-T,443", {}],
  ["Pod=p.pod\nUserNS=auto", POD],
  ["Pod=p.pod\nUserNS=keep-id", { "p.pod": "[Pod]\nUserNS=host\n" }],
  ["Pod=p.pod\nShmSize=1g", { "p.pod": "[Pod]\nShmSize=2g\n" }],
])("still refuses %j", (lines, others) => {
  expect(load(lines, others).problems.join("\n")).toMatch(/^error a.container/m);
});
