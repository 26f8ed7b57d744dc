import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { writeFiles } from "../images/support.js";
import { flotillaOn, onDrive } from "./support.js";

const FILES = {
  "shop/compose.yaml": `services:
  web:
    image: localhost/web
    env_file: env/web.env
    secrets: [token]
    volumes:
      - ./data:/var/lib/data
      - ./data/cache:/var/cache/app
      - ../common/data:/var/lib/common
      - ~/notes/data:/var/lib/notes
      - \${PWD}/state/db:/var/lib/db
      - /srv/media:/media:ro
secrets:
  token: { file: ./env/token }
`,
  "shop/more/extra.yaml": "services: { web: { environment: { EXTRA: from-second-file } } }",
  "shop/env/web.env": "GREETING=from-env-file\n",
  "shop/env/token": "secret",
};

it("converts a Compose project on Windows to the units that Linux gives", async () => {
  const parent = mkdtempSync(join(tmpdir(), "flotilla-windows-"));
  onTestFinished(() => rmSync(parent, { recursive: true }));
  const root = writeFiles(parent, FILES);
  const [cwd, home] = [join(root, "shop"), join(root, "home")];
  const files = ["compose.yaml", "more/extra.yaml"].map((name) => join(cwd, name));
  const convert = (system, env) => flotillaOn(system, ["compose", "convert"], { cwd, env });
  const [linux, windows] = await Promise.all([
    convert("linux", { PWD: cwd, HOME: home, COMPOSE_FILE: files.join(":") }),
    convert("windows", {
      PWD: onDrive(cwd).replace("C:", "c:"),
      HOME: onDrive(home),
      COMPOSE_FILE: files.map(onDrive).join(";"),
    }),
  ]);
  expect(windows).toBe(linux);
  for (const text of [
    "type=variables",
    "from-second-file",
    "=/srv/media:/media",
    "subpath=cache",
  ]) {
    expect(windows).toContain(text);
  }
});
