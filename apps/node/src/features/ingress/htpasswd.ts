/** One user of `basic-auth=`. The names are those of Caddy's configuration. */
export interface Account {
  readonly username: string;
  /** A bcrypt hash. */
  readonly password: string;
}

/** htpasswd allows costs from 4 to 17. A higher one would occupy Caddy for minutes with each login. */
const BCRYPT = /^\$2[aby]\$(0[4-9]|1[0-7])\$[./A-Za-z0-9]{53}$/;
/** Caddy would expand a placeholder in a name. */
const NAME = /^[^{}\p{Cc}\ufffd]+$/u;

/** The usual mistakes, by what they leave in the place of the hash. */
const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [/^\$+(apr)?1\$/, "has an MD5 hash, which htpasswd makes without -B"],
  [/^\$\$/, "has $$ in its hash, as in a Traefik label; write each $ once"],
  [/^\$.*,/, "has users that are joined by commas; write one user on each line"],
];

function hashProblem(hash: string): string {
  const [, problem] = MISTAKES.find(([pattern]) => pattern.test(hash)) ?? [];
  return problem ?? "has no bcrypt hash with a cost from 4 to 17";
}

/** Reads htpasswd lines. Its errors quote nothing, because a wrong line may be a password. */
export function readHtpasswd(value: Uint8Array): Account[] {
  // Releases up to 0.7.0 have stored secrets in UTF-16. No migration converts them, because a version's
  // bytes never change, and containers may get the same secret.
  const isUtf16 = value[0] === 0xff && value[1] === 0xfe;
  const text = new TextDecoder(isUtf16 ? "utf-16le" : "utf-8").decode(value);
  const accounts = new Map<string, Account>();
  for (const [index, raw] of text.split(/\r\n|[\r\n]/).entries()) {
    const line = raw.trim();
    if (line === "" || line.startsWith("#")) continue;
    // nginx allows a comment as the third field.
    const [username = "", password = ""] = line.split(":").map((field) => field.trim());
    const problem =
      (!line.includes(":") && "is not of the form USER:HASH") ||
      (!NAME.test(username) && "has an invalid user name") ||
      (!BCRYPT.test(password) && hashProblem(password)) ||
      (accounts.has(username) && "repeats a user name");
    if (problem) throw new Error(`line ${index + 1} ${problem}`);
    accounts.set(username, { username, password });
  }
  if (accounts.size === 0) throw new Error("it has no users");
  return [...accounts.values()];
}
