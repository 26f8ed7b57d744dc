/** Record kinds for join tokens, certificates and machine roles. */
export const MEMBERSHIP_KINDS = {} as const;
