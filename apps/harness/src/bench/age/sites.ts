import { randomBytes } from "node:crypto";
import { copyFileSync, mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

/** The number of projects. They are deployed in turn. */
export const SITES = 4;
/** The first site publishes this port, and the others the following ones. */
export const FIRST_PORT = 8080;
const UPLOAD_BYTES = 200_000;
const CODE_BYTES = 500_000;
const BUILD_EVERY = 3;

function composeFile(port: number): string {
  const web = {
    build: "src",
    command: "/busybox httpd -f -h /html",
    restart: "unless-stopped",
    stop_signal: "SIGKILL",
    env_file: "variables",
    ports: [`${port}:80`],
    volumes: ["./html:/html:ro", "data:/data"],
    // The default would add two idle seconds to each deployment.
    deploy: { update_config: { monitor: "50ms", delay: "0s" } },
  };
  const binds = { "./html": "upload" };
  return JSON.stringify({ services: { web }, volumes: { data: {} }, "x-flotilla": { binds } });
}

/** Writes the sites' Compose projects, and the context `base` of the image that they build on. */
export function writeSites(directory: string): void {
  mkdirSync(join(directory, "base"));
  copyFileSync("/bin/busybox", join(directory, "base/busybox"));
  writeFileSync(join(directory, "base/Dockerfile"), "FROM scratch\nCOPY busybox /busybox\n");

  for (let site = 0; site < SITES; site++) {
    const project = join(directory, `site${site}`);
    for (const folder of ["src", "html"]) mkdirSync(join(project, folder), { recursive: true });
    writeFileSync(join(project, "src/Dockerfile"), "FROM localhost/base\nCOPY code /code\n");
    writeFileSync(join(project, "compose.yaml"), composeFile(FIRST_PORT + site));
  }
}

/** Edits a site for the deployment with this number, and returns the CLI's arguments that deploy it. */
export function editSite(directory: string, deployment: number): string[] {
  const project = join(directory, `site${deployment % SITES}`);
  writeFileSync(join(project, "variables"), `VERSION=${deployment}\n`);
  writeFileSync(join(project, "html/index.html"), `${deployment}\n`);
  writeFileSync(join(project, "html/bundle"), randomBytes(UPLOAD_BYTES));

  const up = ["compose", "-f", join(project, "compose.yaml"), "up", "-d"];
  if (deployment >= SITES && deployment % BUILD_EVERY !== 0) return up;

  writeFileSync(join(project, "src/code"), randomBytes(CODE_BYTES));
  return [...up, "--build"];
}
