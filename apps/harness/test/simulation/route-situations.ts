// Fixed scenarios in which a change of routes meets another service's or project's.
import type { Route, Service } from "./project.js";
import type { Scenario, Step } from "./scenario.js";

const server = (routes: Route[], fields = {}): Service => ({
  role: "server",
  setting: 1,
  routes,
  ...fields,
});
const command = (directory: string, line: string, fields = {}): Step => ({
  type: "command",
  directory,
  line,
  succeeds: true,
  ...fields,
});
const refused = { succeeds: false };
const edit = (service: string, change, directory = "shop"): Step => ({
  type: "edit",
  directory,
  service,
  change,
});

const up = command("shop", "compose up");
const site = { host: "shop.example.com" };
const guarded = { ...site, hasPassword: true };
const admin = { ...site, path: "/admin" };
const blog = { host: "blog.example.com" };
const migrate: Service = { role: "job", setting: 1, seconds: 1 };

/** Each begins with `compose up` in shop. The project blog is not deployed yet. */
function situation(services, steps: Step[]): Scenario {
  const release = { version: 1 };
  const projects = {
    shop: { services, release },
    blog: { services: { web: server([blog]), migrate }, release },
  };
  return { seed: 1, machines: 1, isLocal: false, projects, steps: [up, ...steps] };
}

export const ROUTE_SITUATIONS: Record<string, Scenario> = {
  "a unit's rollback restores an open path below a password": situation(
    { web: server([guarded, admin]) },
    [
      edit("web", { routes: [guarded] }),
      up,
      command("shop", "rollback shop-web@.service", refused),
      command("shop", "rollback shop-web@.service --to 1", refused),
      command("shop", "rollback shop-web@.service --revert-protection"),
    ],
  ),
  "a unit's rollback restores an open path below another service's password": situation(
    { web: server([guarded]), admin: server([admin]) },
    [edit("admin", { routes: [] }), up, command("shop", "rollback shop-admin@.service", refused)],
  ),
  "a rollback and an up would serve a protected site at another name": situation(
    { web: server([blog]) },
    [
      edit("web", { routes: [guarded] }),
      up,
      command("shop", "compose rollback", refused),
      command("shop", "rollback shop-web@.service", refused),
      edit("web", { routes: [blog] }),
      command("shop", "compose up", refused),
      command("shop", "compose up --dry-run"),
      command("shop", "compose up --accept unprotected-route"),
    ],
  ),
  "down and destroy would leave a protected path to a wider route": situation(
    { web: server([site]), admin: server([{ ...admin, hasPassword: true }]) },
    [
      command("shop", "compose down admin", refused),
      command("shop", "destroy shop-admin@1.service"),
      command("shop", "destroy shop-admin@.service", refused),
    ],
  ),
  "a unit's rollback restores a host name that another project has taken": situation(
    { web: server([blog]) },
    [
      edit("web", { routes: [site] }),
      up,
      command("blog", "compose up"),
      command("shop", "rollback shop-web@.service", refused),
      command("shop", "rollback shop-web@.service --revert-protection", refused),
      command("blog", "compose down"),
      command("shop", "rollback shop-web@.service"),
    ],
  ),
  "another project wants the host name to which a failing update returns": situation(
    { web: server([blog]) },
    [
      edit("web", { routes: [site], fault: "hang" }),
      command("shop", "compose up", { ...refused, nextAfter: 5 }),
      command("blog", "compose up", refused),
      { type: "wait", seconds: 40 },
    ],
  ),
  "another project wants the host name of a service that returns from zero replicas": situation(
    { web: server([blog], { replicas: 0 }), migrate },
    [
      edit("migrate", { seconds: 20 }),
      edit("web", { replicas: 1, dependsOn: { migrate: "completed_successfully" } }),
      command("shop", "compose up", { nextAfter: 3 }),
      command("blog", "compose up", refused),
    ],
  ),
  "a service is scaled from zero while another project deploys its host name": situation(
    { web: server([blog], { replicas: 0 }) },
    [
      edit("web", { routes: [] }, "blog"),
      command("blog", "compose up"),
      edit("migrate", { seconds: 20 }, "blog"),
      edit("web", { routes: [blog], dependsOn: { migrate: "completed_successfully" } }, "blog"),
      command("blog", "compose up --accept route-moves", { nextAfter: 3 }),
      command("shop", "scale shop-web@.service 1", refused),
    ],
  ),
};
