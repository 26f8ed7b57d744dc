/** Routes for join tokens, certificates and machine roles. */
export type MembershipRoutes = Record<never, never>;
