import { describe, expect, test } from "vitest";
import { failureOf, load } from "./support.js";

const URL = "https://keystone.invalid:5000/v3";
const SECRET = "hunter2-secret";
const CLOUDS = `clouds:
  prod:
    auth:
      auth_url: ${URL}
      username: alice
      password: ${SECRET}
      project_name: shop
      user_domain_name: Staff
      project_domain_id: d1
    region_name: RegionOne
`;
const VARIABLES = {
  OS_AUTH_URL: URL,
  OS_USERNAME: "alice",
  OS_PASSWORD: SECRET,
  OS_PROJECT_NAME: "shop",
  OS_USER_DOMAIN_NAME: "Staff",
  OS_PROJECT_DOMAIN_ID: "d1",
  OS_REGION_NAME: "RegionOne",
};
const PUBLIC = { interface: "public" };
const EXPECTED = {
  authUrl: URL,
  login: {
    method: "password",
    user: { name: "alice", domain: { name: "Staff" } },
    project: { name: "shop", domain: { id: "d1" } },
    secret: SECRET,
  },
  region: "RegionOne",
  services: { compute: PUBLIC, image: PUBLIC, network: PUBLIC },
  tls: { verify: true },
};
const WITHOUT_PASSWORD = CLOUDS.replace(/ +password.*\n/, "");

const read = async (...args: Parameters<typeof load>) => JSON.parse(await load(...args));

describe("OS_* variables", () => {
  test("give the same credentials as clouds.yaml", async () => {
    expect(await read(VARIABLES)).toEqual(EXPECTED);
    expect(await read({}, { "clouds.yaml": CLOUDS })).toEqual(EXPECTED);
  });

  test("may be empty, have older names, or come from an openrc file with CRLF", async () => {
    const older = { OS_PROJECT_NAME: "", OS_TENANT_NAME: "shop", OS_ENDPOINT_TYPE: "publicURL" };
    const entries = Object.entries({ ...VARIABLES, ...older, OS_CLOUD: "" });
    expect(await read(Object.fromEntries(entries.map(([k, v]) => [k, `${v}\r`])))).toEqual(
      EXPECTED,
    );
  });

  test.each(["", "/", "/v3/", "/v3/auth/tokens"])(
    "accept an auth URL that ends in %j",
    async (end) => {
      const { authUrl } = await read({ ...VARIABLES, OS_AUTH_URL: URL.replace("/v3", end) });
      expect(authUrl).toBe(URL);
    },
  );

  test("select an application credential without an auth type, and drop the project", async () => {
    const application = {
      OS_APPLICATION_CREDENTIAL_ID: "a1",
      OS_APPLICATION_CREDENTIAL_SECRET: "s",
    };
    expect((await read({ ...VARIABLES, ...application })).login).toEqual({
      method: "application_credential",
      credential: { id: "a1" },
      secret: "s",
    });
  });

  test.each([
    [{ OS_PASSWORD: undefined }, "OS_PASSWORD is not set"],
    [{ OS_PROJECT_NAME: undefined }, "OS_PROJECT_NAME or OS_PROJECT_ID is not set"],
    [{ OS_AUTH_URL: undefined }, "no OpenStack credentials found"],
    [{ OS_AUTH_URL: "keystone.invalid" }, "OS_AUTH_URL must be an HTTP or HTTPS URL"],
    [{ OS_AUTH_URL: `https://alice:${SECRET}@keystone.invalid` }, "without a user name"],
    [{ OS_AUTH_URL: "https://keystone.invalid/v2.0/" }, "Identity API v2 is not supported"],
    [{ OS_AUTH_TYPE: "v3oidcpassword" }, "OS_AUTH_TYPE must be password or"],
    [{ OS_INTERFACE: "private" }, "OS_INTERFACE must be public, internal or admin"],
    [{ OS_CACERT: "absent.pem" }, /^OS_CACERT: cannot read .*absent.pem: not found$/],
  ])("%j is refused", async (change, message) => {
    const error = await failureOf(load({ ...VARIABLES, ...change }));
    expect(error.message).toMatch(message);
    expect(error.message).not.toContain(SECRET);
  });
});

describe("clouds.yaml", () => {
  test("is searched for as the openstack client does", async () => {
    const paths = [
      "given.yaml",
      "clouds.yml",
      "home/.config/openstack/clouds.yaml",
      "etc/clouds.yaml",
    ];
    for (const [index, path] of paths.entries()) {
      const files = paths.slice(index).map((each) => [each, CLOUDS.replace("RegionOne", each)]);
      const environment = index === 0 ? { OS_CLIENT_CONFIG_FILE: path } : {};
      expect((await read(environment, Object.fromEntries(files))).region).toBe(path);
    }
  });

  test("is merged with its profile and secure.yaml", async () => {
    const files = {
      "clouds-public.yaml": `public-clouds:\n  acme:\n    region_name: Other\n    auth: {auth_url: "${URL}"}`,
      "clouds.yaml": `${CLOUDS.replace(/ +auth_url.*\n/, "").replace(SECRET, "old")}    profile: acme\n`,
      "etc/secure.yaml": `clouds:\n  prod:\n    auth:\n      password: ${SECRET}\n`,
    };
    expect(await read({}, files)).toEqual(EXPECTED);
  });

  test("takes a missing password from the environment, unless that is another cloud's", async () => {
    const files = { "clouds.yaml": WITHOUT_PASSWORD };
    expect(await read({ OS_PASSWORD: SECRET }, files)).toEqual(EXPECTED);
    expect(await read({ OS_PASSWORD: "other" }, { "clouds.yaml": CLOUDS })).toEqual(EXPECTED);
    const error = await failureOf(load(VARIABLES, files, { cloud: "prod" }));
    expect(error.message).toMatch(/^cloud prod in .*clouds.yaml has no auth.password$/);
  });

  test("has clouds that the option or OS_CLOUD chooses, and may use merge keys", async () => {
    const text = `${CLOUDS.replace("prod:", "prod: &prod")}  test:\n    <<: *prod\n    region_name: Lab\n`;
    const files = { "clouds.yaml": text };
    expect(await read({ OS_CLOUD: "test" }, files)).toEqual({ ...EXPECTED, region: "Lab" });
    expect(await read({ OS_CLOUD: "test" }, files, { cloud: "prod" })).toEqual(EXPECTED);
    for (const environment of [{}, { OS_CLOUD: "dev" }]) {
      expect((await failureOf(load(environment, files))).hint).toMatch(/OS_CLOUD: prod, test$/);
    }
  });

  test("lists regions with their own settings", async () => {
    const regions = `regions:
      - A
      - name: B
        values: {interface: internal, image_endpoint_override: "https://glance.invalid/"}`;
    const files = { "clouds.yaml": CLOUDS.replace("region_name: RegionOne", regions) };
    expect(await read({}, files)).toEqual({ ...EXPECTED, region: "A" });
    expect(await read({ OS_REGION_NAME: "B" }, files)).toMatchObject({
      region: "B",
      services: { compute: { interface: "internal" }, image: { url: "https://glance.invalid" } },
    });
    expect((await failureOf(load({}, files, { region: "C" }))).hint).toBe("its regions are A, B");
  });

  test.each(["0123", "1e3", "no", "$private_ipv4", "a#b"])(
    "keeps the password %s",
    async (text) => {
      const { login } = await read({}, { "clouds.yaml": CLOUDS.replace(SECRET, () => text) });
      expect(login.secret).toBe(text);
    },
  );

  test("may have a BOM, CRLF and comments", async () => {
    const text = `\ufeff# Our cloud\n${CLOUDS}`.replaceAll("\n", " # note\r\n");
    expect(await read({}, { "clouds.yaml": text })).toEqual(EXPECTED);
  });

  test.each([
    [`*${SECRET}`, /clouds.yaml:6:17: invalid YAML: unknown alias$/],
    [`!${SECRET}`, /clouds.yaml:6:17: invalid YAML/],
    [`@${SECRET}`, /clouds.yaml:6:17: invalid YAML/],
    [`|${SECRET}`, /clouds.yaml:6:\d+: invalid YAML/],
    [`{${SECRET}}`, /clouds.prod.auth.password must be a string$/],
    [`${SECRET}\n      password: x`, /clouds.yaml:7:7: invalid YAML: duplicate key$/],
  ])("with the password %j is refused, without showing it", async (text, message) => {
    const error = await failureOf(load({}, { "clouds.yaml": CLOUDS.replace(SECRET, text) }));
    expect(error.message).toMatch(message);
    expect(error.message).not.toContain(SECRET);
  });

  test.each([
    ["", /clouds.yaml defines no cloud/],
    [CLOUDS.replace(": alice", ":\u00a0alice"), /:5:1: invalid YAML: .* no-break space/],
    [`\`\`\`yaml\n${CLOUDS}`, /:1:1: invalid YAML: .* code fence/],
    ["clouds: prod", /clouds must be a mapping/],
    ["cloud: {}", /defines no cloud/],
    [`${CLOUDS}    cacert: clouds.yaml`, /cacert: clouds.yaml does not contain valid PEM/],
    [`${CLOUDS}    verify: ca.pem`, /clouds.prod.verify must be true or false/],
    [`${CLOUDS}#${"x".repeat(2 ** 20)}`, /larger than 1 MiB/],
    ["clouds: {prod: {profile: acme}}", /the profile acme is not in clouds-public.yaml/],
  ])("with bad content is refused (%#)", async (text, message) => {
    expect((await failureOf(load({}, { "clouds.yaml": text }))).message).toMatch(message);
  });
});
