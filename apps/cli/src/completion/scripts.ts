import bash from "./flotilla.bash?raw";
import fish from "./flotilla.fish?raw";
import zsh from "./flotilla.zsh?raw";

/**
 * The completion scripts, by shell. Each passes the words typed so far to `flotilla complete`,
 * which prints one candidate per line, with a description after a tab. Without candidates, the
 * shell completes file names.
 */
export const SCRIPTS: Readonly<Record<"bash" | "zsh" | "fish", string>> = { bash, zsh, fish };
