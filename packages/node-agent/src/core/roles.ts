/** The roles of tokens. Each role also permits what the earlier ones do. */
export const roles = ["probe", "viewer", "operator"] as const
export type Role = (typeof roles)[number]
