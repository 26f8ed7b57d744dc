import { DeployError } from "@flotilla/deploy";
import { describe, expect, it } from "vitest";
import { failureOf } from "./obstacles.js";
import type { Job } from "./protocol.js";

const jobOf = (directory: string, former?: string): Job => ({
  project: "shop",
  directory,
  variables: { PORT: "8081", DOMAIN: "example.com", PASSWORD: "hunter2" },
  earlier: { origin: former === undefined ? undefined : { directory: former }, files: [] },
  isSource: false,
  isTakeover: false,
  accepted: undefined,
  lastInputs: undefined,
});

describe("the paths in a failure", () => {
  const causeOf = (job: Job, directory: string, text: string) =>
    failureOf(job, "abc", new Error(text), directory).message.replace(/^.*?failed: /, "");

  it.each([
    [".", "/git/shop", "/git/shop/compose.yaml:3: bad", "compose.yaml:3: bad"],
    [".", "/git/shop", "no /git/shopping or /srv/git/shop", "no /git/shopping or /srv/git/shop"],
    ["a/b", "/git/shop/a/b", "no /git/shop/a/b/.env, /git/shop/x", "no a/b/.env, x"],
    ["units", "/git/shop/shop", "cannot run /git/shop/shop now", "cannot run units now"],
  ])("are the repository's for a new project in %s", (inRepository, directory, text, expected) => {
    expect(causeOf(jobOf(inRepository), directory, text)).toBe(expected);
  });

  it("are the repository's for a running project, unless they may be the machine's", () => {
    const text = "/srv/shop/compose.yaml:3: /srv/shop/data is missing on m1";
    expect(causeOf(jobOf("apps/shop", "/srv/shop"), "/srv/shop", text)).toBe(
      "apps/shop/compose.yaml:3: /srv/shop/data is missing on m1",
    );
  });
});

it.each(["required variable KEY is not set", "env_file /git/shop/.env does not exist"])(
  "advises to store the variables after: %s",
  (message) => {
    expect(failureOf(jobOf("."), "abc", new Error(message)).hint).toMatch(/ git env shop /);
  },
);

describe("a commit that its credential may not run", () => {
  const grant = (option: string) =>
    `  hint: an admin can run flotilla project grant shop ${option}`;
  const port = ["port 8081/tcp is not granted", grant("--port 8081/tcp")];
  const refusal = (...details: string[]) =>
    failureOf(jobOf("."), "abc", new DeployError("not-allowed", "refused hunter2", { details }));

  it("gets one command for all grants, also if variables name them", () => {
    const { message, hint } = refusal(...port, "no host", grant("--host shop.example.com"));
    expect(message).toMatch(/: refused \[hidden\]; port 8081\/tcp is not granted; no host$/);
    expect(hint).toMatch(
      /^run flotilla project grant shop --port 8081\/tcp --host shop.example.com, and then /,
    );
  });

  it("gets no advice to grant if that cannot be enough", () => {
    const { hint } = refusal(...port, "a path cannot be mounted", "  hint: use a named volume");
    expect(hint).toMatch(
      /^push a fix; or let an admin run flotilla git follow shop --access cluster/,
    );
  });
});
