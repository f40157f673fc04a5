/** The smallest majority of `memberCount` members. It is 1 if there are none, as for a node on its own. */
export const quorumSize = (memberCount: number): number => Math.floor(memberCount / 2) + 1
