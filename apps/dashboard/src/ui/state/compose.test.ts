import { describe, expect, it } from "vitest";
import { fingerprintOf } from "./fingerprint.js";
import { linksOf, portLink } from "./links.js";
import { withComposeCommands } from "./names.js";
import { secretName, settingName, volumeName, withVolumeNames } from "./resource-names.js";
import { scheduleText } from "./schedule-text.js";
import { changedFiles, filesOf } from "./sources.js";

describe("links", () => {
  const port = { host: 8080, container: 80, count: 1, protocol: "tcp" };

  it.each([
    [{}, "nas:8080", "http://nas:8080"],
    [{ container: 443 }, "nas:8080", "https://nas:8080"],
    [{ ip: "192.168.1.2" }, "192.168.1.2:8080", "http://192.168.1.2:8080"],
    [{ ip: "fd00::2" }, "[fd00::2]:8080", "http://[fd00::2]:8080"],
    [{ ip: "127.0.0.1" }, "127.0.0.1:8080", undefined],
    [{ protocol: "udp" }, "nas:8080/udp", undefined],
    [{ container: 5432 }, "nas:8080", undefined],
    [{ count: 3 }, "nas:8080-8082", undefined],
  ])("shows the port %j as %s", (more, text, href) => {
    expect(portLink({ ...port, ...more }, "nas")).toEqual({ text, href });
  });

  it("lists a project's sites and its shared network's ports once, and no others", () => {
    const units = ["vpn", "client"].map((name) => ({
      name,
      pod: "pod",
      sites: ["https://a.test"],
    }));
    const attachments = [
      { unit: "pod", machine: "1", ports: [port] },
      { unit: "other", machine: "1", ports: [{ ...port, host: 9 }] },
    ];
    const links = linksOf(units, {
      ingress: { routes: [] },
      network: { attachments },
      hostOf: (id) => `m${id}`,
    });
    expect(links.map(({ href }) => href)).toEqual(["https://a.test", "http://m1:8080"]);
  });

  it("asks for the host of a port with TLS apart", () => {
    const attachments = [{ unit: "a", machine: "1", ports: [port, { ...port, container: 443 }] }];
    const hostOf = (_machine, scheme) => (scheme === "https" ? "10.0.0.1" : "nas");
    const links = linksOf([{ name: "a" }], {
      ingress: { routes: [] },
      network: { attachments },
      hostOf,
    });
    expect(links.map(({ href }) => href)).toEqual(["http://nas:8080", "https://10.0.0.1:8080"]);
  });
});

it.each([
  [{ name: "photos_db" }, "photos_db", "Named"],
  [{ name: "photos.bind.library", path: "/srv/library" }, "/srv/library", "Bind mount"],
  [{ name: "photos.bind.conf.v0123456789abcdef" }, "conf of photos", "Copy of a local path"],
  [{ name: "photos.bind.data.at0123456789ab" }, "data of photos", "Copy of a local path"],
  [{ name: "0a1b", anonymous: true, destination: "/cache" }, "/cache", "Anonymous"],
])("names the volume %j", (volume, text, type) => {
  expect(volumeName(volume)).toEqual({ text, type });
});

it.each([
  ["db-password", { text: "db-password" }],
  ["compose.photos.tls.key.0123456789abcdef", { text: "tls.key", project: "photos" }],
  ["compose.photos.key.0123456789abcdef", { text: "key", project: "photos" }],
  ["compose.photos.key", undefined],
  ["compose.photos.env.web.0123456789abcdef", undefined],
  ["compose.photos.file.nginx.conf.0123456789abcdef", undefined],
  ["compose.photos.archive0.site.0123456789abcdef", undefined],
])("names the secret %s", (stored, name) => {
  expect(secretName(stored)).toEqual(name);
});

it.each([
  ["PublishPort", "ports"],
  ["Service.MemoryMax", "mem_limit"],
  ["Label a.b", "labels.a.b"],
  ["Version of secret a.Image", "Version of secret a.Image"],
  ["Service.Nice", "Service.Nice"],
])("names the setting %s", (key, name) => {
  expect(settingName(key)).toBe(name);
});

it("names the volumes in a message, and leaves paths alone", () => {
  expect(withVolumeNames("notes.bind.app.py is missing at /v/notes.bind.app.py.")).toBe(
    "app.py of notes is missing at /v/notes.bind.app.py.",
  );
});

it.each([
  ["daily", "daily"],
  ["*-*-* 3:00:00", "daily at 03:00"],
  ["Mon..Fri *-*-* 5:0 Europe/Berlin", "on Mon to Fri at 05:00 Europe/Berlin"],
  ["*-*-* *:*", "every minute"],
  ["*:0/15", "every 15 min"],
  ["*:30", "hourly"],
  ["0/6:00", "every 6 h"],
  ["*-*-01 04:00", "on a custom schedule"],
])("puts the schedule %s into words", (expression, text) => {
  expect(scheduleText(expression)).toBe(text);
});

it("takes a warning for the same while only its ages and sizes drift", () => {
  const of = (what) => fingerprintOf({ severity: "warning", code: "a", where: "b", what });
  expect(of("9% (2.1 GiB) free for 3 min")).toBe(of("9% (2 GiB) free for 1 h"));
  expect(of("9% (2.1 GiB) free for 3 min")).not.toBe(of("8% (2.1 GiB) free for 3 min"));
});

it("gives Compose's commands in a hint about a service", () => {
  const known = new Map([["a-web@1.service", { compose: { project: "a", service: "web" } }]]);
  const hint = "flotilla journal a-web@1.service; flotilla status b.service";
  expect(withComposeCommands(hint, known)).toBe(
    "flotilla compose -p a logs web; flotilla status b.service",
  );
});

describe("sources", () => {
  const source = (directory, files) =>
    filesOf({
      directory,
      composeFiles: [`${directory}/compose.yaml`],
      files: Object.entries(files).map(([path, text]) => ({
        path: path.startsWith("/") ? path : `${directory}/${path}`,
        content: text && Buffer.from(text).toString("base64"),
      })),
    });

  it("puts the Compose file first, and decodes only text", () => {
    const files = { "/srv/app2/key": "\0\x01", big: undefined, "compose.yaml": "# Grüße" };
    expect(source("/srv/app", files)).toMatchObject([
      { name: "compose.yaml", isCompose: true, text: "# Grüße" },
      { name: "/srv/app2/key", isCompose: false, text: undefined },
      { name: "big", text: undefined, content: undefined },
    ]);
  });

  it("compares files by their place in the project, even if it has moved", () => {
    const before = source("/old", { "compose.yaml": "a", ".env": "A=1", gone: "x" });
    const after = source("/new", { "compose.yaml": "b", ".env": "A=1", added: "y" });
    const changes = changedFiles(before, after);
    expect(changes.map((one) => [one.name, one.before?.text, one.after?.text])).toEqual([
      ["compose.yaml", "a", "b"],
      ["added", undefined, "y"],
      ["gone", "x", undefined],
    ]);
  });
});
