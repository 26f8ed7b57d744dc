import type { Login, Reference } from "../credentials.js";
import { invalid, type Options } from "./options.js";

/** Creates the error for settings of which one is required. */
export type Missing = (...names: string[]) => Error;

/** Chooses the authentication method, and collects what it needs. */
export function readLogin(options: Options, missing: Missing): Login {
  const get = (name: string) => options.get(name)?.value;
  const fail = (...names: string[]): never => {
    throw missing(...names);
  };
  const reference = (kind: "user" | "project", nameKey: string): Reference => {
    const id = get(`${kind}_id`);
    if (id !== undefined) return { id };
    const name = get(nameKey) ?? fail(nameKey, `${kind}_id`);
    for (const prefix of [`${kind}_domain`, "domain"]) {
      const [domainId, domainName] = [get(`${prefix}_id`), get(`${prefix}_name`)];
      if (domainId !== undefined) return { name, domain: { id: domainId } };
      if (domainName !== undefined) return { name, domain: { name: domainName } };
    }
    return { name, domain: { id: get("default_domain") ?? "default" } };
  };

  if (methodOf(options) === "password") {
    return {
      method: "password",
      user: reference("user", "username"),
      project: reference("project", "project_name"),
      secret: get("password") ?? fail("password"),
    };
  }
  const [id, name] = [get("application_credential_id"), get("application_credential_name")];
  return {
    method: "application_credential",
    credential:
      id !== undefined
        ? { id }
        : {
            name: name ?? fail("application_credential_id", "application_credential_name"),
            user: reference("user", "username"),
          },
    secret: get("application_credential_secret") ?? fail("application_credential_secret"),
  };
}

function methodOf(options: Options): Login["method"] {
  const type = options.get("auth_type");
  if (type === undefined) {
    const isApplication = ["id", "name"].some((key) =>
      options.has(`application_credential_${key}`),
    );
    return isApplication ? "application_credential" : "password";
  }
  if (/^(v3)?password$/i.test(type.value)) return "password";
  if (/^(v3)?application_?credential$/i.test(type.value)) return "application_credential";
  throw invalid(
    `${type.origin} must be password or v3applicationcredential`,
    "a pool signs in unattended; run: openstack application credential create flotilla",
  );
}
