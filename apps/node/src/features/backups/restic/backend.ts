import type { BackupRepository } from "@flotilla/client";

/** Returns the variables that take restic to a repository. They override this process's proxy. */
export function backendEnvironment({
  location,
  environment = {},
}: BackupRepository): Record<string, string> {
  const proxy = Object.entries(process.env).filter(([name]) => /^(HTTPS?|NO)_PROXY$/i.test(name));
  const { RESTIC_REST_USERNAME: user, RESTIC_REST_PASSWORD: password = "" } = environment;
  // restic reads these two variables only since 0.16.1. Credentials in the URL take precedence.
  const login = user === undefined ? "" : `${[user, password].map(encodeURIComponent).join(":")}@`;
  return {
    ...(Object.fromEntries(proxy) as Record<string, string>),
    ...environment,
    RESTIC_REPOSITORY: location.replace(/^rest:https?:\/\/(?![^/]*@)/, (start) => start + login),
  };
}

/** Makes ssh use the given key and known hosts, and never prompt. */
export function sftpOptions(location: string, files: Readonly<Record<string, string>>): string[] {
  if (!location.startsWith("sftp:")) return [];
  const url = location.startsWith("sftp://") ? new URL(location) : undefined;
  const host = url
    ? `${url.username && `${decodeURIComponent(url.username)}@`}${url.hostname.replaceAll(/[[\]]/g, "")}`
    : location.split(":")[1];
  const { SSH_KEY: key, SSH_KNOWN_HOSTS: knownHosts } = files;
  const command = [
    "ssh -o BatchMode=yes -o ServerAliveInterval=60",
    url?.port && `-p ${url.port}`,
    key && `-o IdentitiesOnly=yes -i '${key}'`,
    knownHosts && `-o 'UserKnownHostsFile=${knownHosts}'`,
    `-s -- ${host} sftp`,
  ];
  return ["-o", `sftp.command=${command.filter(Boolean).join(" ")}`];
}
