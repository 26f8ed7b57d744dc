// Flotilla's own packages share these. They are not a public API: any release may change them.

export { FIND_PACKAGES_SCRIPT } from "./install-script.js";
export { installCommand, PERL_MODULES } from "./packages.js";
