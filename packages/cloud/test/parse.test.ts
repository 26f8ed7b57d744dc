import { gzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { parseCloudConfig, validateCloudConfig } from "../src/index.js";
import { KEY, planOf, TOKEN } from "./support.js";

const file = (rest: string) => `write_files:\n  - path: /a\n    ${rest}`;
const contentOf = (yaml, metadata?) =>
  Buffer.from(planOf(yaml, metadata).files[0].content).toString();

it("reads scalars by their key, not by YAML's types", () => {
  const plan = planOf(`hostname: 007
${file("permissions: 0744")}
  - {path: /b, permissions: 600, content: 1.10}
coreos:
  update: {reboot-strategy: off}
  units: [{name: a.service, enable: yes}]`);
  expect(plan).toMatchObject({
    hostname: "007",
    files: [{ mode: 0o744 }, { mode: 0o600, content: Buffer.from("1.10") }],
    update: { rebootStrategy: "off" },
    units: [{ enable: true, mask: false }],
  });
});

it.each([
  "encoding: b64\n    content: aGk=",
  "content: !!binary aGk=",
  `encoding: gzip\n    content: !!binary ${gzipSync("hi").toString("base64")}`,
  `encoding: gz+base64\n    content: ${gzipSync("hi").toString("base64")}`,
  "<<: {content: hi, path: /other}",
])("decodes %j", (rest) => expect(contentOf(file(rest))).toBe("hi"));

it("substitutes addresses, and refuses unknown ones", () => {
  const yaml = file("content: $private_ipv4:80 \\$public_ipv4 $HOME # $public_ipv6");
  const addresses = { private_ipv4: "10.0.0.5" };
  expect(contentOf(yaml, { addresses })).toBe("10.0.0.5:80 $public_ipv4 $HOME");
  expect(parseCloudConfig(`#cloud-config\n${yaml}`)).toMatchObject({
    plan: undefined,
    diagnostics: [{ line: 4, column: 14, hint: "give --private-ipv4" }],
  });
});

it("turns fleet's and Flotilla's settings into daemon options, and prefers the token", () => {
  const coreos = `coreos:
  etcd2: {discovery: "http://127.0.0.1:1/abc"}
  fleet: {metadata: "a=b", public-ip: 10.0.0.5}
  update: {group: beta}
  units: [{name: fleet.service, command: start}]`;
  const options = { metadata: "update-channel=beta,a=b", "public-ip": "10.0.0.5" };
  expect(planOf(coreos)).toMatchObject({
    units: [],
    cluster: { type: "discovery", options: { ...options, "listen-peer": "10.0.0.5:2380" } },
  });
  expect(
    planOf(coreos.replace("beta", "beta, reboot-strategy: off")).cluster?.options,
  ).toMatchObject({ metadata: "update-channel=off,a=b" });
  const { cluster } = planOf(
    `${coreos}\nflotilla: {join-token: ${TOKEN}, options: {log_level: warn}}`,
  );
  expect(cluster).toEqual({
    type: "token",
    token: TOKEN,
    options: { ...options, "log-level": "warn" },
  });
});

it.each([
  ["hostname: a b", "2:11 error hostname: must be a host name"],
  ["hostname: a\nhostname: b", "3:1 error invalid YAML"],
  ["hostname:\u00a0a\nusers: []", "contains a no-break space"],
  ["hostname: *a", "2:11 error hostname: unknown alias"],
  ["runcmd: []", "2:1 warning runcmd: unknown key"],
  ["&a {<<: *a}", "more than 500 aliases"],
  ["users: {name: a}", "2:8 error users: must be a list"],
  ["users: [{name: --root}]", "2:16 error users[0].name"],
  ['users: [{name: a, passwd: "x\\nroot:y"}]', "2:27 error users[0].passwd"],
  ["ssh_authorized_keys: [secret]", "2:23 error ssh_authorized_keys[0]: is not an SSH public key"],
  ["write_files: [{content: a}]", "2:15 error write_files[0].path: is required"],
  ["write_files: [{path: /etc/../usr/a}]", "2:22 error write_files[0].path: cannot be below /usr"],
  ["write_files: []\nwrite-files: []", "3:14 error write-files: is given twice"],
  [file("permissions: 0999"), "4:18 error write_files[0].permissions"],
  [
    file("content: '!'\n    encoding: b64"),
    "4:14 error write_files[0].content: is not valid base64",
  ],
  [file("content: a\n    encoding: gz"), "4:14 error write_files[0].content: is not valid gzip"],
  ["coreos: {units: [{name: ../a.service}]}", "2:25 error coreos.units[0].name"],
  ["coreos: {units: [{name: a.service, command: go}]}", "2:45 error coreos.units[0].command"],
  ["coreos: {update: {reboot_strategy: x}}", "2:36 error coreos.update.reboot_strategy"],
  [
    `flotilla: {join_token: ${TOKEN.slice(0, -4)}}`,
    "2:24 error flotilla.join_token: is incomplete",
  ],
  [`flotilla: {init: true, join_token: ${TOKEN}}`, "2:18 error flotilla.init: cannot be combined"],
  ["flotilla: {join_token: }", "2:12 error flotilla.join_token: is required"],
  [`#${"a".repeat(2 ** 20)}`, "1:1 error the user data is larger than 1 MiB"],
])("reports problem %#", (yaml, expected) => {
  const found = validateCloudConfig(`#cloud-config\n${yaml}`);
  expect(found.map((d) => `${d.line}:${d.column} ${d.severity} ${d.message}`)).toEqual([
    expect.stringContaining(expected),
  ]);
});

it("needs the header, and reads CRLF, a BOM and gzip alike", () => {
  expect(parseCloudConfig("hostname: a").plan).toBeUndefined();
  const yaml = `ssh_authorized_keys: [${KEY}]\n${file("content: |\n      é\n      b\n")}`;
  const windows = `\ufeff#cloud-config\n${yaml}`.replaceAll("\n", "\r\n");
  for (const input of [windows, gzipSync(windows)]) {
    expect(parseCloudConfig(input).plan).toEqual(planOf(yaml));
  }
});

it.each([
  ["latin1", "#cloud-config\n# é\n", 2],
  ["utf16le", "\ufeff#cloud-config\n", 1],
] as const)("refuses %s, and names the line and the fix", (encoding, text, line) => {
  const message = `the user data is not UTF-8 text (line ${line})`;
  expect(validateCloudConfig(Buffer.from(text, encoding))).toEqual([
    { severity: "error", line, column: 1, message, hint: "save the file as UTF-8" },
  ]);
});
