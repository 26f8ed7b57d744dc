import { describe, expect, it } from "vitest";
import { checked } from "../../api/checked.js";
import { PutFollowSchema } from "./requests.js";
import { newSettings, withRequest } from "./settings.js";
import { describeFollow } from "./state.js";

const HTTPS = "https://forge.example/team/shop.git";
const SSH = "git@forge.example:team/shop.git";

const apply = (present, body) => withRequest("shop", present, checked(PutFollowSchema, body));
const first = (body) => apply(newSettings(body.url, 1), body);

describe("a URL", () => {
  it.each([
    HTTPS,
    SSH,
    "ssh://git@[fd00::1]:2222/~team/shop",
    "https://10.0.0.2:3000/a%20b/_git/c",
  ])("may be %s", (url) => expect(first({ url }).record.url).toBe(url));

  it.each([
    "/srv/shop",
    "file:///srv/shop",
    "ext::helper",
    "http://forge.example/shop.git",
    "git://forge.example/shop.git",
    "ssh://-x/shop",
    "git@forge.example:-x",
    `${HTTPS}\nsecond`,
    "https://secret@forge.example/shop.git",
    "https://user:secret@forge.example/shop.git",
    `${HTTPS}?token=secret`,
  ])("may not be %j, and the error does not repeat it", (url) => {
    expect(() => first({ url })).toThrow(/^url: must be https:\/\/HOST\/PATH, [^\n]*separately$/);
  });
});

it.each([
  [{ branch: "--upload-pack" }, /^branch:/],
  [{ branch: "a:b" }, /^branch:/],
  [{ directory: "apps/../../x" }, /inside the repository/],
  [{ directory: "/etc" }, /relative/],
  [{ intervalMs: 10 }, /between 5 s and 24 h/],
  [{ token: "a\nb" }, /one line/],
  [{ ca: "text" }, /PEM/],
  [{ variables: { "A=B": "" } }, /a name has/],
  [{ variables: { A: "x".repeat(40_000), B: "x".repeat(40_000) } }, /exceed 64 KiB/],
  [{ hostKey: `SHA256:${"A".repeat(43)}` }, /needs an SSH URL/],
  [{ url: SSH, token: "secret" }, /needs an HTTPS URL/],
])("refuses the settings %#", (body, message) => {
  expect(() => first({ url: HTTPS, ...body })).toThrow(message);
});

it("changes only the named settings, and shows no value", () => {
  const variables = { A: "secret-a", B: "secret-b" };
  const before = first({ url: HTTPS, token: "secret", directory: "./apps//shop/", variables });
  const { record, credentials } = apply(before, { variables: { A: null, C: "secret-c" } });
  expect(credentials).toEqual({ token: "secret", variables: { B: "secret-b", C: "secret-c" } });
  expect(record).toMatchObject({ directory: "apps/shop", hasToken: true, variables: ["B", "C"] });
  expect(JSON.stringify([record, describeFollow("shop", record)])).not.toContain("secret");
});

it("does not give another repository the token", () => {
  const before = first({ url: HTTPS, token: "secret" });
  expect(apply(before, { url: HTTPS })).toEqual(before);
  const { record, credentials } = apply(before, { url: `${HTTPS}-other` });
  expect([record.hasToken, credentials.token]).toEqual([false, undefined]);
});

it("keeps the deploy key and the pinned host key until another host key is named", () => {
  const { record, credentials } = first({ url: SSH });
  const pin = { hostKey: `SHA256:${"A".repeat(43)}`, knownHost: "ssh-ed25519 AAAA" };
  const pinned = { record: { ...record, ...pin }, credentials };
  expect(apply(pinned, { url: SSH, hostKey: pin.hostKey })).toEqual(pinned);
  const hostKey = `SHA256:${"B".repeat(43)}`;
  expect(apply(pinned, { hostKey })).toEqual({ record: { ...record, hostKey }, credentials });
});
