// Fixed scenarios for situations that seeds reach rarely.
import type { Service } from "./project.js";
import type { Scenario, Step } from "./scenario.js";

const directory = "shop";
export const server = (fields = {}): Service => ({ role: "server", setting: 1, ...fields });
export const job = (fields = {}): Service => ({ role: "job", setting: 1, seconds: 1, ...fields });
export const run = (line: string, nextAfter?: number): Step => ({
  type: "command",
  directory,
  line,
  nextAfter,
});
export const succeed = (line: string): Step => ({ ...run(line), succeeds: true });
export const fail = (line: string): Step => ({ ...run(line), succeeds: false });
export const edit = (service: string, change): Step => ({
  type: "edit",
  directory,
  service,
  change,
});
const source = (release): Step => ({ type: "edit-source", directory, release });
export const wait = (seconds: number): Step => ({ type: "wait", seconds });

const afterMigration = { dependsOn: { migrate: "completed_successfully" } };
const configureBackups = run("backup configure /mnt/backups --password-file ../password");
const rollBackData = run("compose rollback --data --yes @checkpoint:0");
const reboot: Step = { type: "reboot", machine: "all", seconds: 2 };
const site = { host: "shop.example.com" };
const wildcard = { host: "*.shop.example.com" };

/** Each begins with `compose up`. */
export function situation(services, steps: Step[], setup = {}): Scenario {
  const projects = { shop: { services, release: { version: 1 } } };
  return {
    seed: 1,
    machines: 1,
    isLocal: false,
    projects,
    steps: [run("compose up"), ...steps],
    ...setup,
  };
}

export const SITUATIONS: Record<string, Scenario> = {
  "an automatic update fails while another service writes": situation(
    { db: server({ data: "plain" }), web: server({ image: "pulled", autoUpdate: true }) },
    [{ type: "publish", service: "web", release: { version: 2, fault: "crash" } }, wait(65)],
  ),
  "an update migrates the data, lasts through an up, and is undone": situation(
    {
      migrate: job({ imageOf: "web", shares: "web" }),
      web: server({ image: "pulled", data: "plain", ...afterMigration }),
    },
    [
      { type: "publish", service: "web", release: { version: 2 } },
      succeed("compose -p shop update web"),
      succeed("compose up"),
      succeed("compose rollback --data --yes @checkpoint:0"),
      succeed("compose up"),
    ],
  ),
  "an automatic update stores requests, but never passes its health check": situation(
    {
      front: server(),
      web: server({ image: "pulled", autoUpdate: true, data: "plain", uses: "front" }),
    },
    [{ type: "publish", service: "web", release: { version: 2, fault: "unready" } }, wait(90)],
  ),
  "an automatic update is rolled back during its migration": situation(
    {
      migrate: job({ imageOf: "web", shares: "web", seconds: 15 }),
      web: server({ image: "pulled", autoUpdate: true, data: "plain", ...afterMigration }),
    },
    [
      { type: "publish", service: "web", release: { version: 2 } },
      wait(18),
      run("compose rollback"),
    ],
  ),
  "start and restart meet an orphan, and a tool of an inactive profile": situation(
    {
      db: server({ data: "plain" }),
      old: server({ shares: "db" }),
      reset: job({ shares: "db", profile: "extra" }),
    },
    [
      succeed("compose up reset"),
      succeed("compose stop old"),
      edit("old", { isRemoved: true }),
      succeed("compose restart"),
      succeed("compose stop old reset"),
      succeed("compose start"),
    ],
  ),
  "stop, kill and rm meet a service of an inactive profile": situation(
    { web: server(), debug: server({ profile: "extra" }) },
    ["stop", "kill", "rm -f -s"].flatMap((verb) => [
      succeed("compose --profile extra up"),
      succeed(`compose ${verb}`),
    ]),
  ),
  "an atomic up is undone, and a rollback then keeps the last release": situation(
    { web: server(), worker: server() },
    [
      edit("web", { setting: 2 }),
      succeed("compose up"),
      edit("web", { setting: 3 }),
      edit("worker", { setting: 3, fault: "crash" }),
      fail("compose up --atomic"),
      succeed("compose rollback"),
    ],
  ),
  "a rollback passes over a version that began to crash after its up": situation(
    { web: server({ image: "built", restart: "always" }) },
    [
      source({ version: 2, fault: "late-crash" }),
      succeed("compose up --build"),
      wait(70),
      source({ version: 3 }),
      succeed("compose up --build"),
      succeed("compose rollback"),
    ],
  ),
  "a rollback with data is repeated while it runs": situation({ db: server({ data: "plain" }) }, [
    edit("db", { setting: 2 }),
    run("compose up --checkpoint"),
    run("compose rollback --data --yes", 0.2),
    run("compose rollback --data --yes"),
  ]),
  "a rollback with data on a disk that is nearly full": situation(
    { web: server({ data: "plain", isLarge: true }) },
    [
      { type: "fill-disk", machine: "m1", freeMiB: 1_000 },
      run("compose up --checkpoint"),
      rollBackData,
    ],
  ),
  "a checkpoint after down, with an anonymous volume": situation(
    { db: server({ data: "plain" }), web: server({ data: "anonymous" }) },
    [
      run("compose down"),
      wait(5),
      edit("web", { setting: 2 }),
      run("compose up --checkpoint"),
      wait(5),
      rollBackData,
    ],
  ),
  "a rollback with data past a migration": situation(
    { db: server({ data: "plain" }), migrate: job({ shares: "db" }), web: server(afterMigration) },
    [edit("migrate", { setting: 2 }), run("compose up --checkpoint"), rollBackData],
  ),
  "a rollback with data to a revision that ran without a dependency": situation(
    { db: server({ data: "plain" }), web: server({ dependsOn: { db: "healthy" } }) },
    [run("compose rm -f -s db"), run("compose up --checkpoint"), rollBackData],
  ),
  "a client that depends on its database only through jobs is restored, started and rebooted":
    situation(
      {
        db: server({ data: "plain", seconds: 15 }),
        migrate: job({ dependsOn: { db: "healthy" } }),
        seed: job(afterMigration),
        web: server({
          dependsOn: { seed: "completed_successfully" },
          uses: "db",
          seconds: 1,
        }),
      },
      [
        succeed("compose up --checkpoint"),
        succeed("compose rollback --data --yes 1"),
        succeed("compose stop"),
        succeed("compose start"),
        wait(10),
        succeed("compose exec web true"),
        reboot,
        wait(30),
        succeed("compose exec web true"),
      ],
    ),
  "a service is updated while the machine of its migration's database is down": situation(
    {
      db: server({ data: "plain" }),
      migrate: job({ dependsOn: { db: "healthy" } }),
      web: server({ data: "plain", ...afterMigration }),
    },
    [
      { type: "power-off", machine: "@home:shop:db" },
      wait(40),
      edit("web", { setting: 2 }),
      succeed("compose up --no-deps --wait-timeout 30 web"),
    ],
    { machines: 3 },
  ),
  "a rollback with data to a revision that cannot start": situation(
    { db: server({ data: "plain" }), web: server({ dependsOn: { db: "healthy" } }) },
    [
      run("compose down"),
      edit("db", { setting: 2, fault: "crash" }),
      run("compose up"),
      edit("db", { setting: 3, fault: null }),
      run("compose up --checkpoint"),
      rollBackData,
    ],
  ),
  "a reboot after a migration was killed": situation(
    { migrate: job(), web: server(afterMigration) },
    [
      edit("migrate", { setting: 2, fault: "hang" }),
      edit("web", { setting: 2 }),
      run("compose up", 4),
      run("compose kill migrate"),
      wait(5),
      reboot,
    ],
  ),
  "a reboot after a job exited with 137 by itself": situation({ web: server(), migrate: job() }, [
    edit("migrate", { setting: 2, fault: "exit-137" }),
    run("compose up"),
    wait(5),
    reboot,
    wait(30),
  ]),
  "a reboot after a detached command": situation({ web: server({ data: "plain" }) }, [
    run("compose run -d -e TASK=1 -e TASK_SECONDS=0 web"),
    reboot,
  ]),
  "several deployments wait for one": situation(
    { web: server({ seconds: 4 }) },
    [2, 3, 4, 5, 6, 7].flatMap((setting) => [edit("web", { setting }), run("compose up", 1)]),
  ),
  "a replica is added without recreating the others": situation({ web: server() }, [
    edit("web", { setting: 2 }),
    run("compose up --no-recreate --scale web=2"),
  ]),
  "up follows the rollback of a built image": situation({ web: server({ image: "built" }) }, [
    source({ version: 2 }),
    run("compose up --build"),
    run("compose rollback"),
    run("compose up"),
  ]),
  "a build is cancelled": situation({ web: server({ image: "built" }) }, [
    source({ version: 2, buildSeconds: 20 }),
    run("compose up --build", 2),
    run("compose cancel"),
    wait(20),
    run("compose up"),
  ]),
  "an up is cancelled after its build, while its service waits": situation(
    { db: server({ seconds: 15 }), web: server({ image: "built", dependsOn: { db: "healthy" } }) },
    [
      source({ version: 2 }),
      edit("db", { setting: 2 }),
      run("compose up --build", 6),
      run("compose cancel"),
      wait(20),
      run("compose up"),
    ],
  ),
  "a rollback returns to a version that was cancelled and then confirmed": situation(
    { once: job(), web: server({ seconds: 4 }) },
    [
      edit("web", { setting: 2 }),
      run("compose up", 2),
      run("compose cancel"),
      wait(15),
      run("compose up"),
      edit("web", { setting: 3 }),
      run("compose up"),
      run("compose rollback"),
    ],
  ),
  "a backup is restored to a directory that is used in place": situation(
    { web: server({ data: "bind" }) },
    [configureBackups, run("backup run"), run("backup restore --project shop")],
    { isLocal: true },
  ),
  "a database is new on a cluster that makes daily backups": situation(
    { web: server(), db: server({ data: "plain", seconds: 20, isRemoved: true }) },
    [
      configureBackups,
      { type: "skip", hours: 25, suspends: false },
      edit("db", { isRemoved: null, hasNoHealthCheck: true }),
      run("compose up"),
      wait(15),
    ],
  ),
  "a project with an excluded volume is backed up while down, and restored": situation(
    { db: server({ data: "plain" }), web: server({ data: "plain", isExcluded: true }) },
    [
      configureBackups,
      run("compose down"),
      run("backup run"),
      run("compose up"),
      run("backup restore --project shop"),
    ],
  ),
  "an anonymous volume gets no backups while its project is down": situation(
    { db: server({ data: "plain" }), web: server({ data: "anonymous", shares: "db" }) },
    [
      run("backup configure /mnt/backups --password-file ../password --keep last=1"),
      run("backup run"),
      run("compose down"),
      run("backup run"),
      run("compose up"),
      succeed("backup restore anon-shop-web-1-e6094274cf41"),
    ],
  ),
  "a backup begins during a migration": situation(
    {
      db: server({ data: "plain" }),
      migrate: job({ uses: "db", seconds: 15, dependsOn: { db: "healthy" } }),
      web: server(afterMigration),
    },
    [configureBackups, edit("migrate", { setting: 2 }), run("compose up", 1), run("backup run")],
  ),
  "images are pruned during a migration": situation(
    {
      migrate: job({ image: "built", seconds: 15 }),
      web: server({ image: "built", ...afterMigration }),
    },
    [source({ version: 2 }), run("compose up --build", 2), run("image prune --all"), wait(45)],
  ),
  "a service is updated while its dependency's machine is down": situation(
    { db: server({ data: "plain" }), web: server({ dependsOn: { db: "started" } }) },
    [
      { type: "power-off", machine: "@home:shop:db" },
      edit("web", { setting: 2 }),
      run("compose up"),
    ],
    { machines: 3 },
  ),
  "a rollback follows down and a failed migration": situation(
    { migrate: job(), web: server(afterMigration) },
    [
      run("compose down"),
      edit("migrate", { setting: 2, fault: "crash" }),
      fail("compose up"),
      succeed("compose rollback"),
    ],
  ),
  "a service is started and restarted although its migration fails": situation(
    { db: server(), migrate: job({ isRemoved: true }), web: server({ isRemoved: true }) },
    [
      edit("migrate", { isRemoved: null, fault: "crash" }),
      edit("web", { isRemoved: null, ...afterMigration }),
      fail("compose up"),
      fail("compose start"),
      fail("compose start"),
      fail("compose restart web"),
      fail("restart shop-web@1.service"),
    ],
  ),
  "a pod is stopped before an update and before a rollback": situation(
    { web: server(), agent: server({ joins: "web" }) },
    [
      run("compose stop"),
      edit("web", { setting: 2 }),
      succeed("compose up"),
      run("compose stop"),
      succeed("compose rollback"),
      succeed("compose start"),
    ],
  ),
  "a container that has exited shares a volume that is restored and moved": situation(
    { db: server({ data: "plain" }), once: job({ shares: "db" }) },
    [
      wait(3),
      configureBackups,
      run("backup run"),
      succeed("backup restore --project shop"),
      succeed("volume move shop_db m3"),
      succeed("machine drain m2"),
    ],
    { machines: 3 },
  ),
  "two containers are given one name at once": situation({ web: server() }, [
    run("docker run -d --name twin -e ROLE=server busybox app", 0),
    run("docker run -d --name twin -e ROLE=server busybox app"),
    wait(3),
    succeed("docker rm -f twin"),
  ]),
  "two attached containers are given one name at once": situation({ web: server() }, [
    run("docker run --name twin -e TASK=1 -e TASK_SECONDS=2 busybox app", 0),
    run("docker run --name twin -e TASK=2 -e TASK_SECONDS=2 busybox app"),
    wait(5),
    succeed("docker rm twin"),
    succeed("docker run --rm --name twin -e TASK=3 -e TASK_SECONDS=1 busybox app"),
  ]),
  "a protected service is scaled to zero": situation(
    {
      web: server({ routes: [site] }),
      admin: server({ routes: [{ ...site, path: "/admin", hasPassword: true }] }),
    },
    [run("compose up --scale admin=0")],
  ),
  "a protected service is removed, and comes back without its password": situation(
    { web: server({ routes: [{ ...site, hasPassword: true }] }) },
    [run("compose rm -f -s"), edit("web", { routes: [site] }), fail("compose up")],
  ),
  "a protected site becomes a redirect, and is rolled back": situation(
    { web: server({ routes: [site] }) },
    [
      edit("web", { routes: [{ ...site, hasPassword: true }] }),
      run("compose up"),
      edit("web", { routes: [{ ...site, redirect: "http://new.example.com" }] }),
      run("compose up"),
      run("compose rollback 1"),
    ],
  ),
  "a unit's rollback removes a password": situation({ web: server({ routes: [site] }) }, [
    edit("web", { routes: [{ ...site, hasPassword: true }] }),
    run("compose up"),
    fail("rollback shop-web@.service"),
    fail("rollback shop-web@.service --to 1"),
    succeed("rollback shop-web@.service --revert-protection"),
  ]),
  "the update that adds a password fails": situation({ web: server({ routes: [site] }) }, [
    edit("web", { setting: 2, fault: "crash", routes: [{ ...site, hasPassword: true }] }),
    run("compose up"),
    wait(5),
  ]),
  "a copy builds the image that production uses": situation(
    { web: server({ image: "named", data: "plain" }) },
    [
      source({ version: 2 }),
      run("compose -p shop-try up --build --from shop"),
      succeed("compose run --rm -e TASK=1 -e TASK_SECONDS=0 web"),
    ],
  ),
  "a copy adds a name that production's wildcard serves": situation(
    { web: server({ data: "plain", routes: [wildcard] }) },
    [
      edit("web", { routes: [wildcard, { host: "api.shop.example.com" }] }),
      run("compose -p shop-try up --from shop"),
    ],
  ),
  "a copy's volume is named after its project": situation({ db: server({ data: "derived" }) }, [
    run("compose -p shop-try up --from shop"),
  ]),
  "a copy loses its egress in an up of one service": situation(
    { web: server(), worker: server() },
    [
      run("compose -p shop-try up --from shop --allow-egress"),
      run("compose -p shop-try up --from shop --no-allow-egress web"),
      run("compose -p shop-try up --from shop --no-allow-egress"),
    ],
  ),
  "a copy removes its images while production is down": situation(
    { web: server({ image: "named" }) },
    [
      run("compose -p shop-try up --from shop"),
      run("compose down"),
      run("compose -p shop-try down -v --rmi all"),
    ],
  ),
  "a copy gets an anonymous volume": situation(
    { web: server({ data: "anonymous" }) },
    [wait(5), run("compose -p shop-try up --from shop"), wait(5)],
    { machines: 3 },
  ),
  "up follows the expiry of a copy": situation({ web: server({ data: "named" }) }, [
    run("compose -p shop-try up --from shop --expire 1m"),
    { type: "skip", hours: 1, suspends: false },
    run("compose -p shop-try up"),
  ]),
};
