// A cluster with as many kinds of records as the simulation can give it.
import type { Project } from "./project.js";
import type { Scenario, Step } from "./scenario.js";

const run = (directory: string, line: string): Step => ({ type: "command", directory, line });
const shop = (line: string) => run("shop", line);
const edit = (service: string, change): Step => ({
  type: "edit",
  directory: "shop",
  service,
  change,
});

const site = { host: "shop.example.com" };
const server = { role: "server", setting: 1 } as const;
const release = { version: 1 };

const projects: Record<string, Project> = {
  shop: {
    release,
    services: {
      web: { ...server, image: "built", data: "bind", hasEnvFile: true, routes: [site] },
      admin: { ...server, routes: [{ ...site, path: "/admin", hasPassword: true }] },
      office: {
        ...server,
        data: "anonymous",
        routes: [{ ...site, path: "/office", hasPassword: true }],
      },
      db: { ...server, image: "pulled", data: "snapshots", autoUpdate: true },
      migrate: { role: "job", setting: 1, seconds: 1 },
    },
  },
  blog: { release, services: { web: { ...server, data: "plain" } } },
};

const SLEEPER = '[Service]\nEnvironment=SECONDS=999999999\nExecStart=/bin/sh -c "sleep $SECONDS"\n';
const units = {
  "sticky.service": `${SLEEPER}[X-Flotilla]\nSticky=yes\n`,
  "worker@.service": `${SLEEPER}[X-Flotilla]\nCPU=0.01\n`,
  "done.service": SLEEPER.replace(
    "Environment=SECONDS=999999999",
    "Type=oneshot\nEnvironment=SECONDS=1",
  ),
  "yearly.service": SLEEPER,
  "yearly.timer": "[Timer]\nOnCalendar=2199-01-01\n",
};

export const DAMAGE_SCENARIO: Scenario = {
  seed: 1,
  machines: 1,
  isLocal: true,
  projects,
  units,
  steps: [
    shop("compose up"),
    run("blog", "compose up"),
    // The first revision's image and variables are then kept only for a rollback.
    { type: "edit-source", directory: "shop", release: { version: 2 } },
    edit("web", { setting: 2 }),
    shop("compose up --build --checkpoint"),
    shop("compose restart web"),
    shop("volume snapshot create shop_db"),
    shop("volume create spare"),
    shop("config set motd ../password"),
    shop("backup configure /mnt/backups --password-file ../password"),
    shop("backup run"),
    shop("submit ../units/worker@.service ../units/yearly.service"),
    shop("start ../units/sticky.service ../units/yearly.timer worker@1"),
    shop("start ../units/done.service"),
    shop("autoscale set worker@ --min 1 --max 1 --cpu 60"),
    shop("restart worker@"),
    shop("ingress settings --trusted-proxies 10.77.0.0/24"),
    shop("ingress acme --email ops@example.com"),
    shop("update keygen signer"),
    shop("update trust signer.pub"),
    shop("image auto-update 03:00"),
    shop("trust require prefixes"),
    shop("project grant blog --secret shop"),
    shop("image build-settings --network none"),
    shop("docker network create --subnet 10.99.0.0/24 spare"),
    shop("docker socket --use flotilla"),
    shop("machine cordon m1"),
    shop("machine uncordon m1"),
    // Only a hold protects /admin from here on.
    shop("compose rm -f -s admin"),
    { type: "damage-records" },
  ],
};
